import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { ClusterInfo } from '#src/services/console/api/cluster/types.js'
import { storeOptions, temporaryStore } from '../../../../../support/tiered-topic.js'
import { callerOf, logIn, startStandalone } from '../callers.js'

const NAME = 'console.cluster.name'

test('only the name of the cluster is public', async () => {
  await using kafka = await startBroker({ console: true, users: { ann: 'a' }, options: { [NAME]: ' <b>Süd</b> ' } })
  const { version } = JSON.parse(readFileSync('package.json', 'utf8'))
  const stranger = callerOf(kafka.consoleUrl!)
  const session = await stranger.ok<{ clusterName: string }>('session')
  assert.equal(session.clusterName, '<b>Süd</b>')
  for (const secret of [kafka.clusterId, version]) assert.ok(!JSON.stringify(session).includes(secret))
  await stranger.fails(401, /Sign in/, 'cluster')

  const { metadataVersion, traits, ...rest } = await (await logIn(kafka.consoleUrl!, 'ann', 'a')).ok<ClusterInfo>(
    'cluster',
  )
  assert.deepEqual(rest, { name: '<b>Süd</b>', id: kafka.clusterId, ottlaVersion: version })
  assert.ok(traits.foundedMs! <= Date.now())
  assert.match(metadataVersion!, /^\d+\.\d+-IV\d+$/)
})

test('a name that is too long or has invisible characters is refused', async () => {
  const start = (name: string) => startBroker({ console: true, options: { [NAME]: name } })
  await assert.rejects(start('x'.repeat(65)), /console.cluster.name: the name may have at most 64 characters/)
  for (const name of ['a\nb', 'a\u202eb', 'a\u200bb']) await assert.rejects(start(name), /invisible characters/)
})

test("`ottla console` does not report its own version as the cluster's", async t => {
  await using kafka = await startBroker()
  const { id, ottlaVersion, metadataVersion } = await (await startStandalone(t, kafka)).ok<ClusterInfo>('cluster')
  assert.deepEqual([id, ottlaVersion], [kafka.clusterId, null])
  assert.match(metadataVersion!, /-IV/)
})

test('both kinds of console know whether the brokers have an object store', async t => {
  for (const hasObjectStore of [false, true]) {
    await using kafka = await startBroker({
      console: true,
      options: hasObjectStore ? storeOptions(temporaryStore()) : {},
    })
    for (const caller of [callerOf(kafka.consoleUrl!), await startStandalone(t, kafka)]) {
      assert.deepEqual(await caller.ok('cluster/tiering'), { hasObjectStore })
    }
  }
  await using guarded = await startBroker({ acls: [{ user: 'ANONYMOUS', allow: 'read', topic: 'open' }] })
  assert.deepEqual(await (await startStandalone(t, guarded)).ok('cluster/tiering'), { hasObjectStore: null })
})

test('both kinds of console refuse requests that were prepared for another cluster', async t => {
  await using kafka = await startBroker({ console: true, options: { [NAME]: 'Süd & Ost' } })
  const consoles = [
    { url: kafka.consoleUrl!, name: 'Süd & Ost', topic: 'a' },
    { url: (await startStandalone(t, kafka)).url, name: '', topic: 'b' },
  ]
  for (const { url, name, topic } of consoles) {
    const tabOf = (cluster: Record<string, string>) =>
      callerOf(url, undefined, { 'ottla-cluster': String(new URLSearchParams(cluster)) })
    const { foundedMs } = (await callerOf(url).ok<ClusterInfo>('cluster')).traits
    const ofTwin = tabOf({ name, id: kafka.clusterId, foundedMs: String(foundedMs! - 1) })
    await tabOf({ name, id: kafka.clusterId, foundedMs: String(foundedMs) }).ok('topics')
    for (const tab of [ofTwin, tabOf({ name, id: 'other' }), tabOf({ name: 'staging', id: kafka.clusterId })]) {
      await tab.fails(412, /another cluster/, 'topics', { topic })
      await tab.fails(412, /another cluster/, 'topics')
    }
    await tabOf({ name: 'staging' }).fails(412, /another cluster/, 'session', { token: 'secret' })
    assert.ok(!(await callerOf(url).ok<string[]>('topic-names')).includes(topic))
    await tabOf({ name, id: kafka.clusterId }).ok('topics', { topic })
  }
})
