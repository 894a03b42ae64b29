import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compileFilter } from '#src/serde/filter/filter.js'
import { loadFormat, type SchemaType } from '#src/serde/formats/format.js'
import { framed } from '#src/serde/framing.js'
import { RecordCodec } from '#src/serde/record-codec.js'
import { callRegistry, type RegistryAccess } from '#src/serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { registryWith } from '../files/topics.js'
import { record } from '../formats/examples.js'
import { codecWith, recordOf, resultOf } from './samples.js'

const { registry } = await registryWith({})
await callRegistry(registry, 'PUT', '/config', { compatibility: 'NONE' })

const MISSPELLED = / has no symbol "FAILD"; did you mean "FAILED"\?$/
const avroEnum = (...symbols: string[]) => ({ type: 'enum', name: 'Status', symbols })
const STATUS = { $ref: '#/definitions/Status' }
const ORDER = `{"status":"PAID","lastStatus":null,"history":["PAID"],"byShop":{"a":"PAID"},"items":[{"state":"PAID"}],
  "note":"PAID","due":"2025-01-31"}`
const SCHEMAS = {
  AVRO: record('Order', {
    status: avroEnum('PAID', 'FAILED'),
    lastStatus: ['null', 'Status'],
    history: { type: 'array', items: 'Status' },
    byShop: { type: 'map', values: 'Status' },
    items: ['null', { type: 'array', items: record('Item', { state: 'Status' }) }],
    note: 'string',
    due: { type: 'int', logicalType: 'date' },
  }),
  PROTOBUF: `syntax = "proto3"; import "google/type/date.proto"; enum Status { PAID = 0; FAILED = 1; }
    message Order { Status status = 1; optional Status last_status = 2; repeated Status history = 3;
      map<string, Status> by_shop = 4; repeated Item items = 5; string note = 6; google.type.Date due = 7; }
    message Item { Status state = 1; string status = 2; }`,
  JSON: {
    definitions: { Status: { type: 'string', enum: ['PAID', 'FAILED'] } },
    properties: {
      status: { allOf: [STATUS] },
      lastStatus: { anyOf: [STATUS, { type: 'null' }] },
      history: { items: STATUS },
      byShop: { additionalProperties: STATUS },
      items: { items: { oneOf: ['PAID', 'FAILED'].map(symbol => ({ properties: { state: { const: symbol } } })) } },
      note: { anyOf: [STATUS, { type: 'string' }] },
      due: { type: 'string', format: 'date' },
    },
  },
}

/** Registers a schema, and returns the JSON as a value of that schema. */
async function register(subject: string, given: object | string, json: string, schemaType: SchemaType = 'AVRO') {
  const schema = typeof given === 'string' ? given : JSON.stringify(given)
  const { id } = await callRegistry<{ id: number }>(registry, 'POST', `/subjects/${subject}/versions`, {
    schema,
    schemaType,
  })
  return framed(id, (await loadFormat(schemaType)).parse(schema).encode(json))
}

function registerStatus(subject: string, name: string, ...symbols: string[]) {
  return register(subject, record(name, { status: avroEnum(...symbols) }), `{"status":"${symbols[0]}"}`)
}

/** Returns a function that tests values of a topic with one filter, as a consumer does. */
async function openFilter(topic: string, source: string, access = registry) {
  const codec = new RecordCodec(topic, new SchemaLookup(access, new SchemaCache()))
  const filter = await compileFilter(source)
  return async (value: Uint8Array) => {
    const record = recordOf({ value })
    await codec.load(record)
    return filter.test(record, codec)
  }
}

const resultIn = async (topic: string, source: string, value: Uint8Array) => (await openFilter(topic, source))(value)

/** Returns a function that tests a record whose key and value have a schema from a file, as with --no-registry. */
async function withFile(type: SchemaType, given: object | string, json: string) {
  const schema = (await loadFormat(type)).parse(typeof given === 'string' ? given : JSON.stringify(given))
  const bytes = framed(1, type === 'JSON' ? Buffer.from(json) : schema.encode(json))
  return (source: string) =>
    resultOf(source, { key: bytes, value: bytes }, codecWith({ key: { schema }, value: { schema }, trustsFiles: true }))
}

for (const type of ['AVRO', 'PROTOBUF', 'JSON'] as const) {
  test(`${type}: a text that is no symbol is reported wherever it is compared with the enum`, async () => {
    const run = await withFile(type, SCHEMAS[type], ORDER)
    for (const source of [
      'value.status != "FAILD"',
      '!("FAILD" == value["status"])',
      'key.status <> "FAILD"',
      '!(value.status in ["FAILED", null, "FAILD"])',
      'value.lastStatus != "FAILD"',
      'value.last_status != "FAILD"',
      '!("FAILD" in value.history)',
      'value.history != ["FAILD"]',
      'value.history[0] != "FAILD"',
      'value.byShop.a != "FAILD"',
      'value.byShop.all(shop, value.byShop[shop] != "FAILD")',
      'value.items.all(value, value.state != "FAILD")',
      'value.items.filter(item, true).map(item, item.state).all(state, state != "FAILD")',
      '["FAILD"].all(text, value.status != text)',
    ]) {
      assert.match(String(await run(source)), MISSPELLED, source)
      assert.equal(await run(source.replace('FAILD', 'FAILED')), true, source)
    }
    assert.equal(await run('value.status == "paid"'), 'value.status has no symbol "paid"; did you mean "PAID"?')
    assert.match(String(await run('value.status == "CANCELLED"')), /"CANCELLED", only PAID, FAILED$/)
    assert.equal(
      await run('value.due != "31.01.2025"'),
      'value.due is a date such as "2025-01-31", so it is never "31.01.2025"',
    )
    for (const source of [
      'value.status in ["PAID", "FAILD"]',
      'string(value.status) != "FAILD" && value.note != "FAILD" && value.due != "2025-02-01"',
      '!("b" in value.byShop) && value.byShop.all(shop, shop != "b") && !("other" in value)',
      '[{"status": "x"}].all(value, value.status != "y")',
    ]) {
      assert.equal(await run(source), true, source)
    }
  })
}

