import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avro, record, refused } from '../examples.js'

test('defaults fill missing fields, and a value without a wrapper takes the first branch that suits', () => {
  const schema = avro({
    type: 'record',
    name: 'R',
    fields: [
      { name: 'a', type: 'int', default: 3 },
      { name: 'b', type: ['string', 'int', 'long'] },
    ],
  })
  assert.equal(schema.decode(schema.encode('{"b":4294967296}')).json, '{"a":3,"b":{"long":4294967296}}')
})

test('an error names the place of the wrong value', () => {
  const schema = avro({ type: 'array', items: ['null', record('R', { n: 'long' })] })
  refused(() => schema.encode('[null,{"n":9223372036854775808}]'), /at \/1\/n: expected a long/)
  refused(() => schema.encode('[{}]'), /at \/0\/n: .*no default/)
  refused(() => schema.encode('[{"n":1,"m":1}]'), /at \/0\/m: R has no such field/)
  refused(() => schema.encode('[1]'), /one of \[null, R\]/)
})

test('decimals and bytes are never rounded or cut', () => {
  const schema = avro({ type: 'fixed', name: 'F', size: 2, logicalType: 'decimal', precision: 4, scale: 2 })
  for (const text of ['1.234', '100', '1e999999999']) refused(() => schema.encode(text), /precision 4 and scale 2/)
  refused(() => schema.encode('"abc"'), /2 bytes/)
  refused(() => schema.encode('"€€"'), /for each byte/)
})

test('the search for branches is bounded', () => {
  const schema = avro(record('A', { n: ['A', record('B', { n: ['A', 'B'] })] }))
  refused(() => schema.encode(`${'{"n":'.repeat(60)}1${'}'.repeat(60)}`), /too large/)
})
