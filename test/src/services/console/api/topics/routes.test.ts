import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import type { ConfigOutcome } from '#src/services/console/api/configs/types.js'
import type { Overview } from '#src/services/console/api/health/types.js'
import type { RetentionList, TopicDetail, TopicRow } from '#src/services/console/api/topics/types.js'
import {
  fillUntilRemote,
  markAt,
  SEGMENT_BYTES,
  storeOptions,
  temporaryStore,
} from '../../../../../support/tiered-topic.js'
import { eventually } from '../../../../../support/wait.js'
import { webCall } from '../../../../../support/web-call.js'
import { commit } from '../../../metrics/requests.js'
import { callerOf, startGuarded } from '../callers.js'

test('neither a successor with the same name nor the topic of the registry is deleted', async () => {
  await using kafka = await startBroker({
    console: true,
    topics: ['orders', 'kept'],
    options: { 'registry.topic': 'kept' },
  })
  const urlOf = async (topic: string) => {
    const url = `${kafka.consoleUrl}/api/topic?topic=${topic}`
    return `${url}&id=${(await webCall(url)).body.id}`
  }
  const remove = async (url: string) => (await webCall(url, { method: 'DELETE' })).status
  const first = await urlOf('orders')
  assert.equal(await remove(first), 200)
  await webCall(`${kafka.consoleUrl}/api/topics`, {}, { topic: 'orders' })
  assert.deepEqual([await remove(first), await remove(await urlOf('kept'))], [409, 400])
})

test('a user sees only their topics, and why a number is missing', async () => {
  const acls = [{ user: 'ANONYMOUS', allow: 'read', topic: 'open' }] as const
  await using kafka = await startBroker({ console: true, acls, records: { open: ['a', 'b'], closed: ['c'] } })
  const { topics, gaps } = (await webCall(`${kafka.consoleUrl}/api/topics`)).body
  assert.deepEqual(
    (topics as TopicRow[]).map(({ name, messages, bytes }) => [name, messages, bytes]),
    [['open', 2, null]],
  )
  assert.deepEqual(gaps, ['Sizes need the permission Describe on the cluster.'])
  assert.equal((await webCall(`${kafka.consoleUrl}/api/topic?topic=closed`)).status, 403)
})

test('the overview has the retention, the cleanup policy and the schemas, as far as the user may read them', async () => {
  await using kafka = await startBroker({
    console: true,
    registry: true,
    topics: {
      plain: {},
      kept: { config: { 'cleanup.policy': 'compact,delete', 'retention.ms': -1, 'retention.bytes': 2048 } },
    },
  })
  const get = async (path: string) => (await webCall(`${kafka.consoleUrl}/api/topic/${path}`)).body
  assert.deepEqual(await get('retention?topic=plain'), {
    isCompacted: false,
    isDeleted: true,
    ms: 604800000,
    bytes: null,
  })
  assert.deepEqual(await get('retention?topic=kept'), { isCompacted: true, isDeleted: true, ms: null, bytes: 2048 })
  await webCall(`${kafka.registryUrl}/subjects/kept-value/versions`, {}, { schema: '"long"' })
  const value = { subject: 'kept-value', version: 1, type: 'AVRO' }
  assert.deepEqual(await get('schemas?topic=kept'), { key: 'none', value })

  const acls = [{ user: 'ANONYMOUS', allow: 'describe', topic: 'other' }] as const
  await using guarded = await startBroker({ console: true, registry: true, acls, topics: ['closed'] })
  const closed = async (path: string) => (await webCall(`${guarded.consoleUrl}/api/topic/${path}?topic=closed`)).body
  assert.deepEqual([await closed('retention'), await closed('schemas')], [null, { key: 'hidden', value: 'hidden' }])
})

test('a topic is tiered on request, and the overview has its tiers and the backups apart from the groups', async () => {
  const topics = { events: { config: { 'segment.bytes': 1048576 } } }
  await using tiering = await startBroker({ console: true, options: storeOptions(temporaryStore()), topics })
  const calls = callerOf(tiering.consoleUrl!)
  const { id } = await calls.ok<TopicDetail>('topic?topic=events')
  await calls.fails(409, /created again/, 'topic/tiering', { topic: 'events', id: 'old', localRetention: '1h' })
  await calls.fails(400, /needs a unit/, 'topic/tiering', { topic: 'events', id, localRetention: '60' })
  await calls.ok('topic/tiering', { topic: 'events', id, localRetention: '1KiB' })
  await fillUntilRemote(tiering.bootstrapServers, 'events')
  await commit(tiering.bootstrapServers, 'ottla-backup.nightly', 'events', [0], markAt(1000))
  await eventually(async () => {
    const overview = await calls.ok<Overview>('overview')
    const sizes = { localBytes: SEGMENT_BYTES, remoteBytes: 2 * SEGMENT_BYTES, waitingBytes: 0 }
    assert.deepEqual(overview.tiers, { ...sizes, waitingMs: 0, failure: null, topics: 1 })
    assert.deepEqual([overview.topics, overview.slowestGroups, overview.backups[0]?.isOld], [1, [], true])
  }, 60_000)
  const change = { type: 'topic', name: '__remote_log_metadata', option: 'retention.ms', value: '7d' }
  const { isChanged, warning } = await calls.ok<ConfigOutcome>('configs', change)
  assert.deepEqual([isChanged, /lose their remote records/.test(warning!)], [false, true])
})

test('the list has the retention of the topics whose configs the user may read', async () => {
  const { kafka, admin, guest } = await startGuarded([{ allow: 'describe', topic: 'table' }])
  await kafka.createTopics({
    table: { config: { 'cleanup.policy': 'compact,delete', 'retention.ms': 1000 } },
    other: 1,
  })
  const { topics } = await admin.ok<RetentionList>('topics/retention')
  const retention = { isCompacted: true, isDeleted: true, ms: 1000, bytes: null }
  assert.deepEqual(topics.find(({ name }) => name === 'table')?.retention, retention)
  assert.deepEqual(await guest.ok('topics/retention'), { topics: [{ name: 'table', retention: null }] })
})
