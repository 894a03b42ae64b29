import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { ConditionalAppends, encodeCondition, WAITED_HEADER } from '#src/replication/partition/conditional-append.js'

function batchFor(offset: number, waitedMs = 0): Buffer {
  const headers = [{ key: WAITED_HEADER, value: Buffer.from(String(waitedMs)) }]
  return buildBatch({
    ...encodeCondition(offset, -1),
    partitionLeaderEpoch: 3,
    records: [{ timestamp: 0, key: null, value: null, headers }],
  })
}

const REFUSED = { code: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER }

test('sequences continue within a run, and a foreign batch starts a new producer', () => {
  const first = encodeCondition(10, -1)
  assert.deepEqual(encodeCondition(13, first.producerId), { ...first, baseSequence: 3 })
  assert.deepEqual(encodeCondition(14, 5), { producerId: first.producerId + 4, producerEpoch: 0, baseSequence: 0 })
})

test('a batch is admitted only at its offset and in its leader epoch', () => {
  const appends = new ConditionalAppends()
  for (const end of [4, 6]) assert.throws(() => appends.admit(batchFor(5), 0, end, 3), REFUSED)
  assert.throws(() => appends.admit(batchFor(5), 0, 5, 4), { code: ErrorCode.NOT_LEADER_OR_FOLLOWER })
  appends.admit(batchFor(5), 0, 5, 3)
})

test('a writer that has lost delays the others once, for at most two seconds', () => {
  const appends = new ConditionalAppends()
  assert.throws(() => appends.admit(batchFor(4, 1e9), 0, 5, 3), REFUSED)
  assert.throws(() => appends.admit(batchFor(5, 1999), 0, 5, 3), REFUSED)
  appends.admit(batchFor(5, 2000), 0, 5, 3)
  appends.admit(batchFor(6), 0, 6, 3)
})
