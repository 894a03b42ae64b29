import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadFormat } from '#src/serde/formats/format.js'
import { type CodecOptions, RecordCodec, toInput } from '#src/serde/record-codec.js'
import type { RegistryAccess, RegistryResponse } from '#src/serde/registry/registry-calls.js'
import { callRegistry } from '#src/serde/registry/registry-calls.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { registryWith } from './files/topics.js'

const { registry } = await registryWith({})

const KEY = '{"type":"record","name":"Key","namespace":"shop","fields":[{"name":"id","type":"long"}]}'
/** The long 25200129, and also {"id":8576} with schema 1. */
const AMBIGUOUS = '0000000001808601'
for (const subject of ['users-key', 'visits-shop.Key', 'shop.Key']) {
  await callRegistry(registry, 'POST', `/subjects/${subject}/versions`, { schema: KEY })
}

function codecOf(topic: string, options: CodecOptions = {}, access: RegistryAccess | null = registry): RecordCodec {
  return new RecordCodec(topic, new SchemaLookup(access, new SchemaCache()), options)
}

async function keyOf(codec: RecordCodec, hex: string, header?: string) {
  const headers = header ? [{ key: '__key_schema_id', value: Buffer.from(header, 'hex') }] : []
  const record = { key: Buffer.from(hex, 'hex'), value: null, headers }
  await codec.load(record)
  const content = codec.content(record, 'key')!
  if (content.format !== 'bytes') assert.equal(codec.text(record, 'key'), content.text)
  return content
}

test('eight bytes are a number, unless a subject of the topic has their schema', async () => {
  for (const [topic, options, text] of [
    ['payments', {}, '25200129'],
    ['payments', { key: { decoding: 'schema' } }, '{"id":8576}'],
    ['payments', { key: { subject: 'shop.Key' } }, '{"id":8576}'],
    ['users', {}, '{"id":8576}'],
    ['users', { key: { decoding: 'long' } }, '25200129'],
    ['visits', {}, '{"id":8576}'],
  ] as const) {
    const codec = codecOf(topic, options)
    const content = await keyOf(codec, AMBIGUOUS)
    assert.deepEqual([content.text, codec.problem], [text, undefined], topic)
    assert.equal(Buffer.from(await codec.encode(toInput(content), 'key')).toString('hex'), AMBIGUOUS)
  }
})

test('a topic of dead letters is read with the schemas of other topics', async () => {
  assert.equal((await keyOf(codecOf('dead-letters'), '000000000154')).text, '{"id":42}')
})

test('longs that look like thousands of schema ids neither flood the registry nor stop the decoding', async () => {
  let requests = 0
  const request: RegistryAccess['request'] = (...args) => {
    requests++
    return registry.request(...args)
  }
  const codec = codecOf('payments', {}, { request })
  for (let id = 1n; id < 3000n; id++) {
    const key = (id << 24n).toString(16).padStart(16, '0')
    assert.equal((await keyOf(codec, key)).text, String(id << 24n))
  }
  assert.ok(requests < 100, `${requests} requests`)
  assert.equal((await keyOf(codec, '000000000154')).text, '{"id":42}')
  assert.equal(codec.problem, undefined)
})

function mocked(respond: (path: string) => RegistryResponse) {
  const paths: string[] = []
  return { paths, codec: codecOf('t', {}, { request: async (_, path) => respond(paths[paths.push(path) - 1]!) }) }
}

test('a header may name the schema by its GUID', async () => {
  const { paths, codec } = mocked(() => ({ status: 200, body: { schema: '"int"' } }))
  assert.equal((await keyOf(codec, '54', '0100112233445566778899aabbccddeeff')).text, '42')
  assert.deepEqual(paths, ['/schemas/guids/00112233-4455-6677-8899-aabbccddeeff'])
})

test('a registry that is down is reported, also for bytes that may be a number', async () => {
  const { codec } = mocked(() => ({ status: 500, body: { message: 'down' } }))
  assert.equal((await keyOf(codec, AMBIGUOUS)).problem, 'Schema 1: down')
})

test('a failed registry is asked once, and unknown ids and endless references are bounded', async () => {
  for (const [status, calls] of [
    [500, 1],
    [404, 202],
  ] as const) {
    const { paths, codec } = mocked(() => ({ status, body: { message: 'no' } }))
    for (let id = 1; id < 1100; id++) {
      assert.match((await keyOf(codec, id.toString(16).padStart(10, '0'))).problem!, /^Schema/)
    }
    assert.equal(paths.length, calls)
  }
  let version = 0
  const { codec } = mocked(() => ({
    status: 200,
    body: { schema: '"int"', references: [{ name: `n${++version}`, subject: 's', version }] },
  }))
  assert.match((await keyOf(codec, '000000000100')).problem!, /too many/)
})

test("after thousands of unknown ids, the schemas of the topic's subjects are still found", async () => {
  const codec = codecOf('users')
  for (let id = 100; id < 3000; id++) assert.ok((await keyOf(codec, id.toString(16).padStart(10, '0'))).problem)
  assert.equal((await keyOf(codec, '000000000154')).text, '{"id":42}')
})

test('forgetFailures makes the codec ask again after an outage, and for a schema that was missing', async () => {
  let status = 500
  const { codec } = mocked(() => ({ status, body: { message: 'no', schema: '"int"' } }))
  for (const [next, hasOutage] of [
    [404, true],
    [200, false],
  ] as const) {
    assert.equal((await keyOf(codec, '000000000154')).problem, 'Schema 1: no')
    assert.equal(codec.outage !== null, hasOutage)
    status = next
    assert.equal((await keyOf(codec, '000000000154')).problem, 'Schema 1: no')
    codec.forgetFailures()
  }
  assert.equal((await keyOf(codec, '000000000154')).text, '42')
})

test('a schema from a file reads and writes payloads with and without a schema id', async () => {
  const proto = 'syntax = "proto3"; message Other {} message Key { int32 id = 1; }'
  for (const [schema, message, bare, framed] of [
    [(await loadFormat('AVRO')).parse(KEY), undefined, '54', '000000000754'],
    [(await loadFormat('PROTOBUF')).parse(proto), 'Key', '082a', '00000000070202082a'],
  ] as const) {
    const codec = codecOf('t', { key: { schema, message }, trustsFiles: true }, null)
    for (const hex of [bare, framed]) {
      const content = await keyOf(codec, hex)
      assert.equal(content.text, '{"id":42}')
      assert.equal(Buffer.from(await codec.encode(toInput(content), 'key')).toString('hex'), hex)
    }
    assert.match((await keyOf(codec, 'ffff')).problem!, /Invalid/)
  }
})

test('a topic has no schema if its subject is absent, but a subject that was named must exist', async () => {
  assert.equal((await codecOf('users').schemaOf('key'))?.recordName, 'shop.Key')
  assert.equal(await codecOf('users').schemaOf('value'), null)
  assert.equal(await codecOf('users', {}, null).schemaOf('key'), null)
  await assert.rejects(codecOf('users', { key: { subject: 'user-key' } }).schemaOf('key'), /not found/)
})
