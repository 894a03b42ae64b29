import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, refused } from '../examples.js'

test('an invalid schema is refused at once, or on first use if it is stored', () => {
  const schema = { title: 'T', properties: { a: { $ref: 'missing.json' } } }
  refused(() => json(schema), /#\/properties\/a\/\$ref: "missing.json" is neither/)
  const stored = json(schema, { lenient: true })
  assert.deepEqual([stored.text, stored.recordName, stored.fieldNames], [JSON.stringify(schema), 'T', ['a']])
  refused(() => stored.encode('{}'), /missing.json/)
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
