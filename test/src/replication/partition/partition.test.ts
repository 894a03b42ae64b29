import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Produce } from '#protocol/messages/produce.js'
import { appendFetched } from '#src/replication/follower/follower-log.js'
import { batchOf, produceRequest, produceTo, replicaSetting } from '../../handlers/replica-support.js'

async function leading() {
  const { broker, client } = await replicaSetting()
  broker.createTopic('t', 1, { replicas: [1, 2], isr: [1], leaderEpoch: 4 })
  produceTo(client, batchOf(['a', 'b']))
  const image = broker.metadata.topics.partition('t', 0)!
  return { partition: broker.replicas.partitionOf('t', 0), image }
}

test('a decreasing leader epoch violates an invariant', async () => {
  const { partition, image } = await leading()
  const older = { ...image, leaderEpoch: 3, partitionEpoch: image.partitionEpoch + 1 }
  assert.throws(() => partition.apply(older), /epochs never decrease: t-0 1@4 -> 1@3/)
})

test('a high watermark outside of the log violates an invariant', async () => {
  const { partition } = await leading()
  assert.equal(partition.lastStableOffset, 2)
  partition.highWatermark = 3
  assert.throws(() => partition.lastStableOffset, /offsets are in order: t-0 has start 0, .* high watermark 3, end 2/)
  partition.deleteRecords(2)
  partition.highWatermark = 1
  assert.throws(() => partition.lastStableOffset, /offsets are in order: t-0 has start 2, .* high watermark 1, end 2/)
})

test('wrong offsets from a leader are refused and leave the offsets of the follower in order', async () => {
  const { broker } = await replicaSetting()
  broker.createTopic('t', 1, { replicas: [1, 2], isr: [1, 2] })
  broker.changePartition('t', 0, { leader: 2 })
  const partition = broker.replicas.partitionOf('t', 0)
  const batchAt = (baseOffset: bigint) => {
    const batch = Buffer.from(batchOf([...'abcdefghij']))
    batch.writeBigInt64BE(baseOffset)
    return batch
  }
  for (const records of [batchAt(-1n), Buffer.concat([batchAt(0n), batchAt(0n)])]) {
    partition.restartAt(5)
    const data = { records, highWatermark: 10, logStartOffset: 5 }
    assert.throws(() => appendFetched(partition, 1, data, 0), { code: 'UNEXPECTED_APPEND_OFFSET' })
    assert.ok(partition.log.logStartOffset >= 0)
    assert.equal(partition.lastStableOffset, partition.log.logEndOffset)
  }
})

test('a second leader in the same epoch violates an invariant', async () => {
  const { partition, image } = await leading()
  const other = { ...image, leader: 2, partitionEpoch: image.partitionEpoch + 1 }
  assert.throws(() => partition.apply(other), /one leader per epoch: t-0 1@4 -> 2@4/)
})

test('older metadata is ignored', async () => {
  const { partition, image } = await leading()
  partition.apply({ ...image, leader: 2, leaderEpoch: 3, partitionEpoch: image.partitionEpoch - 1 })
  assert.equal(partition.isLeader, true)
})

test('a leader that truncates its log violates an invariant', async () => {
  const { partition } = await leading()
  assert.throws(() => partition.truncateTo(1), /the high watermark never decreases/)
  assert.throws(() => partition.restartAt(5), /the high watermark never decreases/)
  assert.equal(partition.log.logEndOffset, 2)
})

