import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { ClientQuotas, QuotaClient } from '#src/security/quota/client-quotas.js'
import { Throttle } from '#src/security/quota/throttle.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { startVirtualNode, type VirtualNode } from '../../../support/virtual-node.js'

function newTopic(name: string, numPartitions = 1) {
  return { topics: [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }], timeoutMs: 30_000 }
}

function produce(bytes: number, acks = 1) {
  const records = buildBatch({ records: [{ timestamp: 1_700_000_000_000, key: null, value: Buffer.alloc(bytes) }] })
  return { acks, timeoutMs: 1000, topicData: [{ name: 'letters', partitionData: [{ index: 0, records }] }] }
}

function fetch(fetchOffset: number, sessionId = 0, sessionEpoch = 0) {
  const topics = [{ topic: 'letters', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }] }]
  return { maxWaitMs: 0, minBytes: 0, sessionId, sessionEpoch, topics }
}

async function setQuota(
  node: VirtualNode,
  key: string,
  value: number | null,
  entityType = 'client-id',
  entityName: string | null = 'test',
) {
  const admin = node.connect('127.0.0.9')
  admin.clientId = 'admin'
  const entry = { entity: [{ entityType, entityName }], ops: [{ key, value: value ?? 0, remove: value === null }] }
  const { entries } = await node.ask(admin, AlterClientQuotas, 1, { entries: [entry], validateOnly: false })
  assert.equal(entries[0]!.errorCode, ErrorCode.NONE)
}

async function start(t: TestContext, key: string, value: number) {
  const node = await startVirtualNode(t)
  await node.ask(node.connect(), CreateTopics, 7, newTopic('letters'))
  await setQuota(node, key, value)
  return { node, client: node.connect() }
}

test('a produce over the quota is stored and answered at once, and then the connection is muted', async t => {
  const { node, client } = await start(t, 'producer_byte_rate', 1000)
  assert.equal(client.ask(Produce, 9, produce(9000)).throttleTimeMs, 0)
  const { throttleTimeMs, responses } = client.ask(Produce, 9, produce(3000))
  assert.equal(responses[0]!.partitionResponses[0]!.baseOffset, 1)
  assert.ok(throttleTimeMs > 2000 && throttleTimeMs < 2300, `${throttleTimeMs}`)
  client.send(Produce, 9, produce(1))
  await node.clock.advance(throttleTimeMs - 1)
  assert.equal(client.receiveFrame(), null)
  await node.clock.advance(1)
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 2)
})

test('connections share the quota of their client id, and follow its changes', async t => {
  const { node, client } = await start(t, 'producer_byte_rate', 1000)
  client.ask(Produce, 9, produce(9000))
  const other = node.connect()
  other.clientId = 'tent'
  assert.equal(other.ask(Produce, 9, produce(50_000)).throttleTimeMs, 0)
  other.clientId = 'test'
  assert.ok(other.ask(Produce, 9, produce(3000)).throttleTimeMs > 0)
  for (const value of [100_000, null]) {
    await setQuota(node, 'producer_byte_rate', value)
    assert.equal(client.ask(Produce, 9, produce(900_000)).throttleTimeMs, 0)
  }
})

test('requests of a throttled client stay in its socket, also with acks=0', async t => {
  const { client } = await start(t, 'producer_byte_rate', 1000)
  client.send(Produce, 9, produce(20_000, 0))
  assert.ok(client.transport.feed(client.frame(Produce, 9, produce(1_000_000, 0)), 1000).length > 999_000)
})

test('a producer that ignores throttle times gets its quota in the long run', async t => {
  const { node, client } = await start(t, 'producer_byte_rate', 100_000)
  let bytes = 0
  client.send(Produce, 9, produce(20_000))
  for (let step = 0; step < 2000; step++, await node.clock.advance(100)) {
    for (; client.receiveFrame() !== null; bytes += 20_000) client.send(Produce, 9, produce(20_000))
  }
  assert.ok(bytes / 200 > 90_000 && bytes / 200 < 115_000, `${bytes / 200} bytes per second`)
})

test('a fetch over the quota is empty and keeps its session, and no batch is too large for ever', async t => {
  const { node, client } = await start(t, 'consumer_byte_rate', 1000)
  for (const bytes of [6000, 50_000]) client.ask(Produce, 9, produce(bytes))
  const first = await node.ask(client, Fetch, 12, fetch(0))
  assert.ok(first.responses[0]!.partitions[0]!.records!.length <= 10_000)
  const second = await node.ask(client, Fetch, 12, fetch(1, first.sessionId, 1))
  assert.deepEqual([second.responses, second.sessionId, second.throttleTimeMs > 0], [[], first.sessionId, true])
  const unknown = await node.ask(node.connect(), Fetch, 12, fetch(1))
  assert.deepEqual([unknown.responses, unknown.sessionId], [[], 0])
  await node.clock.advance(second.throttleTimeMs)
  const third = await node.ask(client, Fetch, 12, fetch(1, first.sessionId, 2))
  assert.ok(third.responses[0]!.partitions[0]!.records!.length > 50_000)
})

