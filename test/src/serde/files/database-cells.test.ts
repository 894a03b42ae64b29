import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { loadFormat } from '#src/serde/formats/format.js'
import { avro, record } from '../formats/examples.js'
import { read } from './read.js'

const EXPORT = readFileSync('test/vectors/postgresql/export.csv', 'utf8')
const logical = (type: string, logicalType: string) => ({ type, logicalType })
const list = (items: unknown) => ({ type: 'array', items })
const TIMESTAMP = logical('long', 'timestamp-micros')
const DURATION = { ...logical('fixed', 'duration'), name: 'Interval', size: 12 }

/** The Avro type of each exported column, followed by its values in the first rows. In all later rows, it is null. */
const COLUMNS: Readonly<Record<string, readonly unknown[]>> = {
  id: ['int', 1, 2, 3, 4],
  ok: ['boolean', true, false],
  small: ['int', -32768, 0],
  big: ['long', 'the largest long', -1],
  price: [{ ...logical('bytes', 'decimal'), precision: 9, scale: 2 }, 12.5, -0.01],
  ratio: ['double', 1e-5, 'NaN', '-Infinity'],
  level: ['float', 0.1, 'Infinity'],
  name: ['string', 'Müller, "M"\nline', '', ' '],
  data: ['bytes', { hex: '00ff' }, { hex: '' }],
  ref: [logical('string', 'uuid'), '123e4567-e89b-12d3-a456-426614174000', '00000000-0000-0000-0000-000000000000'],
  day: [logical('int', 'date'), '2025-01-31', '1969-12-31'],
  clock: [logical('long', 'time-micros'), '09:30:00.250', '00:00:00'],
  seen: [logical('long', 'local-timestamp-micros'), '2025-01-31T12:00:00.123456', '1969-12-31T23:59:59'],
  at: [TIMESTAMP, '2025-01-31T12:00:00Z', '2025-07-01T00:00:00.500Z'],
  took: [DURATION, 'P1Y2M3DT4H5M6.007S', 'PT36H', 'P1D'],
  doc: ['string', '{"a": [1, null]}', '"text"'],
  docb: [{ type: 'map', values: 'int' }, { n: 1 }, {}],
  counts: [list(['null', 'int']), [1, null, 3], []],
  tags: [list(['null', 'string']), ['a', 'b,c', 'say "hi" \\', '', 'NULL', null], []],
  flags: [list('boolean'), [true, false], []],
  grid: [
    list(list('double')),
    [
      [1.5, 'NaN'],
      ['-Infinity', 2],
    ],
    [],
  ],
  blobs: [list('bytes'), [{ hex: '00ff' }], []],
  moments: [list(TIMESTAMP), ['2025-01-31T12:00:00Z'], []],
}

/** Imports CSV with an Avro schema of these fields. Returns the values that a consumer sees, or the import's errors. */
async function stored(text: string, fields: Parameters<typeof record>[1]) {
  const schema = avro(record('R', fields))
  const { values } = await read(text, { format: 'csv', schema })
  return values.map(value => {
    if (value!.startsWith('line ')) return value
    const { json } = schema.decode(schema.encode(value!))
    return JSON.parse(json.replace('9223372036854775807', '"the largest long"'))
  })
}

test('an export of PostgreSQL keeps all its values with an Avro schema', async () => {
  const columns = Object.entries(COLUMNS)
  const rows = await stored(EXPORT, Object.fromEntries(columns.map(([name, [type]]) => [name, ['null', type]])))
  const rowAt = (at: number) => Object.fromEntries(columns.map(([name, values]) => [name, values[at] ?? null]))
  assert.deepEqual(rows, [1, 2, 3, 4].map(rowAt))
})

