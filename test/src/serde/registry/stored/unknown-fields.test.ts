import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeRecord } from '#src/serde/registry/stored/decode.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { planSchemaChanges } from '#src/tools/mirror/schema-changes.js'
import { replayRecords } from '#src/tools/transfer/schema-merge.js'
import { readRegistry } from '#src/tools/transfer/source/registry.js'
import { RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

const RULE = { name: 'e', type: 'ENCRYPT_PAYLOAD', disabled: false, order: [] }
const KNOWN = { subject: 'a', version: 1, id: 1, schemaType: 'AVRO', schema: '"int"', deleted: false }
const SCHEMA = {
  ...KNOWN,
  ...JSON.parse('{"__proto__":{"length":0}}'),
  references: [{ name: 'n', subject: 'b', version: 1, kind: '' }],
  metadata: { owner: 'x' },
  ruleSet: { encodingRules: [RULE], enableAt: 'GATEWAY', laterRules: [{ name: 'l' }] },
  origin: { region: 'eu' },
}
const CONFIG = { subject: 'a', compatibilityLevel: 'FULL', compatibilityPolicy: 'LOGICAL', aliasForDeks: 'k', later: 1 }
const ASSOCIATION = { keytype: 'ASSOC', resourceName: 'orders', subject: 'a', magic: 0 }

const decode = (key: object, value: object | null) =>
  decodeRecord(JSON.stringify(key), value && JSON.stringify(value), 0) as RegistryRecord
const schemaOf = (value: object) => decode({ keytype: 'SCHEMA', subject: 'a', version: 1, magic: 1 }, value)
const configOf = (value: object, subject = 'a') => decode({ keytype: 'CONFIG', subject, magic: 0 }, value)
const valueIn = (record: RegistryRecord) => JSON.parse(String(encodeRecord(record).value))

function copyOf(api: RegistryApi): Promise<RegistryRecord[]> {
  const request = async (method: string, path: string) => {
    const { status, body } = await api.send(`${method} ${path}`)
    return { status, body: JSON.parse(body as string) }
  }
  return readRegistry({ request })
}

test('unknown fields are served, and survive a soft deletion and a change of the config', async () => {
  const api = new RegistryApi()
  for (const record of [schemaOf(SCHEMA), configOf(CONFIG)]) api.state.replay(record)
  const { guid: _, ts: __, ...served } = await api.ok('GET /subjects/a/versions/1')
  assert.deepEqual(served, SCHEMA)
  await api.ok('PUT /config/a', { compatibility: 'NONE' })
  await api.ok('DELETE /subjects/a/versions/1')
  const rewritten = api.log.records.slice(0, 2).map(valueIn)
  assert.deepEqual(rewritten, [
    { ...CONFIG, compatibilityLevel: 'NONE' },
    { ...SCHEMA, deleted: true },
  ])
})

test('a field that is too deep to print does not make its schema unreadable', () => {
  const text = JSON.stringify(KNOWN).replace('{', `{"deep":${'['.repeat(50_000)}${']'.repeat(50_000)},`)
  const record = decodeRecord('{"keytype":"SCHEMA","subject":"a","version":1}', text, 0) as RegistryRecord
  assert.deepEqual(valueIn(record), KNOWN)
})

test('a copy through the REST API has unknown fields, and the configs of contexts', async () => {
  const api = new RegistryApi()
  for (const record of [schemaOf(SCHEMA), configOf(CONFIG)]) api.state.replay(record)
  await api.register(':.eu:b', '"int"')
  await api.ok('PUT /config/:.eu:', { compatibility: 'NONE' })
  await api.ok('PUT /config/:.__GLOBAL:', { compatibility: 'FORWARD' })
  const records = await copyOf(api)
  const values = records.map(valueIn).filter(({ subject }) => subject === 'a')
  assert.deepEqual(values, [SCHEMA, CONFIG])
  const { configs } = replayRecords(records)
  const levels = [null, ':.eu:', ':.__GLOBAL:'].map(scope => configs.get(scope)?.compatibilityLevel)
  assert.deepEqual(levels, [undefined, 'NONE', 'FORWARD'])
})

test('a copy through the REST API has aliases, and the configs of contexts whose subjects are gone', async () => {
  const api = new RegistryApi()
  for (let id = 1; id <= 300; id++) api.state.replay(schemaRecord(`s${id}`, 1, id))
  await api.register(':.gone:a', '"int"')
  for (const query of ['', '?permanent=true']) await api.ok(`DELETE /subjects/:.gone:a${query}`)
  await api.ok('PUT /config/:.gone:', { compatibility: 'NONE' })
  await api.ok('PUT /config/first', { alias: 's1', compatibility: 'FULL' })
  await api.ok('PUT /config/:.eu:last', { alias: ':.:s99' })
  for (const path of ['', '/:.__GLOBAL:']) await api.ok(`PUT /config${path}`, { normalize: true })
  const copy = replayRecords(await copyOf(api))
  assert.deepEqual([...copy.configs.keys()].sort(), [...api.state.configs.keys()].sort())
  assert.deepEqual([copy.resolveAlias('first'), copy.resolveAlias(':.eu:last')], ['s1', 's99'])
  assert.deepEqual([copy.subjectNames().length, copy.contexts()], [300, ['.', '.gone']])
})

/** Plans the schema changes for a target registry that has already reserved its range of schema ids. */
const planChanges: typeof planSchemaChanges = (source, target, ...rest) => {
  target.replay({ type: 'USED_ID', subject: ':.__GLOBAL:', id: 1_000_000 })
  return planSchemaChanges(source, target, ...rest)
}

test('a mirror follows records of unknown types, and leaves those of the target alone', () => {
  const [first, second, tombstone] = [{ frozen: false }, { frozen: true }, null].map(one => decode(ASSOCIATION, one))
  const plan = (source: RegistryRecord, target: RegistryRecord, isMirrored: boolean) =>
    planChanges(replayRecords([schemaOf(KNOWN), source]), replayRecords([schemaOf(KNOWN), target]), () => isMirrored)
      .records
  assert.deepEqual(plan(first!, tombstone!, false).map(encodeRecord), [
    { key: Buffer.from(JSON.stringify(ASSOCIATION)), value: Buffer.from('{"frozen":false}') },
  ])
  assert.deepEqual(plan(second!, first!, true), [second])
  assert.deepEqual(plan(tombstone!, first!, true).map(valueIn), [null])
  assert.deepEqual([plan(first!, first!, true), plan(second!, first!, false)], [[], []])
  const [fromApi, target] = [replayRecords([schemaOf(KNOWN)]), replayRecords([schemaOf(KNOWN), first!])]
  assert.deepEqual(planChanges(fromApi, target, () => true, false).records, [])
})

test('a mirror completes the copies from which 0.10.0 has dropped fields', () => {
  const dropped = { ...KNOWN, references: [{ name: 'n', subject: 'b', version: 1 }], metadata: {}, ruleSet: {} }
  const plan = (source: object, target: object, isMirrored = true) =>
    planChanges(replayRecords([schemaOf(source)]), replayRecords([schemaOf(target)]), () => isMirrored)
  const { records, problems } = plan(SCHEMA, dropped)
  assert.deepEqual([records.map(valueIn), problems], [[SCHEMA], []])
  assert.deepEqual(plan(SCHEMA, SCHEMA), { records: [], problems: [], notes: [] })
  assert.deepEqual([plan(dropped, SCHEMA).records, plan(SCHEMA, dropped, false).records], [[], []])
})

test("a mirror does not apply the global context's config to the target's own schemas", () => {
  const source = replayRecords([configOf({ compatibilityLevel: 'NONE' }, ':.__GLOBAL:')])
  assert.deepEqual(planChanges(source, replayRecords([schemaOf(KNOWN)]), () => false).records, [])
})
