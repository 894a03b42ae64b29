import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { DIRECTORY_HEALTH_TAG } from '#protocol/ottla/log-dir-tags.js'
import { buildBatch } from '#protocol/records/build.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import type { ReplicationConfig } from '#src/replication/replication-config.js'
import { diskFindings } from '#src/tools/doctor/disks.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { batchOf, records as storedRecords } from '../../../storage/support.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import {
  logDirsOf,
  produceTo,
  type ReplicaSetting,
  replicaSetting,
  restartBroker,
  settingWithTopic,
} from '../../handlers/replica-support.js'
import { ALL, DamagedCluster } from '../../repair/support.js'

const keyed = (key: string, value: string) => batchOf({ keys: [key], values: [value] })

/** Number of records in the whole log. */
function recordsOf({ broker }: ReplicaSetting, topic: string): number {
  return storedRecords(broker.replicas.partitionOf(topic, 0).log).length
}

const COMPACTED = { cleanupPolicy: { delete: false, compact: true }, segmentBytes: 1000, minCleanableDirtyRatio: 0.1 }

test('the background cleaner compacts logs that are dirty enough', async () => {
  const setting = await replicaSetting()
  const { broker, client, clock } = setting
  broker.createTopic('compacted', 1, { config: COMPACTED })
  broker.createTopic('plain', 1, { config: { segmentBytes: 1000 } })
  broker.replicas.startHousekeeping()
  for (let i = 0; i < 60; i++) {
    for (const topic of ['compacted', 'plain']) produceTo(client, keyed(`key ${i % 3}`, `value ${i}`), { topic })
  }
  assert.equal(recordsOf(setting, 'compacted'), 60)
  await clock.advance(60_000)
  assert.ok(recordsOf(setting, 'compacted') < 25, `${recordsOf(setting, 'compacted')} records are left`)
  assert.equal(recordsOf(setting, 'plain'), 60)
  assert.equal(produceTo(client, keyed('key', 'later'), { topic: 'compacted' }).baseOffset, 60)
  await broker.close()
})

test('a node with little memory compacts many keys in several rounds', async t => {
  const put = t.mock.method(OffsetMap.prototype, 'put')
  const setting = await settingWithTopic(1, { config: COMPACTED }, { memoryBytesMax: 50_000 })
  const { broker, client, clock } = setting
  for (let i = 0; i < 4000; i++) produceTo(client, keyed(`key ${i % 2000}`, 'value'))
  broker.replicas.partitionOf('t', 0).log.roll(clock.wallTime())
  broker.replicas.startHousekeeping()
  await clock.advance(60_000)
  assert.equal(recordsOf(setting, 't'), 2000)
  assert.equal(new Set(put.mock.calls.map(call => call.this)).size, 5)
})

test('log.cleaner.enable=false disables compaction, and it never passes the high watermark', async () => {
  const off = await settingWithTopic(1, { config: COMPACTED }, { config: { cleanerEnabled: false } })
  const led = await replicaSetting()
  led.broker.createTopic('t', 1, { config: COMPACTED, replicas: [1, 2], isr: [1, 2] })
  for (const setting of [off, led]) {
    const { broker, client, clock } = setting
    broker.replicas.startHousekeeping()
    for (let i = 0; i < 60; i++) produceTo(client, keyed('key', `value ${i}`), { acks: 1 })
    await clock.advance(60_000)
    assert.equal(recordsOf(setting, 't'), 60)
  }
})

test('a round waits for its writes, and a stalled directory does not stop the cleaning of another one', async () => {
  const setting = await replicaSetting({ logDirs: ['/a', '/b'] })
  const { broker, client, clock } = setting
  for (const topic of ['stalled', 'healthy']) {
    broker.createTopic(topic, 1, { config: COMPACTED })
    for (let i = 0; i < 60; i++) produceTo(client, keyed('key', `value ${i}`), { topic })
  }
  const { log, directory } = broker.replicas.partitionOf('stalled', 0)
  const written = Promise.withResolvers<void>()
  log.io.whenWritten = () => written.promise
  broker.replicas.startHousekeeping()
  await clock.advance(60_000)
  assert.equal(recordsOf(setting, 'stalled'), 60)
  assert.equal(directory.cleanerOffsets.size, 0)
  assert.ok(recordsOf(setting, 'healthy') < 25)
  written.resolve()
  await clock.settle()
  assert.ok(recordsOf(setting, 'stalled') < 25)
  await broker.close()
})

