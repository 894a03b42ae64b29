import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterReplicaLogDirs } from '#protocol/messages/alter-replica-log-dirs.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { DIRECTORY_HEALTH_TAG } from '#protocol/ottla/log-dir-tags.js'
import { HandOver, type HandOverParts } from '#src/health/hand-over.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { reportDisks } from '#src/services/metrics/disk-metrics.js'
import { diskFindings } from '#src/tools/doctor/disks.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { StallingCluster } from './stalling-cluster.js'

const { NONE, NOT_LEADER_OR_FOLLOWER } = ErrorCode
const ONE_DISK = { 'log.dirs': '/a', 'metadata.log.dir': '/a' }

for (const mode of ['queued', 'adaptive']) {
  test(`${mode}: a stalled directory leaves leaderships and ISRs, and rejoins the ISRs`, async t => {
    const cluster = await StallingCluster.start(t, { 'log.dir.io.mode': mode })
    const [one] = cluster.nodes
    for (const [name, replicas] of Object.entries({ led: [1, 2, 3], healthy: [1, 2, 3], followed: [2, 1, 3] })) {
      await cluster.createTopic(name, [replicas])
    }
    assert.deepEqual([one.pathOf('led'), one.pathOf('healthy'), one.pathOf('followed')], ['/a', '/b', '/a'])
    assert.equal(await cluster.produce(2, 'followed'), NONE)
    const { epoch } = one.broker.parts!.quorum.leaderPlace
    await cluster.clock.advance(1000)
    one.stall('/a')
    const start = cluster.clock.now()
    assert.equal(await cluster.produce(1, 'healthy', 0, 100), NONE)
    assert.equal(await cluster.produce(1, 'led', 0, 7500), NOT_LEADER_OR_FOLLOWER)
    assert.deepEqual([await cluster.produce(2, 'led'), await cluster.produce(2, 'followed')], [NONE, NONE])
    assert.ok(cluster.clock.now() - start < 7500)
    const states = () => ['led', 'healthy', 'followed'].map(topic => cluster.state(topic)).join(' | ')
    await cluster.clock.advance(12_000)
    assert.deepEqual([states(), cluster.isFenced(1)], ['2: 2,3 | 1: 1,2,3 | 2: 2,3', false])
    const { fetchers } = one.broker.parts!.broker!.replicas.cluster!
    assert.deepEqual([...fetchers.fetchers()], [], 'a Kafka leader would add a replica that fetches to the ISR')
    one.recover()
    await cluster.until(() => states() === '2: 1,2,3 | 1: 1,2,3 | 2: 1,2,3', 3000)
    assert.deepEqual([cluster.partition('led').leaderEpoch, one.broker.parts!.quorum.leaderPlace.epoch], [1, epoch])
  })
}

test('new replicas avoid a stalled directory, and doctor and the metrics show it', async t => {
  const cluster = await StallingCluster.start(t)
  const [one] = cluster.nodes
  await cluster.createTopic('old', [[1, 2, 3]])
  one.stall('/a')
  await cluster.until(() => cluster.state('old') === '2: 2,3')
  await cluster.createTopic('new', new Array(3).fill([1, 2, 3]))
  assert.deepEqual([one.pathOf('new', 0), one.pathOf('new', 1), one.pathOf('new', 2)], ['/b', '/b', '/b'])
  const findings = async (tags: object) => [
    ...diskFindings(1, await cluster.ask(1, [DescribeLogDirs, 4], { topics: [], ...tags })),
  ]
  const [stalled, ...others] = await findings(DIRECTORY_HEALTH_TAG.request)
  assert.match(stalled!.problem, /node 1 with the log directory \/a is stalled.* handed over 1 replica\./)
  assert.deepEqual([stalled!.id, others, await findings({})], ['disk-stalled', [], []])
  const series = new Map<string, number>()
  reportDisks(one.broker.parts!, (name, value, ...labels) => series.set([name, ...labels].join(' '), value))
  const seen = (name: string) => series.get(`ottla_log_directory_${name}`)
  assert.deepEqual(['state /a', 'state /b', 'stalls_total /a', 'handed_over_replicas /a'].map(seen), [2, 0, 1, 1])
  assert.ok(seen('io_seconds_bucket /b probe +Inf')! > 0)
  one.recover()
  await cluster.clock.advance(2000)
  assert.equal((await findings(DIRECTORY_HEALTH_TAG.request))[0]!.id, 'disk-slow')
})

