import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions, lastOffset, recordsCount } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import { produceTo, type ReplicaSetting, replicaSetting } from '../../handlers/replica-support.js'

function keyed(key: string, value: string): Buffer {
  return Buffer.from(
    buildBatch({ records: [{ timestamp: 1_700_000_000_000, key: Buffer.from(key), value: Buffer.from(value) }] }),
  )
}

/** Number of records in the whole log. */
function recordsOf({ broker }: ReplicaSetting, topic: string): number {
  const { log } = broker.replicas.partitionOf(topic, 0)
  let count = 0
  for (let offset = log.logStartOffset; offset < log.logEndOffset; ) {
    const read = log.read(offset, 10_000_000, log.logEndOffset, true)
    if (read === null) break
    for (const position of batchPositions(read.buffer)) {
      count += recordsCount(read.buffer, position)
      offset = lastOffset(read.buffer, position) + 1
    }
  }
  return count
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

test('log.cleaner.enable=false disables compaction, and it never passes the high watermark', async () => {
  const off = await replicaSetting({ config: { cleanerEnabled: false } })
  off.broker.createTopic('t', 1, { config: COMPACTED })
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
  let recover = (): void => {}
  const written = new Promise<void>(resolve => {
    recover = resolve
  })
  log.io.whenWritten = () => written
  broker.replicas.startHousekeeping()
  await clock.advance(60_000)
  assert.equal(recordsOf(setting, 'stalled'), 60)
  assert.equal(directory.cleanerOffsets.size, 0)
  assert.ok(recordsOf(setting, 'healthy') < 25)
  recover()
  await clock.settle()
  assert.ok(recordsOf(setting, 'stalled') < 25)
  await broker.close()
})

test('after a restart, a queued directory is compacted without a read on the event loop', async () => {
  const config = { ...COMPACTED, segmentBytes: 100_000, retentionMs: -1 }
  const first = await replicaSetting({ disk: new SimDisk('posix') })
  const id = first.broker.createTopic('t', 1, { config })
  for (let i = 0; i < 50; i++) produceTo(first.client, keyed(`key ${i % 3}`, 'x'.repeat(9000)))
  await first.broker.replicas.close(1)
  const disk = first.disk.killed()
  const stalling = new StallingDisk(disk)
  const setting = await replicaSetting({
    disk,
    ioMode: 'queued',
    prepare: broker => broker.createTopic('t', 1, { id, config }),
  })
  await setting.clock.settle()
  stalling.isCold = true
  setting.broker.replicas.cleaner.start()
  await setting.clock.advance(16_000)
  assert.deepEqual(stalling.blockingReads, [])
  assert.equal(recordsOf(setting, 't'), 3 + 6)
})
