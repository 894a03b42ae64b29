import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, doublingRecord, reasons, record, refused, times } from '../examples.js'

test('shared types are compared once, and their reasons are bounded', () => {
  const [narrow, wide] = [avro(doublingRecord(100, 'int')), avro(doublingRecord(100, 'long'))]
  assert.deepEqual(reasons(wide, narrow), [])
  assert.equal(reasons(narrow, wide).length, 100)
})

test('unions of 5,000 records stay within the budget', () => {
  const records = times(5000, index => record(`R${index}`, { n: 'int' }))
  assert.deepEqual(reasons(avro(records), avro(records.toReversed())), [])
})

test('a long chain of references does not exhaust the stack', () => {
  const references = times(3000, index => ({
    name: `R${index}`,
    text: JSON.stringify(record(`R${index}`, { next: index === 0 ? 'int' : ['null', `R${index - 1}`] })),
  }))
  const schema = avro('R2999', { references })
  refused(() => reasons(schema, schema), /deeper/)
  refused(() => schema.formatted('resolved'), /deeper/)
})

test('a field that matches two fields of the writer is incompatible', () => {
  const reader = avro({ type: 'record', name: 'R', fields: [{ name: 'a', type: 'int', aliases: ['b'] }] })
  assert.match(reasons(reader, avro(record('R', { a: 'int', b: 'int' }))).join(), /matches multiple fields/)
})

test('reasons can name their fields, also inside unions, arrays and shared types', () => {
  const order = (id: string, status: unknown, address: Record<string, unknown>) =>
    avro(
      record('Order', {
        id,
        status,
        home: ['null', record('Address', address)],
        others: { type: 'array', items: 'Address' },
      }),
    )
  const [old, next] = [order('long', ['null', 'int'], {}), order('int', ['null', 'string'], { zip: 'string' })]
  assert.deepEqual(next.incompatibilities(old, { reader: 'new', writer: 'old', namesFields: true }), [
    "The field 'id' has a type in the new schema that cannot read the old one (reader type: INT not compatible with writer type: LONG).",
    "The field 'status' lacks the type int in its union in the new schema.",
    "The field 'home.zip' has no default value in the new schema, and is missing in the old schema.",
    "The field 'others.zip' has no default value in the new schema, and is missing in the old schema.",
  ])
})
