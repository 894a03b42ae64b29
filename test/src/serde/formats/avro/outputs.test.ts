import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toDecimal } from '#src/serde/formats/java-numbers.js'
import { type Json, JsonNumber, parseJson, textOf } from '#src/serde/formats/json-text.js'
import { ExactDecimal, Instant, type Value } from '#src/serde/formats/values.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { avro } from '../examples.js'
import { RandomTypes } from './random-values.js'

const seed = testSeed()

test(`what is printed gives the same bytes again, and is what read returns (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 1000; round++) {
    const type = new RandomTypes(random).root()
    const schema = avro(type.schema)
    for (let count = 0; count < 5; count++) {
      const payload = type.payload(0)
      const { json } = schema.decode(payload)
      assert.deepEqual(schema.encode(json), payload, `${schema.text}\n${json}`)
      assertSame(schema.read(payload), parseJson(json))
    }
  }
})

function assertSame(value: Value, json: Json): void {
  if (value instanceof Uint8Array) {
    const text = textOf(json, 'text')
    assert.deepEqual(value, text === undefined ? Buffer.from(textOf(json, 'hex')!, 'hex') : Buffer.from(text))
  } else if (value instanceof Map || Array.isArray(value)) {
    const members = new Map<unknown, Json>((json as Json[]).entries())
    assert.deepEqual([...value.keys()], [...members.keys()])
    for (const [key, member] of value.entries()) assertSame(member, members.get(key) as Json)
  } else if (value instanceof Instant) {
    if (json instanceof JsonNumber) return assert.match(String(value.nanos), new RegExp(`^${json.text}(000){0,2}$`))
    const [whole, fraction = ''] = (json as string).replace('Z', '').split('.')
    assert.equal(value.nanos, BigInt(Date.parse(`${whole}Z`)) * 1_000_000n + BigInt(fraction.padEnd(9, '0')))
  } else if (value instanceof ExactDecimal) {
    assert.deepEqual({ ...value }, toDecimal(json as JsonNumber))
  } else if (typeof value === 'bigint') {
    assert.equal(String(value), (json as JsonNumber).text)
  } else if (typeof value === 'number') {
    assert.equal(value, json instanceof JsonNumber ? json.value : Number(json))
  } else {
    assert.equal(value, json instanceof Map ? json.get('text') : json)
  }
}
