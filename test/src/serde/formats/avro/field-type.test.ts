import assert from 'node:assert/strict'
import { test } from 'node:test'
import { typedReader } from '#src/serde/files/csv-cells.js'
import { avro, record, refused } from '../examples.js'

test('a cell of CSV gives a union the branch that it names, or that holds its text', () => {
  const schema = avro(record('R', { a: ['null', 'string', 'long', record('Card', { last4: 'string' })] }))
  const read = typedReader(schema.fieldType!(['a'])!, '.', [])
  const shown = (cell: string | null) =>
    JSON.stringify(JSON.parse(schema.decode(schema.encode(`{"a":${read(cell)}}`)).json).a)
  for (const cell of ['{"long":5}', '{"Card":{"last4":"0042"}}']) assert.equal(shown(cell), cell)
  assert.equal(shown('007'), '{"string":"007"}')
  assert.equal(shown(null), 'null')
  assert.equal(shown(''), '{"string":""}')
  refused(() => shown('1.23457E+18'), /1\.23457E\+18/)
})
