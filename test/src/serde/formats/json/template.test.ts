import assert from 'node:assert/strict'
import { test } from 'node:test'
import { randomFor, type SeededRandom } from '../../../../support/random.js'
import { json, refused, times } from '../examples.js'

test('a template follows the types, limits, formats and examples of the schema', () => {
  const draft4 = { $schema: 'http://json-schema.org/draft-04/schema#' }
  const cases: [schema: unknown, template: string][] = [
    [{ properties: { a: { type: ['null', 'integer'] }, b: { format: 'date' } } }, '{"a":0,"b":"2025-01-31"}'],
    [{ oneOf: [{ type: 'null' }, { $ref: '#/$defs/a' }], $defs: { a: { enum: [null, 'A'] } } }, '"A"'],
    [{ allOf: [{ properties: { a: { minimum: 3 } } }, { properties: { a: { multipleOf: 2 } } }] }, '{"a":4}'],
    [{ type: 'number', exclusiveMinimum: 0, multipleOf: 0.01 }, '0.01'],
    [{ type: 'number', exclusiveMinimum: 0, exclusiveMaximum: 1 }, '0.5'],
    [{ ...draft4, type: 'integer', maximum: -2, exclusiveMaximum: true }, '-3'],
    [{ pattern: '^(ORD|INV)-\\d{4}[A-Z]+$', minLength: 11 }, '"ORD-0000AAA"'],
    [{ items: { type: 'integer' }, minItems: 3, uniqueItems: true }, '[0,1,2]'],
    [{ items: [{ const: 1 }, { type: 'boolean' }] }, '[1,false]'],
    [{ additionalProperties: { type: 'boolean' } }, '{"key":false}'],
    [{ properties: { next: { $ref: '#' }, all: { items: { $ref: '#' } } } }, '{"all":[]}'],
    [{ properties: { next: { anyOf: [{ $ref: '#' }, { type: 'null' }] } }, required: ['next'] }, '{"next":null}'],
    [{ properties: { a: { examples: ['tea'] }, b: { type: 'integer', default: 7 } } }, '{"a":"tea","b":7}'],
    [{ type: 'integer', default: 'none' }, '0'],
    [{ properties: { a: {}, b: { not: {} } }, required: ['a'] }, '{"a":""}'],
  ]
  for (const [schema, template] of cases) {
    assert.equal(json(schema).template(), template)
    json(schema).encode(template)
  }
})

test('the template of a schema with huge values is small or refused', () => {
  const next = (index: number) => ({ $ref: `#/$defs/${index + 1}` })
  const doubling = (more: object) =>
    json({ ...next(-1), $defs: [...times(40, at => ({ properties: { a: next(at), b: next(at) }, ...more })), {}] })
  assert.ok(doubling({}).template().length < 20_000)
  refused(() => doubling({ required: ['a', 'b'] }).template(), /too large/)
  for (const schema of [{ minLength: 2e9 }, { minProperties: 2e9 }, { pattern: '(a{9999}){9999}' }]) {
    refused(() => json(schema).template(), /too large/)
  }
})

function randomSchema(random: SeededRandom, depth: number): object {
  const inner = () => randomSchema(random, depth + 1)
  const low = random.below(20) - 10
  const scalars = [
    () => ({ type: 'integer', minimum: low, exclusiveMaximum: low + 4, multipleOf: 1 + random.below(3) }),
    () => ({ type: ['number', 'null'], exclusiveMinimum: low / 4, maximum: low / 4 + 0.1 }),
    () => ({ type: 'string', minLength: random.below(4), maxLength: 5 }),
    () => ({ type: 'string', pattern: random.pick(['^[A-Z]{3}$', '^\\+?\\d+(\\.\\d\\d)?$', '[^a]\\w|x']) }),
    () => ({ enum: ['ü', low, null] }),
    () => ({ type: 'boolean' }),
  ]
  const containers = [
    () => ({ type: 'array', items: inner(), minItems: random.below(3) }),
    () => ({ anyOf: [{ type: 'null' }, inner()] }),
    () => ({ type: 'object', additionalProperties: inner() }),
    () => ({ type: 'object', properties: { 2: inner(), 1: inner(), self: { $ref: '#' } }, required: ['1'] }),
  ]
  return random.pick<() => object>(depth < 4 && random.below(4) > 0 ? containers : scalars)()
}

test('the template of a random schema is accepted, and what is shown for it gives the same bytes', t => {
  const random = randomFor(t)
  for (let round = 0; round < 60; round++) {
    const schema = json(randomSchema(random, 0))
    const payload = schema.encode(schema.template())
    assert.deepEqual(schema.encode(schema.decode(payload).json), payload, schema.text)
  }
})
