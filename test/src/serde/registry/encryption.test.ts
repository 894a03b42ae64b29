import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { RecordCodec } from '#src/serde/record-codec.js'
import { callRegistry } from '#src/serde/registry/registry-calls.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { editedRecord } from '#src/services/console/api/messages/edited-record.js'
import { testFolder } from '../../cli/admin/folder.js'
import { commandsFor } from '../../cli/admin/run.js'

const kafka = await startBroker({ schemas: {}, topics: ['payload', 'field', 'exported'] })
after(() => kafka.close())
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
