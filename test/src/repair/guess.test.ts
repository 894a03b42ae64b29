import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { describeGuess } from '#src/repair/guess.js'

const batchWith = (value: string, compression: 'none' | 'gzip' = 'none') =>
  buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from(value) }], compression })

function changesOf(after: Buffer, at: number): string[] {
  const before = Buffer.from(after)
  before[at]! ^= 1
  return describeGuess(before, after).changes
}

test('a long record is cut around its change', () => {
  const after = batchWith(`${'a'.repeat(5000)}0${'z'.repeat(5000)}`)
  const around = (digit: number) => `...${'a'.repeat(100)}${digit}${'z'.repeat(99)}...`
  assert.deepEqual(changesOf(after, after.indexOf('0z')), [`Before: ${around(1)}`, `After:  ${around(0)}`])
})

test('a compressed batch that does not inflate is unreadable before the flip', () => {
  const after = batchWith('é', 'gzip')
  const record = 'offset 0, timestamp 1, key null, value "\\xc3\\xa9"'
  assert.deepEqual(changesOf(after, 61), ['Before: unreadable', `After:  ${record}`])
})

test('a bit of the checksum changes no record', () => {
  assert.deepEqual(changesOf(batchWith('a'), 18), ['No key, value or offset changes.'])
})

test('a bit that decides to which transaction the records belong is shown, although no record changes', () => {
  const records = [{ timestamp: 1, key: null, value: Buffer.from('a') }]
  const after = buildBatch({ records, producerId: 6, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  const changesAt = (at: number, mask: number) => {
    const before = Buffer.from(after)
    before[at]! ^= mask
    return describeGuess(before, after).changes
  }
  const [attributesAt, producerIdAt] = [22, 50]
  const mended = 'After:  producer 6, epoch 0, sequence 0, in a transaction'
  assert.deepEqual(changesAt(attributesAt, 0x10), ['Before: producer 6, epoch 0, sequence 0', mended])
  assert.deepEqual(changesAt(producerIdAt, 1), ['Before: producer 7, epoch 0, sequence 0, in a transaction', mended])
})
