import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordInput } from '#src/serde/files/record-input.js'
import { loadFormat } from '#src/serde/formats/format.js'
import { avro, record } from '../formats/examples.js'
import { type ReadOptions, read } from './read.js'

const DATE = { type: 'int', logicalType: 'date' }
const TIMESTAMP = { type: 'long', logicalType: 'timestamp-millis' }

/** Imports cells of one type, and returns what a consumer sees, or the messages. */
async function stored(type: object, cells: readonly string[], options: Partial<ReadOptions> = {}) {
  const schema = avro(record('R', { a: type }))
  const { values } = await read(`a\n${cells.join('\n')}`, { format: 'csv', delimiter: ';', schema, ...options })
  const decoded = (json: string) => JSON.parse(schema.decode(schema.encode(json)).json).a
  return values.map(value => (value![0] === '{' ? decoded(value!) : value)).join('\n')
}

test('the refusal of a date names the format that reads the file', async () => {
  for (const [cell, format, expected] of [
    ['31.01.2024', 'dd.MM.yyyy', '2024-01-31T00:00:00Z'],
    ['1/31/2024 12:05 AM', 'MM/dd/yyyy hh:mm a', '2024-01-31T00:05:00Z'],
    ['31-Jan-2024 1:02:03.5pm', 'dd-MMM-yyyy hh:mm:ss.SSSa', '2024-01-31T13:02:03.500Z'],
    ['January 31, 2024', 'MMM dd, yyyy', '2024-01-31T00:00:00Z'],
    ['2024/01/31 13:00 +01:00', 'yyyy/MM/dd HH:mm XXX', '2024-01-31T12:00:00Z'],
    ['20240131', 'yyyyMMdd', '2024-01-31T00:00:00Z'],
  ] as const) {
    const message = await stored(TIMESTAMP, [cell], { timeZone: 'UTC' })
    assert.equal(/; add --date-format '?([^']+)'?$/.exec(message)?.[1], format, message)
    assert.equal(await stored(TIMESTAMP, [cell], { timeZone: 'UTC', dateFormat: [format] }), expected)
  }
})

test('the order of day and month is suggested only if a cell proves it', async () => {
  assert.match(await stored(DATE, ['01/02/2024', '01/13/2024']), /^line 2: a: .*; add --date-format MM\/dd\/yyyy\n/)
  assert.match(await stored(DATE, ['01/02/2024']), /dd\/MM\/yyyy if the day comes first, or else --date-format MM\/dd/)
  assert.match(await stored(DATE, ['13/01/2024', '01/13/2024']), /name its format with --date-format/)
  assert.match(await stored(DATE, ['01/02/2024'], { dateFormat: ['d/M/yyyy', 'M/d/yyyy'] }), /fits two date formats/)
})

test('a cell that is no date in the format is refused with its line', async () => {
  for (const [cell, message] of [
    ['31.02.2024', /^line 2: a: 31.02.2024: the day 2024-02-31 does not exist/],
    ['31.01.24', /^line 2: a: 31.01.24 has a two-digit year/],
    ['31/01/2024', /^line 2: a: .* does not have the date format dd.MM.yyyy/],
    ['31.01.2024 12:00', /^line 2: a: .*without a time/],
    ['45322', /a spreadsheet's number of a day/],
    ['2024111', /does not have the date format/],
  ] as const) {
    assert.match(await stored(DATE, [cell], { dateFormat: ['dd.MM.yyyy', 'dd.MM.yyyy HH:mm', 'yyyyMMdd'] }), message)
  }
})

test('a timestamp without an offset needs a time zone, in which it must occur once', async () => {
  assert.match(await stored(TIMESTAMP, ['31.01.2024 12:00']), /--date-format 'dd.MM.yyyy HH:mm', and --time-zone/)
  assert.match(await stored(TIMESTAMP, ['2024-01-31 12:00']), /has no time zone; add --time-zone/)
  const berlin = (cell: string) =>
    stored(TIMESTAMP, [cell], { dateFormat: ['dd.MM.yyyy HH:mm'], timeZone: 'Europe/Berlin' })
  assert.equal(await berlin('31.03.2024 01:59'), '2024-03-31T00:59:00Z')
  assert.equal(await berlin('2024-03-31 03:00'), '2024-03-31T01:00:00Z')
  assert.equal(await berlin('2024-10-27T02:30:00+02:00'), '2024-10-27T00:30:00Z')
  assert.match(await berlin('31.03.2024 02:30'), /does not exist, because the clocks change/)
  assert.match(await berlin('27.10.2024 02:30'), /occurs twice/)
})

test('the format applies to Protobuf, JSON Schema and the timestamp of the record', async () => {
  const proto =
    'syntax = "proto3"; import "google/type/date.proto"; message R { google.type.Date a = 1; string b = 2; }'
  const json = '{"properties":{"a":{"type":"string","format":"date"}}}'
  for (const schema of [(await loadFormat('PROTOBUF')).parse(proto), (await loadFormat('JSON')).parse(json)]) {
    const options = { schema, dateFormat: ['dd.MM.yyyy'], timestampColumn: 'a' }
    const { values, records } = await read('a,b\n31.01.2024,1.2.2024', { format: 'csv', ...options })
    assert.deepEqual(values, ['{"a":"2024-01-31","b":"1.2.2024"}'])
    assert.equal((records[0] as RecordInput).timestamp, Date.UTC(2024, 0, 31))
  }
})

test('a time zone gives RFC 3339, also before the place had a standard time', async () => {
  const schema = (await loadFormat('JSON')).parse('{"properties":{"a":{"type":"string","format":"date-time"}}}')
  const text = 'a\n2024-01-31 13:05\n2024-07-31\n1900-01-01 00:00:00.250'
  assert.deepEqual((await read(text, { format: 'csv', schema, timeZone: 'Europe/Paris' })).values, [
    '{"a":"2024-01-31T13:05:00+01:00"}',
    '{"a":"2024-07-31T00:00:00+02:00"}',
    '{"a":"1899-12-31T23:50:39.250Z"}',
  ])
  assert.equal(await stored(TIMESTAMP, ['0001-01-01'], { timeZone: 'America/New_York' }), '0001-01-01T04:56:02Z')
})

test('a quoted Z in a format means UTC', async () => {
  const options = { dateFormat: ["yyyy-MM-dd'T'HH:mm:ss'Z'"], timeZone: 'Europe/Berlin' }
  assert.equal(await stored(TIMESTAMP, ['2024-01-31T13:05:00Z'], options), '2024-01-31T13:05:00Z')
})

test('flags for dates are refused if they are invalid or have no effect', async () => {
  for (const format of ['dd.MM.yy', 'DD.MM.YYYY', 'dd.mm.yyyy', 'd.M.yyyy HH:MM', 'd.M.yyyy hh:mm', 'yyyy-dd-MM']) {
    await assert.rejects(stored(DATE, ['1'], { dateFormat: [format] }), /^FormatError: --date-format /, format)
  }
  for (const timeZone of ['BST', 'Europe/Bonn'])
    await assert.rejects(stored(TIMESTAMP, ['1'], { timeZone }), /is unknown/)
  await assert.rejects(stored(DATE, ['1'], { timeZone: 'UTC' }), /--time-zone needs/)
  await assert.rejects(read('a\n1.1.2024', { format: 'csv', dateFormat: ['d.M.yyyy'] }), /--date-format needs/)
})
