import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { compileFilter } from '#src/serde/filter/filter.js'
import { loadFormat } from '#src/serde/formats/format.js'
import { memberOf, parseJson, printJson } from '#src/serde/formats/json-text.js'
import { codecWith, recordOf, resultOf, type Sample } from './samples.js'

const PAYMENT: Sample = {
  key: 'p-1',
  value: `{"id":9007199254740993,"amount":100.10,"large":12345678901234567.90,"text":"99.50","status":"FAILED",
    "customerId":"123","name":"M\\u00fcller","coupon":null,"paid":false,"day":"2025-01-31","millis":1738324800000,
    "at":"2025-01-31T13:00:00+01:00","uuid":"123e4567-e89b-12d3-a456-426614174abc","unit-price":2,"and":1,
    "items":[{"sku":"a","count":2},{"sku":"b","count":null}],"tags":["x","y"],"stock":{"7":1},"address":null}`,
  headers: [
    ['source', 'web'],
    ['retries', '10'],
    ['via', 'a'],
    ['via', 'b'],
    ['trace-id', Buffer.from('ff01', 'hex')],
    ['test', 'true'],
    ['empty', null],
  ],
}

/** Each line must be true, and its negation false, so neither is unknown. */
async function expectTrue(lines: string, sample = PAYMENT, codec = codecWith()): Promise<void> {
  for (const source of lines.trim().split(/\n\s*/)) {
    assert.equal(await resultOf(source, sample, codec), true, source)
    assert.equal(await resultOf(`!(${source})`, sample, codec), false, source)
  }
}

async function expectReasons(cases: Record<string, string | RegExp>, sample = PAYMENT): Promise<void> {
  for (const [source, reason] of Object.entries(cases)) {
    const result = await resultOf(source, sample)
    if (typeof reason === 'string') assert.equal(result, reason)
    else assert.match(String(result), reason, source)
  }
}

test('numbers compare and calculate exactly, as people write them', () =>
  expectTrue(`
    value.id == 9007199254740993 && value.id != 9007199254740992 && value.id > 9007199254740992.0
    value.id == 9007199254740993u && value.id == 0x20000000000001 && value.id in [1, 9007199254740993]
    !(value.id in [1, 2, 9007199254740992])
    value.amount > 100.00 && value.amount == 100.1 && value.amount == 1.001e2 && value.amount < 101
    value.large > 12345678901234567.89 && value.large < 12345678901234567.91
    value.amount + 0.2 == 100.3 && value.amount * 3 == 300.3 && -value.amount == -100.1 && value.id - 1 < value.id
    value.id * value.id > value.id && value.id % 10 == 3 && 5 / 2 == 2.5 && int(5 / 2) == 2 && int(-2.9) == -2
    1 / 3 > 0.333333333333333333333333 && 1 / 3 < 0.333333333333333333333334 && string(1 / 8) == "0.125"
    offset == 41 && partition in [1, 2] && topic == "payments"`))

test('a text counts as the number, time or truth that it spells', () =>
  expectTrue(`
    value.id == "9007199254740993" && value.customerId == 123 && value.customerId in [122, 123]
    value.text < 100 && value.text < "100.00" && value.text * 2 == 199 && decimal(value.text) + 1 == 100.5
    value.text != "99.5" && "007" != "7" && "b" > "a"
    headers.retries > 9 && headers.retries > "9" && headers.test == true
    value.id.startsWith("9007") && value.amount.endsWith(".10")
    value.uuid == "123E4567-E89B-12D3-A456-426614174ABC" && value.uuid != "123E4567-E89B-12D3-A456-426614174ABD"
    value.customer_id == "123" && has(value.customer_id)`))

test('times compare with ISO text, with milliseconds and with timestamp()', () =>
  expectTrue(`
    timestamp > "2025-01-31" && timestamp < "2025-02-01" && timestamp > "2025-01-31 12:00"
    timestamp == "2025-01-31T13:00:00.25+01:00" && timestamp == "2025-01-31T06:30:00.250-0530"
    timestamp == 1738324800250 && timestamp > timestamp("2025-01-31T12:00:00.249999999Z")
    timestamp > timestamp(1738324800) && timestamp == timestamp(1738324800250) && int(timestamp) == 1738324800
    value.at < "2025-01-31T12:30:00Z" && value.at < timestamp && value.millis >= "2025-01-31T12:00Z"
    value.day == "2025-01-31" && value.day > "2025-01-04" && value.day < timestamp && value.day > "2025"
    timestamp - timestamp(value.at) == duration("250ms") && timestamp + duration("1h30m") > "2025-01-31T13:30Z"
    timestamp < now - duration("1d") && timestamp - value.at < "1s" && string(duration("1m30s")) == "90s"
    timestamp.getHours() == 12 && timestamp.getDayOfWeek() == 5 && timestamp.getMonth() == 0
    string(timestamp) == "2025-01-31T12:00:00.250Z" && string(timestamp(-0.000001)) == "1969-12-31T23:59:59.999999Z"`))