test('branches of Avro unions and times of day are checked', async () => {
  const schema = record('R', {
    either: ['int', avroEnum('PAID', 'FAILED')],
    opens: { type: 'int', logicalType: 'time-millis' },
  })
  const run = await withFile('AVRO', schema, '{"either":{"Status":"PAID"},"opens":"09:30"}')
  assert.match(String(await run('value.either.Status != "FAILD"')), MISSPELLED)
  assert.match(String(await run('value.opens == "09:30"')), /a time of day such as "09:30:00"/)
  assert.equal(await run('value.opens == "09:30:00"'), true)
})

test('nothing is reported where a JSON schema leaves a field open, or a record violates it', async () => {
  const closed = { properties: { status: { const: 'PAID' } } }
  for (const [schema, status] of [
    [closed, 'paid'],
    [{ properties: { status: { type: 'string' } }, anyOf: [closed, { required: ['id'] }] }, 'PAID'],
    [{ if: closed, else: { required: ['id'] } }, 'PAID'],
    [{ anyOf: [closed, { $ref: '#' }] }, 'PAID'],
  ] as const) {
    const run = await withFile('JSON', schema, JSON.stringify({ status }))
    assert.equal(await run('value.status != "NEW"'), true, JSON.stringify(schema))
  }
})

test('a text that a function never returns is reported', async () => {
  const run = (source: string) => resultOf(source, { value: 'Paid' })
  assert.equal(
    await run('value.lowerAscii() != "Paid"'),
    'value.lowerAscii() is in small letters, so it is never "Paid"',
  )
  assert.match(String(await run('value.upperAscii() in ["Paid"]')), /is in capitals/)
  assert.match(String(await run('type(value) != "strng"')), /did you mean "string"/)
  assert.equal(await run('value.lowerAscii() != "Über" && type(value) != "timestamp"'), true)
})

test('a symbol of an older, newer or deleted version, or of another type in the topic, is no mistake', async () => {
  await registerStatus('orders-value', 'Order', 'PAID', 'OPEN')
  const value = await registerStatus('orders-value', 'Order', 'PAID', 'NEW')
  await registerStatus('orders-value', 'Order', 'PAID', 'FAILED')
  await registerStatus('orders-Parcel', 'Parcel', 'SENT')
  await callRegistry(registry, 'DELETE', '/subjects/orders-value/versions/1')
  assert.equal(await resultIn('orders', '!(value.status in ["OPEN", "FAILED", "SENT"])', value), true)
  assert.match(String(await resultIn('orders', 'value.status != "FAILD"', value)), MISSPELLED)

  const follow = await openFilter('orders', 'value.status != "LOST"')
  assert.match(String(await follow(value)), /no symbol "LOST"/)
  assert.equal(await follow(await registerStatus('orders-value', 'Order', 'LOST')), false)
  assert.equal(await follow(value), true)

  await register('orders-value', record('Order', { status: 'string' }), '{"status":""}')
  assert.equal(await resultIn('orders', 'value.status != "FAILD"', value), true)
  const events = `${SCHEMAS.PROTOBUF} message Parcel { enum State { SENT = 0; } State status = 1; }`
  assert.equal(await (await withFile('PROTOBUF', events, ORDER))('value.status != "SENT"'), true)
})

test('if the subject is not named after the topic, only a misspelling is reported', async () => {
  const value = await registerStatus('shop.Bill', 'Bill', 'PAID', 'FAILED')
  await registerStatus('shop.Bill', 'Bill', 'PAID', 'MAILED')
  assert.match(String(await resultIn('dead', 'value.status != "FAILD"', value)), MISSPELLED)
  assert.equal(await resultIn('dead', 'value.status != "MAILED" && value.status != "SHIPPED"', value), true)
  const created = await register(
    'Created',
    { properties: { type: { const: 'OrderCreated' } } },
    '{"type":"OrderCreated"}',
    'JSON',
  )
  assert.equal(await resultIn('dead', 'value.type != "OrderUpdated"', created), true)
})

test('versions are listed only for a doubtful text, and a refusal neither reports it nor stops decoding', async () => {
  const first = await registerStatus('fees-value', 'Fee', 'PAID', 'FAILED')
  const second = await registerStatus('fees-value', 'Fee', 'PAID', 'FAILED', 'NEW')
  for (const status of [403, 500]) {
    let refusals = 0
    const request: RegistryAccess['request'] = async (method, path, body) => {
      if (!path.includes('/subjects')) return registry.request(method, path, body)
      refusals++
      return { status, body: { message: 'no' } }
    }
    assert.equal(await (await openFilter('fees', 'value.status != "FAILED"', { request }))(first), true)
    assert.equal(refusals, 0)
    const run = await openFilter('fees', 'value.status != "FAILD"', { request })
    assert.deepEqual([await run(first), await run(second)], [true, true])
    const before = refusals
    assert.deepEqual([await run(first), refusals], [true, before])
  }
})