test('without a schema, the notations of PostgreSQL stay text, and NULL needs a flag that a note names', async () => {
  const plain = await read(EXPORT, { format: 'csv' })
  assert.match(plain.notes.join('\n'), /^the column name has "" and empty cells.*--null-cells unquoted$/m)
  assert.match(plain.notes.join('\n'), /^the column ok is read as text, because t and f may be letters; a schema/m)
  assert.equal(JSON.parse(plain.values[3]!).name, '')

  const { values, notes } = await read(EXPORT, { format: 'csv', nullCells: 'unquoted' })
  const [first, second, , last] = values.map(value => JSON.parse(value!))
  assert.deepEqual([first.ok, first.data, first.counts, first.price], ['t', '\\x00ff', '{1,NULL,3}', 12.5])
  assert.equal(second.name, '')
  assert.deepEqual(Object.values(last), [4, ...Array(22).fill(null)])
  assert.doesNotMatch(notes.join(), /--null-cells/)
})

test('arrays and bytes get their types from Protobuf and JSON Schema too', async () => {
  const protobuf = (await loadFormat('PROTOBUF')).parse(
    'syntax = "proto3"; message R { repeated bool a = 1; bytes b = 2; }',
  )
  const { values } = await read('a,b\n"{t,f}",\\x00ff', { format: 'csv', schema: protobuf })
  assert.equal(protobuf.decode(protobuf.encode(values[0]!)).json, '{"a":[true,false],"b":{"hex":"00ff"}}')

  const properties = { a: list({ type: 'integer' }), b: list({ $ref: '#/properties/b' }) }
  const schema = (await loadFormat('JSON')).parse(JSON.stringify({ properties }))
  assert.deepEqual((await read('a,b\n"{1,2}",{{}}', { format: 'csv', schema })).values, ['{"a":[1,2],"b":[[]]}'])
})

test('a damaged array is refused, and JSON in its place keeps its meaning', async () => {
  const fields = { n: 'int', a: ['null', list('string')] }
  for (const cell of ['{a', '{a,}', '{"a}', '{a}{b}', '{{a}', '{"a"b}', '{"a":"b"}', '[0:0]={a}']) {
    await assert.rejects(stored(`n\ta\n1\t${cell}`, fields), /does not match the schema at \/a/, cell)
  }
  await assert.rejects(stored('n,a\n1,{NULL}', fields), /at \/a\/0/)
  assert.deepEqual(await stored('n\ta\n1\t{"array":["x"]}', fields), [{ n: 1, a: ['x'] }])
})

test("a column of bytes is read in DuckDB's notation if a cell shows it, and Python's is refused", async () => {
  const bytes = async (...cells: string[]) =>
    (await stored(`n\ta\n1\t${cells.join('\n1\t')}`, { n: 'int', a: 'bytes' })).map(row => row.a ?? row)
  assert.deepEqual(await bytes('\\x00\\xFFa', '\\x00ff', '""'), [{ hex: '00ff61' }, { hex: '006666' }, { hex: '' }])
  assert.deepEqual(await bytes('{"text":"\\\\x41"}', 'abc'), [{ text: '\\x41' }, { text: 'abc' }])
  assert.match((await bytes("b'\\x00'"))[0], /^line 2: a: .*Python's notation/)
})

test('a column of bytes gets one note if PostgreSQL and DuckDB would mean different bytes', async () => {
  const schema = avro(record('R', { n: 'int', a: 'bytes' }))
  const notesOf = async (...cells: string[]) =>
    (await read(`n,a\n1,${cells.join('\n1,')}`, { format: 'csv', schema })).notes.join('\n')
  assert.match(await notesOf('\\x0112', '\\x22ab'), /^the column a is read as PostgreSQL's .* DuckDB.*$/)
  for (const proof of ['\\xff', '\\x4142', '\\x', '\\x00\\xFF']) assert.equal(await notesOf('\\x0112', proof), '')
  assert.equal(await notesOf('\\x01'), '')
})

test('intervals of DuckDB and pandas are durations, but negative ones are refused', async () => {
  const fields = { n: 'int', a: DURATION }
  const rows = await stored('n,a\n1,2 months 3 days\n2,1 days 02:00:00', fields)
  assert.deepEqual(
    rows.map(({ a }) => a),
    ['P2M3D', 'P1DT2H'],
  )
  for (const cell of ['-1 days', '1 day -02:00:00', '00:61:00', '5']) {
    await assert.rejects(stored(`n,a\n1,${cell}`, fields), /expected a duration/)
  }
})