test('if all disks stall at once, each partition keeps a leader, and the ISR is whole again afterwards', async t => {
  const cluster = await StallingCluster.start(t, { 'log.dirs': '/a' })
  await cluster.createTopic('shared', [[1, 2, 3]], { 'unclean.leader.election.enable': 'true' })
  for (const node of cluster.nodes) node.stall('/a')
  const end = cluster.clock.now() + 15_000
  await cluster.until(() => cluster.partition('shared').leader === -1 || cluster.clock.now() > end)
  const { leader } = cluster.partition('shared')
  assert.deepEqual([leader > 0, cluster.isFenced(leader)], [true, false])
  for (const node of cluster.nodes) node.recover()
  await cluster.until(() => cluster.partition('shared').isr.length > 1, 3000)
  await cluster.until(() => cluster.partition('shared').isr.length === 3)
})

test('a replica that was handed over leads again at once if the other one fails', async t => {
  const cluster = await StallingCluster.start(t)
  const [one, two] = cluster.nodes
  await cluster.createTopic('pair', [[1, 2]])
  one.stall('/a')
  await cluster.until(() => cluster.state('pair') === '2: 2')
  two.kill()
  await cluster.until(() => cluster.isFenced(2))
  await cluster.until(() => cluster.state('pair') === '1: 1', 1000)
})

test('a follower stays if the ISR would become too small, and everything stays if the option is 0', async t => {
  for (const [replicas, timeoutMs] of [
    [[2, 1], '2000'],
    [[1, 2, 3], '0'],
  ] as const) {
    const cluster = await StallingCluster.start(t, { 'log.dir.stall.timeout.ms': timeoutMs })
    await cluster.createTopic('kept', [[...replicas]])
    const before = cluster.partition('kept')
    cluster.nodes[0].stall('/a')
    await cluster.clock.advance(5000)
    assert.deepEqual([cluster.nodes[0].broker.parts!.watches.isAnyStalled, cluster.partition('kept')], [true, before])
  }
})

test('after a crash the replicas return, also one whose folder was never created', async t => {
  const cluster = await StallingCluster.start(t, { 'log.dirs': '/a' })
  const [one] = cluster.nodes
  await cluster.createTopic('old', [[1, 2, 3]])
  one.stall('/a')
  await cluster.createTopic('new', [[1, 2, 3]])
  await cluster.until(() => cluster.state('old') === '2: 2,3' && cluster.state('new') === '2: 2,3')
  one.kill()
  await cluster.finish(one.start())
  await cluster.until(() => cluster.state('old') === '2: 1,2,3' && cluster.state('new') === '2: 1,2,3', 3000)
  assert.ok(!cluster.partition('new').directories.includes(DirectoryId.LOST))
})

test('a move to a stalled directory or from it completes after the stall', async t => {
  for (const stalled of ['/a', '/b']) {
    const cluster = await StallingCluster.start(t)
    const [one] = cluster.nodes
    await cluster.createTopic('moving', [[1, 2, 3]])
    await cluster.produce(1, 'moving')
    one.stall(stalled)
    await cluster.clock.advance(4000)
    const dirs = [{ path: '/b', topics: [{ name: 'moving', partitions: [0] }] }]
    one.connect().send(AlterReplicaLogDirs, 2, { dirs })
    await cluster.clock.advance(1000)
    one.recover()
    await cluster.until(() => one.pathOf('moving') === '/b' && cluster.state('moving') === '1: 1,2,3', 10_000)
    const { directoryId } = one.broker.parts!.directories.data[1]!.metaProperties!
    assert.equal(cluster.partition('moving').directories[0], directoryId)
  }
})

