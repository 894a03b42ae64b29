import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { MetadataDelta } from '#src/metadata/delta.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import { type MetadataImage, NO_LEADER } from '#src/metadata/image.js'
import { AbsentReplicas } from '#src/repair/log-ends/absent-replicas.js'
import type { Partition } from '#src/replication/partition/partition.js'
import type { ReplicaManager } from '#src/replication/replica-manager.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { StallingCluster } from '../../health/stalling-cluster.js'

const FILE = '/absent-replicas'

/**
 * Sets up broker 1 as the leader of a partition with the replicas 1, 2 and 3.
 * Each broker's epoch is ten times its id.
 */
async function begin(disk = new SimDisk(), { fenced = [] as number[], lineage = 'a' } = {}) {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const features = [{ name: `ottla.integrity:${lineage}` }]
  const brokers = new Map([1, 2, 3].map(id => [id, { epoch: 10 * id, fenced: fenced.includes(id), features }]))
  const topics = new Map<string, object>([[DirectoryId.LOST, {}]])
  const cluster = { brokers, broker: (id: number) => brokers.get(id) }
  const image = { cluster, topics: { byId: (id: string) => topics.get(id) } } as unknown as MetadataImage
  const counts = { syncs: 0, wakes: 0 }
  const log = { logEndOffset: 7, syncInBackground: () => counts.syncs++ }
  const state = { leaderId: 1, leaderEpoch: 4, replicas: [1, 2, 3], isr: [1, 2] }
  const partition = { topic: { id: DirectoryId.LOST }, index: 0, log, wakeLater: () => counts.wakes++, ...state }
  const replicas = { nodeId: 1, image, onlinePartitions: () => (topics.size > 0 ? [partition] : []) }
  const absent = new AbsentReplicas(replicas as unknown as ReplicaManager, '', { disk, clock, logger })
  const publish = (changed: 'brokers' | 'topics', ms = 1000) => {
    const delta = { brokers: new Map(), topics: new Map(), [changed]: new Map([[1, {}]]) }
    absent.onMetadata(delta as unknown as MetadataDelta, image)
    return clock.advance(ms)
  }
  const fence = (id: number, ms?: number) => {
    brokers.get(id)!.fenced = true
    return publish('brokers', ms)
  }
  /**
   * Describes the recorded absence. 'leader in 4 at 7: 3/30' means that broker 3 (broker epoch 30) was absent when this
   * broker led in epoch 4 and its log ended at offset 7.
   */
  const stated = () => {
    const absence = absent.absenceOf(partition as unknown as Partition)
    if (absence === undefined) return null
    const names = absence.brokers.map(({ id, epoch }) => `${id}/${epoch}`)
    return `${absence.wasLeader ? 'leader' : 'follower'} in ${absence.leaderEpoch} at ${absence.endOffset}: ${names}`
  }
  await publish('brokers', 0)
  const withholds = (id: number) => absent.withholds(id)
  return { absent, disk, clock, logger, brokers, topics, partition, counts, publish, fence, stated, withholds }
}

test('a healthy cluster has no file, no sync and no timer', async () => {
  const { disk, clock, counts, publish, withholds } = await begin()
  await clock.advance(1000)
  await publish('topics', 0)
  assert.deepEqual([disk.exists(FILE), counts.syncs, clock.timerCount, withholds(3)], [false, 0, 0, false])
})

test('a replica states an absence and syncs once for each leader epoch and each new absent broker', async () => {
  const { partition, counts, publish, fence, stated } = await begin()
  await fence(3)
  partition.log.logEndOffset = 9
  await publish('topics')
  assert.deepEqual([stated(), counts.syncs], ['leader in 4 at 7: 3/30', 1])
  Object.assign(partition, { leaderId: 2, leaderEpoch: 5 })
  await publish('topics')
  assert.deepEqual([stated(), counts.syncs], ['follower in 5 at 9: 3/30', 2])
  await fence(2)
  assert.deepEqual([stated(), counts.syncs], ['follower in 5 at 9: 2/20,3/30', 3])
})

