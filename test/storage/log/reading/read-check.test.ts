import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { splitByLength } from '#storage/integrity/checked-batches.js'
import type { PartitionLog } from '#storage/log/log.js'
import { readLocation } from '#storage/log/reading/reader.js'
import { LogError } from '#storage/log-error.js'
import { lastOffsetAt } from '#storage/segment/any-batch.js'
import { BATCH_BYTES, corrupt, examineAll, filled, flip, open, reopen, suspectsOf } from '../../integrity/support.js'
import { batchOf, type Rig, startMs } from '../../support.js'
import { fileOf } from '../support.js'

/** Reads like a consumer, from `offset` to the log end or the first error. */
function consume(log: PartitionLog, offset: number, maxBytes: number): Buffer[] {
  const batches: Buffer[] = []
  const location = readLocation()
  try {
    while (log.locate(offset, maxBytes, log.logEndOffset, true, location)) {
      const buffer = Buffer.alloc(location.length)
      log.readInto(location, buffer, 0)
      batches.push(...splitByLength(buffer.subarray(0, log.countIntactBytes(location, buffer, 0))))
      offset = lastOffsetAt(batches.at(-1)!, 0) + 1
    }
  } catch (error) {
    if (!(error instanceof LogError) || error.code !== 'CORRUPT_MESSAGE') throw error
  }
  return batches
}

/** Returns a restarted log that has copied these batches from a leader. Each list is a segment. */
async function copied(...segments: Buffer[][]): Promise<Rig> {
  const made = open()
  for (const batches of segments) {
    made.log.roll(startMs)
    for (const batch of batches)
      made.log.append(batch, 0, batch.length, { origin: 'replication', leaderEpoch: 9, nowMs: startMs })
  }
  return reopen(made)
}

function threeAt(baseOffset: number, partitionLeaderEpoch = 0): Buffer {
  return batchOf({ values: ['a', 'b', 'c'], baseOffset, partitionLeaderEpoch })
}

function legacyAt(offset: number): Buffer {
  const message = Buffer.alloc(27, 'v')
  message.writeBigInt64BE(BigInt(offset))
  message.writeInt32BE(15, 8)
  message.writeInt16BE(0, 16)
  message.writeInt32BE(-1, 18)
  message.writeInt32BE(1, 22)
  message.writeUInt32BE(crc32(message, 16, message.length), 12)
  return message
}

for (const [name, batches, later] of [
  ['batches', [threeAt(0), threeAt(3), threeAt(6, 1), threeAt(9, 1)], threeAt(12, 1)],
  ['old messages', [0, 1, 2, 3].map(legacyAt), threeAt(4)],
] as const) {
  test(`no flipped bit in ${name} is served or hides a record, and each one starts a repair`, async () => {
    const made = await copied([...batches], [later])
    const all = [...batches, later]
    const size = batches[0]!.length
    assert.deepEqual([consume(made.log, 0, 1000), suspectsOf(made)], [all, []])

    for (let bit = 0; bit < 8 * 4 * size; bit++) {
      const damaged = Math.floor((bit >> 3) / size)
      flip(made.disk, fileOf(0, '.log'), bit >> 3, 1 << (bit % 8))
      for (const maxBytes of [1, size + 20, 1000]) {
        const served = consume(made.log, 0, maxBytes)
        assert.deepEqual(served, all.slice(0, damaged), `bit ${bit}, ${maxBytes} bytes`)
        assert.deepEqual(suspectsOf(made), [0], `bit ${bit}, ${maxBytes} bytes`)
      }
      const fromItsEnd = consume(made.log, lastOffsetAt(batches[damaged]!, 0), 1)
      assert.deepEqual(fromItsEnd, [], `bit ${bit}, from the last offset of the batch`)
      flip(made.disk, fileOf(0, '.log'), bit >> 3, 1 << (bit % 8))
    }
  })
}

test('batches that are checked together are served up to a damaged one, which starts a repair', async () => {
  const batches = [0, 1, 2, 3, 4, 5].map(baseOffset => batchOf({ values: ['x'.repeat(3000)], baseOffset }))
  const made = await copied(batches, [threeAt(6)])
  flip(made.disk, fileOf(0, '.log'), 5 * batches[0]!.length - 10, 1)
  assert.deepEqual([consume(made.log, 0, 100_000), suspectsOf(made)], [batches.slice(0, 4), [0]])
})

test('a log with gaps is served whole with any size limit, but not a base offset that overlaps the next batch', async () => {
  const batches = [0, 10, 20, 30].map(offset => threeAt(offset))
  const made = await copied(batches)
  for (let maxBytes = 1; maxBytes < 400; maxBytes++) assert.deepEqual(consume(made.log, 0, maxBytes), batches)
  assert.deepEqual(suspectsOf(made), [])

  flip(made.disk, fileOf(0, '.log'), batches[0]!.length + 7, 16)
  for (let maxBytes = 1; maxBytes < 400; maxBytes++) assert.deepEqual(consume(made.log, 0, maxBytes), [batches[0]])
})

test('the only replica serves a batch with the right leader epoch, once it knows that nothing else is wrong', async () => {
  const { log, disk } = await filled({ isOnlyReplica: () => true })
  const intact = consume(log, 0, 1000)
  flip(disk, fileOf(4, '.log'), BATCH_BYTES + 15)
  assert.equal(consume(log, 0, 1000).length, 5)
  await examineAll(log)
  assert.deepEqual(consume(log, 0, 1000), intact)

  for (const offset of [6, 4]) {
    flip(disk, fileOf(4, '.log'), (offset - 4) * BATCH_BYTES + 15)
    assert.equal(consume(log, 0, 1000).length, offset, 'the examination excuses no other batch')
  }
})

test('each batch is compared with its own leader epoch', async () => {
  const batches = [0, 1, 2].map(offset => batchOf({ baseOffset: offset, partitionLeaderEpoch: offset }))
  const { log, disk } = await copied(batches)
  assert.deepEqual(consume(log, 0, 1000), batches)
  flip(disk, fileOf(0, '.log'), 15, 1)
  const location = readLocation()
  log.locate(0, 1000, 3, true, location)
  assert.throws(() => log.countIntactBytes(location, log.read(0, 1000, 3, true)!.buffer, 0), /has a wrong leader epoch/)
})

test('a run of unexpected leader epochs, as old versions of Kafka wrote, is served after an examination', async () => {
  const batches = [threeAt(0, 2), threeAt(10, 2), threeAt(20, 2), threeAt(30, 2)]
  const { log, disk } = await copied(batches)
  for (const index of [1, 2]) flip(disk, fileOf(0, '.log'), index * batches[0]!.length + 15, 2)
  assert.deepEqual(await examineAll(log), [])
  assert.equal(consume(log, 0, 1).length, 4)
})

test('a lookup by time fails at a damaged batch, instead of finding a later record', async () => {
  // The base offset, the length, and the largest timestamp of the batch at offset 5.
  for (const [at, mask] of [
    [7, 2],
    [8, 1],
    [37, 1],
  ] as const) {
    const made = await filled()
    flip(made.disk, fileOf(4, '.log'), BATCH_BYTES + at, mask)
    await assert.rejects(made.log.offsetForTime(startMs + 5, 16), corrupt)
    assert.deepEqual(suspectsOf(made), [4])
  }
})