test('texts, lists, maps, bytes and headers have the functions and macros of CEL', () =>
  expectTrue(`
    value.name == "Müller" && value.name.contains("ü") && value.name.matches("(?i)^MÜ") && !matches(key, r"\\d\\d")
    size("a😀") == 2 && value.tags.size() == 2 && "a,b".split(",") == ["a", "b"] && " A ".trim().lowerAscii() == "a"
    "\\u0085\\u00a0\\u2028a\\u3000\\v".trim() == "a" && "\\ufeff\\u200b".trim().size() == 2 && "\\u180e".trim() != ""
    value.items.exists(item, item.sku == "b") && !value.items.all(item, item.sku == "b")
    value.items.exists_one(item, item.count > 1) && value.items.map(item, item.count) == [2, null]
    value.items.filter(item, item.count > 1).size() == 1 && value.tags.map(tag, tag > "x", tag + "!") == ["y!"]
    value.tags.all(value, value.size() == 1) && value.tags.exists(a, value.tags.exists(b, a < b))
    "x" in value.tags && "coupon" in value && value.stock[7] == 1 && value.stock == {"7": 1.0}
    value["unit-price"] == 2 && value.items[1].sku == "b" && (value.paid ? 1 : 2) == 2 && !value.paid
    string(value).contains('"name":"Müller"') && type(value.name) == string && type(value.tags) == list
    headers.source == "web" && headers.via == "a" && headers.via == "b" && headers.via != "c" && headers.empty == null
    headers["trace-id"] == "FF01" && headers["trace-id"] == "/wE=" && headers["trace-id"] == b"\\xff\\x01"
    headers["trace-id"].hex() == "ff01" && headers["trace-id"] == -255 && bytes("ü") == b"ü"`))

test('the operators of SQL, Python and JavaScript work', () =>
  expectTrue(`
    value.status = "FAILED" and value.amount > 100 AND value.status <> 'a = b or c'
    value.status === "PAID" or value.status !== "PAID"
    value.and = 1\u00a0and\u00a0value.amount >= 0.5`))

test('long keys compare as numbers, also those that are shown as bytes', async () => {
  for (const key of [25200129n, -5n, 9007199254740993n]) {
    const bytes = Buffer.alloc(8)
    bytes.writeBigInt64BE(key)
    await expectTrue(`key == ${key} && key == "${key}" && key != ${key + 1n}`, { key: bytes })
  }
})

test('the types of Avro and Protobuf compare with what is shown for them', async () => {
  const field = (name: string, type: unknown) => ({ name, type })
  const fields = [
    field('amount', { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 }),
    field('ratio', 'double'),
    field('weight', 'float'),
    field('odd', 'double'),
    field('note', ['null', 'string']),
    field('either', ['long', 'string']),
    field('data', 'bytes'),
    field('at', { type: 'long', logicalType: 'timestamp-micros' }),
    field('day', { type: 'int', logicalType: 'date' }),
    field('opens', { type: 'int', logicalType: 'time-millis' }),
  ]
  const avro = (await loadFormat('AVRO')).parse(JSON.stringify({ type: 'record', name: 'P', fields }))
  await expectTrue(
    `value.amount > 12345678901234567.88 && value.amount == "12345678901234567.89"
    value.ratio == 0.1 && value.weight == 0.1 && value.ratio + 0.2 == 0.3 && value.ratio == value.weight
    value.odd == "Infinity" && value.odd > 1e308 && value.note == "hi"
    value.either == 5 && value.either.long == 5 && value.either > 4 && value.either in [5]
    value.data == "ff01" && value.data.hex == "ff01" && value.data == {"hex": "ff01"}
    value.at == "2025-01-31T12:00:00.000001Z" && value.at < timestamp && value.at.startsWith("2025-01-31T12")
    value.day == "2025-01-31" && value.day < value.at && value.opens > "9:00" && value.opens <= "10:30"`,
    {
      value: avro.encode(`{"amount":12345678901234567.89,"ratio":0.1,"weight":0.1,"odd":"Infinity","note":"hi",
      "either":{"long":5},"data":{"hex":"ff01"},"at":"2025-01-31T12:00:00.000001Z","day":"2025-01-31","opens":"10:30"}`),
    },
    codecWith({ value: { schema: avro } }),
  )
  const proto = (await loadFormat('PROTOBUF')).parse(
    'syntax = "proto3"; message P { uint64 customer_id = 1; bytes data = 2; }',
  )
  await expectTrue(
    `value.customerId == "18446744073709551615" && value.customer_id == 18446744073709551615 && value.data == "/wE="`,
    { value: proto.encode('{"customerId":"18446744073709551615","data":"/wE="}').subarray(1) },
    codecWith({ value: { schema: proto } }),
  )
})

