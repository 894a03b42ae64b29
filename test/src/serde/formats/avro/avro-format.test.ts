import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, record, refused } from '../examples.js'

const inner = record('a.Inner', { n: 'int' })
const outer = record('a.Outer', { inner })
const references = [{ name: 'a.Outer', text: JSON.stringify(outer) }]

test('a schema with references resolves to the schema without them', () => {
  const referring = avro({ ...record('b.R', { o: 'a.Outer' }), x: 1, y: 2 }, { references })
  assert.equal(referring.formatted('resolved'), avro({ ...record('b.R', { o: outer }), x: 1, y: 2 }).text)
  assert.equal(referring.formatted('other'), referring.text)
  assert.equal(referring.identity!(), avro({ ...record('b.R', { o: outer }), y: 2, x: 1 }).identity!())
  assert.notEqual(referring.identity!(), avro(record('b.R', { o: outer })).identity!())
  assert.deepEqual([referring.recordName, referring.fieldNames], ['b.R', ['o']])
})

test('the stored text can be read again when it repeats a type that is nested in a reference', () => {
  const schema = avro(record('R', { o: 'a.Outer', i: 'a.Inner' }), { references })
  const again = avro(JSON.parse(schema.text), { references })
  assert.equal(again.text, schema.text)
  assert.equal(again.formatted('resolved'), schema.formatted('resolved'))
  refused(() => avro(record('a.Inner', { n: 'long' }), { references }), /Can't redefine: a.Inner/)
})

test('tags are added, listed and removed', () => {
  const plain = avro(outer)
  const changes = [
    { entityType: 'sr_record', entityPath: 'a.Outer', add: ['A'], remove: [] },
    { entityType: 'sr_field', entityPath: 'a.Inner.n', add: ['B', 'C'], remove: [] },
  ] as const
  const tagged = avro(JSON.parse(plain.withTags(changes)))
  assert.deepEqual(tagged.inlineTags(), changes)
  assert.deepEqual(plain.inlineTags(), [])
  assert.equal(tagged.withTags(changes.map(change => ({ ...change, add: [], remove: change.add }))), plain.text)
  refused(() => plain.withTags([{ ...changes[1], entityPath: 'Inner.x' }]), /No matching path 'Inner.x'/)
})

test('a default that contains itself is refused', () => {
  const schema = { type: 'record', name: 'R', fields: [{ name: 'r', type: 'R', default: {} }] }
  refused(() => avro(schema, { strict: true }), /deeper/)
  refused(() => avro(schema).encode('{}'), /deeper/)
})
