/**
 * node dist/test/bench/micro/records.js
 * Prints what validating a batch costs a leader.
 */
import { stamp } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { enableKeptDecoders } from '#protocol/records/compression/kept-decoders.js'
import { checkProduceRecords, newValidatedBatch, validateBatch, validateRecords } from '#protocol/records/validate.js'
import { DEFAULT_POLICY } from '../../support/fixtures/append-policy.js'
import { measure } from './measure.js'

const now = 1_700_000_000_000
const policy = { ...DEFAULT_POLICY, messageBytesMax: 2_000_000 }

const context = { topicPartition: 't-0', nowMs: now, isFromClient: true }

function lines(bytes: number): Buffer {
  let text = ''
  for (let id = 0; text.length < bytes; id++) {
    text += `${JSON.stringify({ id, user: `user-${(id * 7919) % 1000}`, time: now + id * 13, score: Math.sin(id) })}\n`
  }
  return Buffer.from(text.slice(0, bytes))
}

enableKeptDecoders(process.versions)
console.log(`node ${process.version}`)
const into = newValidatedBatch()
for (const [count, size] of [
  [1, 1000],
  [16, 1000],
  [100, 100],
  [1000, 1000],
] as const) {
  const text = lines(count * size)
  for (const compression of compressionTypes) {
    const records = Array.from({ length: count }, (_, index) => ({
      timestamp: now + index,
      key: Buffer.from(`key${index}`),
      value: text.subarray(index * size, (index + 1) * size),
    }))
    const batch = buildBatch({ records, compression })
    const name = `${compression}, ${count} x ${size} (${batch.length} bytes)`
    measure(`${name}: validateBatch`, () => validateBatch(batch, 0, policy, context, into))
    if (compression !== 'none') continue
    measure(`${name}: checkProduceRecords`, () => void checkProduceRecords(batch, 0, batch.length, 9))
    measure(`${name}: validateRecords`, () => validateRecords(batch, 0, policy, context, into))
    const copy = Buffer.from(batch)
    measure(`${name}: stamp`, () => stamp(copy, 0, 123_456_789_012, 7))
  }
}
