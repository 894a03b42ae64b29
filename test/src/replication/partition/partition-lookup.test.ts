import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { OffsetForLeaderEpoch } from '#protocol/messages/offset-for-leader-epoch.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import type { Api, Encodable, Fields } from '#protocol/schema.js'
import { createShardLog } from '#src/broker/coordinators/partition-shard-log.js'
import { writeTxnMarkers } from '#src/handlers/write-txn-markers.js'
import type { PartitionConfig } from '#src/replication/partition/partition-config.js'
import { lookUpIn, whileInPlace } from '#src/replication/partition/partition-lookup.js'
import type { AnyHandler } from '#src/request/api-table.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import { nodeConfig } from '../../controller/support.js'
import { batchOf, replicaSetting } from '../../handlers/replica-support.js'
import { nameOf, settle, TestReplica } from './support.js'

const T = 1_700_000_000_000
const logDirs = ['/one', '/two']

/**
 * A restarted broker with queued directories and nothing in the page cache. The partitions t-0 in /one and t-1 in /two
 * have 40 batches of producer 7 each, one per ms from T on, in four segments.
 */
async function coldBroker(config: Partial<PartitionConfig> = {}, damage: (disk: SimDisk) => void = () => {}) {
  const first = await replicaSetting({ logDirs, disk: new SimDisk('posix') })
  const id = first.broker.createTopic('t', 2, { config: { segmentBytes: 410_000 } })
  for (const { log } of first.broker.replicas.partitions()) {
    for (let at = 0; at < 40; at++) {
      const batch = batchOf(['x'.repeat(40_000)], {
        timestamp: T + at,
        producerId: 7,
        producerEpoch: 0,
        baseSequence: at,
      })
      log.append(batch, 0, batch.length, { origin: 'client', leaderEpoch: at < 25 ? 0 : 1, nowMs: T })
    }
  }
  await first.broker.replicas.close(1)
  const disk = first.disk.killed()
  damage(disk)
  const stalling = new StallingDisk(disk)
  const services = () => ({ replicas: setting.broker.replicas, config: () => nodeConfig(), clock: setting.clock })
  const markers = writeTxnMarkers as AnyHandler<unknown> & { handle: (...values: unknown[]) => unknown }
  const handle = (_: unknown, ...rest: unknown[]): unknown => markers.handle(services(), ...rest)
  const setting = await replicaSetting({
    logDirs,
    disk,
    ioMode: 'queued',
    handlers: [{ ...markers, handle } as AnyHandler<unknown>],
    prepare: broker => broker.createTopic('t', 2, { id, config, leaderEpoch: 2 }),
  })
  await setting.clock.settle()
  stalling.isCold = true
  const ask = async <Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>) => {
    const client = setting.dial()
    client.send(api, version, request)
    await setting.clock.settle()
    return () => client.receive(api, version)
  }
  const offsetOf = async (timestamp: number, partitionIndex = 0, isolationLevel = 0) => {
    const topics = [{ name: 't', partitions: [{ partitionIndex, currentLeaderEpoch: -1, timestamp }] }]
    const receive = await ask(ListOffsets, 7, { replicaId: -1, isolationLevel, topics })
    return () => {
      const { errorCode, offset, leaderEpoch } = receive().topics[0]!.partitions[0]!
      return errorCode === 0 ? `${offset} in epoch ${leaderEpoch}` : errorName(errorCode)
    }
  }
  return {
    ...setting,
    stalling,
    ask,
    offsetOf,
    partition: (index: number) => setting.broker.replicas.partitionOf('t', index),
  }
}

const marker = { producerId: 7, producerEpoch: 0, transactionResult: true, coordinatorEpoch: 0 }
const markerRequest = { markers: [{ ...marker, topics: [{ name: 't', partitionIndexes: [0] }] }] }

type Cold = Awaited<ReturnType<typeof coldBroker>>

