import assert from 'node:assert/strict'
import { test } from 'node:test'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import { guidOfDigest, hashContent } from '#src/serde/registry/state/content.js'
import { decodeRecord } from '#src/serde/registry/stored/decode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { SchemaFollower } from '#src/tools/mirror/schema-follower.js'
import { planSchemas } from '#src/tools/transfer/schemas.js'
import { openSchemasWriter } from '#src/tools/transfer/schemas-writer.js'
import { numberedSchema } from '../../../support/registry/registry-request.js'
import { REFERRER, startRegistry } from './registries.js'

function saved(subject: string, version: number, id: number, content = {}) {
  const value = { id, schemaType: 'AVRO', schema: numberedSchema(id), references: [], deleted: false, ...content }
  return { type: 'SCHEMA', subject, version, value } as const
}

function wanted(as: string, ids: number[] = [], guids: string[] = []) {
  return { ids: new Set(ids), guids: new Set(guids), topics: [{ name: 'orders', as }] }
}

test("a topic gets its subjects, and what its records and those schemas name, but no other topic's", async t => {
  const target = await startRegistry(t)
  const byGuid = saved(':.eu:by.guid', 1, 1)
  const backup: RegistryRecord[] = [
    saved('common', 1, 2),
    saved('orders-value', 1, 3, REFERRER),
    saved('other-value', 1, 4),
    saved('shop.Event', 1, 4),
    saved('other-value', 2, 5),
    byGuid,
    { type: 'CONFIG', subject: 'orders-value', value: { compatibilityLevel: 'FULL' } },
  ]
  const named = wanted('copy', [3, 4, 999], [guidOfDigest(hashContent(byGuid.value))])
  const plan = await planSchemas(target.client, backup, named, REAL_TIME)
  assert.deepEqual([plan.additions.length, plan.conflicts, await target.versions()], [4, [], []])
  await plan.apply()
  assert.deepEqual(await target.versions(), [':.eu:by.guid/1=1', 'common/1=2', 'copy-value/1=3', 'shop.Event/1=4'])
  assert.equal((await target.call('GET', '/config/copy-value')).compatibilityLevel, 'FULL')
  assert.deepEqual((await planSchemas(target.client, backup, named, REAL_TIME)).additions, [])
})

test('an id that is taken after the plan fails it, and is a conflict in the next plan', async t => {
  const target = await startRegistry(t)
  const plan = () => planSchemas(target.client, [saved('orders-value', 1, 1)], wanted('orders'), REAL_TIME)
  const early = await plan()
  await target.register('own', 77)
  await assert.rejects(early.apply(), /changed meanwhile.*another schema with this id/)
  assert.equal((await plan()).conflicts.length, 1)
  assert.deepEqual(await target.versions(), ['own/1=1'])
})

test("megabytes of schemas reach a registry's own topic while it registers others", async t => {
  const target = await startRegistry(t, { options: { 'registry.topic': 'contracts' } })
  const large = (id: number) => ({ schema: JSON.stringify({ type: 'string', doc: `${id}`.repeat(25_000) }) })
  const backup = Array.from({ length: 20 }, (_, at) => saved('orders-value', at + 1, 1000 * (at + 1), large(1000 + at)))
  const plan = await planSchemas(target.client, backup, wanted('orders'), REAL_TIME)
  await Promise.all([plan.apply(), ...[1, 2, 3, 4, 5].map(number => target.register(`own-${number}`, number))])
  assert.equal(new Set((await target.versions()).map(text => text.split('=')[1])).size, 25)
})

test('a plan that its own records do not satisfy is written once', async t => {
  const writer = await openSchemasWriter((await startRegistry(t)).client, REAL_TIME)
  await assert.rejects(
    writer.write(() => [saved('a', 1, 1)], null),
    /has no effect/,
  )
  assert.equal(writer.reader.log.offset, 1)
})

test('encoding rules and records of unknown types pass through a restore and a mirror', async t => {
  const [restored, mirrored] = await Promise.all([startRegistry(t), startRegistry(t)])
  const ruleSet = { encodingRules: [{ name: 'e', type: 'ENCRYPT_PAYLOAD', disabled: false }], enableAt: 'ALL' }
  const association = (subject: string) =>
    decodeRecord(JSON.stringify({ keytype: 'ASSOC', subject }), '{"frozen":true}', 0) as RegistryRecord
  const backup = [saved('orders-value', 1, 1, { ruleSet }), association('orders-value'), association('other-value')]
  await (await planSchemas(restored.client, backup, wanted('orders'), REAL_TIME)).apply()
  const follower = new SchemaFollower({ client: restored.client, registry: null }, mirrored.client, t.signal, REAL_TIME)
  assert.deepEqual(await follower.sync(), [])
  assert.deepEqual((await mirrored.call('GET', '/schemas/ids/1')).ruleSet, ruleSet)
  const { reader } = await openSchemasWriter(mirrored.client, REAL_TIME)
  await reader.read()
  assert.deepEqual([...reader.log.content.unknownRecords.values()], [backup[1]])
})
