/** Reads of 500 partitions that are not in the page cache, on a cloud volume that also has the metadata log. */

import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { baseOffset, batchPositions, lastOffset } from '#protocol/records/batch.js'
import { median } from '../../bench/works.js'
import type { Kind, TestNode } from '../../harness/node.js'
import { connectTo } from '../../support/cluster-client.js'
import { CLOUD_VOLUME, type SlowDisk } from '../../support/slow/disk.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { installPrograms } from '../mixed/programs.js'
import { observe, prepareBystanders } from './bystanders.js'
import { SETTLE_MS, SlowCluster, UNSYNCED } from './cluster.js'
import type { Case } from './report.js'
import { batchOf, createTopic, produce, range } from './topics.js'

const TOPIC = 'cold'
const PARTITIONS = range(500)
/** Each partition has 1 MB, in batches of the default size of the Java producer. */
const BATCHES = 64
const RECORDS_PER_BATCH = 16
const RECORD_BYTES = 1000
const END_OFFSET = BATCHES * RECORDS_PER_BATCH
/** The consumer continues in the middle, so the node needs its indexes. */
const START_OFFSET = END_OFFSET / 2
/** The defaults of the Java consumer. */
const FETCH = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 << 20 }
const PARTITION_BYTES_MAX = 1 << 20
const VOLUME = { directories: ['slow'], options: [UNSYNCED] } as const
const KAFKA_FLAGS = [
  '-Xmx1G',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
  '-Dorg.slf4j.simpleLogger.log.org.apache.kafka.raft=warn',
]

async function fill(cluster: SlowCluster, node: TestNode): Promise<void> {
  const configs = { 'min.insync.replicas': '1' }
  await createTopic(cluster, { name: TOPIC, replicas: PARTITIONS.map(() => [node.id]), configs })
  const peer = await cluster.client.peer(node.address)
  const batch = batchOf(RECORDS_PER_BATCH, RECORD_BYTES)
  for (let index = 0; index < BATCHES; index++) await produce(peer, TOPIC, PARTITIONS, batch)
}

/** Runs the body while the topic is cold and the disk is a cloud volume. Fails unless it reads from the device. */
async function onColdVolume(disk: SlowDisk, body: () => Promise<void>): Promise<void> {
  await disk.evict(TOPIC)
  await disk.throttle(CLOUD_VOLUME)
  const before = await disk.counts()
  await body()
  const readBytes = (await disk.counts()).readBytes - before.readBytes
  const wantedBytes = PARTITIONS.length * (END_OFFSET - START_OFFSET) * RECORD_BYTES
  assert.ok(readBytes > 0.9 * wantedBytes, `the topic was not cold: the device read ${readBytes} bytes`)
  await disk.throttle({})
}

/** Reads to the end like the Java consumer, which asks last for the partitions that it has just got. Returns the ms. */
async function consume(node: TestNode): Promise<number> {
  const peer = await connectTo(node.address)
  const offsets = new Map(PARTITIONS.map(partition => [partition, START_OFFSET]))
  const begun = performance.now()
  using _peer = atEnd(() => peer.close())
  while ([...offsets.values()].some(offset => offset < END_OFFSET)) {
    assert.ok(performance.now() - begun < SETTLE_MS, 'the cold consumer does not reach the end')
    const partitions = [...offsets].map(([partition, fetchOffset]) => {
      return { partition, fetchOffset, partitionMaxBytes: PARTITION_BYTES_MAX }
    })
    const { responses } = await peer.send(Fetch, 11, { ...FETCH, topics: [{ topic: TOPIC, partitions }] })
    for (const { partitionIndex, errorCode, records } of responses.flatMap(response => response.partitions)) {
      // A node that was fenced leads the partition again later.
      if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) continue
      assert.equal(errorCode, ErrorCode.NONE, `Fetch of ${TOPIC}-${partitionIndex} returned ${errorCode}`)
      for (const position of records === null ? [] : batchPositions(records)) {
        assert.equal(baseOffset(records!, position), offsets.get(partitionIndex))
        offsets.delete(partitionIndex)
        offsets.set(partitionIndex, lastOffset(records!, position) + 1)
      }
    }
  }
  return performance.now() - begun
}

