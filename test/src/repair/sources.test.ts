import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { hasOurEpochs, type Piece, readPiece, type SourceParts } from '#src/repair/sources.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { baseOffsetAt } from '#storage/segment/any-batch.js'
import { batchAt } from '../../storage/integrity/support.js'

/** Reads the offsets 4 to 5 from node 2, which runs Kafka. */
async function fromKafka(part: object, { compact = false, isr = [2] } = {}) {
  const call = async () => ({
    responses: [{ partitions: [{ errorCode: 0, highWatermark: 9, records: null, ...part }] }],
  })
  const parts = { nodeId: 1, peers: { call }, image: () => null } as unknown as SourceParts
  const partition = {
    log: {},
    topic: { id: 'x' },
    index: 0,
    isr,
    config: { cleanupPolicy: { compact } },
  } as unknown as Partition
  const piece = await readPiece(parts, partition, 2, { fromOffset: 4, toOffset: 6 })
  if (piece === null) return null
  const { kind, batches, nextOffset, purgedBelow, committedBelow } = piece
  return [kind, batches.map(batch => baseOffsetAt(batch, 0)), nextOffset, purgedBelow, committedBelow]
}

test('Kafka is read with Fetch, and may have removed any tombstone', async () => {
  const records = Buffer.concat([4, 5, 6].map(offset => batchAt(offset)))
  assert.deepEqual(await fromKafka({ records }), ['intact', [4, 5], 6, 0, 9])
  const cut = { records: records.subarray(0, 100) }
  assert.deepEqual(await fromKafka(cut, { compact: true, isr: [1] }), ['intact', [4], 5, Infinity, 0])
  assert.deepEqual(await fromKafka({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }), ['absent', [], Infinity, 0, 9])
  assert.equal(await fromKafka({ errorCode: ErrorCode.KAFKA_STORAGE_ERROR }), null)
  assert.equal(await fromKafka({ records: Buffer.from(records).fill(1, 70, 71) }), null)
})

test('the epochs of batches are compared with ours from the log start on', () => {
  const partition = { log: { logStartOffset: 5, epochOf: () => 1 } } as unknown as Partition
  const hasOurs = (offset: number, epoch: number) =>
    hasOurEpochs(partition, { batches: [batchAt(offset, epoch)] } as unknown as Piece)
  assert.deepEqual([hasOurs(4, 0), hasOurs(5, 0), hasOurs(5, 1)], [true, false, true])
})