test('after a restart, a queued directory is compacted without a read on the event loop', async () => {
  const config = { ...COMPACTED, segmentBytes: 100_000, retentionMs: -1 }
  const first = await settingWithTopic(1, { config }, { disk: new SimDisk('posix') })
  for (let i = 0; i < 50; i++) produceTo(first.client, keyed(`key ${i % 3}`, 'x'.repeat(9000)))
  await first.broker.replicas.close(1)
  const disk = first.disk.killed()
  const stalling = new StallingDisk(disk)
  const setting = await restartBroker(first, { config }, { disk, ioMode: 'queued' })
  await setting.clock.settle()
  stalling.isCold = true
  setting.broker.replicas.cleaner.start()
  await setting.clock.advance(16_000)
  assert.deepEqual(stalling.blockingReads, [])
  assert.equal(recordsOf(setting, 't'), 3 + 6)
})

test('without new writes, max.compaction.lag.ms erases a key on every replica, also after a restart', async t => {
  const config = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '5000', 'delete.retention.ms': '20000' }
  const c = await DamagedCluster.start(t, config, { 'log.cleaner.backoff.ms': '1000' })
  const isEverywhereWithout = (value: string) => () => [1, 2, 3].every(id => !c.values(id).includes(value))
  await c.produce('secret', 'customer')
  await c.produce(null, 'customer')
  await c.cluster.until(isEverywhereWithout('secret'))
  for (const id of [1, 2, 3]) assert.ok(c.values(id).includes('null'))
  await c.restart(2, () => {})
  await c.cluster.until(isEverywhereWithout('null'))
  for (const id of [1, 2, 3]) assert.deepEqual(c.values(id), ALL)
})

const MINUTE_MS = 60_000

/** Produces 60 records with three keys to the compacted topic 't', and damages the first batch. */
async function damaged(config: Partial<PartitionConfig> = {}) {
  const setting = await settingWithTopic(1, { config: { ...COMPACTED, ...config } })
  const { broker, client, clock, disk } = setting
  for (let i = 0; i < 60; i++) produceTo(client, keyed(`key ${i % 3}`, `value ${i}`))
  const { log } = broker.replicas.partitionOf('t', 0)
  const file = disk.open(`${log.directoryPath}/00000000000000000000.log`)
  const flip = () => file.writeAt(70, Buffer.of(file.read(70, 1)[0]! ^ 1))
  flip()
  broker.replicas.cleaner.start()
  await clock.advance(20_000)
  assert.equal(recordsOf(setting, 't'), 60)
  return { ...setting, log, flip }
}

test('compaction resumes when the option that made a log uncleanable is raised', async () => {
  const setting = await settingWithTopic(1, { config: COMPACTED })
  const { broker, client, clock } = setting
  const records = [{ timestamp: 1_700_000_000_000, key: Buffer.from('key'), value: Buffer.alloc(500) }]
  for (let i = 0; i < 60; i++) produceTo(client, buildBatch({ records, compression: 'gzip' }))
  broker.setConfig('t', { ...COMPACTED, maxDecompressedMessageBytes: 100 })
  broker.replicas.startHousekeeping()
  await clock.advance(20_000)
  assert.equal(recordsOf(setting, 't'), 60)
  broker.setConfig('t', COMPACTED)
  await clock.advance(15_000)
  assert.ok(recordsOf(setting, 't') < 25)
})

