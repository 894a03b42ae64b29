/** Transactions in the partitions: what consumers see, and what remains after changes of leaders, logs and disks. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { ReplicaCluster } from '../../support/replica-cluster.js'
import type { WireClient } from '../../support/wire-client.js'
import {
  type BrokerSettingOptions,
  batchOf,
  fetchRequest,
  produceRequest,
  produceTo,
  settingWithTopic,
} from '../handlers/replica-support.js'

const T = 1_700_000_000_000
const READ_UNCOMMITTED = 0
const READ_COMMITTED = 1

/** The transactions are verified elsewhere. */
const config = { transactionVerification: false }

interface Sent {
  readonly producerId?: number
  readonly baseSequence?: number
  readonly timestamp?: number
}

function write(client: WireClient, { producerId = 7, baseSequence = 0, timestamp = T }: Sent = {}): void {
  const records = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence, isTransactional: true, timestamp })
  assert.equal(produceTo(client, records, { transactionalId: 'tx', acks: 1 }).errorCode, 0)
}

function end(partition: Partition, type: 'COMMIT' | 'ABORT', producerId = 7): void {
  const marker = { type, producerId, producerEpoch: 0, coordinatorEpoch: 3, timestamp: T }
  partition.appender.appendFromCoordinator(buildEndTransactionMarker(marker), T)
}

function requestAt(offset: number, isolationLevel: number, maxWaitMs = 0) {
  return fetchRequest([{ offset }], { isolationLevel, maxWaitMs })
}

/** The next offset of the consumer, the last stable offset and the aborted transactions. */
function fetched(client: WireClient): [number, number, [number, number][] | null] {
  const [answer] = client.receive(Fetch, 12).responses[0]!.partitions
  assert.equal(answer!.errorCode, 0)
  const records = answer!.records ?? new Uint8Array(0)
  const next = Math.max(-1, ...[...batchPositions(records)].map(position => lastOffset(records, position) + 1))
  const aborted = answer!.abortedTransactions?.map(each => [each.producerId, each.firstOffset] as [number, number])
  return [next, answer!.lastStableOffset, aborted ?? null]
}

function read(client: WireClient, fetchOffset: number, isolationLevel: number) {
  client.send(Fetch, 12, requestAt(fetchOffset, isolationLevel))
  return fetched(client)
}

async function setting(options: BrokerSettingOptions = {}) {
  const rest = await settingWithTopic(1, { replicas: [1] }, { config, ...options })
  return { ...rest, partition: rest.broker.replicas.partitionOf('t', 0) }
}

test('read_committed consumers read up to the first open transaction, and learn which ones were aborted', async () => {
  const { client, partition } = await setting()
  produceTo(client, batchOf(['plain']))
  write(client, { producerId: 7 })
  write(client, { producerId: 8 })
  produceTo(client, batchOf(['plain']))
  assert.deepEqual(read(client, 0, READ_COMMITTED), [1, 1, []])
  assert.deepEqual(read(client, 0, READ_UNCOMMITTED), [4, 1, null])
  end(partition, 'ABORT', 7)
  assert.deepEqual(read(client, 0, READ_COMMITTED), [2, 2, [[7, 1]]])
  end(partition, 'COMMIT', 8)
  assert.deepEqual(read(client, 0, READ_COMMITTED), [6, 6, [[7, 1]]])
  assert.deepEqual(read(client, 5, READ_COMMITTED), [6, 6, []])
})

test('a waiting read_committed consumer wakes when the marker is committed', async () => {
  const { client, clock, dial, partition } = await settingWithTopic(1, { replicas: [1, 2], isr: [1, 2] }, { config })
  const replicate = (fetchOffset: number) => {
    const { logEndOffset } = partition.log
    partition.leader!.onFollowerFetch(2, { fetchOffset, logStartOffset: 0, brokerEpoch: 1 }, logEndOffset, clock.now())
    partition.advanceHighWatermark()
  }
  const consumer = dial()
  consumer.send(Fetch, 12, requestAt(0, READ_COMMITTED, 10_000))
  write(client)
  replicate(1)
  await clock.settle()
  assert.equal(consumer.receiveFrame(), null, 'the transaction is open')
  end(partition, 'COMMIT')
  await clock.settle()
  assert.equal(consumer.receiveFrame(), null, 'the marker is not committed')
  replicate(2)
  await clock.settle()
  assert.deepEqual(fetched(consumer), [2, 2, []])
})

test('ListOffsets finds only stable offsets for read_committed consumers', async () => {
  const { client, clock, partition } = await setting()
  produceTo(client, batchOf(['plain'], { timestamp: T }))
  write(client, { timestamp: T + 10 })
  const ask = async (timestamp: number, isolationLevel: number) => {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp }] }]
    client.send(ListOffsets, 7, { replicaId: -1, isolationLevel, topics })
    await clock.settle()
    const found = client.receive(ListOffsets, 7).topics[0]!.partitions[0]!
    return [found.errorCode, found.offset]
  }
  const [latest, maxTimestamp] = [-1, -3]
  assert.deepEqual(await ask(latest, READ_UNCOMMITTED), [0, 2])
  assert.deepEqual(await ask(latest, READ_COMMITTED), [0, 1])
  assert.deepEqual(await ask(T + 5, READ_UNCOMMITTED), [0, 1])
  assert.deepEqual(await ask(T + 5, READ_COMMITTED), [0, -1])
  assert.deepEqual(await ask(maxTimestamp, READ_COMMITTED), [0, -1])
  end(partition, 'COMMIT')
  assert.deepEqual(await ask(latest, READ_COMMITTED), [0, 3])
  assert.deepEqual(await ask(T + 5, READ_COMMITTED), [0, 1])
})

