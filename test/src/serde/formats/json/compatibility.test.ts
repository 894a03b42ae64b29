import assert from 'node:assert/strict'
import { test } from 'node:test'
import { json, reasons, refused, times } from '../examples.js'

const ref = (name: unknown) => ({ $ref: `#/$defs/${name}` })

function chain(length: number, type: string, level: (next: unknown) => unknown) {
  return json({ ...ref(0), $defs: [...times(length, index => level(ref(index + 1))), { type }] })
}

test('shared schemas are compared once, and their reasons are bounded', () => {
  const doubling = (type: string) => chain(100, type, next => ({ properties: { a: next, b: next } }))
  assert.deepEqual(reasons(doubling('number'), doubling('integer')), [])
  assert.equal(reasons(doubling('integer'), doubling('number')).length, 100)
})

test('long chains and cycles of references do not exhaust the stack', () => {
  for (const level of [(next: unknown) => ({ items: next }), (next: unknown) => ({ oneOf: [next] })]) {
    const schema = chain(3000, 'null', level)
    refused(() => reasons(schema, schema), /deeper/)
  }
  assert.deepEqual(reasons(json({ $ref: '#' }), json({ type: 'null' })), [])
})

test('a change behind several references is found', () => {
  assert.match(
    reasons(
      chain(3, 'null', next => next),
      chain(3, 'string', next => next),
    ).join(),
    /TYPE_CHANGED/,
  )
})

test('5,000 alternatives stay within the budget', () => {
  const oneOf = times(5000, index => ({ const: index }))
  assert.deepEqual(reasons(json({ oneOf }), json({ oneOf: oneOf.slice(1).reverse() })), [])
})

test('an alternative gives up its partner if another one needs it', () => {
  const limits = (...maxima: number[]) => json({ anyOf: maxima.map(maximum => ({ maximum })) })
  assert.deepEqual(reasons(limits(9, 2), limits(1, 8)), [])
  assert.match(reasons(limits(9, 2), limits(3, 8)).join(), /SUBSCHEMAS_CHANGED/)
})

test('a result that relied on a failed alternative is not used again', () => {
  const schema = (type: string, first: unknown) =>
    json({
      properties: { first, second: ref('b') },
      $defs: { a: { properties: { b: ref('b'), n: { type } } }, b: { items: ref('a') } },
    })
  assert.match(
    reasons(schema('integer', { anyOf: [ref('a'), {}] }), schema('number', ref('a'))).join(),
    /second\/items\/properties\/n/,
  )
})

test('fractional multiples and exclusive maxima are compared, where Confluent fails', () => {
  assert.deepEqual(reasons(json({ multipleOf: 0.01 }), json({ multipleOf: 0.07 })), [])
  assert.match(reasons(json({ multipleOf: 0.1 }), json({ multipleOf: 0.01 })).join(), /MULTIPLE_OF_EXPANDED/)
  assert.match(reasons(json({ exclusiveMaximum: 1 }), json({ exclusiveMaximum: 2 })).join(), /MAXIMUM_DECREASED/)
})

test('patterns of properties do not backtrack', () => {
  const writer = json({ properties: { [`${'a'.repeat(99)}!`]: {} } })
  assert.match(reasons(json({ patternProperties: { '^(a+)+$': {} } }), writer).join(), /FROM_CLOSED/)
  refused(() => reasons(json({ patternProperties: { '(?!a)': {} } }), writer), /RE2 syntax/)
})
