import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { deleteRecords } from '#src/kafka-client/admin/delete-records.js'
import type { EmptyingPreview, TopicDetail } from '#src/services/console/api/topics/types.js'
import { startProducer } from '../../../../../support/transactional-producer.js'
import { until } from '../../../../../support/wait.js'
import { callerOf, startGuarded } from '../callers.js'

const { kafka, client, admin, guest } = await startGuarded([
  { allow: 'read', topic: 'orders' },
  { allow: 'read', topic: 'table' },
])
await kafka.createTopics({ orders: 2, table: { config: { 'cleanup.policy': 'compact' } } })

type Caller = ReturnType<typeof callerOf>
const pathOf = async (caller: Caller, topic: string) =>
  `topic/empty?topic=${topic}&id=${(await caller.ok<TopicDetail>(`topic?topic=${topic}`)).id}`
const preview = async (caller: Caller, topic: string) => caller.ok<EmptyingPreview>(await pathOf(caller, topic))
const valuesOf = (records: readonly { readonly value: unknown }[]) => records.map(({ value }) => value)

test('a user with the permission deletes the messages of the preview, and no later ones', async () => {
  await kafka.produce('orders', ['a', 'b', { value: 'c', partition: 1 }])
  const { plan, deleted, kept } = await preview(guest, 'orders')
  assert.deepEqual([deleted, kept], [3, 0])
  await kafka.produce('orders', ['later'])
  await guest.fails(403, /lacks an ACL/, 'topic/empty', plan)
  await admin.fails(409, /created again/, 'topic/empty', { ...plan, id: 'earlier' })
  await assert.rejects(deleteRecords(client, { name: 'orders', id: 'earlier' }, plan.starts), /created again/)
  await admin.fails(400, /no partition 2/, 'topic/empty', {
    ...plan,
    starts: [...plan.starts, { partition: 2, start: 0 }],
  })
  assert.equal((await kafka.records('orders')).length, 4)
  await admin.ok('topic/empty', plan)
  assert.deepEqual(valuesOf(await kafka.records('orders')), ['later'])
  assert.equal((await admin.ok<TopicDetail>('topic?topic=orders')).topic.messages, 1)
})

test('a compacted topic is refused with a remedy, or by the broker if the user may not read its options', async () => {
  await kafka.produce('table', [{ key: 'k', value: 'v' }])
  await admin.fails(400, /set cleanup.policy=compact,delete/, await pathOf(admin, 'table'))
  await admin.fails(400, /POLICY_VIOLATION.*compact/, 'topic/empty', (await preview(guest, 'table')).plan)
})

test('an open transaction keeps all its messages, and internal topics are refused', async () => {
  await using plain = await startBroker({ console: true, records: { orders: ['old'], _schemas: ['x'] } })
  const caller = callerOf(plain.consoleUrl!)
  const producer = await startProducer(() => [plain.bootstrapServers], 'open', 2)
  await producer.send('orders', 0, ['first', 'second'])
  const { plan, deleted, kept } = await preview(caller, 'orders')
  assert.deepEqual([deleted, kept], [1, 2])
  await caller.ok('topic/empty', plan)
  await producer.end(true)
  assert.deepEqual(valuesOf(await plain.records('orders', { count: 2 })), ['first', 'second'])
  for (const topic of ['_schemas', '__transaction_state']) {
    const { id } = await caller.ok<TopicDetail>(`topic?topic=${topic}`)
    await caller.fails(400, /is internal/, await pathOf(caller, topic))
    await caller.fails(400, /is internal/, 'topic/empty', { topic, id, starts: [{ partition: 0, start: 1 }] })
  }
})

test('a read-only console empties nothing', async () => {
  await using plain = await startBroker({
    console: true,
    options: { 'console.read.only': true },
    records: { a: ['x'] },
  })
  const caller = callerOf(plain.consoleUrl!)
  await caller.fails(403, /read-only/, 'topic/empty', (await preview(caller, 'a')).plan)
})

test('a topic with an offline partition is refused as a whole', async () => {
  const topics = { spread: { partitions: 3, replicationFactor: 1 } }
  await using cluster = await startCluster({ console: true, topics })
  const caller = callerOf(cluster.consoleUrl!)
  await cluster.nodes[2]!.stop()
  await until(
    () => caller.ok<TopicDetail>('topic?topic=spread'),
    ({ topic }) => topic.health === 'offline',
  )
  await caller.fails(400, /spread-\d has no leader.*Nothing was deleted/, await pathOf(caller, 'spread'))
})
