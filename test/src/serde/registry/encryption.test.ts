import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { RecordCodec } from '#src/serde/record-codec.js'
import { refusesEncoding } from '#src/serde/registry/encryption.js'
import { callRegistry } from '#src/serde/registry/registry-calls.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { editedRecord } from '#src/services/console/api/messages/edited-record.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { testFolder } from '../../cli/admin/folder.js'
import { commandsFor } from '../../cli/admin/run.js'

const kafka = await startBrokerFor({ after }, { schemas: {}, topics: ['payload', 'field', 'exported', 'forced'] })
const registry = remoteRegistry(
  { urls: [kafka.registryUrl!], credentials: null, tls: null },
  new AbortController().signal,
)
const { ok, fails } = commandsFor(kafka, { OTTLA_REGISTRY: kafka.registryUrl! })
const { file } = testFolder()

const CARD = { type: 'record', name: 'Card', fields: [{ name: 'number', type: 'string', 'confluent:tags': ['PII'] }] }
const PAYLOAD = { name: 'secret', type: 'ENCRYPT_PAYLOAD' }
const FIELD = { name: 'secret', type: 'ENCRYPT', tags: ['PII'] }
const REFUSAL = /rule 'secret'.*unencrypted/
const value = { number: '4111' }
const input = JSON.stringify(value)

async function register(subject: string, ruleSet: object, more = {}): Promise<number> {
  const body = { schema: JSON.stringify(CARD), ruleSet, ...more }
  return (await callRegistry<{ id: number }>(registry, 'POST', `/subjects/${subject}/versions`, body)).id
}

test('nothing is encoded with a schema whose rules would encrypt it', async () => {
  const ruleSets = { payload: { encodingRules: [PAYLOAD] }, field: { domainRules: [FIELD] } }
  for (const [topic, ruleSet] of Object.entries(ruleSets)) {
    const id = await register(`${topic}-value`, ruleSet)
    await fails(`produce ${topic}`, 1, REFUSAL, { input })
    await fails(`produce ${topic} --value-schema ${file('card.avsc', CARD)}`, 1, REFUSAL, { input })
    await assert.rejects(kafka.produce(topic, { value }), REFUSAL)
    await assert.rejects(kafka.produce(topic, { value, valueSchemaId: id }), REFUSAL)
    await assert.rejects(kafka.produce(topic, { value }, { valueVersion: 1 }), REFUSAL)
    const codec = new RecordCodec(topic, new SchemaLookup(registry, new SchemaCache()))
    await assert.rejects(editedRecord({ value: { format: 'schema', text: input } }, codec), REFUSAL)
    assert.deepEqual(await kafka.records(topic), [])
  }
})

test('a seed is refused if the registry adds an encryption rule to its schema', async t => {
  const seed = { dataDirectory: testFolder().path, schemas: { 'cards-value': CARD }, records: { cards: [{ value }] } }
  const first = await startBroker({ dataDirectory: seed.dataDirectory, registry: true })
  const access = remoteRegistry({ urls: [first.registryUrl!], credentials: null, tls: null }, t.signal)
  await callRegistry(access, 'PUT', '/config', { defaultRuleSet: { domainRules: [FIELD] } }).finally(() =>
    first.close(),
  )
  await assert.rejects(
    startBroker(seed).then(started => started.close()),
    REFUSAL,
  )
})

test('rules that encrypt nothing in a schema do not stop its records', async () => {
  const cache = new SchemaCache()
  const encode = async (ruleSet: object, more = {}) => {
    const id = await register('other', ruleSet, more)
    return (await new SchemaLookup(registry, cache).byId(id, 'other')).encode(input)
  }
  const untagged = { domainRules: [{ ...FIELD, tags: ['PCI'] }] }
  await encode(untagged)
  await encode({ encodingRules: [{ ...PAYLOAD, disabled: true }], domainRules: [{ name: 'check', type: 'CEL' }] })
  await encode({ encodingRules: [{ ...PAYLOAD, mode: 'READ' }] })
  await encode({ encodingRules: [PAYLOAD], enableAt: 'NONE' })
  await assert.rejects(encode(untagged, { metadata: { tags: { 'Card.number': ['PCI'] } } }), REFUSAL)
})

test('an export with encrypted fields is imported as it is, but not after an edit', async () => {
  const id = await register('exported-value', { domainRules: [FIELD] })
  const stored = Buffer.concat([Uint8Array.of(0, 0, 0, 0, id, 12), Buffer.from('cipher')])
  await kafka.produce('exported', { value: stored })
  const exported = await ok('consume exported --json')
  await ok('produce exported --format jsonl', { input: exported })
  await fails('produce exported --format jsonl', 1, REFUSAL, { input: exported.replace('cipher', '4111') })
  const records = await kafka.records('exported', { format: 'bytes' })
  assert.deepEqual(
    records.map(record => Buffer.from(record.value!)),
    [stored, stored],
  )
})

