import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExactDecimal, Instant, type Value } from '#src/serde/formats/values.js'
import { parse, proto3, refusal } from './vectors.js'

const TYPES = `enum E { ZERO = 0; ONE = 1; } message B { int64 id = 1; oneof o { bool x = 2; bool y = 3; } }`
const schemaOf = (type: string) => proto3(`message A { ${type} f = 1; } ${TYPES}`)
const hexOf = (payload: Uint8Array) => Buffer.from(payload).toString('hex')
const [DECIMAL, MONEY, TIMESTAMP] = ['confluent.type.Decimal', 'google.type.Money', 'google.protobuf.Timestamp']
const ANY = 'google.protobuf.Any'

test('each type has one form that is shown, and others that mean the same', () => {
  const cases: [type: string, shown: string, ...accepted: string[]][] = [
    [DECIMAL, '12.50', '"12.50"', '{"value":"BOI=","precision":4,"scale":2}', '{"value":12.50}'],
    [DECIMAL, '-1e+3', '{"value":{"hex":"ff"},"precision":1,"scale":-3}'],
    [DECIMAL, '{"value":12.50,"precision":10}', '{"value":"BOI=","precision":10,"scale":2}'],
    [DECIMAL, '{"value":{"hex":"0001"},"precision":1,"scale":0}'],
    [DECIMAL, '{"value":{"hex":"04e2"},"precision":2,"scale":0}'],
    ['google.type.Decimal', '12.50', '"12.50"', '{"value":"12.50"}'],
    ['google.type.Decimal', '"+1e999999999"'],
    ['google.type.Decimal', '{"value":"n/a"}'],
    [MONEY, '{"currencyCode":"EUR","amount":-1.50}', '{"currency_code":"EUR","units":-1,"nanos":-500000000}'],
    [MONEY, '{"currencyCode":"","amount":0.000000001}', '{"amount":"1e-9"}'],
    [MONEY, '{"currencyCode":"","units":"1","nanos":-1}'],
    ['google.type.Date', '"2024-02-29"', '{"year":2024,"month":2,"day":29}'],
    ['google.type.Date', '{"year":0,"month":12,"day":24}'],
    ['google.type.TimeOfDay', '"09:05:00.250"', '"9:05:00.25"', '{"hours":9,"minutes":5,"nanos":250000000}'],
    [TIMESTAMP, '"1969-12-31T23:59:59.500Z"', '"1970-01-01 00:59:59.5+01:00"', '{"seconds":-1,"nanos":500000000}'],
    ['google.protobuf.Duration', '"-0.500s"', '"-0.5s"', '{"nanos":-500000000}'],
    ['google.protobuf.FieldMask', '"a.firstName,b"', '{"paths":["a.first_name","b"]}'],
    ['google.protobuf.FieldMask', '{"paths":["A"]}'],
    ['google.protobuf.Int64Value', '"0"', '0'],
    ['google.protobuf.StringValue', '"{}"'],
    ['google.protobuf.BytesValue', '{"text":"ü"}', '"w7w="'],
    ['google.protobuf.Struct', '{"2":[null,"{}"],"1":{"a":-0}}', '"{\\"2\\":[null,\\"{}\\"],\\"1\\":{\\"a\\":-0}}"'],
    ['google.protobuf.Value', 'null'],
    [ANY, '{"@type":"type.googleapis.com/B","id":"1"}', '{"@type":"B","id":1}'],
    [ANY, `{"@type":"shop.test/${TIMESTAMP}","value":"2025-01-31T12:00:00Z"}`],
    [ANY, '{"typeUrl":"shop.test/B","value":{"hex":"08"}}'],
    ['bytes', '{"text":"Müller"}', '{"hex":"4DC3BC6C6C6572"}', '"TcO8bGxlcg"', '"{\\"text\\":\\"Müller\\"}"'],
    ['bool', 'true', '"TRUE"'],
    ['optional bool', 'false', '"false"'],
    ['double', '-0', '"-0.0"'],
    ['float', '"NaN"'],
    ['E', '"ONE"', '1', '"1"'],
    ['E', '-7', '"-7"'],
    ['repeated sint32', '[1,-1]', '"[1, -1]"'],
    ['map<int32, B>', '{"2":{"id":"0","x":false},"1":{"id":"0"}}', '{"2":{"y":null,"x":false},"01":"{}"}'],
    ['B', '{"id":"1","@unknown":{"hex":"7803"}}'],
  ]
  for (const [type, shown, ...accepted] of cases) {
    const schema = proto3(`import "google/protobuf/timestamp.proto"; message A { ${type} f = 1; } ${TYPES}`)
    const payload = schema.encode(`{"f":${shown}}`)
    assert.equal(schema.decode(payload).json, `{"f":${shown}}`)
    for (const json of accepted) assert.equal(hexOf(schema.encode(`{"f":${json}}`)), hexOf(payload), json)
  }
})

