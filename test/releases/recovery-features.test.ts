/** A released version stores these names in the registrations of brokers, and this file in its log directories. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { formerBrokerFeature } from '#src/metadata/registration/former-broker.js'
import { reportingFeature, sharePageCache, wasKilled } from '#src/metadata/registration/recovery-features.js'
import { findRebootEpoch, findSyncClaim } from '#src/metadata/registration/sync-features.js'
import { earlierDirectoriesOf } from '#src/metadata/registration/wipe-features.js'
import { formatSyncClaim, parseSyncClaim } from '#src/repair/log-ends/sync-claim-file.js'

const registered = (...names: string[]) => ({
  features: names.map(name => ({ name, minSupportedVersion: 0, maxSupportedVersion: 0 })),
})

test('stored registrations keep their meaning for unclean recovery', () => {
  const stored = registered('ottla.log.ends:R9kMNGqiRMeAFOWB2S6ElQ', 'ottla.killed')
  assert.ok(wasKilled(stored))
  assert.ok(sharePageCache(stored, { features: [reportingFeature('R9kMNGqiRMeAFOWB2S6ElQ')] }))
  assert.ok(!sharePageCache(registered('ottla.log.ends:'), { features: [reportingFeature(null)] }))
})

test('stored registrations keep their missing and wiped directories', () => {
  const stored = registered('ottla.directory.missing:a', 'ottla.killed', 'ottla.directory.wiped:b')
  assert.deepEqual(earlierDirectoriesOf(stored), { missing: ['a'], wiped: ['b'] })
})

test('stored registrations keep their sync claim, and the mark of a reboot', () => {
  const stored = registered('ottla.synced:4711', 'ottla.unsynced:metrics', 'ottla.rebooted:4711')
  assert.deepEqual(findSyncClaim(stored), { brokerEpoch: 4711, unsyncedTopics: ['metrics'] })
  assert.deepEqual([findRebootEpoch(stored), wasKilled(stored)], [4711, false])
})

const CLAIM = { brokerEpoch: 4711, unsyncedTopics: ['metrics', 'traces'] }
const SAMPLE = Buffer.from('1 4711\nmetrics\ntraces\n8487d8c0\n')

test('a stored sync-claim file is read, unless it is cut or a byte has changed', () => {
  assert.deepEqual(parseSyncClaim(SAMPLE), CLAIM)
  assert.deepEqual(formatSyncClaim(CLAIM), SAMPLE)
  for (const at of SAMPLE.keys()) {
    const changed = Buffer.from(SAMPLE).fill(SAMPLE[at]! ^ 1, at, at + 1)
    assert.deepEqual([parseSyncClaim(changed), parseSyncClaim(SAMPLE.subarray(0, at))], [null, null])
  }
})

test('a stored controller registration keeps naming its former broker', () => {
  const broker = { epoch: 4711 } as Parameters<typeof formerBrokerFeature>[0]
  assert.deepEqual([formerBrokerFeature(broker)], registered('ottla.former.broker:4711').features)
})
