import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroFormat } from '#src/serde/formats/avro/avro-format.js'

function resolved(writerType: unknown, value: unknown, readerType: unknown): unknown {
  const writer = avroFormat.parse(JSON.stringify(writerType))
  const reader = avroFormat.parse(JSON.stringify(readerType))
  return JSON.parse(reader.decode(reader.resolve!(writer, writer.encode(JSON.stringify(value)))).json)
}

const record = (...fields: object[]) => ({ type: 'record', name: 'R', fields })
const colours = (symbols: string[], more = {}) => ({ type: 'enum', name: 'Colour', symbols, ...more })
const decimal = (scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision: 9, scale })
const time = (unit: string) => ({ type: 'long', logicalType: `timestamp-${unit}` })

test('fields are reordered, renamed, dropped and added, also inside collections', () => {
  const writer = record(
    { name: 'a', type: 'int' },
    { name: 'gone', type: ['null', 'string'] },
    { name: 'b', type: 'string' },
  )
  const reader = record(
    { name: 'raw', type: 'bytes', default: 'x' },
    { name: 'c', aliases: ['b'], type: 'string' },
    { name: 'note', type: ['null', 'string'], default: null },
    { name: 'a', type: 'double' },
  )
  const nested = (items: object) => ({ type: 'map', values: { type: 'array', items } })
  assert.deepEqual(resolved(nested(writer), { k: [{ a: -3, gone: 'g', b: 'text' }], none: [] }, nested(reader)), {
    k: [{ raw: { text: 'x' }, c: 'text', note: null, a: -3 }],
    none: [],
  })
})

test('a recursive type resolves', () => {
  const next = { name: 'next', type: ['null', 'R'] }
  const reader = record({ name: 'n', type: 'int', default: 1 }, next)
  assert.deepEqual(resolved(record(next), { next: { next: null } }, reader), { n: 1, next: { n: 1, next: null } })
})

test('numbers and texts are promoted, and unions prefer the same type', () => {
  assert.equal(resolved('int', -7, 'long'), -7)
  assert.equal(resolved('float', 0.5, 'double'), 0.5)
  assert.equal(resolved('bytes', { text: 'a' }, 'string'), 'a')
  assert.deepEqual(resolved('string', 'a', 'bytes'), { text: 'a' })
  assert.deepEqual(resolved('int', 7, ['double', 'int']), { int: 7 })
  assert.equal(resolved(['string', 'int'], 7, ['null', 'long']), 7)
  assert.equal(resolved(['null', 'int'], 7, 'int'), 7)
})

test('symbols match by name, or get the default', () => {
  assert.equal(resolved(colours(['RED', 'BLUE']), 'RED', colours(['BLUE', 'RED'])), 'RED')
  assert.equal(resolved(colours(['RED']), 'RED', colours(['BLUE', 'OTHER'], { default: 'OTHER' })), 'OTHER')
})

test('a value that the reader would lose or change is refused', () => {
  assert.throws(() => resolved('long', 1, 'int'), /long cannot be read as int/)
  assert.throws(() => resolved(['null', 'int'], null, 'int'), /null cannot be read as int/)
  assert.throws(() => resolved('boolean', true, ['null', 'int']), /no branch for boolean/)
  assert.throws(() => resolved(colours(['RED']), 'RED', colours(['BLUE'])), /neither the symbol RED nor a default/)
  assert.throws(() => resolved(record(), {}, { ...record(), name: 'Other' }), /R cannot be read as Other/)
  assert.throws(() => resolved(decimal(2), 1.25, decimal(3)), /2 decimal places.*3 decimal places/)
  assert.throws(() => resolved(time('millis'), 1, time('micros')), /3 decimal places.*6 decimal places/)
})
