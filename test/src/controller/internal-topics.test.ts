import assert from 'node:assert/strict'
import { test } from 'node:test'
import { internalTopic, TopicMaker } from '#src/controller/internal-topics.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { anonymousSession } from '#src/security/session.js'
import { directoryOf, nodeConfig, TestController } from './support.js'

const client = { session: anonymousSession('127.0.0.1'), clientId: 'test', correlationId: 1 }

function begin(options: Readonly<Record<string, string>> = {}, controllerOptions = options, brokers = [1]) {
  const controller = new TestController({ options: controllerOptions }).addBrokers(...brokers)
  const config = nodeConfig(options)
  const world = { controller, asked: 0, release: null as (() => void) | null, waits: false }
  const maker = new TopicMaker({
    create: async request => {
      world.asked++
      if (world.waits) await new Promise<void>(resolve => (world.release = resolve))
      return controller.run(createTopics(request)).response
    },
    image: () => controller.image,
    config: () => config,
    timeoutMs: 1000,
  })
  return { ...world, world, maker }
}

/** The requests of Apache Kafka 4.4. */
const internal: readonly (readonly [string, number, number, Readonly<Record<string, string>>])[] = [
  [
    '__consumer_offsets',
    50,
    3,
    { 'compression.type': 'producer', 'cleanup.policy': 'compact', 'segment.bytes': '104857600' },
  ],
  [
    '__transaction_state',
    50,
    3,
    {
      'unclean.leader.election.enable': 'false',
      'compression.type': 'uncompressed',
      'cleanup.policy': 'compact',
      'min.insync.replicas': '2',
      'segment.bytes': '104857600',
    },
  ],
  [
    '__share_group_state',
    50,
    3,
    {
      'cleanup.policy': 'delete',
      'compression.type': 'producer',
      'retention.ms': '-1',
      'min.insync.replicas': '2',
      'segment.bytes': '104857600',
    },
  ],
]

for (const [name, numPartitions, replicationFactor, configs] of internal) {
  test(`${name} is created with its own options`, () => {
    const topic = internalTopic(name, nodeConfig(), 3)
    assert.deepEqual([topic.numPartitions, topic.replicationFactor], [numPartitions, replicationFactor])
    assert.deepEqual(Object.fromEntries(topic.configs.map(entry => [entry.name, entry.value])), configs)
  })
}

test('no other topic is internal', () => {
  assert.throws(() => internalTopic('t', nodeConfig(), 3), /not an internal topic/)
})

test('concurrent requests for an internal topic create it once', async () => {
  const { world, maker, controller } = begin({ 'offsets.topic.replication.factor': '1' })
  world.waits = true
  const first = maker.ensureInternalTopic('__consumer_offsets')
  const second = maker.ensureInternalTopic('__consumer_offsets')
  world.release!()
  await Promise.all([first, second])
  await maker.ensureInternalTopic('__consumer_offsets')
  assert.deepEqual([world.asked, controller.image.topics.partitionCount], [1, 50])
})

test('after a failure, the next call tries to create the topic again', async () => {
  const { world, maker } = begin({ 'offsets.topic.replication.factor': '3' })
  for (let i = 0; i < 2; i++) await assert.rejects(maker.ensureInternalTopic('__consumer_offsets'), { code: 38 })
  assert.equal(world.asked, 2)
})

test('topics for clients are created with one request, and each succeeds or fails alone', async () => {
  const { world, maker, controller } = begin({ 'offsets.topic.replication.factor': '1' })
  const made = maker.autoCreate(['a', 'a b', '__consumer_offsets'], client)
  await made.get('a')
  await assert.rejects(made.get('a b')!, { code: 17 })
  await made.get('__consumer_offsets')
  assert.deepEqual([world.asked, controller.image.topics.sortedNames()], [1, ['__consumer_offsets', 'a']])
})

test('an auto-created topic has the partitions and replicas of the broker that creates it', async () => {
  const broker = { 'num.partitions': '4', 'default.replication.factor': '3' }
  const { maker, controller } = begin(broker, {}, [1, 2, 3])
  await maker.autoCreate(['t'], client).get('t')
  const { partitions } = controller.image.topics.byName('t')!
  assert.deepEqual(
    partitions.map(({ replicas }) => replicas.length),
    [3, 3, 3, 3],
  )
})

test('an auto-created topic has the defaults of the controller where the broker sets none', async () => {
  const { maker, controller } = begin({}, { 'num.partitions': '2', 'default.replication.factor': '3' }, [1, 2, 3])
  await maker.autoCreate(['t'], client).get('t')
  const { partitions } = controller.image.topics.byName('t')!
  assert.deepEqual(
    partitions.map(({ replicas }) => replicas.length),
    [3, 3],
  )
})

test('an internal topic with two replicas needs only one in sync, unless its own option is set', () => {
  const minIsrWith = (options: Readonly<Record<string, string>>) =>
    internalTopic('__transaction_state', nodeConfig(options), 3).configs.find(one => one.name === 'min.insync.replicas')
  const pair = { 'transaction.state.log.replication.factor': '2' }
  assert.equal(minIsrWith(pair), undefined)
  assert.equal(minIsrWith({ ...pair, 'transaction.state.log.min.isr': '2' })?.value, '2')
})

test('a low default.replication.factor does not keep the offsets topic from growing', async () => {
  const single = { 'default.replication.factor': '1' }
  const { maker, controller } = begin(single, single, [1])
  await maker.ensureInternalTopic('__consumer_offsets')
  controller.addBrokers(2, 3)
  assert.deepEqual(controller.image.topics.partition('__consumer_offsets', 0)!.replicas, [1, 2, 3])
})

test("a broker asks Kafka's controller for three replicas, because its default is one", async () => {
  const { maker, controller } = begin({}, {}, [1])
  const value = { controllerId: 9, incarnationId: directoryOf(9), zkMigrationReady: false, endPoints: [], features: [] }
  controller.append([{ type: 'RegisterControllerRecord', version: 0, value }])
  await assert.rejects(maker.ensureInternalTopic('__consumer_offsets'), { code: 38 })
})
