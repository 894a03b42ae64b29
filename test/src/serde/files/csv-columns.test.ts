import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordInput } from '#src/serde/files/record-input.js'
import { loadFormat } from '#src/serde/formats/format.js'
import { avro, record } from '../formats/examples.js'
import { type ReadOptions, read, textOfInput } from './read.js'
import { exportColumns } from './spreadsheets.js'

async function csv(text: string, options: Partial<ReadOptions> = {}) {
  const { values, notes } = await read(text, { format: 'csv', ...options })
  return { values: values.join(' '), notes: notes.join('\n') }
}

const TEXTS = record('R', { a: ['null', 'string'], b: ['null', 'string'] })
const schema = avro(TEXTS)

test('a title whose dots are punctuation is one field', async () => {
  for (const title of ['PM2.5', 'Avg. price', 'Amount (U.S. $)', 'Price (U.S.)', 'Size [sq.m]', 'Cal .22', 'No.']) {
    assert.deepEqual(await csv(`id,${title}\n1,2`), { values: JSON.stringify({ id: 1, [title]: 2 }), notes: '' })
  }
})

test('other dots make nested fields, with a note that names the columns and the flag', async () => {
  const text = 'Sepal.Length,_id.$oid,items.0,PM2.5\n1,2,3,4'
  const { values, notes } = await csv(text)
  assert.equal(values, '{"Sepal":{"Length":1},"_id":{"$oid":2},"items":{"0":3},"PM2.5":4}')
  assert.match(notes, /^the dots in Sepal.Length, _id.\$oid, items.0 make nested fields.*--column-dots literal$/)
  assert.deepEqual(await csv('a.b,q1.2\n1,2', { columnDots: 'literal' }), { values: '{"a.b":1,"q1.2":2}', notes: '' })
  assert.deepEqual(await csv('c,q1.2\n1,2', { columnDots: 'nested' }), { values: '{"c":1,"q1":{"2":2}}', notes: '' })
})

test('a schema and the titles of an export keep their nested fields', async () => {
  const quarters = avro(record('R', { id: 'int', q1: { type: 'map', values: 'int' } }))
  assert.deepEqual(await csv('id,q1.2025\n1,2', { schema: quarters }), {
    values: '{"id":1,"q1":{"2025":2}}',
    notes: '',
  })
  const exported = await csv('key,value.customer.name,value.q1.2025,value["PM2.5"]\nk,a,1,2')
  assert.equal(exported.values, '{"customer":{"name":"a"},"q1":{"2025":1},"PM2.5":2}')
  assert.doesNotMatch(exported.notes, /dots/)
  assert.equal((await csv('key,value.a\nk,1', { columnDots: 'literal' })).values, '{"key":"k","value.a":1}')
})

test('"" is empty text, and an empty cell without quotes is null', async () => {
  for (const [text, values] of [
    ['a,b\nx,""\ny,', '{"a":"x","b":""} {"a":"y","b":null}'],
    ['a,b\nx,""', '{"a":"x","b":""}'],
    ['"a","b"\n"x",""\n"y",', '{"a":"x","b":""} {"a":"y","b":null}'],
    ['a, b\nx, ""\ny, ', '{"a":"x","b":""} {"a":"y","b":null}'],
    ['a,b\nx,y\n"",\n,\n""', '{"a":"x","b":"y"} {"a":"","b":null}'],
  ] as const) {
    assert.deepEqual(await csv(text, { schema }), { values, notes: '' }, text)
  }
  const nested = avro(record('O', { n: ['null', 'int'], o: ['null', TEXTS] }))
  const { values } = await csv('n,o.a,o.b\n"","",\n1,,', { schema: nested })
  assert.equal(values, '{"n":null,"o":{"a":"","b":null}} {"n":1,"o":null}')
})

test('where a program may have quoted a missing value, "" stays null, and a note names the flag', async () => {
  for (const text of ['"a","b"\n"x",""', 'a,b\n"x",""', '"a","b",\n"x","",']) {
    const { values, notes } = await csv(text, { schema })
    assert.equal(values, '{"a":"x","b":null}')
    assert.match(notes, /^"" is read as a missing value.*--null-cells unquoted$/)
    assert.deepEqual(await csv(text, { schema, nullCells: 'unquoted' }), { values: '{"a":"x","b":""}', notes: '' })
  }
  assert.match((await csv('a\nx\n""\n')).notes, /--null-cells unquoted/)
})

test('--null-cells applies to text without a schema, and decides about rows without values', async () => {
  const text = 'a,b\n1,""\n\n,\n'
  const options = { textColumns: ['a'] }
  assert.equal((await csv(text, { ...options, nullCells: 'unquoted' })).values, '{"a":"1","b":""} {"a":null,"b":null}')
  assert.equal((await csv(text, { ...options, nullCells: 'empty' })).values, '{"a":"1","b":null}')
  assert.equal((await csv('a\nx\n""\n\n', { nullCells: 'unquoted' })).values, '{"a":"x"} {"a":""} {"a":null}')
})

