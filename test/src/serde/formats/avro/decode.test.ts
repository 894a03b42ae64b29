import assert from 'node:assert/strict'
import { test } from 'node:test'
import avsc from 'avsc'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { avro, doublingRecord, orNull, record, refused, times } from '../examples.js'
import { randomPair } from '../random-schemas.js'
import { RandomTypes } from './random-values.js'

const decode = (schema: unknown, hex: string) => avro(schema).decode(Buffer.from(hex, 'hex')).json
const decimal = { type: 'bytes', logicalType: 'decimal', precision: 4, scale: 2 }

test('values and their bytes convert in both directions', () => {
  const cases: [unknown, string, string][] = [
    ['long', 'feffffffffffffffff01', '9223372036854775807'],
    ['long', 'ffffffffffffffffff01', '-9223372036854775808'],
    ['int', 'ffffffff0f', '-2147483648'],
    ['float', 'cdcccc3d', '0.1'],
    ['double', '000000000000f0ff', '"-Infinity"'],
    ['double', '0000000000000080', '-0'],
    ['bytes', '00ff', '{"hex":"00ff"}'],
    ['bytes', '', '{"hex":""}'],
    ['bytes', '4dc3bc', '{"text":"Mü"}'],
    [{ type: 'fixed', name: 'F', size: 2 }, '4100', '{"hex":"4100"}'],
    ['string', '044dfc', '{"hex":"4dfc"}'],
    ['string', '0cefbbbfefbfbd', '"\ufeff\ufffd"'],
    ['double', '000000000000f87f', '"NaN"'],
    ['float', '0000c07f', '"NaN"'],
    ['float', '00000080', '-0'],
    [['null', 'string'], '0204c3a9', '"é"'],
    [['int', 'long'], '0202', '{"long":1}'],
    [['null', { type: 'map', values: 'int' }], '0202066d61700200', '{"map":1}'],
    [['null', decimal], '02040080', '1.28'],
    [['null', decimal], '020280', '-1.28'],
    [{ ...decimal, type: 'fixed', name: 'F', size: 3 }, 'fffffb', '-0.05'],
    [record('R', { ['__proto__']: 'boolean', größe: 'null' }), '01', '{"__proto__":true,"größe":null}'],
  ]
  for (const [schema, hex, text] of cases) {
    assert.equal(decode(schema, hex), text)
    assert.equal(Buffer.from(avro(schema).encode(text)).toString('hex'), hex)
  }
})

test('a payload of avsc is read, and written again from both JSON forms', () => {
  const line = record('a.Line', { note: ['null', 'string'], state: { type: 'enum', name: 'S', symbols: ['A', 'B'] } })
  const schema = record('a.Order', { lines: { type: 'array', items: ['int', line] }, raw: 'bytes' })
  const type = avsc.Type.forSchema(schema as avsc.Schema)
  const value = { lines: [7, { note: 'x'.repeat(999), state: 'B' }], raw: Buffer.of(0, 200) }
  const payload = type.toBuffer(value)
  assert.deepEqual(avro(schema).encode(avro(schema).decode(payload).json), payload)
  assert.deepEqual(avro(schema).encode(type.toString(value)), payload)
})

test('an array may have several blocks, with or without a size', () => {
  assert.equal(decode({ type: 'array', items: 'int' }, '03040204020600'), '[1,2,3]')
})

test('damaged payloads and endless values are refused', () => {
  refused(() => decode({ type: 'array', items: 'null' }, 'feffffff0f'), /too large/)
  refused(() => decode('string', 'feffffff0f'), /ends inside/)
  refused(() => decode('string', '01'), /negative/)
  refused(() => decode('long', `${'ff'.repeat(20)}00`), /too large/)
  refused(() => decode('int', '0000'), /byte 1: more bytes/)
  refused(() => decode(['null'], '02'), /no such branch/)
  refused(() => decode(record('R', { r: 'R' }), ''), /deeper/)
  refused(() => decode(doublingRecord(60, 'null'), ''), /too large/)
})

test('a map that repeats a key has the last value of that key', () => {
  assert.equal(decode({ type: 'map', values: 'int' }, '0602610202620402610600'), '{"a":3,"b":2}')
})

const seed = testSeed()
test(`random bytes are refused, or give JSON that encodes to the same value (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  let accepted = 0
  for (let round = 0; round < 500; round++) {
    const schema = orNull(() => avro(JSON.parse(randomPair('AVRO', seed + round)[0])))
    const bytes = Buffer.from(times(24, () => random.pick([0, 0, 2, 2, 4, random.below(256)])))
    for (let size = 0; schema !== null && size < bytes.length; size++) {
      const text = orNull(() => schema.decode(bytes.subarray(0, size)).json)
      if (text === null) continue
      assert.deepEqual(JSON.parse(schema.decode(schema.encode(text)).json), JSON.parse(text))
      accepted++
    }
  }
  assert.ok(accepted > 50)
})

test(`reading some fields gives their values, and finds the same damage as reading all (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  let damaged = 0
  for (let round = 0; round < 1000; round++) {
    const type = new RandomTypes(random).root()
    const schema = avro(type.schema)
    const names = new Set(schema.fieldNames.filter(() => random.below(3) === 0))
    const payload = type.payload(0)
    if (round % 2 === 0) payload[random.below(payload.length + 1)] = random.pick([0, 1, 2, 3, 9, 0x80, 0xff])
    const all = orNull(() => schema.read(payload) as Map<string, unknown>)
    if (all === null) damaged++
    const expected = all && new Map([...all].filter(([name]) => names.has(name)))
    assert.deepEqual(
      orNull(() => schema.read(payload, names)),
      expected,
    )
    if (all !== null) assert.deepEqual(schema.read(payload, new Set([...names, 'unknown'])), all)
  }
  assert.ok(damaged > 50)
})

test('fields that are not read are bounded too', () => {
  const none = new Set<string>()
  const read = (type: unknown, hex: string) => avro(record('Top', { a: type })).read(Buffer.from(hex, 'hex'), none)
  refused(() => read({ type: 'array', items: 'null' }, 'feffffff0f'), /too large/)
  refused(() => read(record('R', { r: 'R' }), ''), /deeper/)
  refused(() => read(doublingRecord(60, 'null'), ''), /too large/)
  refused(() => read('long', `${'ff'.repeat(9)}02`), /too large/)
  // 900,000 items are within the limit, whether they are read or not.
  assert.deepEqual(read({ type: 'array', items: 'null' }, 'c0ee6d00'), new Map())
  assert.deepEqual(read({ type: 'array', items: 'int' }, '03040204020600'), new Map())
})