const lookups: Record<string, readonly [(cold: Cold) => Promise<unknown>, unknown]> = {
  'the earliest offset': [async ({ offsetOf }) => (await offsetOf(-2))(), '0 in epoch 0'],
  'the last stable offset': [async ({ offsetOf }) => (await offsetOf(-1, 0, 1))(), '40 in epoch 2'],
  'an offset by time': [async ({ offsetOf }) => (await offsetOf(T + 27))(), '27 in epoch 1'],
  'the greatest timestamp': [async ({ offsetOf }) => (await offsetOf(-3))(), '39 in epoch 1'],
  'the end of an epoch': [
    async ({ ask }) => {
      const topics = [{ topic: 't', partitions: [{ partition: 0, currentLeaderEpoch: 2, leaderEpoch: 0 }] }]
      return (await ask(OffsetForLeaderEpoch, 4, { replicaId: -1, topics }))().topics[0]!.partitions[0]!.endOffset
    },
    25,
  ],
  'the producers': [
    async ({ ask }) => {
      const receive = await ask(DescribeProducers, 0, { topics: [{ name: 't', partitionIndexes: [0] }] })
      return receive().topics[0]!.partitions[0]!.activeProducers.map(({ lastSequence }) => lastSequence)
    },
    [39],
  ],
  'the producer of a marker': [
    async ({ ask }) => (await ask(WriteTxnMarkers, 1, markerRequest))().markers[0]!.topics[0]!.partitions[0]!.errorCode,
    0,
  ],
  'the records of a coordinator': [
    async ({ partition }) => (await createShardLog(partition(0), () => T).read(3, 1)).length > 40_000,
    true,
  ],
}

for (const [name, [lookUp, expected]] of Object.entries(lookups)) {
  test(`a cold log finds ${name} without a blocking read`, async () => {
    const cold = await coldBroker()
    assert.deepEqual(await lookUp(cold), expected)
    assert.deepEqual(cold.stalling.blockingReads, [])
  })
}

test('a damaged epoch file and a damaged index are rebuilt without a blocking read', async () => {
  const cold = await coldBroker({}, disk => {
    disk.writeFile('/one/t-0/leader-epoch-checkpoint', Buffer.from('nonsense'))
    const index = disk.open(`/one/t-0/${'0'.repeat(20)}.index`)
    index.writeAt(12, Buffer.from([0, 0, 0, 1]))
  })
  const [lookUp, expected] = lookups['the end of an epoch']!
  assert.equal(await lookUp(cold), expected)
  const { log } = cold.partition(0)
  assert.equal((await log.readWithoutBlocking(() => log.read(2, 1, 40, true)))?.firstBatchOffset, 2)
  assert.equal((await cold.offsetOf(T + 9))(), '9 in epoch 0')
  assert.deepEqual(cold.stalling.blockingReads, [])
})

test('after a truncation, a long replay of producers leaves the event loop even if it is cached', async () => {
  const { partition, stalling } = await coldBroker()
  const { log } = partition(0)
  stalling.isCold = false
  log.truncateTo(39)
  const [producer] = await log.readWithoutBlocking(() => log.activeProducers())
  assert.equal(producer!.lastSequence, 38)
  assert(stalling.loads.some(({ path, from }) => path.endsWith('30.log') && from > 200_000))
})

test('lookups in a stalled directory delay no other, and end when its leadership moves', async () => {
  const { broker, clock, stalling, offsetOf } = await coldBroker()
  stalling.stall('/one')
  const stalled = await offsetOf(T + 27)
  assert.equal((await offsetOf(T + 27, 1))(), '27 in epoch 1')
  assert.equal((await offsetOf(-1))(), '40 in epoch 2')
  broker.changePartition('t', 0, { leader: -1 })
  await clock.settle()
  assert.equal(stalled(), 'NOT_LEADER_OR_FOLLOWER')
})

test('a marker that has timed out on a stalled directory is not written later', async () => {
  const { clock, stalling, ask, partition } = await coldBroker()
  stalling.stall('/one')
  const receive = await ask(WriteTxnMarkers, 1, markerRequest)
  await clock.advance(2000)
  assert.equal(errorName(receive().markers[0]!.topics[0]!.partitions[0]!.errorCode), 'REQUEST_TIMED_OUT')
  stalling.release()
  await clock.settle()
  assert.equal(partition(0).log.logEndOffset, 40)
})