test('empty text in chosen columns is neither null nor a tombstone', async () => {
  const lines = ['{"a":"","b":null}', '{"a":"x","b":""}']
  assert.equal((await csv(await exportColumns(TEXTS, lines, 'value.a,value.b'), { schema })).values, lines.join(' '))
  const { records } = await read('key,value,headers.h\nk,,\n"""""","""""",""""""', { format: 'csv' })
  const parts = (records as RecordInput[]).map(one => [
    textOfInput(one.key),
    textOfInput(one.value),
    one.headers.length,
  ])
  assert.deepEqual(parts, [
    ['k', null, 0],
    ['', '', 1],
  ])
})

test('a missing column is reported with the others, and with advice for the index of pandas', async () => {
  await assert.rejects(csv(',a,name\n0,1,x', { keyColumn: 'id' }), /no column id, only a, name .*index_label="id"/)
  await assert.rejects(csv('a,name\n1,x', { keyColumn: 'nmae' }), /no column nmae; did you mean name\?$/)
})

test('flags and schemas match a column in another case, unless two columns fit', async () => {
  const keyOf = async (text: string, keyColumn: string) =>
    textOfInput(((await read(text, { format: 'csv', keyColumn })).records[0] as RecordInput).key)
  assert.equal(await keyOf('ID,n\n1,2', 'id'), '1')
  assert.equal(await keyOf('ID,id\n1,2', 'id'), '2')
  await assert.rejects(keyOf('ID,Id\n1,2', 'id'), /id may mean ID or Id/)
  assert.equal((await csv('Zip,N\n1,2', { textColumns: ['zip'], columns: ['ZIP'] })).values, '{"Zip":"1"}')
  assert.equal((await csv('A,B\nx,y', { schema, keyColumn: 'a' })).values, '{"a":"x","b":"y"}')
  await assert.rejects(csv('A,a\nx,y', { schema }), /no field for the column A\. .*--columns a$/)
})

test('a column that the schema lacks is dropped only by --columns, which the refusal names', async () => {
  const closed = '{"properties":{"a":{},"name":{}},"type":"object","additionalProperties":false}'
  for (const schema of [
    avro(record('R', { a: 'string', name: 'string' })),
    (await loadFormat('PROTOBUF')).parse('syntax = "proto3"; message R { string a = 1; string name = 2; }'),
    (await loadFormat('JSON')).parse(closed),
  ]) {
    const text = 'k,a,Remarks,name\n1,x,y,z'
    await assert.rejects(csv(text, { schema, keyColumn: 'k' }), /no field for the column Remarks\. .*--columns a,name$/)
    assert.equal((await csv(text, { schema, keyColumn: 'k', columns: ['a', 'name'] })).values, '{"a":"x","name":"z"}')
    await assert.rejects(csv('a,nmae\nx,y', { schema }), /column nmae; did you mean name\?/)
  }
})

test('--columns drops unnamed columns, and is refused where it cannot apply', async () => {
  assert.equal((await csv(',a,b\n0,1,2', { columns: ['b'] })).values, '{"b":2}')
  await assert.rejects(csv('a,b\n1,2', { columns: ['c'] }), /there is no column c/)
  await assert.rejects(csv('a,b\n1,2', { columns: ['a'], textColumns: ['b'] }), /names b, but --columns does not/)
  await assert.rejects(csv('key,value.a\n1,2', { columns: ['key'] }), /no column for the value/)
  await assert.rejects(csv('key,value,encoding\n1,2,', { columns: ['value'] }), /an export of whole records/)
})

test('a column that an open JSON schema has only in another case gets a note', async () => {
  const open = (await loadFormat('JSON')).parse('{"type":"object","properties":{"id":{"type":"integer"}}}', {})
  assert.deepEqual(await csv('ID,b\n1,2', { schema: open }), {
    values: '{"ID":1,"b":2}',
    notes: "the column ID is not the schema's field id, whose case differs",
  })
})

test('a key column that the schema lacks is left out, if another column fills its namesake', async () => {
  const options = { keyColumn: 'ID', schema: avro(record('R', { id: 'int' })) }
  assert.equal((await csv('ID,id\n1,2', options)).values, '{"id":2}')
  assert.deepEqual((await read('{"ID":1,"id":2}', { format: 'jsonl', ...options })).values, ['{"id":2}'])
})

test('a fence is not taken for the header of a single column', async () => {
  await assert.rejects(csv('```\nname\na\n```\n'), /line 1: remove the Markdown fence/)
})

test('a table that Markdown or psql has drawn is refused', async () => {
  for (const text of ['| id | a |\n|---|:---|\n| 1 | x |\n', ' id | a\n----+---\n  1 | x\n']) {
    await assert.rejects(csv(text), /line 2 is the rule of a drawn table/)
  }
})
