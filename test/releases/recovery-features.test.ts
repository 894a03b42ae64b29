/** The metadata log of a released version has these names in the registrations of brokers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reportingFeature, sharePageCache, wasKilled } from '#src/metadata/registration/recovery-features.js'
import { earlierDirectoriesOf } from '#src/metadata/registration/wipe-features.js'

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
