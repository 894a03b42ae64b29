import assert from 'node:assert/strict'
import { test } from 'node:test'
import { jsonFormat } from '#src/serde/formats/json/json-format.js'
import { json, refused } from '../examples.js'

test('an invalid schema is refused at once, or on first use if it is stored', () => {
  const schema = { title: 'T', properties: { a: { $ref: 'missing.json' } } }
  refused(() => json(schema), /#\/properties\/a\/\$ref: "missing.json" is neither/)
  const stored = json(schema, { lenient: true })
  assert.deepEqual([stored.text, stored.recordName, stored.fieldNames], [JSON.stringify(schema), 'T', ['a']])
  refused(() => stored.encode('{}'), /missing.json/)
})

test('a stored schema can be read again if a number is at the limits of the parser', () => {
  for (const number of ['10e999999999', `${'1'.repeat(998)}e1`]) {
    const { text } = jsonFormat.parse(`{"maximum":${number}}`)
    assert.equal(jsonFormat.parse(text).text, text)
  }
})

test('a payload only has to be JSON', () => {
  assert.equal(json(false).decode(Buffer.from('[ 1.0 ]')).json, '[1.0]')
  refused(() => json(true).decode(Buffer.from('{} x')), /Invalid JSON/)
  refused(() => json(true).decode(Buffer.of(34, 255, 34)), /UTF-8/)
})

test('tags are added, listed and removed', () => {
  const plain = json({ properties: { 'a.b': { items: { oneOf: [{ properties: { c: {} } }, { type: 'null' }] } } } })
  const changes = [
    { entityType: 'sr_record', entityPath: 'object', add: ['A'], remove: [] },
    { entityType: 'sr_field', entityPath: 'object.a.b.array.oneof.1.object.c', add: ['B'], remove: [] },
  ] as const
  const tagged = json(JSON.parse(plain.withTags(changes)))
  assert.deepEqual(tagged.inlineTags(), changes)
  assert.deepEqual(plain.inlineTags(), [])
  assert.equal(tagged.withTags(changes.map(change => ({ ...change, add: [], remove: change.add }))), plain.text)
  refused(() => plain.withTags([{ ...changes[1], entityPath: 'object.x' }]), /No matching path/)
})

test('a pointer stays in its own file if another file has the same $id', () => {
  const $id = 'http://example.com/example.json'
  for (const $schema of ['http://json-schema.org/draft-07/schema#', 'https://json-schema.org/draft/2020-12/schema']) {
    const part = { $schema, $id, properties: { n: { $ref: '#/$defs/n' } }, $defs: { n: { type: 'integer' } } }
    const references = [{ name: 'part.json', text: JSON.stringify(part) }]
    for (const $defs of [{}, { n: { type: 'string' } }]) {
      const whole = json({ $schema, $id, properties: { part: { $ref: 'part.json' } }, $defs }, { references })
      whole.encode('{"part":{"n":1}}')
      refused(() => whole.encode('{"part":{"n":"x"}}'), /must be integer/)
    }
  }
})

test('up to draft 7, a pointer below an $id also reaches the definitions of the file', () => {
  const $ref = '#/definitions/n'
  const definitions = { n: { type: 'integer' } }
  const properties = { a: { $id: '/properties/a', $ref }, b: { $id: '/properties/b', items: { $ref } } }
  const schema = json({ properties, definitions })
  schema.encode('{"a":1,"b":[1]}')
  for (const value of ['{"a":"x"}', '{"b":["x"]}']) refused(() => schema.encode(value), /must be integer/)
  const $schema = 'https://json-schema.org/draft/2020-12/schema'
  refused(() => json({ $schema, properties, definitions }), /is neither/)
})
