import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { avro, doublingRecord, record, refused } from '../examples.js'
import { RandomTypes } from './random-values.js'

const template = (schema: unknown) => avro(schema).template!().replace(/\s/g, '')

test('a template has an example for each field, or its default if that shows the form', () => {
  const fields = [
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } },
    { name: 'at', type: ['null', { type: 'long', logicalType: 'timestamp-millis' }], default: null },
    { name: 'day', type: { type: 'int', logicalType: 'date' }, default: 1 },
    { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] } },
    { name: 'next', type: 'State', default: 'PAID' },
    { name: 'wrong', type: 'State', default: 'LOST' },
    { name: 'tags', type: { type: 'map', values: ['null', 'int', 'string'] }, default: {} },
  ]
  assert.equal(
    template({ type: 'record', name: 'R', fields }),
    '{"amount":0.00,"at":"2025-01-31T12:00:00Z","day":"1970-01-02","state":"NEW","next":"PAID","wrong":"NEW",' +
      '"tags":{"key":{"int":0}}}',
  )
})

test('a template of a recursive schema ends', () => {
  const tree = record('T', { left: ['T', 'null'], all: { type: 'array', items: 'T' }, one: ['T', 'int'] })
  assert.equal(template(tree), '{"left":null,"all":[],"one":{"int":0}}')
  refused(() => template(record('R', { r: 'R' })), /no value/)
  refused(() => template(doublingRecord(60, 'null')), /too large/)
  refused(() => template({ type: 'fixed', name: 'F', size: 2 ** 31 - 1 }), /too large/)
})

test('a template stays small if the optional parts of a schema multiply', () => {
  const level = (n: number): unknown =>
    record(`R${n}`, n ? { a: ['null', level(n - 1)], b: ['null', `R${n - 1}`] } : {})
  const schema = avro(level(40))
  assert.ok(template(level(40)).length < 10_000)
  schema.encode(schema.template!())
})

const seed = testSeed()
test(`the template of a random schema is accepted (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 500; round++) {
    const schema = avro(new RandomTypes(random).root().schema)
    const text = schema.template!()
    assert.deepEqual(JSON.parse(schema.decode(schema.encode(text)).json), JSON.parse(text), schema.text)
  }
})
