import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchPositions, isLogAppendTime, magic } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { upgradeLegacyBatches } from '#src/kafka-client/copies/legacy-batches.js'
import { message, wrapper } from '../../../protocol/records/legacy-messages.js'
import { sourceBatch, sourceBatches } from '../../../support/copied-batches.js'

function listRecords(bytes: Uint8Array) {
  const records = [...batchPositions(bytes)].flatMap(at => [...readRecords(bytes, at)])
  return records.map(({ offset, timestamp, value }) => [offset, timestamp, Buffer.from(value ?? []).toString()])
}

test('old messages become batches with the same offsets, timestamps and values', () => {
  const inner = Buffer.concat([0, 3].map(offset => message({ offset, magic: 1, value: Buffer.from(`v${offset}`) })))
  const mixed = Buffer.concat([
    sourceBatch(0),
    message({ offset: 2, magic: 0, value: Buffer.from('a') }),
    wrapper(inner, 'gzip', { offset: 9, magic: 1, attributes: 8, timestamp: 5000 }),
    sourceBatch(12),
  ])
  const upgraded = upgradeLegacyBatches(mixed)
  assert.deepEqual(listRecords(upgraded), listRecords(mixed))
  const formats = [...batchPositions(upgraded)].map(at => `${magic(upgraded, at)} ${isLogAppendTime(upgraded, at)}`)
  assert.deepEqual(formats, ['2 false', '2 false', '2 true', '2 false'])
})

test('current batches are not copied, and a damaged message does not get a new checksum', () => {
  const current = sourceBatches([1, 2])
  assert.equal(upgradeLegacyBatches(current), current)
  assert.throws(() => upgradeLegacyBatches(message({ offset: 0, magic: 1 }).fill(7, 20, 21)), /checksum/)
})
