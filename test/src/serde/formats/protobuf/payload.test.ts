import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import type { ParsedSchema } from '#src/serde/formats/format.js'
import { randomFor } from '../../../../support/random.js'
import { damaged, parse, proto3, refusal, times, unlessRefused, vector, vectorLines } from './vectors.js'

const PAYLOADS = vectorLines('payloads.jsonl')
const order = parse(vector('order.proto'))
const roundTrip = (schema: ParsedSchema, json: string) => schema.decode(schema.encode(json)).json
const hexOf = (payload: Uint8Array) => Buffer.from(payload).toString('hex')
const bytes = (hex: string) => Buffer.from(hex, 'hex')

test("payloads and JSON are those of Google's library, apart from bytes, decimals and money", () => {
  const readable = {
    token: { hex: '00ff' },
    price: { currencyCode: '€', amount: 3 },
    tax: { value: 12.34, precision: 0 },
  }
  for (const { file, message, hex, json } of PAYLOADS) {
    const expected = { ...JSON.parse(json), ...(json.includes('"token"') && readable) }
    for (const schema of [parse(vector(`${file}.proto`)), parse(JSON.parse(vector('files.json'))[file].descriptor)]) {
      const decoded = schema.decode(bytes(hex))
      assert.deepEqual([decoded.message, JSON.parse(decoded.json)], [message, expected])
      for (const text of [json, decoded.json]) assert.equal(hexOf(schema.encode(text, message)), hex)
    }
  }
})

test('the map entries of a descriptor count in message indexes', () => {
  const schema = proto3(
    'message A { message E { option map_entry = true; bool key = 1; bool value = 2; } message B {} }',
  )
  assert.deepEqual(schema.messages, ['A', 'A.B'])
  assert.equal(schema.decode(bytes('040002')).message, 'A.B')
})

test('64-bit integers keep their digits without quotes, and a Struct keeps numbers', () => {
  const json = '{"order_id":18446744073709551615,"limit":9007199254740993,"notes":{"a":100000000000000000000}}'
  const { orderId, limit, notes } = JSON.parse(roundTrip(order, json))
  assert.deepEqual([orderId, limit, notes], ['18446744073709551615', '9007199254740993', { a: 1e20 }])
})

test('an unknown Any and a time out of range are shown as plain messages', () => {
  const value = { extra: { typeUrl: 'types/Other', value: 'CAE=' }, at: { seconds: '1700000000000', nanos: 0 } }
  const { extra, at } = JSON.parse(roundTrip(order, JSON.stringify(value)))
  assert.deepEqual({ extra, at }, { ...value, extra: { ...value.extra, value: { hex: '0801' } } })
})

test('fields may have the names of built-in properties, and names that are equal in camel case', () => {
  const schema = proto3(
    'message A { B hasOwnProperty = 1; B constructor = 2; B p = 3 [json_name = "__proto__"]; bool a_b = 4; bool aB = 5; } message B { int32 x = 1; }',
  )
  const json = '{"hasOwnProperty":{"x":1},"constructor":{"x":2},"__proto__":{"x":3},"a_b":true,"aB":false}'
  assert.equal(roundTrip(schema, json), json)
  assert.ok(!('x' in Object.prototype.hasOwnProperty))
})

test('wrong payloads and values are refused with the reason', () => {
  const payloads = {
    '02': /Invalid Protobuf payload/,
    '01': /number of message indexes/,
    '020a': /indexes \[5\]/,
    '000a00': /wire type 2 instead of 0/,
    '00720100': /incomplete/,
    '00420561': /EOF/,
  }
  for (const [hex, reason] of Object.entries(payloads)) assert.throws(() => order.decode(bytes(hex)), refusal(reason))
  assert.throws(() => order.encode('{"typo":1}'), refusal(/"typo" is unknown/))
  assert.throws(() => order.encode('{"orderId":-1}'), refusal(/at \/orderId: expected an unsigned/))
  assert.throws(() => order.encode('{}', 'Other'), refusal(/no message Other/))
  assert.throws(() => parse(vector('legacy.proto')).encode('{}'), refusal(/required field/))
})

