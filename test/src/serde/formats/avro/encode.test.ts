import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomFor } from '../../../../support/random.js'
import { avro, record, refused } from '../examples.js'

test('defaults fill missing fields, and a value without a wrapper takes the first branch that suits', () => {
  const schema = avro({
    type: 'record',
    name: 'R',
    fields: [
      { name: 'a', type: 'int', default: 3 },
      { name: 'b', type: ['string', 'int', 'long'] },
    ],
  })
  assert.equal(schema.decode(schema.encode('{"b":4294967296}')).json, '{"a":3,"b":{"long":4294967296}}')
})

test('an error names the place of the wrong value', () => {
  const schema = avro({ type: 'array', items: ['null', record('R', { n: 'long' })] })
  refused(() => schema.encode('[null,{"n":9223372036854775808}]'), /at \/1\/n: expected a long/)
  refused(() => schema.encode('[{}]'), /at \/0\/n: .*no default/)
  refused(() => schema.encode('[{"n":1,"m":1}]'), /at \/0\/m: R has no such field/)
  refused(() => schema.encode('[1]'), /one of \[null, R\]/)
})

test('decimals and bytes are never rounded or cut', () => {
  const schema = avro({ type: 'fixed', name: 'F', size: 2, logicalType: 'decimal', precision: 4, scale: 2 })
  for (const text of ['1.234', '100', '1e999999999']) refused(() => schema.encode(text), /precision 4 and scale 2/)
  refused(() => schema.encode('"\\u0000\\u0000\\u0001"'), /2 bytes/)
  const plain = avro({ type: 'fixed', name: 'F', size: 2 })
  refused(() => plain.encode('"abc"'), /2 bytes/)
  refused(() => plain.encode('"€€"'), /for each byte/)
})

const money = { type: 'bytes', logicalType: 'decimal', precision: 12, scale: 2 }
const fixedMoney = { ...money, type: 'fixed', name: 'Money', size: 6 }
const shown = (type: unknown, json: string) => avro(type).decode(avro(type).encode(json)).json

test('text for a decimal is the number that it spells', () => {
  const cases = {
    '"12.50"': '12.50',
    '"5"': '5.00',
    '"123.45"': '123.45',
    '"-0.05"': '-0.05',
    '"+007.5"': '7.50',
    '".5"': '0.50',
    '"1.25e2"': '125.00',
    '"9999999999.990"': '9999999999.99',
    '-1.28': '-1.28',
    '0e999': '0.00',
  }
  for (const [json, number] of Object.entries(cases)) {
    for (const type of [money, fixedMoney, ['null', money]]) assert.equal(shown(type, json), number)
  }
  assert.equal(Buffer.from(avro(money).encode('"12.50"')).toString('hex'), '04e2')
  assert.equal(shown(money, '"\\u0004â"'), '12.50')
  const nested = record('R', { a: { type: 'array', items: { type: 'map', values: ['null', 'int', money] } } })
  assert.equal(
    shown(nested, '{"a":[{"x":"12.50","y":{"bytes":"5"}}]}'),
    '{"a":[{"x":{"bytes":12.50},"y":{"bytes":5.00}}]}',
  )
})