async function restart(cluster: SlowCluster, node: TestNode, kind: Kind = node.kind): Promise<void> {
  await node.end()
  assert.notEqual(node.program.child.signalCode, 'SIGKILL', `the node did not end in time: see ${node.logFile}`)
  // Pages that Kafka has mapped cannot be evicted later.
  await cluster.diskOf(node).evict(TOPIC)
  await node.startAs(kind)
  await cluster.settle()
}

async function reassign({ client }: SlowCluster, replicas: readonly number[]): Promise<void> {
  const topics = [{ name: TOPIC, partitions: PARTITIONS.map(partitionIndex => ({ partitionIndex, replicas })) }]
  const response = await client.ask(AlterPartitionReassignments, 0, { timeoutMs: 60_000, topics })
  assert.equal(response.errorCode, ErrorCode.NONE)
  const isComplete = async () => {
    const partitions = (await client.refresh([TOPIC])).topics[0]!.partitions
    const isThere = (ids: readonly number[]) => ids.length === replicas.length
    const late = partitions.filter(({ isrNodes, replicaNodes }) => !isThere(isrNodes) || !isThere(replicaNodes))
    assert.equal(late.length, 0, `${late.length} partitions are not in sync on ${replicas}`)
  }
  await eventually(isComplete, SETTLE_MS, 250)
}

export const coldConsumer: Case = {
  name: 'cold',
  about: 'after a restart, one consumer fetches 500 cold partitions',
  runs: 1,
  run: (subject, runs, report) =>
    SlowCluster.run(subject, { name: 'cold', ...VOLUME }, async cluster => {
      const victim = cluster.nodes[0]!
      await prepareBystanders(cluster)
      await fill(cluster, victim)
      for (const _ of range(runs)) {
        await restart(cluster, victim)
        await report.measure(run =>
          onColdVolume(cluster.diskOf(victim), () =>
            observe(cluster, run, { victim }, async () => run.figure('consumer ms', await consume(victim))),
          ),
        )
      }
    }),
}

export const emptyReplica: Case = {
  name: 'catch-up',
  about: 'empty replicas copy 500 cold partitions from the quorum leader',
  runs: 1,
  run: (subject, runs, report) =>
    SlowCluster.run(subject, { name: 'catch-up', ...VOLUME }, async cluster => {
      const victim = await cluster.quorumLeader()
      await prepareBystanders(cluster)
      await fill(cluster, victim)
      for (const index of range(runs)) {
        if (index > 0) await reassign(cluster, [victim.id])
        await cluster.settle()
        await report.measure(run =>
          onColdVolume(cluster.diskOf(victim), () =>
            observe(cluster, run, { victim }, async () => {
              const begun = performance.now()
              await reassign(cluster, cluster.replicasFrom(victim, 2))
              run.figure('in sync after ms', performance.now() - begun)
            }),
          ),
        )
      }
    }),
}

export const coldSpeed: Case = {
  name: 'cold-speed',
  about: 'the cold consumer is as fast as with Apache Kafka, which takes turns with Ottla on the same files',
  runs: 3,
  run: async (subject, runs, report) => {
    const programs = await installPrograms()
    await SlowCluster.run(subject, { name: 'cold-speed', size: 1, ...VOLUME }, async cluster => {
      const node = cluster.nodes[0]!
      node.launchWith({ programs, javaFlags: KAFKA_FLAGS })
      const times = { Ottla: [] as number[], Kafka: [] as number[] }
      await fill(cluster, node)
      for (const index of range(runs)) {
        await report.measure(async run => {
          run.figure('run', index + 1)
          for (const kind of ['Ottla', 'Kafka'] as const) {
            await restart(cluster, node, kind === 'Kafka' ? 'kafka' : 'ottla')
            await onColdVolume(cluster.diskOf(node), async () => void times[kind].push(await consume(node)))
            run.figure(`${kind} ms`, times[kind].at(-1)!)
          }
        })
      }
      await report.measure(run => {
        run.figure('run', 'median')
        run.figure('Ottla ms', median(times.Ottla))
        run.figure('Kafka ms', median(times.Kafka))
        if (median(times.Ottla) > median(times.Kafka)) run.missed('Kafka is faster')
      })
    })
  },
}