test('what does not fit is refused with its path and with what is expected', () => {
  const cases: [type: string, json: string, message: RegExp][] = [
    [DECIMAL, '"12,50"', /\/f: expected a number such as 12.50/],
    [DECIMAL, '1e999', /\/f: expected at most 200 digits/],
    [DECIMAL, '{"value":123.45,"precision":4}', /\/f\/precision: the number has more than 4 digits/],
    [DECIMAL, '{"value":1250,"scale":2}', /\/f\/scale: /],
    [MONEY, '{"amount":1,"units":1}', /\/f: expected either/],
    [MONEY, '{"amount":0.0000000001}', /\/f\/amount: expected at most nine decimals/],
    ['google.type.Date', '"2025-02-29"', /\/f: the day 2025-02-29 does not exist/],
    ['google.type.Date', '"99999999"', /\/f: expected a date/],
    ['google.type.TimeOfDay', '"24:00"', /\/f: expected a time/],
    [TIMESTAMP, '"2025-01-31T12:00:00"', /\/f: .* with Z or a zone/],
    [TIMESTAMP, '1738324800', /\/f: expected a timestamp/],
    [TIMESTAMP, '"1738324800"', /\/f: expected a timestamp/],
    [ANY, '{"@type":"a/None"}', /\/f\/@type: expected the URL/],
    ['E', '"TWO"', /\/f: expected one of ZERO, ONE/],
    ['bool', '"yes"', /\/f: expected true or false/],
    ['string', '5', /\/f: expected a string/],
    ['repeated bool', '[true,null]', /\/f\/1: expected a value other than null/],
    ['repeated bool', 'true', /\/f: expected an array/],
    ['B', '{"ID":1}', /\/f\/ID: the field "ID" is unknown; B has id, x, y/],
    ['B', '{"x":true,"y":true}', /\/f\/y: only one field of the oneof o/],
    ['B', '"{oops"', /\/f: Invalid JSON/],
    ['B', '{"@unknown":{"hex":"0801"}}', /\/f\/@unknown: the schema knows field 1: id/],
    ['B', '{"@unknown":{"hex":"78"}}', /\/f\/@unknown: .*incomplete/],
  ]
  for (const [type, json, message] of cases) {
    assert.throws(() => schemaOf(type).encode(`{"f":${json}}`), refusal(message), json)
  }
})

test('a value has the types of the schema', () => {
  const cases: [type: string, json: string, value: Value][] = [
    ['uint64', '"18446744073709551615"', 2n ** 64n - 1n],
    ['int32', '-1', -1n],
    ['float', '0.1', 0.1],
    ['E', '0', 'ZERO'],
    ['bytes', '{"text":"a"}', Buffer.from('a')],
    [DECIMAL, '100.01', new ExactDecimal(10001n, 2)],
    [DECIMAL, '{"value":100.01,"precision":0}', new ExactDecimal(10001n, 2)],
    ['google.type.Decimal', '"+1.5"', new ExactDecimal(15n, 1)],
    [MONEY, '{"units":3}', new Map<string, Value>().set('currencyCode', '').set('amount', new ExactDecimal(300n, 2))],
    [TIMESTAMP, '"1970-01-01T00:00:01.000000001Z"', new Instant(1_000_000_001n)],
    ['google.type.Date', '"2025-01-31"', '2025-01-31'],
    ['google.protobuf.UInt64Value', '7', 7n],
    ['map<bool, int32>', '{"true":1}', new Map([['true', 1n]])],
  ]
  for (const [type, json, value] of cases) {
    const schema = schemaOf(type)
    assert.deepEqual(schema.read(schema.encode(`{"f":${json}}`)), new Map([['f', value]]), type)
  }
})