test('a replica keeps its statement while it is out of sync or has no leader', async () => {
  const { partition, publish, fence, stated } = await begin()
  await fence(3)
  for (const change of [
    { leaderId: 2, isr: [2] },
    { leaderId: NO_LEADER, isr: [1] },
  ]) {
    Object.assign(partition, change, { leaderEpoch: 5 })
    await publish('topics')
    assert.equal(stated(), 'leader in 4 at 7: 3/30')
  }
})

test('a statement follows the registration of its broker, and ends with its topic', async () => {
  const { disk, brokers, topics, partition, publish, fence, stated } = await begin()
  await fence(3)
  brokers.get(3)!.fenced = false
  await publish('brokers')
  assert.deepEqual([stated(), disk.exists(FILE)], [null, false])
  brokers.delete(3)
  partition.isr = [2]
  await publish('brokers')
  partition.isr = [1, 2]
  await publish('topics')
  assert.equal(stated(), 'leader in 4 at 7: 3/-1')
  topics.clear()
  await publish('topics')
  assert.deepEqual([stated(), disk.exists(FILE)], [null, false])
})

test('a fenced broker is absent only when it has stopped fetching', async () => {
  const { clock, fence, stated, withholds } = await begin()
  await fence(3, 500)
  assert.equal(withholds(3), false)
  await clock.advance(500)
  assert.equal(stated(), null)
  await clock.advance(1000)
  assert.equal(stated(), 'leader in 4 at 7: 3/30')
})

test('a broker gets no records until a power failure cannot bring the statement about it back', async () => {
  const { disk, clock, counts, fence, stated, withholds } = await begin()
  await fence(2, 0)
  await fence(3)
  for (const [id, left] of [
    [2, 'leader in 4 at 7: 3/30'],
    [3, null],
  ] as const) {
    counts.wakes = 0
    assert.deepEqual([withholds(id), withholds(id), stated()], [true, true, left])
    await clock.advance(0)
    assert.deepEqual([withholds(id), counts.wakes], [false, 1])
  }
  for (let seed = 0; seed < 10; seed++) assert.equal(disk.crashed(seed).exists(FILE), false)
})

test('a broker that returns while the statement is being written waits for its removal', async () => {
  const { disk, clock, fence, withholds } = await begin()
  const writes: (() => void)[] = []
  const replace = disk.replaceFileAsync.bind(disk)
  disk.replaceFileAsync = (...given) => new Promise<void>(go => writes.push(go)).then(() => replace(...given))
  await fence(3)
  assert.equal(withholds(3), true)
  await clock.advance(0)
  assert.equal(withholds(3), true)
  writes[0]!()
  await clock.advance(0)
  assert.deepEqual([withholds(3), disk.exists(FILE)], [false, false])
})

test('the file is removed if it cannot be written, and a failed removal is repeated', async () => {
  const { disk, clock, logger, fence, withholds } = await begin()
  await fence(2, 0)
  await fence(3)
  const { removeAsync } = disk
  disk.replaceFileAsync = disk.removeAsync = () => Promise.reject(new Error('no space'))
  withholds(3)
  await clock.advance(500)
  assert.deepEqual([withholds(3), logger.lines.length], [true, 1])
  disk.removeAsync = removeAsync
  await clock.advance(500)
  assert.deepEqual([withholds(3), disk.exists(FILE)], [false, false])
})

test('a new process syncs the removal by a killed one before it sends records', async () => {
  const first = await begin()
  await first.fence(3)
  first.disk.remove(FILE)
  const disk = first.disk.killed()
  const release = disk.holdSyncs()
  const { clock, withholds } = await begin(disk)
  assert.equal(withholds(3), true)
  release()
  await clock.advance(0)
  assert.equal(withholds(3), false)
})

test('a closed broker leaves the file alone, and goes on withholding', async () => {
  const { absent, disk, clock, fence, withholds } = await begin()
  await fence(3)
  absent.close()
  withholds(3)
  await clock.advance(0)
  assert.deepEqual([withholds(3), disk.exists(FILE), clock.timerCount], [true, true, 0])
})

test('a statement survives a power failure, but not a run of another program', async () => {
  const { disk, fence } = await begin()
  await fence(3)
  const next = await begin(disk.crashed(1), { fenced: [3] })
  assert.deepEqual([next.stated(), next.withholds(3)], ['leader in 4 at 7: 3/30', true])
  const other = await begin(disk.crashed(1), { fenced: [3], lineage: 'b' })
  assert.deepEqual([other.stated(), other.disk.exists(FILE)], [null, false])
})

