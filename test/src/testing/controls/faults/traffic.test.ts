import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { startCluster } from '#src/index.js'
import { CLIENT_APIS } from '#src/services/trace/client-apis.js'
import { startProducer } from '../../../../support/transactional-producer.js'
import { until } from '../../../../support/wait.js'
import { connect, produceRequest, SECURED, valuesOf } from './support.js'

test('faults and the trace leave out nodes and test controls, and outlast a restart', async t => {
  await using kafka = await startCluster()
  const all = kafka.fault({ api: [...CLIENT_APIS.keys()], disconnect: true })
  await kafka.createTopics({ a: 3 })
  await kafka.produce(
    'a',
    [0, 1, 2].map(partition => ({ partition, value: 'x' })),
  )
  assert.deepEqual([all.hits, kafka.trace().text], [0, ''])
  all.remove()
  const producer = await startProducer(() => kafka.brokers, 'id', 2)
  for (const partition of [0, 1, 2]) await producer.send('a', partition, ['y'])
  await producer.end(true)
  await kafka.records('a', { count: 6, timeout: '1m' })
  assert.deepEqual([...new Set(kafka.trace().requests.map(({ clientId }) => clientId))], ['test'])

  const [other, node] = kafka.nodes.filter(({ nodeId }) => nodeId !== kafka.activeControllerId)
  kafka.fault({ nodeId: node!.nodeId, disconnect: true })
  await node!.stop()
  await node!.start()
  await (await connect(t, other!)).send(Metadata, 12, { topics: [] })
  await assert.rejects((await connect(t, node!)).send(Metadata, 12, { topics: [] }), /closed the connection/)

  assert.throws(() => kafka.partition([1]), /at least two lists/)
  assert.throws(() => kafka.partition([1], [4]), /4 is not the id of a node: use 1, 2, 3/)
  assert.throws(() => kafka.partition([1, 2], [2]), /node 2 is on two sides/)
  // A cluster closes without `heal`.
  kafka.partition([1], [2], [3])
})

test('a leader that is cut off is replaced, and drops what only it has when the cut is healed', async t => {
  const options = { 'broker.session.timeout.ms': 3000, 'broker.heartbeat.interval.ms': 200 }
  await using kafka = await startCluster({ ...SECURED, options, topics: ['a'], records: { a: ['before'] } })
  const peers = await Promise.all(kafka.brokers.map(bootstrapServers => connect(t, { bootstrapServers, ca: kafka.ca })))
  const viewOf = async (nodeId: number) =>
    (await peers[nodeId - 1]!.send(Metadata, 12, { topics: [{ name: 'a' }] })).topics[0]!.partitions[0]!
  const { leaderId } = await viewOf(1)
  const others = [1, 2, 3].filter(nodeId => nodeId !== leaderId)
  kafka.partition([leaderId], others)
  const lost = await peers[leaderId - 1]!.send(Produce, 9, produceRequest('lost', [0], 1))
  assert.equal(lost.responses[0]!.partitionResponses[0]!.baseOffset, 1)
  await until(async () => others.includes((await viewOf(others[0]!)).leaderId))
  assert.equal((await viewOf(leaderId)).leaderId, leaderId)
  await kafka.produce('a', 'during', { timeout: '1m' })
  kafka.heal()
  await until(async () => (await viewOf(others[0]!)).isrNodes.length === 3)
  assert.deepEqual(await valuesOf(kafka), ['before', 'during'])
})