test('a field of a tombstone or of null matches no condition, and is no problem', async () => {
  const unknown = ['value.a == 1', 'value.a != 1', '!(value.a > 1)', 'value.a.b.contains("x")', 'key.id in [1]']
  for (const source of [...unknown, 'value.exists(a, true)', 'value.a', 'key > "a"', 'timestamp > "2025-01-01"']) {
    assert.equal(await resultOf(source, { timestamp: -1 }), false, source)
  }
  await expectTrue(
    `value == null && key == null && null == value.a.b && !has(value.a) && key != "a"
    value.a == 1 || offset == 41
    !(value.a == 1 && offset == 0)`,
    {},
  )
  await expectTrue('value != null && value.coupon != "X" && value.address.city == null && !has(value.address.city)')
  await expectTrue('!has(value.coupon) && !has(value.x.y) && !has(key.id) && has(value.items[0].sku)')
  assert.equal(await resultOf('value.coupon > 1', PAYMENT), false)
})

test('a filter that cannot be evaluated gives the reason', () =>
  expectReasons({
    'value.amout > 1': 'value has no field "amout"; did you mean "amount"?',
    'value.amout == null': /no field "amout"/,
    'value.items[0].colour == 1': 'value.items[0] has no field "colour", only sku, count',
    'headers.Source == "web"': 'there is no header "Source"; did you mean "source"?',
    'value.items.sku == "a"': /is a list and has no field "sku"; write value.items.exists/,
    'value.items[2] == 1': 'value.items has no item 2',
    'key.id == 1': 'key is the text "p-1" and has no field "id"',
    'value.status = 1': 'value.status = 1: cannot compare the text "FAILED" with a number',
    'value.status != 1': /cannot compare/,
    'value.id in ["a", null]': /cannot compare/,
    'value.tags == "x"': /cannot compare a list/,
    '"M" in value.name': /use text.contains/,
    'value.contains("M")': /not an object; name a field/,
    '(value.id + 1) * true > 0': '(value.id + 1) * true: cannot use * with a number and true or false',
    'value.id / (offset - 41) > 0': /division by zero/,
    'value.amount': 'value.amount is a number, not true or false',
    'timestamp > "yesterday"': /cannot compare a time with the text "yesterday"/,
    'value.day < "31.01.2025"': /cannot compare/,
    'timestamp < 1738324900': /must be in milliseconds/,
    'timestamp == "2025-01-31"': /whole day/,
    'value.items.exists(item, item.skus == "c")': /did you mean "sku"/,
    // A null must not hide a mistake, on whichever side it is.
    'value.coupon > 1 || value.amout > 1': /amout/,
    'value.amout > 1 && value.coupon > 1': /amout/,
    'value.address.city == value.amout': /amout/,
  }))

test('in a topic with several kinds of records, another condition guards a field', () =>
  expectTrue(`
    !(value.status == "REFUNDED" && value.reason == "late") && !(value.reason == "late" && value.status == "REFUNDED")
    value.reason == "late" || value.status == "FAILED"
    !(has(value.reason) && value.reason == "late")`))

test('a record that cannot be decoded gives the reason, but only to a filter that reads it', async () => {
  const sample = { key: 'a', value: Buffer.from('00000000070202', 'hex') }
  const reason = /^the value cannot be decoded: Schema 7: there is no schema registry/
  await expectReasons({ 'value.a == 1': reason, 'has(value.a)': reason, 'value == "a"': reason }, sample)
  await expectTrue('key == "a" && value != null', sample)
  assert.match(String(await resultOf('key == 1', sample, codecWith({ key: { decoding: 'long' } }))), /8 bytes, not 1/)
  await expectReasons({ 'value[0] == 1': /nested deeper than 500/ }, { value: '['.repeat(600) + ']'.repeat(600) })
})