test('an uncleanable log is tried again ever less often, and is compacted once it reads intact', async () => {
  const setting = await damaged()
  const { clock, log, logger, flip } = setting
  const { file } = log.state.segments[0]!
  const read = file.readIntoAsync.bind(file)
  let attempts = 0
  file.readIntoAsync = (...range) => {
    attempts++
    return read(...range)
  }
  await clock.advance(70 * MINUTE_MS)
  assert.equal(attempts, 6)
  assert.equal(logger.lines.filter(({ level }) => level === 'error').length, 1)
  flip()
  await clock.advance(61 * MINUTE_MS)
  assert.ok(recordsOf(setting, 't') < 25)
})

test('retention goes on in an uncleanable log, and compaction resumes when it has deleted the damage', async () => {
  const config = { cleanupPolicy: { delete: true, compact: true }, retentionMs: -1, retentionBytes: 5000 }
  const setting = await damaged(config)
  const { client, clock, log } = setting
  assert.equal(log.logStartOffset, 0)
  for (let i = 0; i < 30; i++) produceTo(client, keyed(`key ${i % 3}`, `value ${i}`))
  await clock.advance(30_000)
  assert.ok(log.logStartOffset > 0)
  assert.ok(recordsOf(setting, 't') < 25)
})

test('the doctor names an uncleanable log until it is no longer compacted', async () => {
  const { broker, client, log } = await damaged()
  const findings = () => [
    ...diskFindings(1, client.ask(DescribeLogDirs, 4, { topics: [], ...DIRECTORY_HEALTH_TAG.request })),
  ]
  const [finding] = findings()
  assert.equal(finding?.id, 'uncleanable')
  assert.match(finding.problem, /cannot compact t-0 .*checksum/)
  const [{ bytes } = assert.fail()] = broker.replicas.cleaner.uncleanableIn(broker.directories[0]!)
  assert.equal(bytes, log.size - log.state.active.size)
  assert.equal(logDirsOf(client)[0]!.unknownTaggedFields, undefined)
  broker.setConfig('t', {})
  assert.deepEqual(findings(), [])
})

/** Changes the cleaner configs of a running node, and returns how many rounds it then needs to compact 1500 keys. */
async function roundsAfter(change: Partial<ReplicationConfig>): Promise<number> {
  const { broker, client, clock, logger } = await replicaSetting()
  broker.createTopic('t', 1, { config: { ...COMPACTED, segmentBytes: 1_000_000, minCleanableDirtyRatio: 0 } })
  broker.replicas.startHousekeeping()
  broker.setBrokerConfig(change)
  const records = Array.from({ length: 1500 }, (_, i) => ({
    timestamp: 1_700_000_000_000,
    key: Buffer.from(`${i}`),
    value: Buffer.alloc(1),
  }))
  produceTo(client, buildBatch({ records }))
  broker.replicas.partitionOf('t', 0).log.roll(clock.wallTime())
  await clock.advance(20_000)
  return logger.lines.filter(({ message }) => message === 'compacted a log').length
}

test('the size and the load factor of the key map change without a restart', async () => {
  assert.equal(await roundsAfter({}), 1)
  assert.equal(await roundsAfter({ cleanerDedupeBytesMax: 1 }), 2)
  assert.equal(await roundsAfter({ cleanerDedupeBytesMax: 1, cleanerLoadFactor: 0.5 }), 3)
})

test('a shorter log.cleaner.backoff.ms ends the current pause', async () => {
  const setting = await settingWithTopic(
    1,
    { config: COMPACTED },
    { config: { cleanerBackoffMs: 24 * 60 * MINUTE_MS } },
  )
  const { broker, client, clock } = setting
  broker.replicas.startHousekeeping()
  for (let i = 0; i < 60; i++) produceTo(client, keyed('key', `value ${i}`))
  await clock.advance(5000)
  broker.setBrokerConfig({ cleanerBackoffMs: 6000 })
  await clock.advance(999)
  assert.equal(recordsOf(setting, 't'), 60)
  await clock.advance(100)
  assert.ok(recordsOf(setting, 't') < 25)
})
