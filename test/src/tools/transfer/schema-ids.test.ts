import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { framed } from '#src/serde/framing.js'
import { SchemaIdSampler } from '#src/tools/transfer/schema-ids.js'

const NOW = 1_800_000_000_000
const TEXT = Buffer.from('payload')
const hash = (at: number) => createHash('sha256').update(String(at)).digest()
const int = (value: number) => Buffer.from(new Int32Array([value]).buffer).reverse()
const long = (value: number) => Buffer.from(new BigInt64Array([BigInt(value)]).buffer).reverse()

function findIds(recordAt: (at: number) => Partial<NewRecord>, count = 200) {
  const sampler = new SchemaIdSampler()
  for (let at = 0; at < count; at++) {
    const records = [{ timestamp: NOW, key: null, value: null, ...recordAt(at) }]
    sampler.add(buildBatch({ baseOffset: at, records, compression: 'gzip' }))
  }
  return sampler.ids
}

test('ids are found in values, keys and headers', () => {
  assert.deepEqual(
    findIds(at => ({ value: framed(100_001 + (at % 2), TEXT) })),
    [100_001, 100_002],
  )
  assert.deepEqual(
    findIds(() => ({ key: framed(3, TEXT), value: TEXT }), 1),
    [3],
  )
  assert.deepEqual(
    findIds(() => ({ headers: [{ key: '__value_schema_id', value: int(5) }] })),
    [],
  )
  const headers = [{ key: '__value_schema_id', value: framed(5, Buffer.alloc(0)) }]
  assert.deepEqual(
    findIds(() => ({ value: TEXT, headers })),
    [5],
  )
})

test('ids are found in a topic that has changed its format', () => {
  assert.deepEqual(
    findIds(at => ({ value: at < 150 ? TEXT : framed(9, TEXT) })),
    [9],
  )
})

for (const [kind, valueAt] of Object.entries({
  'small longs': at => long(at),
  'large longs': at => long(50_000_000 + at),
  'a zero byte before random bytes': at => Buffer.concat([Buffer.alloc(1), hash(at)]),
  'a counter before text': at => Buffer.concat([int(at), TEXT]),
  'a length before text': () => Buffer.concat([int(TEXT.length), TEXT]),
  'a time before text': at => Buffer.concat([long(NOW - at), TEXT]),
  'only zeros': () => Buffer.alloc(20),
  'a rare match among other bytes': at => (at % 10 === 5 ? framed(1, TEXT) : hash(at)),
} satisfies Record<string, (at: number) => Buffer>)) {
  test(`values with ${kind} have no ids`, () => {
    assert.deepEqual(
      findIds(at => ({ value: valueAt(at) })),
      [],
    )
  })
}
