import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import type { ParsedSchema } from '#src/registry/formats/format.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { damaged, parse, proto3, refusal, times, unlessRefused, vector, vectorLines } from './vectors.js'

const PAYLOADS = vectorLines('payloads.jsonl')
const order = parse(vector('order.proto'))
const roundTrip = (schema: ParsedSchema, json: string) => schema.decode(schema.encode(json)).json
const bytes = (hex: string) => Buffer.from(hex, 'hex')

test("payloads and JSON are those of Google's library", () => {
  for (const { file, message, hex, json } of PAYLOADS) {
    for (const schema of [parse(vector(`${file}.proto`)), parse(JSON.parse(vector('files.json'))[file].descriptor)]) {
      const decoded = schema.decode(bytes(hex))
      assert.deepEqual([decoded.message, JSON.parse(decoded.json)], [message, JSON.parse(json)])
      assert.equal(Buffer.from(schema.encode(json, message)).toString('hex'), hex)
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
  assert.deepEqual({ extra, at }, value)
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
    '': /Invalid Protobuf payload/,
    '01': /number of message indexes/,
    '020a': /indexes \[5\]/,
    '000a00': /wire type 2 instead of 0/,
    '00720100': /incomplete/,
    '00420561': /EOF/,
  }
  for (const [hex, reason] of Object.entries(payloads)) assert.throws(() => order.decode(bytes(hex)), refusal(reason))
  assert.throws(() => order.encode('{"typo":1}'), refusal(/"typo" is unknown/))
  assert.throws(() => order.encode('{"orderId":-1}'), refusal(/order_id/))
  assert.throws(() => order.encode('{}', 'Other'), refusal(/no message Other/))
  assert.throws(() => parse(vector('legacy.proto')).encode('{}'), refusal(/required field/))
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
  assert.throws(() => order.decode(groups), refusal(/recursion/))
  assert.equal(order.decode(bytes('00')).message, 'shop.v1.Order')
})

test('a chain of types that is too long is refused each time', () => {
  const schema = proto3(`${times(15_000, n => `message M${n} { M${n + 1} a = 1; }`)} message M15001 {}`)
  for (const hex of ['00', '000a00']) assert.throws(() => schema.decode(bytes(hex)), refusal(/too long a chain/))
})

test('a damaged payload is refused or gives JSON, and damaged JSON is refused or gives a payload', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  const random = new SeededRandom(seed)
  const { hex, json } = PAYLOADS[1]
  for (let round = 0; round < 1500; round++) {
    const decoded = unlessRefused(() => order.decode(damaged(bytes(hex), random)))
    if (decoded !== undefined) assert.equal(typeof JSON.parse(decoded.json), 'object')
    const encoded = unlessRefused(() => order.encode(damaged(Buffer.from(json), random).toString()))
    if (encoded !== undefined) assert.equal(order.decode(encoded).message, 'shop.v1.Order')
  }
})
