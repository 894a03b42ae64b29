import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { Produce } from '#protocol/messages/produce.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
import type { WireClient } from '../../support/wire-client.js'
import { batchOf, produceRequest, produceTo, replicaSetting, settingWithTopic } from './replica-support.js'

test('the response has the end of the largest epoch up to the requested one, in every version', async () => {
  const { broker, client } = await settingWithTopic(2, { leaderEpoch: 1 })
  broker.createTopic('elsewhere', 1, { replicas: [2] })
  produceTo(client, batchOf(['a', 'b']))
  // Another election with the same winner.
  broker.changePartition('t', 0, { leader: 1 })
  broker.changePartition('t', 0, { leader: 1 })
  produceTo(client, batchOf(['c']))
  const ask = (
    leaderEpoch: number,
    options: { partition?: number; current?: number; topic?: string; version?: number } = {},
  ) => {
    const { partition = 0, current = -1, topic = 't', version = 4 } = options
    const response = client.ask(OffsetForLeaderEpoch, version, {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch: current, leaderEpoch }] }],
    })
    const answer = response.topics[0]!.partitions[0]!
    assert.equal(answer.partition, partition)
    return [errorName(answer.errorCode), answer.leaderEpoch, answer.endOffset]
  }
  for (const version of [2, 3, 4]) {
    assert.deepEqual(ask(1, { version }), ['NONE', 1, 2])
    assert.deepEqual(ask(2, { version }), ['NONE', 1, 2])
    assert.deepEqual(ask(3, { version }), ['NONE', 3, 3])
  }
  assert.deepEqual(ask(0), ['NONE', 0, 0])
  assert.deepEqual(ask(4), ['NONE', -1, -1])
  assert.deepEqual(ask(-1), ['NONE', -1, -1])
  assert.deepEqual(ask(1, { partition: 1 }), ['NONE', 1, 0])
  assert.deepEqual(ask(3, { current: 3 }), ['NONE', 3, 3])
  assert.deepEqual(ask(3, { current: 2 }), ['FENCED_LEADER_EPOCH', -1, -1])
  assert.deepEqual(ask(3, { current: 9 }), ['UNKNOWN_LEADER_EPOCH', -1, -1])
  assert.deepEqual(ask(3, { partition: 7 }), ['UNKNOWN_TOPIC_OR_PARTITION', -1, -1])
  assert.deepEqual(ask(3, { topic: 'nope' }), ['UNKNOWN_TOPIC_OR_PARTITION', -1, -1])
  assert.deepEqual(ask(3, { topic: 'elsewhere' }), ['NOT_LEADER_OR_FOLLOWER', -1, -1])
})

const PARTITIONS = 64

/** A broker that has restarted in leader epoch 1, with one record of epoch 0 in each log, and nothing in its cache. */
async function restartCold(how: 'stop' | 'kill') {
  const old = await settingWithTopic(PARTITIONS)
  for (let partition = 0; partition < PARTITIONS; partition++) produceTo(old.client, batchOf(['a']), { partition })
  if (how === 'stop') await old.broker.close()
  const disk = old.disk.killed()
  const stalling = new StallingDisk(disk)
  if (how === 'kill') disk.holdSyncs()
  const topic = { id: old.id, leaderEpoch: 1, config: { flushMessages: 1 } }
  const setting = await replicaSetting({
    disk,
    clock: old.clock,
    ioMode: 'queued',
    prepare: broker => broker.createTopic('t', PARTITIONS, topic),
  })
  await setting.clock.advance(100)
  stalling.isCold = true

  /** Sends a request per partition. The disk completes all waiting operations in rounds, which are counted. */
  const countRounds = async (requestFor: (partition: number) => Buffer): Promise<number> => {
    stalling.stall()
    setting.client.transport.feed(Buffer.concat(Array.from({ length: PARTITIONS }, (_, index) => requestFor(index))))
    for (let rounds = 0; ; rounds++) {
      await setting.clock.settle()
      if (stalling.waiting.length === 0) return rounds
      for (const { run } of stalling.waiting.splice(0)) run()
    }
  }
  return { ...setting, stalling, countRounds }
}

