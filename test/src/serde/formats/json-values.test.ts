import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadFormat } from '#src/serde/formats/format.js'
import { toDecimal } from '#src/serde/formats/java-numbers.js'
import { type Json, JsonNumber, parseJson } from '#src/serde/formats/json-text.js'
import { parseJsonValue } from '#src/serde/formats/json-values.js'
import { ExactDecimal, type Value } from '#src/serde/formats/values.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

const SCALARS = String.raw`0 -0 7 -12 0.5 -0.050 999999999999999 9007199254740993 -12345678901234567.89 1e3 1.5E-7 true
  false null "" "a" "ü\u00fc\n\"\\" "__proto__"`.split(/\s+/)
const FIELDS = new Set(['a'])
const DAMAGE = [...'{}[],:"\\.-+e0x \n\t\0\v\f\u00a0\u2028/', '/**/', '//\n', '']

function jsonOf(random: SeededRandom, depth: number): string {
  if (depth === 0 || random.below(3) === 0) return random.pick(SCALARS)
  const items = Array.from({ length: random.below(4) }, () => jsonOf(random, depth - 1))
  if (random.below(2) === 0) return `[${items.join(random.pick([',', ' ,\r\n']))}]`
  return `{${items.map(item => `"${random.pick(['a', 'b', '1', '\\u0061'])}": ${item}`).join(',')}}`
}

/** The model: the tree of the other parser, with exact numbers. */
function valueOfJson(json: Json): Value {
  if (json instanceof JsonNumber) {
    if (json.isInteger) return BigInt(json.text)
    const { unscaled, scale } = toDecimal(json)
    return new ExactDecimal(unscaled, scale)
  }
  if (Array.isArray(json)) return json.map(valueOfJson)
  if (!(json instanceof Map)) return json
  const members = new Map<string, Value>()
  for (const [name, member] of json) members.set(name, valueOfJson(member))
  return members
}

test('it accepts what JSON.parse accepts, and keeps all digits', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 5000; round++) {
    const valid = jsonOf(random, 3)
    const at = random.below(valid.length + 1)
    const text = round % 4 === 0 ? valid : valid.slice(0, at) + random.pick(DAMAGE) + valid.slice(at + random.below(2))
    // The other parser refuses an exponent of this length.
    if (/e[+-]?\d{10}/i.test(text)) continue
    const about = `seed ${random.seed}: ${text}`
    try {
      JSON.parse(text)
    } catch {
      for (const fields of [undefined, FIELDS]) assert.equal(parseJsonValue(text, fields), undefined, about)
      continue
    }
    const value = valueOfJson(parseJson(text))
    assert.deepEqual(parseJsonValue(text), value, about)
    const part = value instanceof Map && value.has('a') ? new Map([['a', value.get('a')]]) : value
    assert.deepEqual(parseJsonValue(text, FIELDS), part, about)
  }
})

test('it refuses texts beyond its limits', () => {
  assert.throws(() => parseJsonValue('['.repeat(501)), /nested deeper than 500/)
  assert.throws(() => parseJsonValue('1'.repeat(1001)), /more than 1000 characters/)
  assert.throws(() => parseJsonValue(`[${'"",'.repeat(1_000_000)}""]`), /more than 1000000 values/)
})

test('the payloads of JSON Schema are read in the same way', async () => {
  const schema = (await loadFormat('JSON')).parse('{}')
  assert.deepEqual(schema.read(Buffer.from('{"a":1.50,"b":2}'), FIELDS), new Map([['a', new ExactDecimal(150n, 2)]]))
  assert.throws(() => schema.read(Buffer.from('{"a":1,"b":}'), FIELDS), { name: 'FormatError' })
})
