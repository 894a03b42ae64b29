import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExactDecimal, Instant } from '#src/serde/formats/values.js'
import { avro, record, refused } from '../examples.js'

const logical = (type: string, logicalType: string) => ({ type, logicalType })
const connect = (type: string, name: string) => ({ type, 'connect.name': name })
const date = logical('int', 'date')
const time = logical('int', 'time-millis')
const timestamp = logical('long', 'timestamp-millis')
const nanos = logical('long', 'timestamp-nanos')
const local = logical('long', 'local-timestamp-micros')
const uuid = logical('string', 'uuid')
const fixedUuid = { type: 'fixed', name: 'U', size: 16, logicalType: 'uuid' }
const duration = { type: 'fixed', name: 'D', size: 12, logicalType: 'duration' }
const bigDecimal = logical('bytes', 'big-decimal')
const variableDecimal = {
  ...record('io.debezium.data.VariableScaleDecimal', { scale: 'int', value: 'bytes' }),
  'connect.name': 'io.debezium.data.VariableScaleDecimal',
}
const UUID = '123e4567-e89b-12d3-a456-426614174000'

const shown = (type: unknown, json: string) => avro(type).decode(avro(type).encode(json)).json
const typed = (type: unknown, json: string) => avro(type).read(avro(type).encode(json))

test('counts of days and of parts of a second are shown as text if they have one', () => {
  const cases: [unknown, string, string | null][] = [
    [date, '20811', '2026-12-24'],
    [date, '-719528', '0000-01-01'],
    [date, '2932896', '9999-12-31'],
    [date, '11016', '2000-02-29'],
    [date, '2932897', null],
    [date, '-2147483648', null],
    [time, '0', '00:00:00'],
    [time, '86399999', '23:59:59.999'],
    [time, '86400000', null],
    [time, '-1', null],
    [logical('long', 'time-micros'), '45296000010', '12:34:56.000010'],
    [timestamp, '1738324800500', '2025-01-31T12:00:00.500Z'],
    [timestamp, '-1', '1969-12-31T23:59:59.999Z'],
    [timestamp, '9223372036854775807', null],
    [logical('long', 'timestamp-micros'), '253402300799999999', '9999-12-31T23:59:59.999999Z'],
    [nanos, '9223372036854775807', '2262-04-11T23:47:16.854775807Z'],
    [nanos, '-9223372036854775808', '1677-09-21T00:12:43.145224192Z'],
    [local, '1738324800000000', '2025-01-31T12:00:00'],
    [logical('long', 'local-timestamp-millis'), '1', '1970-01-01T00:00:00.001'],
    [logical('long', 'local-timestamp-nanos'), '1000', '1970-01-01T00:00:00.000001'],
    [connect('int', 'org.apache.kafka.connect.data.Date'), '1', '1970-01-02'],
    [connect('long', 'org.apache.kafka.connect.data.Timestamp'), '1', '1970-01-01T00:00:00.001Z'],
    [connect('long', 'io.debezium.time.MicroTimestamp'), '1', '1970-01-01T00:00:00.000001'],
    [connect('long', 'io.debezium.time.NanoTime'), '1', '00:00:00.000000001'],
  ]
  for (const [type, count, text] of cases) {
    const payload = avro('long').encode(count)
    assert.equal(avro(type).decode(payload).json, text === null ? count : `"${text}"`)
    for (const json of [count, `"${text ?? count}"`]) assert.deepEqual(avro(type).encode(json), payload)
  }
})

test('a logical type that does not suit its underlying type is ignored', () => {
  assert.equal(shown(logical('long', 'date'), '1'), '1')
  assert.equal(shown(logical('int', 'timestamp-millis'), '1'), '1')
  assert.equal(shown(logical('string', 'timestamp-micros'), '"soon"'), '"soon"')
  assert.equal(shown({ ...fixedUuid, size: 1 }, '"\\u0000"'), '{"hex":"00"}')
})

test('times are accepted in their ordinary spellings', () => {
  const noon = [
    '2025-01-31 12:00Z',
    '2025-01-31t12:00:00z',
    '2025-01-31T13:00:00+01:00',
    '2025-01-31 13:00:00+01',
    '2025-01-31 06:30:00 -0530',
    '2025-01-31 12:00:00 UTC',
    '2025-02-01T2:00:00,000000+14:00',
    '2025-01-31T13:00+01:00[Europe/Berlin]',
    '1738324800000',
  ]
  for (const text of noon) assert.equal(shown(timestamp, `"${text}"`), '"2025-01-31T12:00:00Z"', text)
  assert.equal(shown(local, '"2025-01-31"'), '"2025-01-31T00:00:00"')
  assert.equal(shown(date, '"2025-01-31T00:00:00.000Z"'), '"2025-01-31"')
  assert.equal(shown(time, '"9:05"'), '"09:05:00"')
  assert.equal(shown(time, '"09:05:00.5"'), '"09:05:00.500"')
})