test('flush.messages=1: records from a killed process count only after a sync', async () => {
  const config = { flushMessages: 1 }
  const first = await replicaSetting()
  first.broker.createTopic('t', 1, { config })
  const releaseFirst = first.disk.holdSyncs()
  const batch = batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence: 0 })
  first.client.send(Produce, 9, produceRequest(batch))
  await first.clock.settle()
  assert.equal(first.client.receiveFrame(), null)
  const disk = first.disk.killed()
  releaseFirst()
  const release = disk.holdSyncs()
  const id = first.broker.topicIds.get('t')!
  const { broker, client, clock } = await replicaSetting({
    disk,
    clock: first.clock,
    prepare: again => again.createTopic('t', 1, { id, config, leaderEpoch: 1 }),
  })
  const partition = broker.replicas.partitionOf('t', 0)
  assert.deepEqual([partition.log.logEndOffset, partition.highWatermark], [1, 0])
  client.send(Produce, 9, produceRequest(batch))
  await clock.settle()
  assert.equal(client.receiveFrame(), null, 'the repeated batch is not acknowledged either')
  release()
  await clock.settle()
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 0)
  assert.equal(partition.highWatermark, 1)
})

test('a follower prunes share state only when the newer snapshots are on its device', async () => {
  const { broker, disk, clock } = await replicaSetting()
  broker.createTopic('__share_group_state', 1, { replicas: [1, 2], isr: [1] })
  const partition = broker.replicas.partitionOf('__share_group_state', 0)
  partition.appender.appendFromCoordinator(batchOf(['old', 'new']), 0)
  broker.changePartition('__share_group_state', 0, { leader: 2, isr: [1, 2] })
  partition.followLeader(3, 1)
  await clock.settle()
  const release = disk.holdSyncs()
  partition.followLeader(2, 1)
  await clock.settle()
  assert.equal(partition.log.logStartOffset, 0)
  release()
  await clock.settle()
  assert.deepEqual([partition.log.logStartOffset, partition.log.recoveryPoint], [1, 2])
})

test('a batch of a coordinator above max.message.bytes is replicated and recovered', async () => {
  const { partition } = await leading()
  partition.appender.appendFromCoordinator(batchOf(['x'.repeat(3_000_000)]), 0, 0, null, true)
  const follower = await replicaSetting()
  const id = follower.broker.createTopic('t', 1)
  for (const offset of [0, 2]) {
    const records = Buffer.from(partition.log.read(offset, 1, 3, true)!.buffer)
    appendFetched(follower.broker.replicas.partitionOf('t', 0), 4, { records, highWatermark: 0, logStartOffset: 0 }, 0)
  }
  const { broker } = await replicaSetting({
    disk: follower.disk.killed(),
    clock: follower.clock,
    prepare: again => again.createTopic('t', 1, { id, leaderEpoch: 5 }),
  })
  assert.ok(broker.replicas.partitionOf('t', 0).log.read(2, 1, 3, true)!.buffer.length > 3_000_000)
})

test('a coordinator cannot append a batch that recovery and followers would refuse', async () => {
  const { partition } = await leading()
  const batch = Buffer.alloc(129 * 1024 * 1024)
  batchOf(['a']).copy(batch)
  batch.writeInt32BE(batch.length - 12, 8)
  assert.throws(() => partition.appender.appendFromCoordinator(batch, 0, 0, null, true), { code: 'MESSAGE_TOO_LARGE' })
})

test("a follower that ends inside the leader's first batch starts anew only if its records are deleted", async () => {
  const { broker, client } = await replicaSetting()
  broker.createTopic('t', 1, { replicas: [1, 2], isr: [1, 2] })
  for (const value of 'abc') produceTo(client, batchOf([value]), { acks: 1 })
  broker.changePartition('t', 0, { leader: 2 })
  const partition = broker.replicas.partitionOf('t', 0)
  const records = Buffer.from(batchOf([...'xyz']))
  records.writeBigInt64BE(2n)
  const append = (logStartOffset: number) =>
    appendFetched(partition, 1, { records, highWatermark: 5, logStartOffset }, 0)
  assert.throws(() => append(2), { code: 'UNEXPECTED_APPEND_OFFSET' })
  assert.deepEqual([partition.log.logStartOffset, partition.log.logEndOffset], [0, 3])
  append(3)
  assert.deepEqual([partition.log.logStartOffset, partition.log.logEndOffset], [3, 5])
})
