import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordInput } from '#src/serde/files/record-input.js'
import { loadFormat, type SchemaType } from '#src/serde/formats/format.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damaged, onlyFormatError, type ReadOptions, read, saved, textOfInput } from './read.js'

const csv = (text: string, options: Partial<ReadOptions> = {}) => read(text, { format: 'csv', ...options })
const outcome = (text: string, options?: Partial<ReadOptions>) =>
  csv(text, options).then(({ values }) => values.join('\n'), String)

test('random tables give the same records and lines, however they are saved', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 300; round++) {
    const delimiter = random.pick([...',;\t|'])
    const end = random.pick(['\n', '\r\n', '\r'])
    const text = () => `x${Array.from({ length: random.below(4) }, () => random.pick([...'ä😀 ",;\t|', end])).join('')}`
    const rows = Array.from({ length: 1 + random.below(4) }, () => ({ a: text(), b: { c: text() }, n: 0.5 + round }))
    const quoted = (cell: string) => (/["\r\n,;\t|]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)
    const trailing = random.pick(['', delimiter])
    let file = random.pick(['', `sep=${delimiter}${end}`, `Report${end}${end}`, `Report${delimiter.repeat(2)}${end}`])
    file += ['a', 'b.c', 'n'].join(delimiter) + trailing
    const lines = rows.map(({ a, b, n }) => {
      file += random.pick([end, end + end, end + delimiter.repeat(2) + end])
      const line = file.split(end).length
      file += [quoted(a), quoted(b.c), delimiter === ';' ? `${n}`.replace('.', ',') : n].join(delimiter) + trailing
      return line
    })
    const found = await read(saved(random, file + random.pick(['', end])), { format: 'csv' })
    const expected = [rows.map(row => JSON.stringify(row)), lines]
    assert.deepEqual([found.values, found.lines], expected, `seed ${random.seed}: ${JSON.stringify(file)}`)
    await read(damaged(random, file), { format: 'csv' }).catch(onlyFormatError)
  }
})

test('rows after the sample do not depend on where chunks end', async () => {
  const head = Buffer.from(`a,b\r\n${'x'.repeat(200_000)},1\r\n${'x'.repeat(100_000)},1\r\n`)
  const tail = [...Buffer.from('"ä""\r\n",2\r\n\r\n"",007\r"z",3')].map(byte => Buffer.of(byte))
  const { values, lines } = await read([head, ...tail], { format: 'csv' })
  assert.deepEqual(values.slice(2), ['{"a":"ä\\"\\r\\n","b":2}', '{"a":"","b":"007"}', '{"a":"z","b":3}'])
  assert.deepEqual(lines, [2, 3, 4, 7, 8])
})

test('the code fence around a table from Markdown is skipped', async () => {
  assert.equal(await outcome('```csv\na,b\n1,2\n3,4\n```\n'), '{"a":1,"b":2}\n{"a":3,"b":4}')
})

test('without a schema, a column has numbers only if that changes none of its cells', async () => {
  assert.equal(
    await outcome('zip,id,amount,ok,ip,code\n007,12345678901234567890,12.50,TRUE,10.100.200.250,1e5\n123,1,,false,,+4'),
    '{"zip":"007","id":"12345678901234567890","amount":12.50,"ok":true,"ip":"10.100.200.250","code":"1e5"}\n' +
      '{"zip":"123","id":"1","amount":null,"ok":false,"ip":"","code":"+4"}',
  )
  assert.equal(await outcome('a, b\n1, "x, y"', { textColumns: ['a'] }), '{"a":"1","b":"x, y"}')
})

test('a decimal mark is taken from the numbers or from the option, and is never guessed', async () => {
  assert.equal(await outcome('a;b\n1.234;1.234,5'), '{"a":1234,"b":1234.5}')
  assert.equal(await outcome('a,b\n1.234,"1,234.5"'), '{"a":1.234,"b":1234.5}')
  assert.match(await outcome('a;b\n1.234;x'), /line 2: a: 1.234 may be 1.234 or 1234; add --decimal-mark/)
  assert.match(await outcome('a,b\n"1,234",x'), /line 2: a: 1,234 may be 1234 or 1.234/)
  assert.match(await outcome('a,b\n"1,2",x'), /1,2 in the column a may be a number or text/)
  assert.match(await outcome('a;b\n1,5;2.5'), /line 2: b: 2.5 does not have the decimal mark ','/)
  assert.equal(await outcome('a;b\n1,234;x', { decimalMark: ',' }), '{"a":1.234,"b":"x"}')
})

test('what cannot be read is refused with its line and its cause', async () => {
  for (const [text, message] of [
    ['a,b\n1,2\n3', /line 3: the row has 1 cells?, but the header on line 1 has 2/],
    ['Day:,Monday\na,b,c\nd,e,f', /line 2: the row has 3 cells.*--header-line/],
    ['a,b\n1,2\n"3,4\n5,6', /line 3: the quote at the start of cell 1 is not closed/],
    ['a,b\n1,2\n"3"x,4', /line 3: cell 1 has text after its closing quote/],
    ['1,anna\n2,ben', /line 1: expected a header, but 1 looks like data/],
    ['a,a\n1,2', /line 1: the header has the column a twice/],
    ['a,a.b\n1,2', /both fill the field a/],
    [',a,b\n1,2,3', /line 2: column 1 has no name/],
    ['a,b\n1,2\na,b', /line 3: the header appears again/],
    ['a,b;c\n1,2;3', /the delimiter may be "," or ";"/],
    ['a,b\n1.23457E+18,x', /line 2: a: .*a spreadsheet has rounded/],
  ] as const) {
    assert.match(await outcome(text), message)
  }
  assert.match(await outcome('Who,What\nid,b\n1,2', { keyColumn: 'id' }), /the row below it has.*--header-line/)
  assert.equal(await outcome('Day:,Monday\na,b,c\nd,e,f', { headerLine: 2 }), '{"a":"d","b":"e","c":"f"}')
})