test('a key or value is decoded only if the filter uses it, and then once', async t => {
  const codec = codecWith()
  const { mock } = t.mock.method(codec, 'value')
  const filter = await compileFilter('offset == 41 && value.id > 1 && value.amount > 1 || key == "a"')
  for (let count = 0; count < 2; count++) assert.equal(filter.test(recordOf(PAYMENT), codec), true)
  assert.deepEqual(
    mock.calls.map(call => call.arguments[1]),
    ['value', 'value'],
  )
})

test('no name reaches a prototype', async () => {
  for (const name of ['constructor', '__proto__', 'toString', 'size', 'length', 'unscaled', 'nanos']) {
    for (const owner of ['value', 'value.tags', 'value.name', 'value.amount', 'timestamp', 'headers', '{"a": 1}']) {
      assert.match(String(await resultOf(`${owner}["${name}"] != null`, PAYMENT)), /has no field|no header/)
    }
  }
  await assert.rejects(compileFilter('value.constructor("1")'), /unknown function/)
  await expectTrue('value["__proto__"].a == 1', { value: '{"__proto__":{"a":1}}' })
})

test('the work for one record is bounded, and the next record has a new budget', async () => {
  const numbers = Array.from({ length: 2000 }, (_, index) => index)
  const large = { value: JSON.stringify({ list: numbers, text: 'a'.repeat(100_000), big: '9'.repeat(900) }) }
  const doubled = (step: string, start: string) => `[${start}]${`.map(a, ${step})`.repeat(40)}`
  for (const source of [
    'value.list.all(a, value.list.all(b, value.list.all(c, true)))',
    'value.list.all(a, !(-1 in value.list))',
    'value.list.all(a, value.list == value.list)',
    'value.list.all(a, !value.text.contains("b"))',
    'value.list.all(a, value.text >= value.text)',
    'value.list.all(a, value.text.size() > 0)',
    'value.list.all(a, value.big / 7 > 0)',
    'value.text.matches("(a?){400}b")',
    `${doubled('a + a', 'value.text')}.size() > 0`,
    `${doubled('a + a', 'value.list')}.size() > 0`,
    `string(${doubled('[a, a]', 'offset')}) == ""`,
    `${doubled('[a, a]', 'offset')}.all(a, a == a)`,
  ]) {
    assert.equal(await resultOf(source, large), 'the filter takes more than 1000000 steps', source)
  }
  await expectReasons({ [`${doubled('a * a', 'offset')}[0] > 0`]: /more than 1000 digits/ })
  await expectReasons({ 'value.a > 1': /more than 1000 digits/ }, { value: '{"a":1e999999999}' })
  assert.equal(await resultOf('value.text.matches("^(a+)+b")', large), false)
  const filter = await compileFilter('value.list.all(a, value.list.all(b, true))')
  assert.match(String(filter.test(recordOf(large), codecWith())), /steps/)
  assert.equal(filter.test(recordOf({ value: '{"list":[1]}' }), codecWith()), true)
})

test('the examples of docs/reference/filters.md match its record', async () => {
  const page = readFileSync('docs/reference/filters.md', 'utf8')
  const blocks = (language: string) =>
    [...page.matchAll(new RegExp(`\`{3}${language}\\s([^\`]*)`, 'g'))].map(at => at[1]!)
  const [json = ''] = blocks('json')
  const { key, headers, ...fields } = JSON.parse(json)
  const value = printJson(memberOf(parseJson(json), 'value')!)
  const { topic, partition, offset, timestamp } = fields
  const record = { ...recordOf({ key, value, timestamp, headers: Object.entries(headers) }), topic, partition, offset }
  const examples = blocks('cel').flatMap(block => block.trim().split(/\r?\n/))
  assert.ok(examples.length > 10)
  for (const source of examples) assert.equal((await compileFilter(source)).test(record, codecWith()), true, source)
})

test('NaN equals the text that shows it, but no number', () =>
  expectTrue(
    'value == "NaN" && value in [1, "NaN"] && value != value && value != 1.5 && offset != "NaN"',
    { value: Buffer.from('7ff8000000000000', 'hex') },
    codecWith({ value: { decoding: 'double' } }),
  ))
