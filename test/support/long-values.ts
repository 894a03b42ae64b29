/** Requests and batches with exact 64-bit values. They do not use the product's conversions, which are under test. */
import assert from 'node:assert/strict'
import { stampCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { AnyField, Api, FieldSpec, Fields, Message } from '#protocol/schema.js'

export const LONG_MAX = 2n ** 63n - 1n
export const LONG_MIN = -(2n ** 63n)
/** A time in nanoseconds, as some producers send by mistake. No number equals it. */
export const NANOS = 1_767_225_600_123_456_789n

/** Returns the API with a bigint for each 64-bit field. */
export function withBigints(api: Api): Api {
  const ofSpec = (spec: FieldSpec): FieldSpec =>
    spec.kind.startsWith('int64')
      ? { ...spec, kind: 'int64Exact', defaultValue: -1n }
      : { ...spec, element: spec.element && ofSpec(spec.element), fields: spec.fields && ofFields(spec.fields) }
  const ofFields = (fields: Fields): Fields =>
    Object.fromEntries(Object.entries(fields).map(([name, { spec }]) => [name, { spec: ofSpec(spec) } as AnyField]))
  const ofMessage = (message: Message): Message => ({ ...message, fields: ofFields(message.fields) })
  return { ...api, request: ofMessage(api.request), response: ofMessage(api.response) }
}

function varlong(value: bigint): number[] {
  const signed = BigInt.asIntN(64, value)
  const bytes: number[] = []
  let raw = signed < 0n ? -2n * signed - 1n : 2n * signed
  for (; raw > 127n; raw /= 128n) bytes.push(Number(raw % 128n) + 128)
  return [...bytes, Number(raw)]
}

/** Builds a batch with a record for each timestamp. Each character of `keys` is a key; a capital marks a tombstone. */
export function batchWithTimes(timestamps: readonly bigint[], keys = 'abcdefgh', producerId = -1n): Buffer {
  const records = timestamps.flatMap((timestamp, index) => {
    const key = keys[index]!.toLowerCase()
    const value = key === keys[index] ? [2, 118] : [1]
    const body = [0, ...varlong(timestamp - timestamps[0]!), 2 * index, 2, key.charCodeAt(0), ...value, 0]
    return [2 * body.length, ...body]
  })
  const producer = producerId < 0n ? {} : { producerEpoch: 0, baseSequence: 0 }
  const header = buildBatch({ records: [], lastOffset: timestamps.length - 1, ...producer })
  const batch = Buffer.concat([header, Buffer.from(records)])
  batch.writeInt32BE(batch.length - 12, 8)
  batch.writeBigInt64BE(timestamps[0]!, 27)
  batch.writeBigInt64BE(greatestOf(timestamps), 35)
  batch.writeBigInt64BE(producerId, 43)
  batch.writeInt32BE(timestamps.length, 57)
  stampCrc(batch, 0)
  return batch
}

export function greatestOf(values: readonly bigint[]): bigint {
  return values.reduce((greatest, value) => (value > greatest ? value : greatest))
}

/** Reads the 64-bit values of one uncompressed batch with small records. */
export function longsOf(batch: Buffer) {
  assert.equal(batch[22]! & 7, 0)
  const timestamps: bigint[] = []
  for (let start = 61; start < batch.readInt32BE(8) + 12; start += 1 + batch[start]! / 2) {
    let raw = 0n
    for (let at = start + 2, scale = 1n; at === start + 2 || batch[at - 1]! > 127; at++, scale *= 128n) {
      raw += BigInt(batch[at]! % 128) * scale
    }
    timestamps.push(BigInt.asIntN(64, batch.readBigInt64BE(27) + (raw % 2n === 0n ? raw / 2n : -(raw + 1n) / 2n)))
  }
  return { timestamps, maxTimestamp: batch.readBigInt64BE(35), producerId: batch.readBigInt64BE(43) }
}

/** Timestamps of one batch whose sums and differences a number would round. */
export const HARD_TIMES: Readonly<Record<string, readonly bigint[]>> = {
  'the greatest value': [LONG_MAX, LONG_MAX, LONG_MAX],
  nanoseconds: [NANOS, NANOS + 101n, NANOS + 1001n],
  'the greatest value before ordinary times': [LONG_MAX, 1_700_000_000_001n, 1_700_000_000_002n],
  'nanoseconds between ordinary times': [1_700_000_000_001n, NANOS, 1_700_000_000_002n],
  'the first values beyond 2^53': [2n ** 53n + 1n, 2n ** 53n + 3n, 7n],
}