test('chosen columns give the key and the time, and so do the names of an export', async () => {
  const options = { keyColumn: 'id', timestampColumn: 'at' }
  const summary = async (text: string, given = {}) => {
    const { key, value, timestamp } = (await csv(text, given)).records[0] as RecordInput
    return [textOfInput(key), textOfInput(value), timestamp]
  }
  const at = '2025-01-31T12:00:00Z'
  assert.deepEqual(await summary(`id,at\n007,${at}`, options), ['007', `{"id":"007","at":"${at}"}`, 1738324800000])
  assert.deepEqual(await summary(`key,timestamp,value.a.b,value.c\n'007,${at},'-1.50,'t`), [
    '007',
    '{"a":{"b":-1.50},"c":"\'t"}',
    1738324800000,
  ])
  assert.deepEqual(await summary('timestamp,value\n1,2'), [null, '{"timestamp":1,"value":2}', undefined])
  assert.match(await outcome('id,at\n1,1738324800', options), /line 2: at: .*too small for milliseconds/)
  assert.match(await outcome('ids,at\n1,2', options), /there is no column id/)
})

const nullable = (type: object | string) => ['null', type]
const fieldsOf = (types: object) => Object.entries(types).map(([name, type]) => ({ name, type }))
const SCHEMAS: readonly (readonly [SchemaType, string])[] = [
  [
    'AVRO',
    JSON.stringify({
      type: 'record',
      name: 'R',
      fields: fieldsOf({
        id: 'long',
        zip: 'string',
        amount: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
        ok: 'boolean',
        tags: { type: 'array', items: 'int' },
        to: nullable({ type: 'record', name: 'To', fields: fieldsOf({ city: 'string' }) }),
      }),
    }),
  ],
  [
    'PROTOBUF',
    `syntax = "proto3"; import "confluent/type/decimal.proto"; import "google/protobuf/wrappers.proto";
    message R {
      message To { string city = 1; }
      int64 id = 1; string zip = 2; confluent.type.Decimal amount = 3; google.protobuf.BoolValue ok = 4;
      repeated int32 tags = 5; To to = 6;
    }`,
  ],
  [
    'JSON',
    JSON.stringify({
      definitions: { to: { type: 'object', properties: { city: { type: 'string' } } } },
      properties: {
        id: { type: 'integer' },
        zip: { type: 'string' },
        amount: { type: 'number' },
        ok: { type: 'boolean' },
        tags: { type: 'array' },
        to: { oneOf: [{ type: 'null' }, { $ref: '#/definitions/to' }] },
      },
    }),
  ],
]

for (const [type, text] of SCHEMAS) {
  test(`a schema of ${type} gives the cells their types`, async () => {
    const schema = (await loadFormat(type)).parse(text)
    const file = 'k;id;zip;amount;ok;tags;to.city\na;9007199254740993;123;1.234,50;TRUE;[1];1\nb;007;;2;0;[];'
    const { values } = await csv(file, { schema, keyColumn: 'k' })
    assert.deepEqual(values, [
      '{"id":9007199254740993,"zip":"123","amount":1234.50,"ok":true,"tags":[1],"to":{"city":"1"}}',
      '{"id":7,"zip":"","amount":2,"ok":false,"tags":[],"to":null}',
    ])
    for (const value of values) schema.encode(value!)
  })
}

test('an export is recognized after a spreadsheet has saved it with other changes', async () => {
  const file = 'Topic;Partition;Offset;Key;Value;Encoding;Remarks\r\nt;1;0;\'007;"""""";;"""ok"\r\n'
  const { records, notes } = await csv(file)
  const { key, value, partition } = records[0] as RecordInput
  assert.deepEqual([textOfInput(key), textOfInput(value), partition], ['007', '', 1])
  assert.match(notes.join(), /ignored: Remarks/)
})

test('choices that may surprise come with a note', async () => {
  for (const [text, note] of [
    ['Report\na,b\n1,2', /line 2 is read as the header/],
    ['a,b\nx,1\ny,n/a', /the column b is read as text, because n\/a is no plain number/],
    ['a,b,c\nx,y,1\nTotal,,1', /line 3 looks like a row of totals/],
    ['a,b\nx,007\ny,123', /^$/],
  ] as const) {
    assert.match((await csv(text)).notes.join(), note)
  }
  assert.match((await csv('id,b\n1.0,x', { keyColumn: 'id' })).notes.join(), /1.0 keeps its .0/)
  assert.match((await read('a,b\n1,2\n', { format: 'lines' })).notes.join(), /--format csv/)
})
