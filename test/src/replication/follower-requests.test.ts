import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { batchOf, logDirsOf, produceTo, settingWithTopic } from '../handlers/replica-support.js'

const CONSUMER = -1
const DEBUGGING_CONSUMER = -2
const OTHER_BROKER = 3

/** A follower of `t-0` with two records of producer 7, of which one is committed. */
async function follower() {
  const setting = await settingWithTopic(1, { replicas: [1, 2, 3], isr: [1, 2, 3] })
  const { broker, client, clock } = setting
  produceTo(client, batchOf(['a', 'b'], { producerId: 7, producerEpoch: 3, baseSequence: 0 }), { acks: 1 })
  broker.changePartition('t', 0, { leader: 2 })
  broker.replicas.partitionOf('t', 0).followLeader(1, 0)
  await clock.settle()
  return setting
}

test('a follower describes its active producers', async () => {
  const { client } = await follower()
  const request = { topics: [{ name: 't', partitionIndexes: [0] }] }
  const partition = client.ask(DescribeProducers, 0, request).topics[0]!.partitions[0]!
  assert.equal(errorName(partition.errorCode), 'NONE')
  assert.deepEqual(
    partition.activeProducers.map(({ producerId, lastSequence }) => [producerId, lastSequence]),
    [[7, 1]],
  )
})

test('a follower serves ListOffsets only for the debugging consumer, up to the log end offset', async () => {
  const { client, clock } = await follower()
  const ask = async (replicaId: number, timestamp: number) => {
    const partitions = [{ partitionIndex: 0, timestamp, currentLeaderEpoch: -1 }]
    client.send(ListOffsets, 8, { replicaId, isolationLevel: 0, topics: [{ name: 't', partitions }] })
    await clock.settle()
    const { errorCode, offset } = client.receive(ListOffsets, 8).topics[0]!.partitions[0]!
    return [errorName(errorCode), offset]
  }
  assert.deepEqual(await ask(CONSUMER, -1), ['NOT_LEADER_OR_FOLLOWER', -1])
  assert.deepEqual(await ask(OTHER_BROKER, -1), ['NOT_LEADER_OR_FOLLOWER', -1])
  assert.deepEqual(await ask(DEBUGGING_CONSUMER, -1), ['NONE', 2])
  assert.deepEqual(await ask(DEBUGGING_CONSUMER, -2), ['NONE', 0])
})

test('a follower serves fetches of consumers that know preferred replicas, up to its high watermark', async () => {
  const { broker, client, clock } = await follower()
  const ask = async (version: number, replicaId: number) => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100_000 }]
    client.send(Fetch, version, {
      replicaId,
      maxWaitMs: 0,
      minBytes: 1,
      topics: [{ topic: 't', topicId: broker.topicIds.get('t')!, partitions }],
      forgottenTopicsData: [],
    })
    await clock.settle()
    const { errorCode, highWatermark } = client.receive(Fetch, version).responses[0]!.partitions[0]!
    return [errorName(errorCode), highWatermark]
  }
  assert.deepEqual(await ask(10, CONSUMER), ['NOT_LEADER_OR_FOLLOWER', -1])
  assert.deepEqual(await ask(11, CONSUMER), ['NONE', 1])
  assert.deepEqual(await ask(11, OTHER_BROKER), ['NOT_LEADER_OR_FOLLOWER', -1])
})

test('a follower rejects OffsetForLeaderEpoch, Produce and DeleteRecords', async () => {
  const { client, clock } = await follower()
  const epochs = client.ask(OffsetForLeaderEpoch, 4, {
    replicaId: CONSUMER,
    topics: [{ topic: 't', partitions: [{ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }] }],
  })
  assert.equal(errorName(epochs.topics[0]!.partitions[0]!.errorCode), 'NOT_LEADER_OR_FOLLOWER')
  assert.equal(errorName(produceTo(client, batchOf(['c'])).errorCode), 'NOT_LEADER_OR_FOLLOWER')
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
  client.send(DeleteRecords, 2, { timeoutMs: 1000, topics })
  await clock.settle()
  const deleted = client.receive(DeleteRecords, 2).topics[0]!.partitions[0]!
  assert.equal(errorName(deleted.errorCode), 'NOT_LEADER_OR_FOLLOWER')
})

test('DescribeLogDirs includes followers, and a lag of -1 for a log without a replica', async () => {
  const { broker, client } = await follower()
  const lag = () => logDirsOf(client)[0]!.topics[0]!.partitions[0]!.offsetLag
  assert.equal(lag(), 0)
  broker.replicas.topics.byName('t')!.hosted[0] = undefined
  assert.equal(lag(), -1)
})
