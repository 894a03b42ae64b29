import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { LogError } from '#storage/log-error.js'
import { overwrite } from '../../storage/integrity/support.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { shareSetting, summaryOf } from './support.js'

test('only the batches that a member gets are read', async t => {
  const { a, batch, copy, partition } = await shareSetting(t)
  const batches = [0, 10, 20, 30].map(baseOffset => batch(10, { baseOffset }, 2000))
  copy(...batches)
  await a.fetch({ maxRecords: 1 })
  const read = t.mock.method(partition().log, 'readInto')
  await a.send({ maxRecords: 11 })
  const expected = Buffer.concat(batches.slice(1, 3))
  assert.ok(expected.equals(a.receive().responses[0]!.partitions[0]!.records!))
  assert.deepEqual(
    read.mock.calls.map(call => call.result),
    [expected.length],
  )
})

test('gaps of compaction are skipped, also where records were released', async t => {
  const { a, batch, copy, state } = await shareSetting(t)
  state.stored[0]!.write(0, [{ firstOffset: 2, lastOffset: 10, deliveryState: 0, deliveryCount: 1 }])
  copy(...[10, 20, 5_000_000].map(baseOffset => batch(2, { baseOffset })))
  assert.equal(await a.fetch({ maxRecords: 2 }), '10-10x2 11-11x1')
  assert.equal(await a.fetch({ maxRecords: 5 }), '20-24x1')
  assert.equal(await a.acknowledge([10, 11, 1], [20, 24, 1, 1, 0, 0, 0]), 'NONE')
  assert.equal(await a.fetch(), '5000000-5000001x1')
})

test('the batches before a damaged one are delivered, and the group skips nothing', async t => {
  const { a, batch, copy, partition } = await shareSetting(t)
  const batches = [0, 2, 4].map(baseOffset => batch(2, { baseOffset }))
  copy(...batches)
  const { file } = partition().log.state.active
  const position = 2 * batches[0]!.length - 2
  const intact = file.read(position, 1)[0]!
  const write = (byte: number) =>
    overwrite(partition().log.state.environment.disk as SimDisk, file.path, position, Uint8Array.of(byte))

  write(intact ^ 8)
  assert.equal(await a.fetch(), '0-1x1')
  assert.equal(await a.fetch(), 'CORRUPT_MESSAGE')
  write(intact)
  assert.equal(await a.fetch(), '2-5x1')
})

test('a recent batch whose base offset has grown on the disk is not delivered', async t => {
  const { a, produce, partition } = await shareSetting(t)
  await produce([1])
  const { log } = partition()
  const readInto = log.readInto.bind(log)
  const damaged = t.mock.method(log, 'readInto', (...[location, target, at]: Parameters<typeof readInto>) => {
    const length = readInto(location, target, at)
    target[at + 4] = 1
    return length
  })
  assert.equal(await a.fetch(), 'CORRUPT_MESSAGE')
  damaged.mock.restore()
  assert.equal(await a.fetch(), '0-0x1')
})

test('fetches wait if the log ends with a gap', async t => {
  const { a, produce, partition } = await shareSetting(t)
  await produce([1])
  t.mock.method(partition().log, 'locate', () => false)
  assert.equal(await a.fetch(), '')
  await a.send()
  assert.equal(a.client.receiveFrame(), null)
})

test('a compressed message in an old format is not taken for a gap', async t => {
  const message = (offset: number, codec: number, value: Buffer) => {
    const bytes = Buffer.concat([Buffer.alloc(26), value])
    bytes.writeInt32BE(offset, 4)
    bytes.writeInt32BE(bytes.length - 12, 8)
    bytes[17] = codec
    bytes.writeInt32BE(-1, 18)
    bytes.writeInt32BE(value.length, 22)
    bytes.writeUInt32BE(crc32(bytes, 16, bytes.length) >>> 0, 12)
    return bytes
  }
  const wrapper = (...offsets: number[]) =>
    message(offsets.at(-1)!, 1, gzipSync(Buffer.concat(offsets.map(offset => message(offset, 0, Buffer.from('v'))))))
  const { a, copy } = await shareSetting(t)
  copy(wrapper(0, 1, 2), wrapper(3, 4, 5))
  assert.equal(await a.fetch({ batchSize: 1 }), '0-2x1 3-5x1')
})

test('deleted records are skipped, and their acknowledgements ignored', async t => {
  const { a, b, produce, partition } = await shareSetting(t)
  await produce([3, 3])
  await a.fetch({ maxRecords: 3 })
  partition().deleteRecords(4)
  assert.deepEqual([await b.fetch(), await a.acknowledge([0, 2, 2]), await a.fetch()], ['4-5x1', 'NONE', ''])
})

test('a start offset after the end of the log waits for its record', async t => {
  const { a, produce, state } = await shareSetting(t)
  state.stored[0]!.write(5, [])
  assert.equal(await a.fetch(), '')
  await produce([7])
  assert.equal(await a.fetch(), '5-6x1')
})

async function transactionSetting(t: TestContext, group: Record<string, string> = {}) {
  const { a, batch, copy } = await shareSetting(t, { group })
  const data = (baseOffset: number, producerId: number, baseSequence: number) =>
    batch(2, { baseOffset, producerId, producerEpoch: 0, baseSequence, isTransactional: true, partitionLeaderEpoch: 0 })
  const marker = (baseOffset: number, producerId: number, type: 'ABORT' | 'COMMIT') =>
    buildEndTransactionMarker({
      type,
      baseOffset,
      producerId,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      timestamp: 0,
      partitionLeaderEpoch: 0,
    })
  return { a, copy, data, marker }
}

test('a group that is set to read_uncommitted gets open and aborted transactions', async t => {
  const { a, copy, data, marker } = await transactionSetting(t, { 'share.isolation.level': 'read_uncommitted' })
  copy(data(0, 7, 0), marker(2, 7, 'ABORT'), data(3, 8, 0))
  assert.equal(await a.fetch(), '0-4x1')
})

test('by default, a group waits for open transactions and leaves out aborted ones', async t => {
  const { a, copy, data, marker } = await transactionSetting(t)
  copy(data(0, 7, 0), data(2, 8, 0), data(4, 7, 2), marker(6, 8, 'COMMIT'))
  assert.equal(await a.fetch(), '')
  copy(marker(7, 7, 'ABORT'), data(8, 7, 4), marker(10, 7, 'COMMIT'), data(11, 8, 2))
  assert.equal(await a.fetch({ maxRecords: 1, shareAcquireMode: 1 }), '')
  assert.equal(await a.fetch(), '2-3x1 6-10x1')
})

test('old records are read in the background by one member at a time; a failed read locks nothing', async t => {
  const { a, b, produce, partition, clock } = await shareSetting(t)
  await produce([2, 2])
  const { log } = partition()
  t.mock.method(log.state.environment, 'isCached', () => false)
  const read = t.mock.method(log, 'readIntoAsync')
  read.mock.mockImplementationOnce(() => Promise.reject(new LogError('KAFKA_STORAGE_ERROR', 'broken')))
  assert.equal(await a.fetch(), 'KAFKA_STORAGE_ERROR')
  await Promise.all([a.send({ maxRecords: 2 }), b.send()])
  await clock.advance(1)
  assert.deepEqual([summaryOf(a.receive()), summaryOf(b.receive()), read.mock.callCount()], ['0-1x1', '2-3x1', 3])
})