/**
 * Starts a cluster of complete nodes with these topics. Node 1 is the node that the tests take offline. The nodes do
 * not sync their writes, so a power failure can take records.
 */
async function withTopics(t: TestContext, topics: Readonly<Record<string, readonly [number[], minIsr: number]>>) {
  const timing = { 'broker.session.timeout.ms': '2000', 'broker.heartbeat.interval.ms': '500' }
  const cluster = await StallingCluster.start(t, { ...timing, 'log.flush.interval.messages': '9223372036854775807' })
  for (const [name, [replicas, minIsr]] of Object.entries(topics)) {
    await cluster.createTopic(name, [replicas], { 'min.insync.replicas': String(minIsr) })
  }
  const names = Object.keys(topics)
  const leaderOf = (name: string) => cluster.partition(name).leader
  return {
    cluster,
    leaderOf,
    write: async (...some: string[]) => {
      for (const name of some) assert.equal(await cluster.produce(leaderOf(name), name), 0)
    },
    loseFirst: async () => {
      cluster.nodes[0].losePower()
      await cluster.until(() => cluster.isFenced(1))
      await cluster.clock.advance(2000)
    },
    reboot: async (...ids: number[]) => {
      const nodes = ids.map(id => cluster.nodes[id - 1]!)
      for (const node of nodes) node.losePower()
      await cluster.finish(Promise.all(nodes.map(node => node.start())))
      await cluster.clock.advance(3000)
    },
    /** Returns the log end offset of each topic's leader, or null for a topic without a leader. */
    ends: () =>
      names.map(name => {
        const node = cluster.nodes[leaderOf(name) - 1]
        return node === undefined ? null : node.broker.parts!.broker!.replicas.partitionOf(name, 0).log.logEndOffset
      }),
  }
}

test('two nodes go on after a power failure if the third was long gone, whichever of them led', async t => {
  const { cluster, write, loseFirst, reboot, ends } = await withTopics(t, { a: [[1, 2, 3], 2], b: [[1, 3, 2], 2] })
  await write('a', 'b')
  await loseFirst()
  await write('a', 'b')
  for (const node of cluster.nodes.slice(1)) {
    await cluster.finish(node.restart())
    await cluster.until(() => ['a', 'b'].every(name => cluster.state(name).endsWith(': 2,3')))
  }
  await cluster.createTopic('c', [[2, 3, 1]])
  await cluster.createTopic('d', [[3, 2, 1]])
  await cluster.clock.advance(2000)
  await reboot(2, 3)
  assert.deepEqual(ends(), [2, 2])
  assert.deepEqual(
    ['c', 'd'].map(name => cluster.state(name).slice(1)),
    [': 2,3', ': 2,3'],
  )
})

test('with two replicas, one goes on after a power failure if the other was down', async t => {
  const { write, loseFirst, reboot, ends } = await withTopics(t, {
    led: [[1, 2], 1],
    followed: [[2, 1], 1],
    both: [[2, 1], 2],
  })
  await write('led', 'followed', 'both')
  await loseFirst()
  await reboot(2)
  assert.deepEqual(ends(), [1, 1, 1])
})

test('a partition waits for a broker that has fetched records since its absence', async t => {
  const { cluster, write, loseFirst, reboot, ends } = await withTopics(t, { a: [[2, 1], 1] })
  const [first, second] = cluster.nodes
  await loseFirst()
  await cluster.finish(first.start())
  await cluster.until(() => cluster.state('a') === '2: 1,2')
  await write('a')
  first.kill()
  await reboot(2)
  assert.equal(second.broker.parts!.broker!.replicas.partitionOf('a', 0).log.logEndOffset, 0)
  assert.deepEqual(ends(), [null])
  await cluster.finish(first.start())
  await cluster.until(() => ends()[0] === 1)
})

test('a partition waits if the power failed before its log was synced', async t => {
  const { cluster, write, loseFirst, reboot, ends } = await withTopics(t, { a: [[2, 1], 1] })
  await write('a')
  cluster.nodes[1].stall('/a', '/b')
  await loseFirst()
  await reboot(2)
  assert.deepEqual(ends(), [null])
})