test('a value that does not fit, or that may mean something else, is refused with its path', () => {
  const cases: [unknown, string, RegExp][] = [
    [date, '2025-02-30', /2025-02-30 does not exist/],
    [date, '1900-02-29', /does not exist/],
    [date, '2025-13-01', /does not exist/],
    [date, '01/02/2025', /a date such as "2025-01-31"/],
    [date, '20250131', /a date such as/],
    [date, '45688', /a date such as/],
    [date, '2025-01-31T12:00:00', /without a time/],
    [date, '2025-01-31T00:00:00+01:00', /without a time/],
    [time, '24:00', /to 23:59:59/],
    [time, '1230', /a time such as/],
    [time, '12:00:00Z', /a time such as/],
    [time, '12:00:00.0001', /only 3 digits/],
    [timestamp, '2025-01-31T12:00:00', /with Z or a zone/],
    [timestamp, '2025-01-31', /with Z or a zone/],
    [timestamp, '2025-01-31T12:00:00 CET', /a timestamp such as/],
    [timestamp, '2025-01-31T12:00:00+19:00', /zone \+19:00 does not exist/],
    [timestamp, '2025-01-31T12:00:00+01:60', /does not exist/],
    [timestamp, '2016-12-31T23:59:60Z', /to 23:59:59/],
    [timestamp, '2025-01-31T12:00:00.123456Z', /only 3 digits/],
    [timestamp, '1738324800', /a timestamp such as/],
    [timestamp, '20250131120000', /a timestamp such as/],
    [nanos, '2263-01-01T00:00:00Z', /outside of the range/],
    [local, '2025-01-31T12:00:00Z', /without a zone/],
    [uuid, 'abc', /a UUID such as/],
    [fixedUuid, UUID.slice(1), /a UUID such as/],
    [duration, '123456789.50', /a duration such as/],
    [duration, 'PT', /a duration such as/],
    [duration, 'PT0.0001S', /only 3 digits/],
    [duration, 'PT1194H', /at most 4294967295/],
    [bigDecimal, '12,50', /a number such as/],
    [bigDecimal, '1e999', /at most 200 digits/],
  ]
  for (const [type, text, message] of cases) {
    const work = () => shown(record('R', { a: ['null', type] }), `{"a":"${text}"}`)
    refused(work, message)
    refused(work, /at \/a: /)
  }
})

test('UUIDs, durations and decimals with a scale of their own convert in both directions', () => {
  const cases: [unknown, string, string][] = [
    [fixedUuid, UUID.replaceAll('-', ''), `"${UUID}"`],
    [uuid, `48${Buffer.from(UUID.toUpperCase()).toString('hex')}`, `"${UUID.toUpperCase()}"`],
    [uuid, '0261', '{"text":"a"}'],
    [duration, '0e00000003000000fe7be000', '"P1Y2M3DT4H5M11.806S"'],
    [duration, '00'.repeat(12), '"PT0S"'],
    [duration, 'ff'.repeat(12), '"P357913941Y3M4294967295DT1193H2M47.295S"'],
    [bigDecimal, '0404e204', '12.50'],
    [bigDecimal, '02f103', '-15e+2'],
    [bigDecimal, '0404', '{"hex":"0404"}'],
    [variableDecimal, '040404e2', '12.50'],
    [variableDecimal, '0400', '{"scale":2,"value":{"hex":""}}'],
    [
      { ...connect('bytes', 'org.apache.kafka.connect.data.Decimal'), 'connect.parameters': { scale: '1' } },
      '7d',
      '12.5',
    ],
  ]
  for (const [type, hex, text] of cases) {
    assert.equal(avro(type).decode(Buffer.from(hex, 'hex')).json, text)
    assert.equal(Buffer.from(avro(type).encode(text)).toString('hex'), hex)
  }
  assert.equal(shown(duration, '"P2WT90M"'), '"P14DT1H30M"')
  assert.equal(shown(duration, `{"hex":"01${'00'.repeat(11)}"}`), '"P1M"')
  assert.equal(shown(variableDecimal, '{"scale":2,"value":"\\u0004â"}'), '12.50')
  assert.equal(shown(fixedUuid, JSON.stringify('\0'.repeat(16))), '"00000000-0000-0000-0000-000000000000"')
})

test('read gives timestamps, decimals, integers and bytes with their types', () => {
  assert.deepEqual(typed(timestamp, '"1970-01-01T00:00:01Z"'), new Instant(1_000_000_000n))
  assert.deepEqual(typed(local, '-1'), new Instant(-1000n))
  assert.deepEqual(typed(nanos, '9223372036854775807'), new Instant(9223372036854775807n))
  assert.deepEqual(typed(variableDecimal, '-12.50'), new ExactDecimal(-1250n, 2))
  assert.equal(typed(date, '20811'), '2026-12-24')
  assert.equal(typed(fixedUuid, `"${UUID}"`), UUID)
  assert.equal(typed('double', '"NaN"'), Number.NaN)
  assert.deepEqual(typed('bytes', '{"text":"a"}'), Buffer.from('a'))
  assert.deepEqual(typed(['int', 'string'], '1'), new Map([['int', 1n]]))
})
