import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import { type HttpRequest, json } from '#src/services/http/route.js'
import { withConfirmedAbsence } from '#src/services/registry/confirmed-absence.js'
import { SchemasTopic } from '#src/services/registry/store/schemas-topic.js'
import {
  add,
  alterTopic,
  appendForeign,
  intercepted,
  openLog,
  remove,
  schemaRecord,
  startNodes,
} from '../../../../support/registry/schemas-topic.js'
import { until } from '../../../../support/wait.js'

test('the topic waits for enough brokers instead of getting fewer replicas', async t => {
  const { cluster, broker } = await startNodes(t, { options: { 'registry.topic.replication.factor': 2 } })
  const log = await openLog(t, broker)
  await log.catchUp()
  const topic = new SchemasTopic(broker)
  await assert.rejects(topic.create(), /needs 2 brokers/)
  const written = log.write(add('a'))
  await cluster.addNode()
  assert.equal(await written, 1)
  assert.deepEqual(
    broker
      .parts!.image()
      .topics.byName('_schemas')!
      .partitions.map(({ replicas }) => replicas.length),
    [2],
  )
  assert.deepEqual(topic.config.cleanupPolicy, { compact: true, delete: false })
})

test('a topic with several partitions is refused', async t => {
  const { cluster, broker } = await startNodes(t)
  await cluster.createTopics({ _schemas: 2 })
  const log = await openLog(t, broker)
  await assert.rejects(log.catchUp(), /has 2 partitions/)
  await assert.rejects(log.write(add('a')), /has 2 partitions/)
})

test('a topic with retention takes no writes until it is corrected', async t => {
  const { broker } = await startNodes(t)
  const log = await openLog(t, broker)
  await alterTopic(broker, '_schemas', { 'cleanup.policy': 'compact,delete' })
  await assert.rejects(log.write(add('a')), /Set its cleanup.policy to compact/)
  await alterTopic(broker, '_schemas', { 'cleanup.policy': 'compact' })
  assert.equal(await log.write(add('a')), 1)
})

test('a deleted topic empties the registry, and the next write creates it again', async t => {
  const { broker } = await startNodes(t)
  const [one, other] = [await openLog(t, broker), await openLog(t, broker)]
  await other.write(add('old'))
  await broker.callController(DeleteTopics, {
    topics: [{ name: null, topicId: new SchemasTopic(broker).leader!.topicId }],
    timeoutMs: 30_000,
  })
  await broker.catchUp()
  await one.confirm()
  assert.deepEqual(one.content.subjectNames(), [])
  await one.write(add('new'))
  await other.confirm()
  assert.deepEqual(other.content.subjectNames(), ['new'])
})

test('after compaction, deleted schemas stay deleted and their ids stay used', async t => {
  const { broker, cluster } = await startNodes(t, {
    options: { 'log.cleaner.backoff.ms': 10, 'log.initial.task.delay.ms': 0 },
  })
  const log = await openLog(t, broker)
  await alterTopic(broker, '_schemas', {
    'segment.ms': '1',
    'delete.retention.ms': '0',
    'min.cleanable.dirty.ratio': '0',
  })
  await appendForeign(broker, ['{"subject":"gone","version":1,"magic":1,"keytype":"SCHEMA"}', '{"id":7,"schema":"x"}'])
  await log.write(remove('gone'))
  const keys = async () => {
    await log.write(() => ({ records: [{ type: 'CONFIG', subject: null, value: {} }], result: null }))
    return (await cluster.records('_schemas')).map(({ key }) => String(key)).join()
  }
  await until(keys, text => !text.includes('gone'))
  const loaded = await openLog(t, broker)
  assert.equal(await loaded.write(add('a')), 8)
  assert.deepEqual(loaded.content.subjectNames(), ['a'])
})

test('a log that has lost records is loaded again, and their ids are not reused', async t => {
  const { cluster, nodes, broker } = await startNodes(t)
  await (await openLog(t, broker)).write(add('kept'))
  const snapshot = await cluster.snapshot()
  // This registry outlives the leader, like one on another node.
  let current = nodes[0]!.running!
  const survivor = await openLog(t, {
    parts: { ...current.parts!, broker: null, image: () => current.parts!.image() },
    call: (nodeId, api, request) => current.call(nodeId, api, request),
    callController: (api, request) => current.callController(api, request),
    catchUp: () => current.catchUp(),
  })
  assert.equal(await survivor.write(add('lost')), 2)
  await cluster.restore(snapshot)
  current = nodes[0]!.running!
  assert.equal(await survivor.write(add('new')), 3)
  assert.deepEqual(survivor.content.subjectNames(), ['kept', 'new'])
})

test('reads see the writes of other nodes, share requests, and use the memory without a leader', async t => {
  const { nodes, broker } = await startNodes(t, { brokers: 3, options: { 'registry.topic.replication.factor': 1 } })
  await (await openLog(t, broker)).write(add('first'))
  const leader = nodes.find(({ nodeId }) => nodeId === new SchemasTopic(broker).leader!.nodeId)!
  let calls = 0
  const counted = (_: string, send: () => Promise<unknown>) => {
    calls++
    return send()
  }
  const writer = await openLog(t, leader.running!)
  const reader = await openLog(t, intercepted(nodes.find(node => node !== leader)!.running!, counted))
  for (let round = 0; round < 10; round++) {
    const id = await writer.write(add('a'))
    await Promise.all(Array.from({ length: 100 }, () => reader.catchUp()))
    assert.ok(reader.content.hasId('a', id))
  }
  assert.ok(calls < 500, `${calls} requests for 1000 reads`)
  await leader.stop()
  const get = async (id: number) => {
    const handle = () => reader.catchUp().then(() => json({}, reader.content.hasId('a', id) ? 200 : 404))
    return (await withConfirmedAbsence({ method: 'GET', path: '/', handle }, reader).handle({} as HttpRequest)).status
  }
  assert.deepEqual([await get(11), await get(12)], [200, 500])
  await leader.start()
  await until(
    () => get(12),
    status => status === 404,
  )
})

test('a leader is not confirmed while its followers know a newer epoch', async t => {
  const { nodes, broker } = await startNodes(t, { brokers: 2 })
  await (await openLog(t, broker)).write(add('a'))
  const leader = nodes.find(({ nodeId }) => nodeId === new SchemasTopic(broker).leader!.nodeId)!.running!
  await until(() => new SchemasTopic(leader).confirmLeader(), Boolean)
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.FENCED_LEADER_EPOCH }]
  const fenced = async () => ({ topics: [{ name: '_schemas', partitions }] })
  assert.equal(await new SchemasTopic(intercepted(leader, fenced)).confirmLeader(), false)
})

test('a full registry refuses additions and accepts deletions', async t => {
  const { broker } = await startNodes(t, { options: { 'registry.max.bytes': 10_000 } })
  const log = await openLog(t, broker)
  const text = 'x'.repeat(6000)
  await log.write(add('a', text))
  await assert.rejects(log.write(add('b', text)), { problem: 'full' })
  await log.write(remove('a'))
  assert.equal(await log.write(add('b', text)), 2)
  for (const subject of ['c', 'd']) {
    const { key, value } = encodeRecord(schemaRecord(subject, 3, text.repeat(150)))
    await appendForeign(broker, [String(key), String(value)])
  }
  await assert.rejects((await openLog(t, broker)).catchUp(), /more than twice registry.max.bytes/)
})
