import assert from 'node:assert/strict'
import { test } from 'node:test'
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { builtInFiles } from '#src/serde/formats/protobuf/built-ins.js'
import { randomFor } from '../../../../support/random.js'
import { damaged, parse, proto3, refusal, times, unlessRefused, vector } from './vectors.js'

const FILES = JSON.parse(vector('files.json'))
const descriptorOf = (base64: string) => fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
const base64Of = (file: MessageInitShape<typeof FileDescriptorProtoSchema>) =>
  Buffer.from(toBinary(FileDescriptorProtoSchema, create(FileDescriptorProtoSchema, file))).toString('base64')

for (const name of ['order', 'legacy']) {
  test(`${name}.proto has Confluent's stored and normalized text, also with BOM and CRLF`, () => {
    const text = vector(`${name}.proto`)
    for (const schema of [parse(text), parse(`\ufeff${text.replaceAll('\n', '\r\n')}`)]) {
      assert.deepEqual(
        { stored: schema.text, normalized: schema.normalized(), plain: schema.formatted('ignore_extensions') },
        FILES[name].ofText,
      )
    }
  })

  test(`protoc's descriptor of ${name}.proto gives Confluent's text and descriptor`, () => {
    const { stored, normalized, serialized } = FILES[name].ofDescriptor
    const schema = parse(FILES[name].descriptor)
    assert.equal(schema.text, stored)
    assert.equal(schema.normalized(), normalized)
    assert.equal(parse(schema.formatted('serialized')).text, stored)
    assert.equal(schema.formatted('serialized'), serialized)
  })
}

test('text and descriptors convert to each other without loss, also of custom options and groups', () => {
  for (const name of Object.keys(FILES)) {
    const written = parse(vector(`${name}.proto`))
    assert.equal(parse(FILES[name].descriptor).normalized(), written.normalized())
    assert.equal(parse(written.formatted('serialized')).normalized(), written.normalized())
  }
  assert.match(parse(FILES.custom.descriptor).normalized(), /max: 18446744073709551615.*default = 0\.0000001/s)
})

test("a descriptor has full type names and protoc's names for map entries", () => {
  const file = descriptorOf(
    proto3('package p; message A { A next = 1; map<string, A> tags = 2; }').formatted('serialized'),
  )
  assert.deepEqual(
    file.messageType[0]!.field.map(field => field.typeName),
    ['.p.A', '.p.A.TagsEntry'],
  )
})

test('types and options come from direct and indirect references', () => {
  const references = [
    { name: 'custom.proto', text: FILES.custom.descriptor },
    { name: 'b.proto', text: 'import public "custom.proto"; message B { optional rules.Level level = 1; }' },
  ]
  const text = 'import "b.proto"; option (rules.owner) = "me"; message A { optional .B b = 1; }'
  const schema = parse(text, { references })
  assert.equal(parse(schema.formatted('serialized'), { references }).text, schema.text)
  assert.equal(schema.decode(Uint8Array.of(0, 10, 2, 8, 1)).json, '{"b":{"level":"HIGH"}}')
  assert.throws(() => parse(text), refusal(/Could not resolve type: .B/))
  assert.equal(parse(text, { lenient: true }).text, schema.text)
})

test('the name of a type may continue on the next line, as formatters write long names', () => {
  const textWith = (name: string) =>
    `package p; message A { message B {} ${name} a = 1; repeated ${name} b = 2; map<string, ${name}> c = 3; }
    service S { rpc R (stream ${name}) returns (${name}); }`
  for (const name of ['p.A\n    .B', 'p.A.\r\n    B', '.p // why\n .A . B']) {
    assert.equal(proto3(textWith(name)).normalized(), proto3(textWith('p.A.B')).normalized())
  }
})

test('the common files of Google and Confluent are built in', () => {
  const folders = {
    'google/protobuf': 'any api descriptor duration empty field_mask source_context struct timestamp type wrappers',
    'google/type': `calendar_period color date datetime dayofweek decimal expr fraction interval latlng money month
      phone_number postal_address quaternion timeofday`,
    confluent: 'meta type/decimal type/variant',
  }
  for (const [folder, names] of Object.entries(folders)) {
    for (const name of names.split(/\s+/)) assert.ok(builtInFiles().has(`${folder}/${name}.proto`), `${folder}/${name}`)
  }
})