test('DescribeProducers tells where the open transaction begins', async () => {
  const { client, partition } = await setting()
  produceTo(client, batchOf(['plain']))
  const ask = () => {
    const request = { topics: [{ name: 't', partitionIndexes: [0] }] }
    const [producer] = client.ask(DescribeProducers, 0, request).topics[0]!.partitions[0]!.activeProducers
    return [producer!.producerId, producer!.currentTxnStartOffset, producer!.coordinatorEpoch]
  }
  write(client)
  assert.deepEqual(ask(), [7, 1, -1])
  end(partition, 'ABORT')
  assert.deepEqual(ask(), [7, -1, 3])
})

test('retention and DeleteRecords do not wait for an open transaction', async () => {
  const { client, partition } = await setting()
  write(client)
  produceTo(client, batchOf(['plain']))
  partition.log.roll(T)
  write(client, { baseSequence: 1 })
  partition.deleteRecords(1)
  assert.equal(partition.lastStableOffset, 1)
  partition.log.updateConfig({ ...partition.log.config, retentionMs: 1 })
  const deleted = partition.log.deleteOldSegments(T + 1000, 2)
  assert.deepEqual([deleted.length, partition.log.logStartOffset, partition.lastStableOffset], [1, 2, 2])
  end(partition, 'ABORT')
  assert.deepEqual(read(client, 2, READ_COMMITTED), [4, 4, [[7, 0]]])
})

test('a replica that moves to another log directory keeps its transactions, also one that is being verified', async () => {
  const { broker, client, clock, partition } = await setting({
    logDirs: ['/one', '/two'],
    config: { transactionVerification: true },
  })
  const begin = (producerId: number, baseSequence = 0) =>
    partition.appender.beginVerification({ producerId, producerEpoch: 0, baseSequence }, clock.wallTime())
  const append = (producerId: number, guard: ReturnType<typeof begin>) => {
    const batch = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
    partition.appender.appendFromClient(batch, 0, clock.wallTime(), false, null, guard)
    partition.appender.write()
  }
  append(7, begin(7))
  end(partition, 'ABORT', 7)
  append(8, begin(8))
  const guard = begin(9)
  const target = broker.directories.find(directory => directory !== partition.directory)!
  broker.replicas.futures.move(partition, target)
  await clock.settle()
  assert.equal(partition.directory, target)
  assert.equal(begin(8, 1), null, 'the transaction is open in the new directory')
  append(9, guard)
  end(partition, 'COMMIT', 8)
  assert.deepEqual(read(client, 0, READ_COMMITTED), [3, 3, [[7, 0]]])
})

test('a new leader continues open transactions, and a truncated marker opens its transaction again', async () => {
  const cluster = await ReplicaCluster.start({ config })
  cluster.createTopic('t', [1, 2, 3])
  await cluster.clock.advance(100)
  const send = (id: number, baseSequence: number, producerId = 7) => {
    const client = cluster.client(id)
    const records = batchOf(['a'], { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
    client.send(Produce, 9, produceRequest(records, { transactionalId: 'tx', acks: 1 }))
    assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode, 0)
  }
  send(1, 0)
  send(1, 0, 8)
  end(cluster.replica(1, 't'), 'ABORT', 8)
  await cluster.clock.advance(600)
  for (const id of [1, 2, 3]) assert.equal(cluster.replica(id, 't').lastStableOffset, 0)

  // Only the old leader has the marker.
  cluster.network.cut('node-1', 'node-2')
  cluster.network.cut('node-1', 'node-3')
  end(cluster.replica(1, 't'), 'COMMIT')
  assert.equal(cluster.replica(1, 't').lastStableOffset, 0, 'the marker is not committed')
  cluster.change('t', 0, { leader: 2, isr: [2, 3] })
  await cluster.clock.advance(600)
  send(2, 1)
  cluster.network.heal()
  await cluster.clock.advance(3000)
  for (const id of [1, 2, 3]) {
    const { log, lastStableOffset } = cluster.replica(id, 't')
    assert.deepEqual([id, log.logEndOffset, lastStableOffset], [id, 4, 0])
  }
  end(cluster.replica(2, 't'), 'ABORT')
  await cluster.clock.advance(1000)
  for (const id of [1, 2, 3]) {
    const { log, lastStableOffset } = cluster.replica(id, 't')
    const aborted = log.abortedTransactions(0, 5).map(each => [each.producerId, each.firstOffset, each.lastOffset])
    assert.deepEqual(
      [id, lastStableOffset, aborted],
      [
        id,
        5,
        [
          [8, 1, 2],
          [7, 0, 4],
        ],
      ],
    )
  }
})
