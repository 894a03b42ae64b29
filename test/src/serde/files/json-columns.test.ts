import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadFormat } from '#src/serde/formats/format.js'
import { avro, record } from '../formats/examples.js'
import { type ReadOptions, read, textOfInput } from './read.js'

async function first(text: string, options: Partial<ReadOptions>) {
  const [one] = (await read(text, { format: 'jsonl', ...options })).records
  return typeof one === 'string' ? one : [textOfInput(one!.key), textOfInput(one!.value), one!.timestamp]
}

test('a field of JSON becomes the key, and the value stays unchanged', async () => {
  for (const [text, keyColumn, key] of [
    ['{"id": 9007199254740993, "n": 1.0}', 'id', '9007199254740993'],
    ['{"id":"\\u00e4"}', 'id', 'ä'],
    ['{"id":""}', 'id', ''],
    ['{"id":null}', 'id', null],
    ['{"id":{"a": 1}}', 'id', '{"a":1}'],
    ['{"a":{"id":1}}', 'a.id', '1'],
    ['{"a":null}', 'a.id', null],
    ['{"A":{"ID":1}}', 'a.id', '1'],
    ['{"ID":1,"id":2}', 'id', '2'],
    ['{"a":{"id":1},"a.id":2}', 'a.id', '2'],
  ] as const) {
    assert.deepEqual(await first(text, { keyColumn }), [key, text, undefined])
  }
})

test('a field of JSON becomes the timestamp', async () => {
  for (const json of ['1738324800000', '"2025-01-31 13:00:00+01"']) {
    assert.equal((await first(`{"at":${json}}`, { timestampColumn: 'at' }))[2], 1738324800000)
  }
  assert.equal((await first('{"at":null}', { timestampColumn: 'at' }))[2], undefined)
  assert.match(`${await first('{"at":1738324800}', { timestampColumn: 'at' })}`, /^line 1: at: .*too small/)
})

test('a value without the field is refused, and so is an export', async () => {
  assert.equal(await first('{"a":1,"b":2}', { keyColumn: 'id' }), 'line 1: there is no field id, only a, b')
  assert.equal(await first('{"a":{"b":2}}', { keyColumn: 'a.id' }), 'line 1: a: there is no field id, only b')
  assert.match(`${await first('{"ID":1,"Id":2}', { keyColumn: 'id' })}`, /id may mean ID or Id/)
  assert.match(`${await first('["id",1]', { keyColumn: 'id', isChosen: true })}`, /need a JSON object/)
  const exported = '{"topic":"t","partition":0,"offset":1,"key":"k","value":"v"}'
  await assert.rejects(first(exported, { keyColumn: 'key' }), /an export of whole records/)
})

test('the field leaves the value only if the schema has no place for it', async () => {
  const text = '{"id":1,"n":2}'
  for (const [schema, value] of [
    [avro(record('R', { n: 'int' })), '{"n":2}'],
    [avro(record('R', { id: 'int', n: 'int' })), text],
    [(await loadFormat('JSON')).parse('{"type":"object"}'), text],
  ] as const) {
    assert.deepEqual(await first(text, { keyColumn: 'id', schema }), ['1', value, undefined])
  }
  // Without the field, the value would silently get the default.
  const schema = avro({ type: 'record', name: 'R', fields: [{ name: 'id', type: 'int', default: 0 }] })
  assert.deepEqual(await first('{"ID":1}', { keyColumn: 'id', schema }), ['1', '{"ID":1}', undefined])
})