test('each type of each built-in file can be used', () => {
  for (const [path, file] of builtInFiles()) {
    const types = [...file.messages, ...file.enums]
    const fields = times(types.length, n => `optional ${file.package}.${types[n - 1]!.name} f${n} = ${n};`)
    const schema = proto3(`import "${path}"; message A { ${fields} }`)
    assert.deepEqual(descriptorOf(schema.formatted('serialized')).dependency, [path])
    assert.equal(schema.decode(schema.encode('{}')).json, '{}')
  }
})

test('tags are listed, added and removed, and other metadata stays', () => {
  const schema = parse(vector('order.proto'))
  const field = { entityType: 'sr_field', add: [], remove: [] } as const
  const changed = parse(
    schema.withTags([
      { ...field, entityPath: '.Order.order_id', remove: ['PII'] },
      { ...field, entityPath: 'Order.payment.card', add: ['SECRET'] },
      { ...field, entityType: 'sr_record', entityPath: 'Order', add: ['A', 'B'] },
    ]),
  )
  assert.deepEqual(
    changed.inlineTags().map(({ entityPath, add }) => `${entityPath} ${add}`),
    ['Order A,B', 'Order.card SECRET', 'Order.order_id KEY'],
  )
  assert.match(changed.text, /doc: "It/)
  assert.deepEqual(schema.inlineTags(), [{ ...field, entityPath: 'Order.order_id', add: ['PII', 'KEY'] }])
  assert.throws(
    () => schema.withTags([{ ...field, entityPath: 'Order.no' }]),
    refusal(/No matching Field with name 'no'/),
  )
})

test('mistakes and schemas above the limits are refused with the reason', () => {
  const cases: [string, RegExp][] = [
    ['message A {\n  optional int32 a = ;', /:2:22: expected an integer but was ';'/],
    ['message A {', /unexpected end of file/],
    ['message A {} enum A {}', /A is already defined/],
    ['edition = "2023";', /edition is not/],
    ['/* open', /unterminated comment/],
    ['option a = "open', /unterminated string/],
    ['message A { map<float, A> a = 1; }', /key of a map/],
    ['message A { option map_entry = true; }', /map entry A/],
    [
      'message A { option map_entry = true; optional bool key = 1; optional A value = 2; } service S { rpc R (A) returns (A); }',
      /map entry A/,
    ],
    ['nonsense', /neither .proto text nor/],
    ['message A {'.repeat(50_000), /Nested more than 32/],
    [`option a = ${'[{a:'.repeat(50_000)}`, /Nested more than 32/],
    [';'.repeat(150_001), /more than 150000 tokens/],
    [`package ${'p'.repeat(500)}; message ${'A'.repeat(20)} {}`, /more than 512 characters/],
    [`message A { extensions ${times(1000, n => `${n},`)} 1 [a = "${'x'.repeat(100_000)}"]; }`, /option values/],
    [base64Of({ messageType: [{ name: 'A {} message B' }] }), /invalid name/],
    [base64Of({ messageType: [{ name: 'A', field: [{ name: 'a', oneofIndex: 3 }] }] }), /oneof of the field a/],
    [Buffer.alloc(400_000, Uint8Array.of(34, 0)).toString('base64'), /more than 500000 values/],
  ]
  for (const [text, reason] of cases) assert.throws(() => parse(text), refusal(reason))
  assert.throws(
    () => proto3('message A { bool a = 1; bool b = 1; }').formatted('serialized'),
    refusal(/number of another field/),
  )
})

test('a damaged schema is refused, or has a stored text that stays the same when it is read again', t => {
  const random = randomFor(t)
  for (let round = 0; round < 1500; round++) {
    const name = random.pick(Object.keys(FILES))
    const [original, encoding] = random.pick<[string, BufferEncoding]>([
      [vector(`${name}.proto`), 'utf8'],
      [FILES[name].descriptor, 'base64'],
    ])
    const schema = unlessRefused(() => parse(damaged(Buffer.from(original, encoding), random).toString(encoding)))
    if (schema === undefined) continue
    const again = parse(schema.text)
    assert.equal(again.text, schema.text)
    assert.equal(parse(schema.normalized()).text, parse(again.normalized()).text)
    unlessRefused(() => schema.formatted('serialized'))
    unlessRefused(() => schema.incompatibilities(again, { reader: 'new', writer: 'old' }))
  }
})
