/** The expected values are protoc's. The part `protoc` of the compat suite `registry` compares random literals. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { parse } from './vectors.js'

const descriptorOf = (text: string) =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(parse(text).formatted('serialized'), 'base64'))

/** Returns a schema, and the texts with which it is served: stored, normalized, and registered as a descriptor. */
function formsOf(text: string): string[] {
  const schema = parse(text)
  return [text, schema.text, schema.normalized(), parse(schema.formatted('serialized')).text]
}

const DEFAULTS = [
  ['int32', '- 010', '-8'],
  ['uint64', '0XFFFFFFFFFFFFFFFF', '18446744073709551615'],
  ['int64', '-01000000000000000000000', '-9223372036854775808'],
  ['string', String.raw`"\303" '\xa9'`, 'é'],
  ['string', String.raw`"\u20ac\ud83d\ude00\U0001F600\\u0041"`, '€😀😀\\u0041'],
  ['string', String.raw`"\0001\501\?"`, '\x001A?'],
  ['string', String.raw`"\U00110000"`, '\\U00110000'],
  ['bytes', String.raw`"é\351\u00e9"`, String.raw`\303\251\351\303\251`],
  ['bytes', String.raw`"\ud83d\377"`, String.raw`\355\240\275\377`],
] as const

for (const [type, literal, expected] of DEFAULTS) {
  test(`the ${type} default ${literal} keeps protoc's value`, () => {
    for (const text of formsOf(`message A { optional ${type} a = 1 [default = ${literal}]; }`)) {
      assert.equal(descriptorOf(text).messageType[0]!.field[0]!.defaultValue, expected, text)
    }
  })
}

test('a negative zero keeps its sign', () => {
  for (const text of ['-0', '-0.0', '-0e5'].flatMap(zero =>
    formsOf(`message A { optional double a = 1 [default = ${zero}]; }`),
  )) {
    assert.equal(Number(descriptorOf(text).messageType[0]!.field[0]!.defaultValue), -0, text)
  }
})

test('a string that is not UTF-8 keeps its bytes, and is printed with escapes', () => {
  for (const text of formsOf(String.raw`message A { optional string a = 1 [default = "é\xff\0"]; }`).slice(1)) {
    assert.ok(text.includes(String.raw`"é\377\000"`), text)
  }
})

test('numbers of fields, enum values and ranges may be octal', () => {
  const { messageType, enumType } = descriptorOf(
    'message A { optional bool a = 010; reserved 011 to 020; } enum E { B = - 010; }',
  )
  const { field, reservedRange } = messageType[0]!
  assert.deepEqual(
    { field: field[0]!.number, start: reservedRange[0]!.start, value: enumType[0]!.value[0]!.number },
    { field: 8, start: 9, value: -8 },
  )
})

test('in an enum, max is the largest int32, and no smaller number is printed as max', () => {
  for (const [written, end] of [
    ['max', 2 ** 31 - 1],
    ['600000000', 600_000_000],
  ]) {
    for (const text of formsOf(`enum E { A = 0; reserved 5 to ${written}; }`)) {
      assert.equal(descriptorOf(text).enumType[0]!.reservedRange[0]!.end, end, text)
    }
  }
})

test('normalizing keeps the equal values of a repeated option, and merges the parts of a nested one', () => {
  const normalized = (options: string) =>
    parse(`import "google/protobuf/descriptor.proto"; ${options}
      message Rule { repeated int32 codes = 1; optional Rule inner = 2; optional bool on = 3; }
      extend google.protobuf.FileOptions { optional Rule rule = 50000; }`).normalized()
  assert.equal(
    normalized(
      'option (rule).codes = 1; option (rule).codes = 1; option (rule).inner.on = true; option (rule).inner.codes = 2;',
    ),
    normalized('option (rule) = { codes: [1, 1] inner { on: true codes: 2 } };'),
  )
})

test('plain text keeps its spelling, and so does an escape that only Confluent accepts', () => {
  assert.match(parse(String.raw`option java_package = "Zoë € \d";`).text, /"Zoë € d"/)
})