test('retention and checkpoints of one directory go on while the other is stalled', async () => {
  const { broker, clock, disk, stalling, partition } = await coldBroker({ retentionMs: 1000 })
  broker.replicas.startHousekeeping()
  stalling.stall('/one')
  await clock.advance(30_000)
  assert.deepEqual([partition(0).log.logStartOffset, partition(1).log.logStartOffset], [0, 40])
  for (const endOffset of [41, 42]) {
    for (const index of [0, 1]) broker.replicas.markHighWatermarkMoved(partition(index))
    partition(1).appender.appendFromCoordinator(batchOf(['new']), clock.wallTime())
    await clock.advance(5000)
    stalling.isCold = false
    assert.match(disk.readFile('/two/replication-offset-checkpoint').toString(), new RegExp(`t 1 ${endOffset}`))
    stalling.isCold = true
  }
  stalling.release()
  await clock.settle()
  assert.equal(partition(0).log.logStartOffset, 40)
  assert.deepEqual(stalling.blockingReads, [])
})

test('a coordinator takes commands while producers fill the queue, until its own appends pile up', async () => {
  const { clock, stalling, partition } = await coldBroker({ maxMessageBytes: 40_000_000, segmentBytes: 1 << 30 })
  const shardLog = createShardLog(partition(0), () => T)
  await shardLog.prepare!()
  stalling.stall('/one')
  partition(0).appender.appendFromCoordinator(batchOf(['x'.repeat(34_000_000)]), T)
  shardLog.append(batchOf(['small']))
  assert.equal(shardLog.isFull, false)
  shardLog.append(batchOf(['x'.repeat(300_000)]))
  assert.equal(shardLog.isFull, true)
  stalling.release()
  await clock.settle()
  assert.equal(shardLog.isFull, false)
})

const interruptions: Record<string, readonly [number, (replica: TestReplica) => unknown, string]> = {
  'a leader whose ISR changes': [1, replica => replica.change({ isr: [1] }), 'done'],
  'a leader that is deposed': [1, replica => replica.elect(2), 'NOT_LEADER_OR_FOLLOWER'],
  'a leader that goes offline': [1, ({ partition }) => partition.goOffline(), 'KAFKA_STORAGE_ERROR'],
  'a follower that gets another leader': [2, replica => replica.elect(-1), 'done'],
  'a follower that is removed': [2, ({ partition }) => partition.markRemoved(), 'NOT_LEADER_OR_FOLLOWER'],
}

for (const [name, [leader, interrupt, expected]] of Object.entries(interruptions)) {
  test(`slow disk I/O on ${name} ends with ${expected}, and stops watching the partition`, async () => {
    const replica = new TestReplica().elect(leader)
    const work = settle().then(() => 'done')
    const outcome = whileInPlace(replica.partition, work).catch(nameOf)
    interrupt(replica)
    assert.deepEqual([await outcome, replica.partition.waiting.hasFetches], [expected, false])
  })
}

test('disk I/O that ends after it was given up leaves the other fetches of the partition waiting', async () => {
  const replica = new TestReplica().elect(1)
  const { partition } = replica
  const outcome = whileInPlace(partition, settle()).catch(nameOf)
  replica.elect(2)
  await outcome
  partition.waiting.addFetch({ nextWaiting: null, previousWaiting: null, onMoved: () => {} })
  await settle()
  assert.equal(partition.waiting.hasFetches, true)
})

test('a lookup in a log whose data is in memory returns without a promise', () => {
  const { partition } = new TestReplica({ records: 2 })
  const offset = lookUpIn(partition, () => partition.log.lastStableOffset(2))
  assert.equal(offset, 2)
})

test('a lookup that waits for a stalled disk ends when the leader is deposed', async () => {
  const replica = new TestReplica().elect(1)
  replica.partition.log.prepare = () => new Promise(() => {})
  const outcome = Promise.resolve(lookUpIn(replica.partition, () => 'done')).catch(nameOf)
  replica.elect(2)
  assert.equal(await Promise.race([outcome, settle()]), 'NOT_LEADER_OR_FOLLOWER')
})