test('time spent on requests throttles every API, for at most one window', async t => {
  const { node, client } = await start(t, 'request_percentage', 0.01)
  const now = node.clock.now.bind(node.clock)
  let readings = 0
  const slow = t.mock.method(node.clock, 'now', () => now() + 10 * readings++)
  assert.equal(client.ask(Produce, 9, produce(1)).throttleTimeMs, 0)
  slow.mock.restore()
  assert.equal((await node.ask(client, ListGroups, 1, {} as never)).throttleTimeMs, 1000)
  assert.equal(node.connect().ask(Produce, 9, produce(1)).throttleTimeMs, 1000)
  assert.equal(node.connect().ask(Fetch, 12, fetch(0)).throttleTimeMs, 1000)
})

test('an overdrawn mutation quota refuses new request versions, and only throttles old ones', async t => {
  const { node, client } = await start(t, 'controller_mutation_rate', 1)
  assert.equal((await node.ask(client, CreateTopics, 6, newTopic('large', 13))).topics[0]!.errorCode, ErrorCode.NONE)
  const created = await node.ask(node.connect(), CreateTopics, 6, newTopic('next'))
  const more = { topics: [{ name: 'letters', count: 2, assignments: null }], timeoutMs: 30_000, validateOnly: false }
  const grown = await node.ask(node.connect(), CreatePartitions, 3, more)
  const deleted = await node.ask(node.connect(), DeleteTopics, 5, { topicNames: ['letters'], timeoutMs: 30_000 })
  for (const [{ errorCode }] of [created.topics, grown.results, deleted.responses] as unknown as [
    { errorCode: number },
  ][]) {
    assert.equal(errorCode, ErrorCode.THROTTLING_QUOTA_EXCEEDED)
  }
  assert.deepEqual(
    [created, grown, deleted].map(each => each.throttleTimeMs),
    [2000, 2000, 2000],
  )
  const old = await node.ask(client, CreateTopics, 5, newTopic('old'))
  assert.deepEqual([old.topics[0]!.errorCode, old.throttleTimeMs], [ErrorCode.NONE, 3000])
  client.send(Produce, 9, produce(1))
  assert.equal(client.receiveFrame(), null)
  await node.clock.advance(3000)
  assert.equal((await node.ask(node.connect(), CreateTopics, 6, newTopic('next'))).topics[0]!.errorCode, ErrorCode.NONE)
})

test('connections over the rate of their address are closed after a delay', async t => {
  const node = await startVirtualNode(t)
  await setQuota(node, 'connection_creation_rate', 2, 'ip', '127.0.0.2')
  await setQuota(node, 'connection_creation_rate', 1, 'ip', null)
  const all = ['127.0.0.2', '127.0.0.3', '127.0.0.4'].map(address =>
    Array.from({ length: 30 }, () => node.connect(address)),
  )
  const open = () => all.map(clients => clients.filter(client => !client.transport.isDestroyed).length)
  assert.deepEqual(open(), [30, 30, 30])
  await node.clock.advance(1000)
  assert.deepEqual(open(), [20, 10, 10])
})

for (const option of ['max.connection.creation.rate', 'listener.name.plaintext.max.connection.creation.rate']) {
  test(`connections over ${option} wait`, async t => {
    const node = await startVirtualNode(t, { [option]: '2' })
    const clients = Array.from({ length: 30 }, () => node.connect())
    const served = () => clients.filter(client => client.transport.handler !== null).length
    assert.equal(served(), 20)
    await node.clock.advance(3000)
    assert.ok(served() >= 23 && served() < 30, `${served()}`)
    await node.clock.advance(12_000)
    assert.equal(served(), 30)
  })
}

heapTest('the throttle of a connection keeps no slab of the buffer pool', () => {
  const quotas = { version: 0, rateOf: () => null } as unknown as ClientQuotas
  const before = liveMemory().arrayBuffers
  const throttles = Array.from({ length: 100 }, () => {
    // Use up the current slab of Node's buffer pool, as other code would, so that each connection gets a new slab.
    for (let piece = 0; piece < 3; piece++) Buffer.allocUnsafe(Buffer.poolSize / 2 - 100)
    return new Throttle(quotas, { clientId: 'client' } as QuotaClient, { mute() {} }, new VirtualClock())
  })
  const kept = liveMemory().arrayBuffers - before
  assert.ok(kept < 6 * Buffer.poolSize, `${throttles.length} throttles keep ${kept} bytes`)
})