test('a message of its own under a well-known name has no special form', () => {
  const schema = proto3('package google.type; message Date { string year = 1; }')
  assert.equal(schema.decode(schema.encode('{"year":"MMXX"}')).json, '{"year":"MMXX"}')
})

test('an older schema shows the fields that it lacks, and writes them back to their places', () => {
  const payload = proto3('message A { int32 a = 1; string b = 2; int32 c = 3; }').encode('{"a":1,"b":"x","c":3}')
  const older = proto3('message A { int32 a = 1; int32 c = 3; }')
  const { json } = older.decode(payload)
  assert.equal(json, '{"a":1,"c":3,"@unknown":{"hex":"120178"}}')
  assert.equal(hexOf(older.encode(json)), hexOf(payload))
})

test('the choices of other writers are read as Protobuf defines it', () => {
  const schema = proto3(`message A { repeated int32 list = 1; B b = 2; int32 last = 3; } ${TYPES}`)
  const payload = Buffer.from(['00', '1801', '0801', '0a020203', '120408051001', '12021801', '1802'].join(''), 'hex')
  assert.equal(schema.decode(payload).json, '{"list":[1,2,3],"b":{"id":"5","y":true},"last":2}')
})

test('text that is not UTF-8 is bytes in proto2, and an error in proto3', () => {
  const payload = Buffer.from('000a01fc', 'hex')
  const schema = parse('syntax = "proto2"; message A { optional string f = 1; }')
  assert.equal(schema.decode(payload).json, '{"f":{"hex":"fc"}}')
  assert.equal(hexOf(schema.encode('{"f":{"hex":"fc"}}')), hexOf(payload))
  assert.throws(() => schemaOf('string').decode(payload), refusal(/A\.f is not UTF-8/))
})

test('a message may be named without its package if that is unambiguous', () => {
  const schema = proto3('package shop; message A { message C {} } message B { message C {} }')
  assert.equal(schema.decode(schema.encode('{}', 'B')).message, 'shop.B')
  assert.throws(() => schema.encode('{}', 'C'), refusal(/more than one message C; it has shop.A.C, shop.B.C/))
})

test('a template has each field, the first of a oneof, and no recursion', () => {
  const schema = proto3(`message A { A parent = 1; repeated A children = 2; map<string, B> b = 3; E e = 4;
    ${DECIMAL} total = 5; ${TIMESTAMP} paid_at = 6; } ${TYPES}`)
  assert.equal(
    schema.template(),
    '{"children":[],"b":{"key":{"id":"0","x":false}},"e":"ZERO","total":0.00,"paidAt":"2025-01-31T12:00:00Z"}',
  )
  const endless = parse('syntax = "proto2"; message A { required A a = 1; }')
  assert.throws(() => endless.template(), refusal(/no value/))
})

test('the type of a field tells CSV how to read its cells', () => {
  const schema = proto3(`message A { optional string note = 1; string user_name = 2; map<string, B> by_id = 3; E e = 4;
    ${DECIMAL} total = 5; ${MONEY} price = 6; google.protobuf.BoolValue gift = 7; google.protobuf.Value free = 8;
    ${TIMESTAMP} at = 9; repeated B list = 10; } ${TYPES}`)
  const expected = {
    note: 'text?',
    user_name: 'text',
    userName: 'text',
    byId: 'structure',
    'byId.7': 'structure',
    'byId.7.id': 'integer',
    'byId.7.x': 'boolean?',
    e: 'symbol',
    total: 'decimal?',
    'price.amount': 'decimal',
    'price.currency_code': 'text',
    gift: 'boolean?',
    at: 'symbol?',
    free: undefined,
    'list.id': undefined,
    none: undefined,
  }
  for (const [path, kind] of Object.entries(expected)) {
    const type = schema.fieldType!(path.split('.'))
    assert.equal(type && `${type.kind}${type.isNullable ? '?' : ''}`, kind, path)
  }
})
