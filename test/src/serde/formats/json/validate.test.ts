import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, refused, times } from '../examples.js'

test('values are validated by the rules of their draft', () => {
  const draft4 = { $schema: 'http://json-schema.org/draft-04/schema#' }
  const modern = { $schema: 'https://json-schema.org/draft/2020-12/schema' }
  const cases: [schema: unknown, valid: string, invalid: string][] = [
    [{ ...draft4, minimum: 1, exclusiveMinimum: true }, '2', '1'],
    [{ items: [{ type: 'integer' }], additionalItems: false }, '[9223372036854775807]', '[1,2]'],
    [{ $ref: '#/$defs/a', maximum: 1, $defs: { a: { minimum: 0 } } }, '2', '-1'],
    [{ ...modern, $ref: '#a', maximum: 1, $defs: { a: { $anchor: 'a' } } }, '1', '2'],
    [{ ...modern, allOf: [{ properties: { a: {} } }], unevaluatedProperties: false }, '{"a":1}', '{"b":1}'],
    [{ multipleOf: 0.01 }, '19.99', '19.999'],
    [{ required: ['constructor'] }, '{"constructor":1}', '{}'],
    [{ type: 'string', $async: true, nullable: true }, '""', 'null'],
    [{ pattern: '^(a+)+$' }, '"aa"', `"${'a'.repeat(99)}!"`],
    [{ items: [{ pattern: 'a' }, { pattern: 'b' }, { pattern: '(?=c)' }] }, '["a","b","c"]', '["a","a"]'],
    [{ properties: { '"`*/\n': { const: "');" } } }, '{}', '{"\\"`*/\\n":1}'],
  ]
  for (const [schema, valid, invalid] of cases) {
    assert.equal(json(schema).decode(json(schema).encode(` ${valid}\r\n`)).json, valid)
    refused(() => json(schema).encode(invalid), /does not match the schema/)
  }
})

test('references resolve against the id, and an error names the place', () => {
  const references = [
    { name: 'parts/b.json', text: '{"additionalProperties":false}' },
    { name: 'parts/a.json', text: '{"items":{"$ref":"b.json"}}' },
  ]
  const schema = json({ $id: 'app://shop/order.json', properties: { a: { $ref: 'parts/a.json' } } }, { references })
  refused(() => schema.encode('{"a":[{"x":1}]}'), /at \/a\/0: .*additional properties \(x\)/)
})

test('a validation without end is stopped, and the next one works', () => {
  const $defs = [...times(60, index => ({ allOf: times(2, () => ({ $ref: `#/$defs/${index + 1}` })) })), { minimum: 0 }]
  refused(() => json({ $ref: '#/$defs/0', $defs }).encode('1'), /takes longer/)
  refused(() => json({ allOf: [{ $ref: '#' }] }).encode('1'), /too deeply/)
  assert.deepEqual(json({ minimum: 0 }).encode('1'), Buffer.from('1'))
})

test('an error within a oneOf names the field, and the values of an enum', () => {
  const optional = (schema: unknown) => ({ oneOf: [{ type: 'null' }, schema] })
  const card = { type: 'object', properties: { kind: { const: 'card' }, last: optional({ type: 'integer' }) } }
  const cash = { type: 'object', properties: { kind: { const: 'cash' } } }
  const schema = json({ properties: { by: { anyOf: [cash, card] }, state: optional({ enum: ['NEW', 'PAID'] }) } })
  refused(() => schema.encode('{"by":{"kind":"card","last":"x"}}'), /at \/by\/last: must be null, or must be integer$/)
  refused(() => schema.encode('{"state":"OLD"}'), /at \/state: .*allowed values \("NEW","PAID"\)$/)
  refused(() => json({ oneOf: [{ type: 'null' }, {}, {}] }).encode('1'), /exactly one/)
})

test('a schema that has validated a value before is still stopped', () => {
  for (const [combiner, last] of [
    ['allOf', true],
    ['anyOf', false],
  ] as const) {
    const $defs = [...times(60, index => ({ [combiner]: times(2, () => ({ $ref: `#/$defs/${index + 1}` })) })), last]
    const schema = json({ items: { $ref: '#/$defs/0' }, $defs })
    schema.encode('[]')
    refused(() => schema.encode('[1]'), /takes longer/)
    schema.encode('[]')
  }
})

test('a pattern outside the RE2 syntax is checked too, within the time limit', () => {
  const name = json({ pattern: '^(?!admin)\\p{L}+$' })
  name.encode('"Jörg"')
  refused(() => name.encode('"admin"'), /must match pattern/)
  const slow = json({ pattern: '^(?=a)(a+)+$' })
  slow.encode('"a"')
  refused(() => slow.encode(`"${'a'.repeat(99)}!"`), /takes longer than/)
})