test('only real tags count, and only rules that clients run', async () => {
  let count = 0
  const isRefused = async (schemaType: string, schema: object | string, more = {}) => {
    const subject = `tags${count++}`
    const text = typeof schema === 'string' ? schema : JSON.stringify(schema)
    const id = await register(subject, { domainRules: [FIELD] }, { schemaType, schema: text, ...more })
    return refusesEncoding(await new SchemaLookup(registry, new SchemaCache()).byId(id, subject))
  }
  const avro = (tag: string) => ({
    ...CARD,
    name: 'NonPIIEvent',
    doc: 'PII',
    fields: [{ name: 'PII', type: 'string', 'confluent:tags': [tag] }],
  })
  const json = (tag: string) => ({ title: 'PII', items: { oneOf: [{ type: 'string', 'confluent:tags': [tag] }] } })
  const proto = (body: string) => `syntax = "proto2"; import "confluent/meta.proto"; message PII { ${body} }`
  const field = (tag: string) => `optional string a = 1 [(confluent.field_meta) = { doc: "PII", tags: ["${tag}"] }];`
  for (const tag of ['NON_PII', 'PII']) {
    const referring = (name: string) => ({ references: [{ name, subject: `tags${count - 1}`, version: 1 }] })
    const outer = { type: 'record', name: 'Outer', fields: [{ name: 'inner', type: 'NonPIIEvent' }] }
    const verdicts = [
      await isRefused('AVRO', avro(tag)),
      await isRefused('AVRO', outer, referring('NonPIIEvent')),
      await isRefused('JSON', json(tag)),
      await isRefused('JSON', { $ref: 'a.json' }, referring('a.json')),
      await isRefused('PROTOBUF', proto(field(tag))),
      await isRefused('PROTOBUF', 'import "a.proto"; message O { optional PII a = 1; }', referring('a.proto')),
      await isRefused('PROTOBUF', proto(`oneof o { string a = 1 [(confluent.field_meta).tags = "${tag}"]; }`)),
      await isRefused('PROTOBUF', proto(`optional group G = 2 { ${field(tag).replace('"PII", t', '"", t')} }`)),
      await isRefused('AVRO', avro('other'), { metadata: { tags: { '**.PII': [tag] } } }),
    ]
    assert.deepEqual(verdicts, Array(verdicts.length).fill(tag === 'PII'), tag)
  }
  for (const enableAt of ['ALL', 'CLIENT', 'GATEWAY', 'SERVER']) {
    const ruleSet = { domainRules: [FIELD], encodingRules: [{ ...PAYLOAD, name: 'all' }], enableAt }
    assert.equal(await isRefused('AVRO', CARD, { ruleSet }), enableAt === 'ALL' || enableAt === 'CLIENT', enableAt)
  }
})

test('--allow-unencrypted writes what is refused otherwise', async () => {
  const valueSchemaId = await register('forced-value', { domainRules: [FIELD] })
  const inputs = {
    '': input,
    [`--value-schema ${file('card.avsc', CARD)}`]: input,
    // An export of Ottla 0.10.0 lacks the original bytes, so its values must be encoded again.
    '--format jsonl': JSON.stringify({ topic: 'old', partition: 0, offset: 0, key: null, value, valueSchemaId }),
  }
  for (const [flags, input] of Object.entries(inputs)) {
    await fails(`produce forced ${flags}`.trim(), 1, /--allow-unencrypted/, { input })
    await ok(`produce forced --allow-unencrypted ${flags}`.trim(), { input })
  }
  const records = await kafka.records('forced')
  assert.deepEqual(
    records.map(record => record.value),
    [value, value, value],
  )
})

test('a plain format is refused where a rule would encrypt, and only there', async () => {
  await register('bypassed-value', { domainRules: [FIELD] })
  await register('public-value', {})
  await ok('topics create bypassed public schemaless --if-not-exists')
  for (const format of ['json', 'text']) {
    await fails(`produce bypassed --value-format ${format}`, 1, /encryption rule.*--allow-unencrypted/, { input })
  }
  assert.deepEqual(await kafka.records('bypassed'), [])
  for (const target of ['bypassed --allow-unencrypted', 'public', 'schemaless']) {
    await ok(`produce ${target} --value-format json`, { input })
  }
})
