import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { Consumer } from '#src/kafka-client/consumer.js'
import { fetchFromLeader, LATEST, listFromLeader, produceToLeader } from '#src/kafka-client/leader-requests.js'
import { NodeTransport } from '#src/kafka-client/node-transport.js'
import { listRanges } from '#src/kafka-client/offsets.js'
import { getTopics } from '#src/kafka-client/partitions.js'
import { Producer } from '#src/kafka-client/producer.js'
import type { Transport } from '#src/kafka-client/transport.js'
import { keepProcessAlive } from '#src/runtime/node/real-time.js'
import { clientFor } from '../../support/clients/kafka-client.js'
import { startNodes } from '../../support/registry/schemas-topic.js'
import { VirtualClock } from '../../support/virtual-clock.js'

type Nodes = Awaited<ReturnType<typeof startNodes>>

const TRANSPORTS: Record<string, (t: TestContext, nodes: Nodes) => Promise<Transport>> = {
  TCP: async (t, { cluster }) => {
    return clientFor(t, cluster.bootstrapServers)
  },
  'a node': async (t, { broker }) => {
    t.after(keepProcessAlive())
    return new NodeTransport(() => broker, { clock: broker.parts!.ports.clock, timeoutMs: 60_000 })
  },
}

const recordOf = (text: string) => ({ key: null, value: Buffer.from(text), timestamp: Date.now() })

for (const [name, open] of Object.entries(TRANSPORTS)) {
  test(`over ${name}, each record is written and read once while a leader stops`, async t => {
    const nodes = await startNodes(t, { brokers: 3, topics: { orders: { partitions: 3, replicationFactor: 3 } } })
    const transport = await open(t, nodes)
    const topic = (await getTopics(transport, ['orders']))[0]!
    const producer = await Producer.open(transport, topic, 'none')
    const write = (round: number) => {
      for (const { partition } of topic.partitions) producer.add(recordOf(`${partition}/${round}`), partition)
      return producer.flush()
    }
    const cursors = topic.partitions.map(({ partition }) => ({ topic: 'orders', partition, offset: 0, end: Infinity }))
    const options = { isCommitted: true, takesNewPartitions: false, signal: t.signal, warn: assert.fail }
    const read: string[] = []
    await write(0)
    for await (const portions of new Consumer(transport, cursors, options).responses()) {
      for await (const { records } of portions) for (const { value } of records) read.push(String(Buffer.from(value!)))
      if (read.length >= 6) break
      if (read.length < 3 || producer.acknowledged > 3) continue
      await nodes.nodes.find(({ nodeId }) => nodeId !== nodes.broker.nodeId)!.stop()
      await write(1)
    }
    assert.deepEqual(read.sort(), ['0/0', '0/1', '1/0', '1/1', '2/0', '2/1'])
    assert.deepEqual(
      (await listRanges(transport, topic.partitions)).map(({ end }) => end),
      [2, 2, 2],
    )
  })

  test(`over ${name}, results have the order of their partitions, each with its own error`, async t => {
    const nodes = await startNodes(t, { topics: { a: 2, b: 1 } })
    const transport = await open(t, nodes)
    const [a, b] = await getTopics(transport, ['a', 'b'])
    const { leader } = a!.partitions[0]!
    const led = (
      [
        [a, 1],
        [b, 0],
        [a, 7],
        [a, 0],
      ] as const
    ).map(([topic, partition]) => {
      return { topic: topic!.name, topicId: topic!.id, partition, leader }
    })
    const batches = led.map((one, at) => ({
      ...one,
      records: buildBatch({ records: Array(at + 1).fill(recordOf('')) }),
    }))
    const codes = [0, 0, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0]
    const produced = await produceToLeader(transport, batches, 60_000)
    const listed = await listFromLeader(transport, led, LATEST)
    const positions = led.map(one => ({ ...one, offset: 0 }))
    const fetched = await fetchFromLeader(transport, positions, { isCommitted: false, waitMs: 0, partitionBytes: 9999 })
    for (const results of [produced, listed, fetched])
      assert.deepEqual(
        results.map(one => one.errorCode),
        codes,
      )
    for (const ends of [listed.map(one => one.offset), fetched.map(one => one.highWatermark)]) {
      assert.deepEqual(ends, [1, 2, -1, 4])
    }
    const [early] = await listFromLeader(transport, [{ ...led[0]!, leaderEpoch: 5 }], LATEST)
    assert.equal(early!.errorCode, ErrorCode.UNKNOWN_LEADER_EPOCH)
  })
}

test('a node gives up a silent leader when its partition has another leader, epoch or topic, or in the end', async t => {
  const { broker } = await startNodes(t, { topics: ['orders'] })
  const clock = new VirtualClock()
  const frozen = { parts: broker.parts, call: () => new Promise<never>(() => {}) }
  const transport = new NodeTransport(() => frozen, { clock, timeoutMs: 1000 })
  const { id: topicId, partitions } = (await getTopics(transport, ['orders']))[0]!
  const ended: string[] = []
  const changes = { none: {}, leader: { leader: 9 }, epoch: { leaderEpoch: 9 }, topic: { topicId: 'earlier' } }
  for (const [name, change] of Object.entries(changes)) {
    const listing = listFromLeader(transport, [{ ...partitions[0]!, topicId, ...change }], LATEST)
    listing.catch(error => ended.push(error.code === ErrorCode.NETWORK_EXCEPTION ? name : error))
  }
  await clock.advance(900)
  assert.deepEqual(ended.splice(0), ['leader', 'epoch', 'topic'])
  await clock.advance(100)
  assert.deepEqual([ended, clock.timerCount], [['none'], 0])
})