test('text that is no decimal of the type is refused with its path', () => {
  const schema = avro(record('R', { prices: { type: 'array', items: ['null', money] } }))
  for (const text of ['12.505', '10000000000', '12,50', ' 12.5', '5\n', '£5', '5 €', '', 'n/a', 'NaN', '0x10', '1e']) {
    refused(() => schema.encode(JSON.stringify({ prices: [1, text] })), /at \/prices\/1: .*precision 12 and scale 2/)
  }
  for (const type of [
    { ...money, scale: 13 },
    { ...money, precision: 500, scale: 300 },
    { type: 'fixed', name: 'D', size: 12, logicalType: 'big-decimal' },
    { type: 'bytes', logicalType: 'duration' },
  ]) {
    refused(() => avro(type).encode('"123456789.50"'), /logical type is unusable: .* or write \{"hex"/)
  }
})

test('bytes that are no valid decimal are shown in a form that gives the same bytes', () => {
  const small = { ...money, precision: 2 }
  for (const type of [small, { ...money, scale: 13 }]) {
    for (const bytes of [Buffer.from('12.50'), Buffer.alloc(0), Buffer.alloc(300, 1)]) {
      const { json } = avro(type).decode(bytes)
      assert.equal(json, `{"hex":"${bytes.toString('hex')}"}`)
      assert.deepEqual(avro(type).encode(json), bytes)
    }
  }
  refused(() => avro(small).encode('"\\u0004â"'), /not a decimal with precision 2/)
  refused(() => avro(small).encode('{"hex":"4e2"}'), /pairs of hexadecimal/)
})

test("a default is in Avro's encoding, and is refused if it was meant as a number", () => {
  const withDefault = (type: unknown, value: unknown) => ({
    type: 'record',
    name: 'R',
    fields: [{ name: 'a', type, default: value }],
  })
  assert.equal(shown(withDefault(money, '2'), '{}'), '{"a":0.50}')
  assert.equal(shown(withDefault({ type: 'array', items: [money, 'null'] }, ['d']), '{}'), '{"a":[1.00]}')
  assert.equal(shown(withDefault(money, '12.50'), '{"a":"2"}'), '{"a":2.00}')
  refused(() => shown(withDefault(money, '12.50'), '{}'), /at \/a: .*default as bytes/)
  assert.equal(shown(withDefault('float', Math.PI), '{}'), '{"a":3.1415927}')
  const mapOrInt = [{ type: 'map', values: 'int' }, 'int']
  assert.equal(shown(withDefault(mapOrInt, { int: 1 }), '{}'), '{"a":{"map":{"int":1}}}')
})

test('a float or a double rounds only a number with a fraction, and only if no branch keeps its digits', () => {
  for (const json of ['0.1', '0.100000001', '0.10000000149011612']) assert.equal(shown('float', json), '0.1')
  assert.equal(shown('double', '0.10000000000000001'), '0.1')
  assert.equal(shown('float', '1234567.89'), '1234567.9')
  assert.equal(shown(['null', 'float'], String(Math.PI)), '3.1415927')
  assert.equal(shown(['float', 'double'], '3.14159265358979323846'), `{"double":${Math.PI}}`)
  refused(() => shown(['null', 'float'], '16777217'), /round the number to 16777216/)
  refused(() => shown('float', '1e39'), /too large for a float/)
  refused(() => shown('double', '1e-400'), /round the number to 0/)
  assert.equal(shown(['double', 'long'], '9007199254740993'), '{"long":9007199254740993}')
  assert.equal(shown(['float', 'double'], '1234567.89'), '{"double":1234567.89}')
})

test('half of a surrogate pair and a repeated key are refused', () => {
  const map = { type: 'map', values: 'string' }
  refused(() => shown(map, '{"a":"\\ud83d"}'), /at \/a: .*surrogate/)
  refused(() => shown(map, '{"\\ud83d":""}'), /surrogate/)
  refused(() => shown(map, '{"a":"1","a":"2"}'), /the key "a" only once/)
  assert.equal(shown(map, '{"a":"\\ud83d\\ude00"}'), '{"a":"😀"}')
})

test('the search for branches is bounded', () => {
  const schema = avro(record('A', { n: ['A', record('B', { n: ['A', 'B'] })] }))
  refused(() => schema.encode(`${'{"n":'.repeat(60)}1${'}'.repeat(60)}`), /too large/)
})

test("bytes are given as text, as hexadecimal digits, or in Avro's encoding", () => {
  const hex = (type: unknown, json: string) => Buffer.from(avro(type).encode(json)).toString('hex')
  assert.equal(hex('bytes', '{"text":"ü"}'), 'c3bc')
  assert.equal(hex('bytes', '{"hex":"C3bc"}'), 'c3bc')
  assert.equal(hex('bytes', '"ü\\u0000ab"'), 'fc006162')
  refused(() => hex('bytes', '{"hex":"0g"}'), /pairs of hexadecimal/)
  refused(() => hex('bytes', '{"hex":"\\u0130\\u0130"}'), /pairs of hexadecimal/)
  refused(() => hex('bytes', '{"text":"\\ud83d"}'), /surrogate/)
  refused(() => hex({ type: 'fixed', name: 'F', size: 1 }, '{"text":"ü"}'), /1 bytes/)
  refused(() => hex(money, '{"text":"12.50"}'), /precision 12 and scale 2/)
})

test('numbers and booleans may be text, unless digits may have been lost or may mean something else', () => {
  const row = record('R', { a: 'int', b: ['null', 'long'], c: 'double', d: 'boolean', e: 'float' })
  assert.equal(
    shown(row, '{"a":"+007","b":"-9223372036854775808","c":"1.5E3","d":"TRUE","e":"-0"}'),
    '{"a":7,"b":-9223372036854775808,"c":1500,"d":true,"e":-0}',
  )
  for (const text of ['1.23457E+18', '1.000', '1,000', '0x10', '', '9223372036854775808']) {
    refused(() => shown('long', `"${text}"`), /expected a long, a whole number from -9223372036854775808 to/)
  }
  refused(() => shown('int', '12.0'), /without a point/)
  refused(() => shown('int', '"2147483648"'), /expected an int/)
  refused(() => shown('double', '"1,5"'), /expected a number/)
  refused(() => shown('float', '"16777217"'), /would round/)
  refused(() => shown('boolean', '"yes"'), /expected a boolean/)
})

test('a union prefers the branch that takes a value without a conversion', () => {
  const date = { type: 'int', logicalType: 'date' }
  const cases: [unknown[], string, string][] = [
    [['int', 'string'], '"5"', '{"string":"5"}'],
    [['int', 'boolean'], '"5"', '{"int":5}'],
    [['float', 'double'], '"1234567.89"', '{"double":1234567.89}'],
    [[date, 'string'], '"2025-01-31"', '{"string":"2025-01-31"}'],
    [[date, 'boolean'], '"2025-01-31"', '{"int":"2025-01-31"}'],
    [[{ type: 'map', values: 'string' }, date], '{"int":"2025-01-31"}', '{"int":"2025-01-31"}'],
    [['bytes', { type: 'map', values: 'string' }], '{"hex":"00"}', '{"map":{"hex":"00"}}'],
    [[record('A', { x: ['null', 'int'] }), record('B', { x: 'string' })], '{"x":"5"}', '{"B":{"x":"5"}}'],
  ]
  for (const [type, json, expected] of cases) assert.equal(shown(type, json), expected)
  refused(() => shown([date, 'boolean'], '"2025-02-30"'), /2025-02-30 does not exist/)
  refused(() => shown(['long', date], '"2025-02-30"'), /expected a long.*; or the day 2025-02-30 does not exist/)
})

test('a wrong symbol is refused with the right ones', () => {
  const state = { type: 'enum', name: 'State', symbols: ['PAID', 'FAILED'] }
  refused(() => shown(record('R', { s: ['null', state] }), '{"s":"paid"}'), /at \/s: .*State: PAID, FAILED$/)
})

test('a payload is not changed by those that are encoded after it', () => {
  const schema = avro('string')
  const texts = ['"a"', `"${'ü'.repeat(9000)}"`, '"b"']
  const payloads = texts.map(text => schema.encode(text))
  assert.deepEqual(
    payloads.map(payload => schema.decode(payload).json),
    texts,
  )
})

const mapOf = (values: unknown) => ({ type: 'map', values })

test('a union takes the branch that leaves the value unchanged, also inside of records and maps', () => {
  const pair = (first: string, second: string) => [record('A', { x: first }), record('B', { x: second })]
  const cases: [unknown[], string, string][] = [
    [['bytes', 'null', 'string'], '"Grüße"', 'string'],
    [[{ type: 'fixed', name: 'F', size: 2 }, 'string'], '"ok"', 'string'],
    [['bytes', { type: 'enum', name: 'E', symbols: ['PAID'] }], '"PAID"', 'E'],
    [[money, 'string'], '"Grüße"', 'string'],
    [[money, 'string'], '"007"', 'string'],
    [[{ type: 'fixed', name: 'U', size: 16, logicalType: 'uuid' }, 'string'], '"sixteen letters!"', 'string'],
    [['double', 'string'], '"NaN"', 'string'],
    [['double', 'long'], '"NaN"', 'double'],
    [['float', 'double'], '0.1', 'double'],
    [['float', 'double'], '0.5', 'float'],
    [['float', 'string'], '0.1', 'float'],
    [['float', 'long'], '123456790', 'long'],
    [['double', 'long'], '1738324800123456800', 'long'],
    [pair('bytes', 'string'), '{"x":"ü"}', 'B'],
    [pair('float', 'double'), '{"x":1234567.89}', 'B'],
    [[mapOf('bytes'), record('R', { x: 'string' })], '{"x":"ü"}', 'R'],
  ]
  for (const [type, json, branch] of cases) assert.equal(shown(type, json), `{"${branch}":${json}}`)
})

test('in a union like the data of CloudEvents, a wrapper or a default chooses bytes', () => {
  const data = ['bytes', 'null', mapOf(['null', 'double', 'string']), 'double', 'string']
  assert.equal(shown(data, '{"bytes":"ü"}'), '{"bytes":{"hex":"fc"}}')
  assert.equal(shown(data, '{"string":{"hex":"fc"}}'), '{"string":{"hex":"fc"}}')
  assert.equal(shown(['int', 'string'], '{"hex":"fc"}'), '{"string":{"hex":"fc"}}')
  const event = { type: 'record', name: 'R', fields: [{ name: 'data', type: data, default: 'ü' }] }
  for (const json of ['{}', '{"data":{"bytes":"ü"}}']) {
    assert.equal(shown(['int', event], json), '{"R":{"data":{"bytes":{"hex":"fc"}}}}')
  }
})

test('a number in quotes in a schema is named as the cause', () => {
  for (const name of ['precision', 'scale']) {
    const schema = avro(record('R', { price: ['null', { ...money, [name]: '2' }] }))
    for (const json of ['{"price":0.5}', '{"price":"0.5"}'])
      refused(() => schema.encode(json), new RegExp(`/price: .*"${name}" must be a number without quotes`))
  }
  refused(() => avro({ ...fixedMoney, size: '6' }), /write "size" as a number without quotes/)
})

test('random digits give their exact integer if the type holds it, and are refused otherwise', context => {
  const random = randomFor(context)
  const schemas = [32, 64].map(bits => ({ bits, schema: avro(bits === 32 ? 'int' : 'long') }))
  for (let round = 0; round < 3000; round++) {
    const digits = Array.from({ length: 1 + random.below(20) }, () => random.below(10)).join('')
    const text = random.pick(['', '-', '+']) + digits
    const { bits, schema } = random.pick(schemas)
    const exact = BigInt(text)
    for (const json of [`"${text}"`, `${exact}`]) {
      if (BigInt.asIntN(bits, exact) === exact) assert.equal(schema.decode(schema.encode(json)).json, `${exact}`)
      else refused(() => schema.encode(json), /a whole number from/)
    }
    const at = random.below(text.length + 1)
    refused(() => schema.encode(`"${text.slice(0, at)}${random.pick([...'/:. '])}${text.slice(at)}"`), /a whole number/)
  }
})
