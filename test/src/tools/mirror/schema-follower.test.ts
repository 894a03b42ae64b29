import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { claimCopies, createCopy, fencedClient, newCopyWriter } from '#src/kafka-client/copies/copy-topics.js'
import * as time from '#src/runtime/node/real-time.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import type { RegistryAccess } from '#src/serde/registry/registry-calls.js'
import { planSchemaChanges } from '#src/tools/mirror/schema-changes.js'
import { SchemaFollower } from '#src/tools/mirror/schema-follower.js'
import { replayRecords } from '#src/tools/transfer/schema-merge.js'
import { SchemasReader } from '#src/tools/transfer/schemas-reader.js'
import { readRegistry } from '#src/tools/transfer/source/registry.js'
import { until } from '../../../support/wait.js'
import { testFolder } from '../../cli/admin/folder.js'
import { REFERRER, startRegistry } from '../transfer/registries.js'

type Options = Parameters<typeof startRegistry>[1]
const folder = testFolder()

async function startPair(t: TestContext, ofSource: Options = {}, ofTarget: Options = {}) {
  const [source, target] = await Promise.all([startRegistry(t, ofSource), startRegistry(t, ofTarget)])
  const follow = (client = target.client, registry: RegistryAccess | null = null) =>
    new SchemaFollower({ client: source.client, registry }, client, t.signal, REAL_TIME)
  return { source, target, follow, follower: follow() }
}

test('ids, versions, references, contexts, settings and deletions are followed, also after a restart', async t => {
  const { source, target, follow, follower } = await startPair(t)
  const expectEqual = async (by: SchemaFollower) => {
    assert.deepEqual(await by.sync(), [])
    assert.deepEqual(await readRegistry(target.registry), await readRegistry(source.registry))
  }
  await source.register('common', 1)
  await source.register('orders-value', REFERRER)
  await source.register(':.eu:a', 2)
  await source.call('PUT', '/config', { compatibility: 'NONE' })
  await expectEqual(follower)
  await source.register('common', 3)
  await source.call('PUT', '/config/common', { compatibility: 'FULL' })
  await expectEqual(follower)
  await source.call('DELETE', '/subjects/common/versions/2')
  await source.call('DELETE', '/subjects/orders-value')
  await source.call('DELETE', '/config/common')
  await source.call('PUT', '/config', { compatibility: 'FORWARD' })
  await source.call('PUT', '/mode', { mode: 'READONLY' })
  await expectEqual(follow())
  assert.equal(await target.register('own', 9), 1_000_001)
  const lost = planSchemaChanges(replayRecords([]), replayRecords(await readRegistry(target.registry)), () => true)
  assert.deepEqual(
    lost.records.map(({ type }) => type),
    ['USED_ID'],
    'a source that has lost its schemas deletes nothing',
  )
})

test('a permanently deleted version stays readable until its number is used again, and its id stays used', async t => {
  const { source, target, follower } = await startPair(t)
  const purge = async (subject: string) => {
    for (const query of ['', '?permanent=true']) await source.call('DELETE', `/subjects/${subject}${query}`)
  }
  await source.register('a', 1)
  await follower.sync()
  await purge('a')
  await follower.sync()
  assert.deepEqual(await target.versions(), ['a/1=1 deleted'])
  await source.register('a', 2)
  await source.register('brief', 3)
  await purge('brief')
  assert.deepEqual([await follower.sync(), await target.versions()], [[], ['a/1=2']])
  const reader = new SchemasReader(target.client, '_schemas')
  await reader.read()
  assert.equal(reader.log.content.idMax('.'), 3)
})

test("the target's own schemas and settings stay, and conflicts are problems", async t => {
  const { source, target, follower } = await startPair(t)
  await target.register('shared', 100)
  await target.call('PUT', '/config/fine', { compatibility: 'FULL' })
  await source.register('common', 1)
  await source.register('orders-value', REFERRER)
  for (const number of [3, 4]) await source.register('shared', number)
  await source.register('fine', 5)
  for (const path of ['/config', '/config/fine']) await source.call('PUT', path, { compatibility: 'NONE' })
  assert.deepEqual(await follower.sync(), [
    "The schema 1 (version 1 of subject 'common') is left out: the target has another schema with this id.",
    "The schema 3 (version 1 of subject 'shared') is left out: version 1 of this subject is schema 1 in the target.",
    "The schema 4 (version 2 of subject 'shared') is left out: version 1 of this subject is schema 1 in the target.",
    "The schema 2 (version 1 of subject 'orders-value') is left out: it refers to schema 1 (version 1 of subject 'common').",
    "The target has its own settings for subject 'fine'. Delete them, or make them equal.",
  ])
  assert.deepEqual(await target.versions(), ['fine/1=5', 'shared/1=1'])
  assert.equal((await target.call('GET', '/config')).compatibilityLevel, 'BACKWARD')
})