function epochLookup(client: WireClient, partition: number, leaderEpoch = 0): Buffer {
  const partitions = [{ partition, currentLeaderEpoch: 1, leaderEpoch }]
  return client.frame(OffsetForLeaderEpoch, 4, { replicaId: -1, topics: [{ topic: 't', partitions }] })
}

function expectEpochEnds(client: WireClient): void {
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const answer = client.receive(OffsetForLeaderEpoch, 4).topics[0]!.partitions[0]!
    assert.deepEqual([answer.partition, errorName(answer.errorCode), answer.endOffset], [partition, 'NONE', 1])
  }
}

test('after a clean stop, the end of the last epoch is known without the disk, until the log changes', async () => {
  const { client, clock, stalling, countRounds } = await restartCold('stop')
  assert.equal(await countRounds(partition => epochLookup(client, partition)), 0)
  expectEpochEnds(client)

  stalling.release()
  client.send(Produce, 9, produceRequest(batchOf(['b'])))
  await clock.advance(10)
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 1)
  await countRounds(partition => epochLookup(client, partition))
  expectEpochEnds(client)
})

test('one request per cold partition, as librdkafka sends them, reads only the epochs, and many at once', async () => {
  const { client, stalling, countRounds } = await restartCold('stop')
  const rounds = await countRounds(partition => epochLookup(client, partition, 1))
  expectEpochEnds(client)
  assert.ok(rounds <= PARTITIONS / 2, `${rounds} rounds`)
  assert.deepEqual([...new Set(stalling.loads.map(({ path }) => path.split('/').at(-1)))], ['leader-epoch-checkpoint'])
})

test('ListOffsets requests for cold partitions also wait for the disk together', async () => {
  const { client, countRounds } = await restartCold('stop')
  const rounds = await countRounds(partitionIndex => {
    const partitions = [{ partitionIndex, currentLeaderEpoch: 1, timestamp: -2 }]
    return client.frame(ListOffsets, 5, { replicaId: -1, isolationLevel: 1, topics: [{ name: 't', partitions }] })
  })
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const { partitionIndex, offset } = client.receive(ListOffsets, 5).topics[0]!.partitions[0]!
    assert.deepEqual({ partitionIndex, offset }, { partitionIndex: partition, offset: 0 })
  }
  assert.ok(rounds <= 2 * PARTITIONS, `${rounds} rounds`)
})

test('after a kill, epoch lookups and the preparation of logs do not wait for the syncs of the logs', async () => {
  const { broker, client, countRounds } = await restartCold('kill')
  let prepared = 0
  await countRounds(partition => {
    void Promise.resolve(broker.replicas.partitionOf('t', partition).log.prepare()).then(() => prepared++)
    return epochLookup(client, partition)
  })
  expectEpochEnds(client)
  assert.equal(prepared, PARTITIONS)
  assert.equal(broker.replicas.partitionOf('t', 0).highWatermark, 0)
})

test('a Produce request does not overtake a lookup, and a lookup does not overtake a Produce request', async () => {
  const { broker, client, clock, stalling } = await restartCold('stop')
  const { log } = broker.replicas.partitionOf('t', 1)
  await log.prepare()
  stalling.stall('/data/t-0/')
  const partitions = [{ partitionIndex: 1, currentLeaderEpoch: 1, timestamp: -1 }]
  const requests = [
    epochLookup(client, 0, 1),
    client.frame(Produce, 9, produceRequest(batchOf(['b']), { partition: 1 })),
    client.frame(ListOffsets, 5, { replicaId: -1, isolationLevel: 0, topics: [{ name: 't', partitions }] }),
  ]
  client.transport.feed(Buffer.concat(requests))
  await clock.advance(10)
  assert.equal(log.logEndOffset, 1)
  stalling.release()
  await clock.settle()
  client.receive(OffsetForLeaderEpoch, 4)
  client.receive(Produce, 9)
  assert.equal(client.receive(ListOffsets, 5).topics[0]!.partitions[0]!.offset, 2)
})