test('with one disk for everything, each node hands over in time, is fenced after a session, and returns', async t => {
  const cluster = await StallingCluster.start(t, ONE_DISK)
  // The first is the active controller. Node 3 is the witness of this test, so it stalls only in that role.
  for (const id of new Set([cluster.nodes[0].broker.activeControllerId, 1, 2])) {
    const node = cluster.nodes[id - 1]!
    const others = [1, 2, 3].filter(other => other !== id)
    const topic = `led-by-${id}`
    await cluster.createTopic(topic, [[id, ...others]])
    node.stall('/a')
    const start = cluster.clock.now()
    assert.equal(await cluster.produce(id, topic, 0, 8000), NOT_LEADER_OR_FOLLOWER)
    const { topics } = await cluster.ask(id, [Metadata, 9], { topics: [{ name: topic }] })
    assert.equal(topics[0]!.partitions[0]!.leaderId, others[0])
    assert.equal(await cluster.produce(others[0]!, topic), NONE)
    assert.ok(cluster.clock.now() - start < 8000)
    await cluster.until(() => cluster.isFenced(id), 6000)
    assert.ok(cluster.clock.now() - start > 10_000)
    node.recover()
    await cluster.until(() => !cluster.isFenced(id) && cluster.state(topic) === `${others[0]}: 1,2,3`, 10_000)
  }
})

test('a broker with the only replica of a partition keeps its session, and stops although its disk stalls', async t => {
  const cluster = await StallingCluster.start(t, ONE_DISK)
  const [one] = cluster.nodes
  await cluster.createTopic('single', [[1]])
  await cluster.produce(1, 'single')
  one.stall('/a')
  await cluster.clock.advance(15_000)
  assert.deepEqual([cluster.state('single'), cluster.isFenced(1)], ['1: 1', false])
  await cluster.finish(one.broker.stop(), 5000)
  assert.ok(one.logger.lines.some(({ message }) => message.includes('without closing a stalled log directory')))
})

test('a broker whose metadata stands still stops leading what it gave up, and sends clients to others', async t => {
  const cluster = await StallingCluster.start(t)
  const id = cluster.nodes[0].broker.activeControllerId === 1 ? 2 : 1
  const node = cluster.nodes[id - 1]!
  await cluster.createTopic('led', [[id, 3 - id, 3]])
  const { replicas } = node.broker.parts!.broker!
  const apply = replicas.onMetadata.bind(replicas)
  let resume = (): void => {}
  const resumed = new Promise<void>(resolve => (resume = resolve))
  replicas.onMetadata = (delta, image) => resumed.then(() => apply(delta, image))
  node.stall('/a')
  assert.equal(await cluster.produce(id, 'led', 0, 9000), NOT_LEADER_OR_FOLLOWER)
  const client = node.connect()
  client.send(Metadata, 9, { topics: null })
  await cluster.until(() => client.transport.isEnded || client.transport.isDestroyed, 100)
  assert.equal(client.receiveFrame(), null)
  resume()
  node.recover()
  await cluster.until(() => cluster.state('led') === `${3 - id}: 1,2,3`, 10_000)
  assert.equal((await cluster.ask(id, [Metadata, 9], { topics: null })).topics.length, 1)
})

test('a damaged replica is released although the controller had it marked before the hand-over', async () => {
  const clock = new VirtualClock()
  const partition = { topic: { id: 't' }, index: 0, leader: null, config: { minInsyncReplicas: 1 } } as Partition
  const directories = [DirectoryId.LOST, 'd']
  const image = { replicas: [1, 2], directories, leader: 2, isr: [2], elr: [], lastKnownElr: [], partitionEpoch: 5 }
  const assign = (directory: string) => (_: Partition, done: (isAccepted: boolean) => void) => {
    if (directories[0] !== directory) image.partitionEpoch++
    directories[0] = directory
    done(true)
  }
  const handOver = new HandOver({
    nodeId: 1,
    clock,
    logger: keepingLogger(),
    servingStates: { cannotServe: false, update() {}, of: () => 'in' },
    image: () => ({
      features: { metadataVersion: 30 },
      topics: { partitionById: () => image },
      cluster: { brokers: new Map() },
    }),
    repairs: { damaged: () => [partition], isDamaged: () => true, isOut: () => true },
    actions: { mark: assign(DirectoryId.LOST), unmark: assign('d') },
  } as unknown as HandOverParts)
  handOver.checkSoon()
  await clock.advance(900)
  assert.deepEqual([handOver.isAway(partition), handOver.isReleased(partition)], [true, false])
  await clock.advance(1000)
  assert.deepEqual([handOver.isReleased(partition), image.partitionEpoch], [true, 7])
  handOver.close()
})
