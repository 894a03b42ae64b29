import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtocolError } from '#protocol/errors.js'
import {
  completed,
  decided,
  initialized,
  ongoing,
  unknownMetadata,
} from '#src/coordinator/transaction/next-metadata.js'
import { NO_PARTITIONS, partitionSet, withPartitions } from '#src/coordinator/transaction/partition-set.js'
import {
  decodeTransactionRecord,
  type TransactionMetadata,
  transactionRecord,
} from '#src/coordinator/transaction/records.js'
import { hex } from '../../../support/fixtures/hex.js'

const NOW = 1_700_000_000_000
const KEY = '0000 0006 6f7264657273'
const FOUR_TOPICS = ['t', 'payments', '__consumer_offsets', 'übung'].map(name => ({
  name,
  partitions: [0, 3, 6, 9, 12, 15, 18],
}))

/** The values that Kafka 4.4 writes for two transactions, in version 1 or, where given, 0. */
const KAFKA = {
  'a new producer, version 0': '000000000000000003e800000000ea6000ffffffff0000018bcfe56800ffffffffffffffff',
  'a new producer': '000100000000000003e800000000ea6000000000018bcfe56800ffffffffffffffff01000800000000000003e8',
  'an open transaction, version 0':
    '000000000000000003e800000000ea60010000000100017400000001000000010000018bcfe568010000018bcfe56801',
  'an open transaction':
    '000100000000000003e800000000ea60010202740200000001000000018bcfe568010000018bcfe5680101000800000000000003e8',
  'an open transaction with many partitions':
    '000100000000000003e800000000ea6001050274090000000f000000090000000300000001000000120000000c00000006000000000007c3bc62756e670800000000000000060000000f00000003000000090000000c0000001200097061796d656e74730800000006000000000000000c0000000f00000003000000090000001200135f5f636f6e73756d65725f6f666673657473080000000f00000009000000030000000c000000120000000000000006000000018bcfe568020000018bcfe5680102000800000000000003e802020002',
  'a decision':
    '000100000000000003e800010000ea6002050274090000000f000000090000000300000001000000120000000c00000006000000000007c3bc62756e670800000000000000060000000f00000003000000090000000c0000001200097061796d656e74730800000006000000000000000c0000000f00000003000000090000001200135f5f636f6e73756d65725f6f666673657473080000000f00000009000000030000000c000000120000000000000006000000018bcfe568030000018bcfe5680102000800000000000003e802020002',
  'the end': '000100000000000003e800010000ea6004010000018bcfe568040000018bcfe5680102000800000000000003e802020002',
  'a decision with the last epoch':
    '000100000000000000077fff000003e803020274020000000000000000000000001e000000000000000a0300080000000000000007010800000000000003e902020002',
  'the end with a new producer id':
    '000100000000000003e90000000003e805010000000000000028000000000000000a020008000000000000000702020002',
} as const

/** The same transactions here. */
function transactions(): Record<keyof typeof KAFKA, TransactionMetadata> {
  const command = { type: 'initialize', transactionalId: 'orders', timeoutMs: 60_000, expected: null } as const
  const begun = initialized(unknownMetadata(1000), { ...command, newProducerId: null }, NOW) as TransactionMetadata
  const first = ongoing(begun, withPartitions(NO_PARTITIONS, [{ name: 't', partitions: [1] }]), 0, NOW + 1)
  const second = ongoing(first, withPartitions(first.partitions, FOUR_TOPICS), 2, NOW + 2)
  const committing = decided(second, 'PrepareCommit', 2, null, NOW + 3)!
  const lastEpoch: TransactionMetadata = {
    ...{ ...unknownMetadata(7), state: 'Ongoing', producerEpoch: 32766, timeoutMs: 1000 },
    ...{ partitions: partitionSet([{ name: 't', partitions: [0] }]), startMs: 10, lastUpdateMs: 20 },
  }
  const aborting = decided(lastEpoch, 'PrepareAbort', 2, 1001, 30)!
  return {
    'a new producer, version 0': begun,
    'a new producer': begun,
    'an open transaction, version 0': first,
    'an open transaction': first,
    'an open transaction with many partitions': second,
    'a decision': committing,
    'the end': completed(committing, NOW + 4),
    'a decision with the last epoch': aborting,
    'the end with a new producer id': completed(aborting, 40),
  }
}

for (const [what, metadata] of Object.entries(transactions())) {
  test(`${what} is stored as in Kafka`, () => {
    const isFirstVersion = what.endsWith('version 0')
    const record = transactionRecord('orders', metadata, isFirstVersion ? 0 : 2)
    assert.deepEqual(record.key, hex(KEY))
    assert.equal(Buffer.from(record.value!).toString('hex'), KAFKA[what as keyof typeof KAFKA])
    const decoded = decodeTransactionRecord(record.key, record.value)!
    assert.equal(decoded.transactionalId, 'orders')
    const notStored = isFirstVersion ? { previousProducerId: -1 } : {}
    assert.deepEqual(decoded.metadata, { ...metadata, lastProducerEpoch: -1, ...notStored })
  })
}

test('a tombstone has no value', () => {
  const record = transactionRecord('orders', null, 2)
  assert.equal(record.value, null)
  assert.deepEqual(decodeTransactionRecord(record.key, null), record)
})

test('unknown types and versions are ignored, as in Kafka', () => {
  const value = hex(KAFKA['a new producer'])
  assert.equal(decodeTransactionRecord(hex('0001 0001 78'), value), null)
  value[1] = 2
  assert.equal(decodeTransactionRecord(hex(KEY), value), null)
})

test('a negative version is ignored too', () => {
  assert.equal(decodeTransactionRecord(hex(KEY), hex(`ffff${KAFKA['a new producer'].slice(4)}`)), null)
})

test('partitions in the record of the state Empty are ignored', () => {
  const value = hex(KAFKA['an open transaction'])
  value[16] = 0
  const { state, partitions } = decodeTransactionRecord(hex(KEY), value)!.metadata!
  assert.deepEqual([state, partitions], ['Empty', NO_PARTITIONS])
})

test('damaged records are refused', () => {
  const value = hex(KAFKA['a new producer'])
  assert.throws(() => decodeTransactionRecord(null, value), ProtocolError)
  assert.throws(() => decodeTransactionRecord(hex(KEY), value.subarray(0, 20)), ProtocolError)
  value[16] = 9
  assert.throws(() => decodeTransactionRecord(hex(KEY), value), /unknown transaction state 9/)
})