test('a registry that starts later has the schemas, except those of a fenced mirror', async t => {
  const { source, target, follow } = await startPair(t, {}, { registry: false, dataDirectory: folder.path })
  const writer = newCopyWriter('mirror', 'm', null)
  await createCopy(target.client, { name: 'state', partitions: 1, replicationFactor: 1, options: new Map() }, writer)
  const follower = follow(fencedClient(target.client, 'state', writer))
  await source.register('a', 1)
  assert.deepEqual(await follower.sync(), [])
  await claimCopies(target.client, ['state'], newCopyWriter('promotion', 'm', writer))
  await source.register('a', 2)
  await assert.rejects(follower.sync(), { code: ErrorCode.PRODUCER_FENCED })
  await target.kafka.close()
  const later = await startRegistry(t, { dataDirectory: folder.path })
  assert.deepEqual([await later.versions(), await later.register('own', 9)], [['a/1=1'], 1_000_001])
})

test('an absent or hidden _schemas is ordinary, and one that is only unreadable is a problem', async t => {
  const target = await startRegistry(t, { registry: false })
  const sync = async (options: Options) => {
    const { client } = await startRegistry(t, options)
    return (await new SchemaFollower({ client, registry: null }, target.client, t.signal, REAL_TIME).sync()).join()
  }
  assert.equal(await sync({ registry: false }), '')
  assert.equal(await sync({ acls: [] }), '')
  const acls = [{ user: 'ANONYMOUS', allow: 'describe', topic: '*' }] as const
  assert.match(await sync({ acls }), /TOPIC_AUTHORIZATION_FAILED.*--source-registry/)
  assert.deepEqual(await target.client.topics(null), [])
})

test('a _schemas with retention in the target is a problem', async t => {
  const { source, follower } = await startPair(t, {}, { registry: false, topics: { _schemas: { partitions: 1 } } })
  await source.register('a', 1)
  assert.match((await follower.sync()).join(), /would lose schemas by retention/)
})

test('a REST API is polled with pauses, and its outage is a problem that deletes nothing', async t => {
  const { source, target, follow } = await startPair(t, { options: { 'registry.topic': 'elsewhere' } })
  let [requests, skippedMs, isDown] = [0, 0, false]
  const { now } = time
  t.after(time.replaceTime({ ...time, now: () => now() + skippedMs }))
  const request: RegistryAccess['request'] = async (method, path) => {
    requests++
    return isDown ? { status: 429, body: { message: 'slow down' } } : source.registry.request(method, path)
  }
  const follower = follow(target.client, { request })
  await source.register('a', 1)
  assert.deepEqual([await follower.sync(), await target.versions()], [[], ['a/1=1']])
  const perPoll = requests
  for (let count = 0; count < 20; count++) await follower.sync()
  assert.ok(requests <= 2 * perPoll, `${requests} requests`)
  await source.register('a', 2)
  const sinceMs = time.now()
  assert.equal(follower.catchUp(sinceMs), false)
  skippedMs += 1000
  await until(() => follower.sync().then(() => follower.catchUp(sinceMs)))
  assert.deepEqual(await target.versions(), ['a/1=1', 'a/2=2'])
  isDown = true
  skippedMs += 5000
  assert.match(await until(async () => (await follower.sync()).join()), /cannot be read: slow down/)
  assert.deepEqual(await target.versions(), ['a/1=1', 'a/2=2'])
})

test('the settings of the default context do not become those of the registry', () => {
  const records = [{ type: 'CONFIG', subject: ':.:', value: { normalize: true } }] as const
  assert.deepEqual(planSchemaChanges(replayRecords(records), replayRecords([]), () => false).records.slice(1), records)
})

test('a mirror says once what a REST API cannot list', async t => {
  const { source, target } = await startPair(t, { options: { 'registry.topic': 'elsewhere' } })
  const notes: string[] = []
  const follower = new SchemaFollower(source, target.client, t.signal, REAL_TIME, note => notes.push(note))
  assert.deepEqual([await follower.sync(), await follower.sync(), notes.length], [[], [], 1])
  assert.match(notes[0]!, /subjects without versions/)
})
