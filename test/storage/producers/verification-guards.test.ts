import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError, type LogErrorCode } from '#storage/log-error.js'
import type { VerificationGuard } from '#storage/producers/verification-guards.js'
import { append, batchOf, marker, rig, startMs } from '../support.js'

const verification = { transactionVerification: true }

const FIRST = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
type Batch = Partial<typeof FIRST>

function begin(log: PartitionLog, batch: Batch = {}, changes: { addsPartition?: boolean; leaderEpoch?: number } = {}) {
  return log.beginVerification({ ...FIRST, ...batch, addsPartition: false, leaderEpoch: 0, ...changes, nowMs: startMs })
}

function write(log: PartitionLog, guard: VerificationGuard | null, batch: Batch = {}) {
  return append(log, batchOf({ ...FIRST, ...batch, isTransactional: true }), { guard, verification })
}

function refuses(code: LogErrorCode, run: () => unknown): void {
  assert.throws(run, (error: unknown) => error instanceof LogError && error.code === code)
}

test('only the first batch of a transaction needs a guard', () => {
  const { log } = rig()
  refuses('INVALID_TXN_STATE', () => write(log, null))
  const guard = begin(log)
  assert.notEqual(guard, null)
  refuses('INVALID_TXN_STATE', () => write(log, null))
  write(log, guard)
  assert.equal(begin(log, { baseSequence: 1 }), null, 'the transaction is open')
  write(log, null, { baseSequence: 1 })
  assert.equal(log.logEndOffset, 2)
})

test('a marker removes the guard, and a later guard is another one', () => {
  const { log } = rig()
  const guard = begin(log)
  marker(log, 'ABORT', 1)
  refuses('INVALID_TXN_STATE', () => write(log, guard))
  const next = begin(log)
  refuses('INVALID_TXN_STATE', () => write(log, guard))
  write(log, next)
  marker(log, 'COMMIT', 1)
  refuses('INVALID_TXN_STATE', () => write(log, next, { baseSequence: 1 }))
})

test('a marker that arrives through replication removes the guard too', () => {
  const { log } = rig()
  const other = rig()
  marker(other.log, 'ABORT', 1)
  const copy = other.log.read(0, 1000, 1, true)!.buffer
  const guard = begin(log)
  append(log, copy, { origin: 'replication' })
  refuses('INVALID_TXN_STATE', () => write(log, guard))
})

test('with transaction version 2, the marker of the previous transaction leaves the guard of the next one', () => {
  const { log } = rig()
  write(log, begin(log, {}, { addsPartition: true }))
  const next = { producerEpoch: 1 }
  const guard = begin(log, next, { addsPartition: true })
  marker(log, 'COMMIT', 1, { producerEpoch: 1, transactionVersion: 2 })
  write(log, guard, next)
  // The marker of an abort has an epoch that the producer does not know.
  const late = begin(log, { producerEpoch: 2 }, { addsPartition: true })
  marker(log, 'ABORT', 1, { producerEpoch: 3, transactionVersion: 2 })
  refuses('INVALID_PRODUCER_EPOCH', () => write(log, late, { producerEpoch: 2 }))
})

test('a truncation removes the guards', () => {
  const { log } = rig()
  append(log, batchOf())
  const guard = begin(log)
  log.truncateTo(0)
  refuses('INVALID_TXN_STATE', () => write(log, guard))
})

test('a guard of an earlier leader epoch is replaced', () => {
  const { log } = rig()
  const guard = begin(log)
  const next = begin(log, {}, { leaderEpoch: 1 })
  assert.notEqual(next, guard)
  refuses('INVALID_TXN_STATE', () => write(log, guard))
  write(log, next)
})

test('a stale producer gets no guard and appends nothing', () => {
  const { log } = rig()
  write(log, begin(log, { producerEpoch: 5 }), { producerEpoch: 5 })
  refuses('INVALID_PRODUCER_EPOCH', () => begin(log, { producerEpoch: 4 }))
  refuses('INVALID_PRODUCER_EPOCH', () => write(log, null, { producerEpoch: 4 }))
  marker(log, 'ABORT', 1, { producerEpoch: 6, transactionVersion: 2 })
  refuses('INVALID_PRODUCER_EPOCH', () => write(log, null, { producerEpoch: 5, baseSequence: 1 }))
})

test('no batch overtakes an earlier one that has to be sent again', () => {
  const { log } = rig()
  const guard = begin(log, { baseSequence: 0 })
  assert.equal(begin(log, { baseSequence: 3 }), guard)
  refuses('OUT_OF_ORDER_SEQUENCE_NUMBER', () => write(log, guard, { baseSequence: 3 }))
  write(log, guard, { baseSequence: 0 })
  // A new epoch begins with its own sequences.
  marker(log, 'ABORT', 1, { producerEpoch: 0 })
  const renewed = begin(log, { producerEpoch: 0, baseSequence: 1 })
  assert.equal(begin(log, { producerEpoch: 1, baseSequence: 0 }), renewed)
  write(log, renewed, { producerEpoch: 1, baseSequence: 0 })
})

test('with transaction version 2, an unknown producer begins with sequence 0', () => {
  const { log } = rig()
  const guard = begin(log, { baseSequence: 4 }, { addsPartition: true })
  refuses('OUT_OF_ORDER_SEQUENCE_NUMBER', () => write(log, guard, { baseSequence: 4 }))
  // With earlier versions, retention may have removed its batches.
  const { log: older } = rig()
  write(older, begin(older, { baseSequence: 4 }), { baseSequence: 4 })
  assert.equal(older.logEndOffset, 1)
})

test('a repeated batch needs no guard, but is refused after its transaction', () => {
  const { log } = rig()
  write(log, begin(log))
  assert.equal(write(log, null).isDuplicate, true)
  marker(log, 'COMMIT', 1)
  assert.throws(() => write(log, null), { code: 'UNKNOWN_PRODUCER_ID' })
})

test('without verification, no guard is needed', () => {
  const { log } = rig()
  const buffer = batchOf({ producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  append(log, buffer, { verification: { transactionVerification: false } })
  assert.equal(log.lastStableOffset(1), 0)
})

test('guards expire with the producers, and their number is limited', () => {
  const { log } = rig()
  const old = begin(log)
  log.expireProducers(startMs + 99, 100)
  assert.equal(begin(log), old)
  log.expireProducers(startMs + 100, 100)
  refuses('INVALID_TXN_STATE', () => write(log, old))
  const first = begin(log, { producerId: 1 })
  const second = begin(log, { producerId: 2 })
  for (let producerId = 3; producerId <= 20_001; producerId++) begin(log, { producerId })
  refuses('INVALID_TXN_STATE', () => write(log, first, { producerId: 1 }))
  write(log, second, { producerId: 2 })
})

test('a log that replaces another one has its guards', () => {
  const { log } = rig()
  const copy = rig().log
  const guard = begin(log)
  copy.takeOver(log)
  write(copy, guard)
  assert.equal(copy.logEndOffset, 1)
})