test('a value that its field would change is refused with its path', () => {
  const imports = ['timestamp', 'duration', 'struct', 'wrappers'].map(name => `import "google/protobuf/${name}.proto";`)
  const schema = proto3(`${imports.join(' ')} message A { repeated B b = 1; } enum E { X = 0; Y = 1; }
    message B { int32 i = 1; int64 l = 2; float f = 3; double d = 4; bytes raw = 5; E e = 6; map<int32, E> m = 7;
      google.protobuf.Timestamp at = 8; google.protobuf.Duration span = 9; google.protobuf.Struct free = 10;
      google.protobuf.FloatValue boxed = 11; int32 a_b = 12; }`)
  const changed = {
    i: ['1.00000000000000001', '"0x10"', '1e-400', '2147483648'],
    l: ['9007199254740990.5', '" "', '"0b11"', '9223372036854775808'],
    f: ['16777217', '"16777217.0"', '1e-50', '1e39'],
    d: ['9007199254740993', '"1e-400"', '"0x10"'],
    raw: ['"hello you"', '"YQ=b"', '"no"'],
    e: ['1.00000000000000001'],
    m: ['{"1":"X","1.0":"Y"}', '{"0x1":"X"}', '{"1":1e-400}'],
    at: ['"2025-02-30T00:00:00Z"'],
    span: ['"1s500ms"', '"0.0000000001s"'],
    free: ['{"id":9007199254740993}', '{"text":"\\ud83d"}'],
    boxed: ['16777217'],
  }
  for (const [name, values] of Object.entries(changed)) {
    for (const value of values) {
      assert.throws(() => schema.encode(`{"b":[{},{"${name}":${value}}]}`), refusal(RegExp(`at /b/1/${name}`)), value)
    }
  }
  assert.throws(() => schema.encode('{"b":[{"i":1,"i":2}]}'), refusal(/"i" only once/))
  assert.throws(() => schema.encode('{"b":[{"a_b":1,"aB":2}]}'), refusal(/a_b/))
  const json = roundTrip(schema, '{"b":[{"i":"1e3","l":1e18,"f":"0.1","d":-0.0,"at":"2024-02-29T01:00:00+01:00"}]}')
  assert.equal(JSON.parse(roundTrip(schema, '{"b":[{"f":1234567.89}]}')).b[0].f, 1234567.9)
  const { i, l, f, d, at } = JSON.parse(json).b[0]
  assert.deepEqual([i, l, f, d, at], [1000, '1000000000000000000', 0.1, -0, '2024-02-29T00:00:00Z'])
})

test('a small payload cannot become a deep or huge value', () => {
  const wide = proto3(`message A { repeated A a = 1; ${times(1000, n => `repeated bool f${n} = ${n + 1};`)} }`)
  assert.throws(() => wide.decode(bytes(`00${'0a00'.repeat(10_000)}`)), refusal(/more than 500000 values/))
  assert.throws(() => wide.encode(`{"a":[${'{},'.repeat(10_000)}{}]}`), refusal(/more than 500000 values/))
  const writer = new BinaryWriter().uint32(0)
  for (let depth = 0; depth < 200; depth++) writer.uint32(10).fork()
  for (let depth = 0; depth < 200; depth++) writer.join()
  assert.throws(() => wide.decode(writer.finish()), refusal(/Nested more than 100/))
  const blob = new BinaryWriter().uint32(0).uint32(58).bytes(Buffer.alloc(4_100_000)).finish()
  assert.throws(() => order.decode(blob), refusal(/more than 500000 values/))
  const groups = bytes(`00${'7b'.repeat(100_000)}`)
  assert.throws(() => order.decode(groups), refusal(/Nested more than 100/))
  assert.equal(order.decode(bytes('00')).message, 'shop.v1.Order')
})

test('a long chain of types does not overflow the stack', () => {
  const schema = proto3(`${times(15_000, n => `message M${n} { M${n + 1} a = 1; }`)} message M15001 {}`)
  assert.equal(schema.decode(bytes('000a00')).json, '{"a":{}}')
  assert.match(hexOf(schema.encode(schema.template())), /^000a/)
})

test('a damaged payload is refused or gives JSON, and damaged JSON is refused or gives a payload', t => {
  const random = randomFor(t)
  const { hex, json } = PAYLOADS[1]
  for (let round = 0; round < 1500; round++) {
    const decoded = unlessRefused(() => order.decode(damaged(bytes(hex), random)))
    if (decoded !== undefined) assert.equal(typeof JSON.parse(decoded.json), 'object')
    const encoded = unlessRefused(() => order.encode(damaged(Buffer.from(json), random).toString()))
    if (encoded !== undefined) assert.equal(order.decode(encoded).message, 'shop.v1.Order')
  }
})

test('a payload without message indexes is the first message, the only one that fits, or the named one', () => {
  const schema = proto3(`message A { string item = 1; int32 count = 2; }
    message B { int32 id = 1; float rate = 3; bool far = 16; } message C { sint32 delta = 1; }`)
  for (const [hex, message, json] of [
    ['0a03696e6b1002', 'A', '{"item":"ink","count":2}'],
    ['', 'A', '{"item":"","count":0}'],
    ['1d0000003f', 'B', '{"id":0,"rate":0.5,"far":false}'],
    ['800101', 'B', '{"id":0,"rate":0,"far":true}'],
    ['10027803', 'A', '{"item":"","count":2,"@unknown":{"hex":"7803"}}'],
  ] as const) {
    assert.deepEqual(schema.decode(bytes(hex)), { json, message })
  }
  assert.throws(() => schema.decode(bytes('0801')), refusal(/no message indexes, and may be B or C/))
  assert.throws(() => schema.decode(bytes('0a0369')), refusal(/incomplete/))
  assert.equal(schema.decode(bytes('0801'), 'C').json, '{"delta":-1}')
  assert.equal(schema.decode(bytes('02020801'), 'C').message, 'B')
})

test('the byte 8 begins the indexes of a deeply nested message, or else the first field', () => {
  const schema = proto3(
    'message A { int32 a = 1; string s = 2; message B { message C { message D { int32 d = 1; } } } }',
  )
  assert.deepEqual(schema.decode(bytes('08000000000805')), { json: '{"d":5}', message: 'A.B.C.D' })
  assert.deepEqual(schema.decode(bytes('0800120161')), { json: '{"a":0,"s":"a"}', message: 'A' })
})
