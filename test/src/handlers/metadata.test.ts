import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { TopicMaker } from '#src/controller/internal-topics.js'
import { createTopics } from '#src/controller/topics/create-topics.js'
import { metadata } from '#src/handlers/metadata.js'
import { type CallOptions, call, TestCluster } from './admin-support.js'

type Request = Parameters<typeof call<typeof Metadata.request.fields, typeof Metadata.response.fields, unknown>>[3]

function begin(options: Readonly<Record<string, string>> = {}, brokers: readonly number[] = [1]) {
  const cluster = new TestCluster({ options }, brokers)
  const topicMaker = new TopicMaker({
    create: request => cluster.run(createTopics(request), { timeoutMs: request.timeoutMs, untilPublished: true }),
    image: () => cluster.image,
    config: cluster.config,
    timeoutMs: 1,
  })
  const services = {
    brokerId: 1,
    clusterId: 'cluster',
    metadata: cluster,
    config: cluster.config,
    topicMaker,
    hasJustJoined: (): boolean => false,
    quorum: { foundedMs: null },
  }
  const ask = (request: Request, callOptions?: CallOptions) => call(Metadata, metadata, services, request, callOptions)
  return { cluster, services, ask }
}

const byName = (...names: readonly string[]) => names.map(name => ({ name, topicId: ZERO_UUID }))
const byId = (...ids: readonly string[]) => ids.map(topicId => ({ name: null, topicId }))
const brief = (response: Awaited<ReturnType<ReturnType<typeof begin>['ask']>>) =>
  response.topics.map(topic => [topic.name, topic.errorCode, topic.partitions.length])

test('the whole response in the newest version', async () => {
  const { cluster, ask } = begin()
  const topicId = cluster.createTopic('t', 1)
  assert.deepEqual(await ask({ topics: byName('t') }), {
    throttleTimeMs: 0,
    brokers: [{ nodeId: 1, host: 'localhost', port: 9001, rack: null }],
    clusterId: 'cluster',
    controllerId: 1,
    topics: [
      {
        errorCode: 0,
        name: 't',
        topicId,
        isInternal: false,
        partitions: [
          {
            errorCode: 0,
            partitionIndex: 0,
            leaderId: 1,
            leaderEpoch: 0,
            replicaNodes: [1],
            isrNodes: [1],
            offlineReplicas: [],
          },
        ],
        topicAuthorizedOperations: -2147483648,
      },
    ],
    clusterAuthorizedOperations: -2147483648,
    errorCode: 0,
  })
})

test('null requests all topics; an empty list requests all in version 0 and none since then', async () => {
  const { cluster, ask } = begin()
  cluster.createTopic('a')
  cluster.createTopic('b')
  assert.equal((await ask({ topics: [] }, { apiVersion: 0 })).topics.length, 2)
  assert.equal((await ask({ topics: [] }, { apiVersion: 1 })).topics.length, 0)
  assert.equal((await ask({ topics: null }, { apiVersion: 1 })).topics.length, 2)
})

test('an unknown topic is created, and the response contains it', async () => {
  const { cluster, ask } = begin({ 'num.partitions': '2' })
  assert.deepEqual(brief(await ask({ topics: byName('new') })), [['new', 0, 2]])
  assert.equal(cluster.image.topics.byName('new')!.partitions[0]!.leader, 1)
  assert.deepEqual(cluster.asked, [{ timeoutMs: 1, untilPublished: true }])
})

test('before version 4 a topic is always created', async () => {
  assert.deepEqual(brief(await begin().ask({ topics: byName('new') }, { apiVersion: 3 })), [['new', 0, 1]])
})

test('no topic is created if the client or the broker forbids it, or in a request for all topics', async () => {
  const missing = [['nope', 3, 0]]
  assert.deepEqual(brief(await begin().ask({ topics: byName('nope'), allowAutoTopicCreation: false })), missing)
  const forbidding = begin({ 'auto.create.topics.enable': 'false' })
  assert.deepEqual(brief(await forbidding.ask({ topics: byName('nope') })), missing)
  assert.deepEqual(brief(await begin().ask({ topics: null })), [])
})

test('existing topics come first, then illegal names, then new topics', async () => {
  const { cluster, ask } = begin()
  cluster.createTopic('t')
  assert.deepEqual(brief(await ask({ topics: byName('new', 't', 'a b', 't', '') })), [
    ['t', 0, 1],
    ['', 17, 0],
    ['a b', 17, 0],
    ['new', 0, 1],
  ])
})

test('a topic that cannot be created is unknown; after a timeout it has no leader yet', async () => {
  const { cluster, services, ask } = begin()
  cluster.createTopic('x.y')
  assert.deepEqual(brief(await ask({ topics: byName('x_y') })), [['x_y', 3, 0]])
  assert.deepEqual(brief(await ask({ topics: byName('__cluster_metadata') })), [['__cluster_metadata', 3, 0]])
  for (const code of [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_CONTROLLER]) {
    const topicMaker = { autoCreate: () => new Map([['z', Promise.reject(new ApiError(code))]]) }
    const answer = await call(Metadata, metadata, { ...services, topicMaker }, { topics: byName('z') })
    assert.deepEqual(brief(answer), [['z', 5, 0]])
  }
})

test('an internal topic is created with its own options', async () => {
  const { cluster, ask } = begin({ 'offsets.topic.num.partitions': '3', 'offsets.topic.replication.factor': '1' })
  const { topics } = await ask({ topics: byName('__consumer_offsets') })
  assert.deepEqual([topics[0]!.isInternal, topics[0]!.partitions.length], [true, 3])
  assert.deepEqual(Object.fromEntries(cluster.image.configs.of(2, '__consumer_offsets')), {
    'compression.type': 'producer',
    'cleanup.policy': 'compact',
    'segment.bytes': '104857600',
  })
})

test('topics are found by id, and names are ignored if there is any id', async () => {
  const { cluster, ask } = begin()
  const id = cluster.createTopic('t')
  const unknown = 'AAAAAAAAAAAAAAAAAAAABA'
  assert.deepEqual(brief(await ask({ topics: byId(id) })), [['t', 0, 1]])
  assert.deepEqual(brief(await ask({ topics: [{ name: 'zzz', topicId: id }] })), [['t', 0, 1]])
  assert.deepEqual(brief(await ask({ topics: [...byName('nope'), ...byId(id)] })), [['t', 0, 1]])
  const { topics } = await ask({ topics: byId(id, unknown), includeTopicAuthorizedOperations: true })
  assert.deepEqual(
    topics.map(topic => [topic.name, topic.topicId, topic.errorCode, topic.topicAuthorizedOperations]),
    [
      [null, unknown, 100, -2147483648],
      ['t', id, 0, 3576],
    ],
  )
})

test('an invalid topic makes the whole request invalid', async () => {
  const { cluster, ask } = begin()
  const topicId = cluster.createTopic('t')
  const asked = (topics: Request['topics'], apiVersion: number) => ask({ topics }, { apiVersion })
  await assert.rejects(asked([{ name: 't', topicId }], 10), { code: 42 })
  await assert.rejects(asked(byId(topicId), 11), { code: 42 })
  await assert.rejects(asked([{ name: null, topicId: ZERO_UUID }], 10), { code: 42 })
  await assert.rejects(asked([{ name: null, topicId: ZERO_UUID }], 12), { code: -1 })
})

test('authorized operations are returned on request', async () => {
  const { ask } = begin()
  const flags = { includeClusterAuthorizedOperations: true, includeTopicAuthorizedOperations: true }
  const answer = await ask({ topics: byName('a b'), ...flags }, { apiVersion: 8 })
  assert.deepEqual([answer.clusterAuthorizedOperations, answer.topics[0]!.topicAuthorizedOperations], [8096, 3576])
})

/** Topic t on broker 1 (leader) and 2. */
function withTwo() {
  const world = begin({}, [1, 2])
  const { controller } = world.cluster
  const partition = {
    replicas: [1, 2],
    isr: [1, 2],
    leader: 1,
    leaderEpoch: 0,
    partitionEpoch: 0,
    leaderRecoveryState: 0,
  }
  const empty = { removingReplicas: [], addingReplicas: [], eligibleLeaderReplicas: null, lastKnownElr: null }
  const directories = [1, 2].map(id => controller.image.cluster.broker(id)!.directories[0]!)
  const topicId = 'AAAAAAAAAAAAAAAAAAAABA'
  controller.append([
    { type: 'TopicRecord', version: 0, value: { name: 't', topicId } },
    { type: 'PartitionRecord', version: 2, value: { partitionId: 0, topicId, ...partition, ...empty, directories } },
  ])
  return world
}

test('an unreachable replica is offline, and missing in version 0', async () => {
  const { cluster, ask } = withTwo()
  cluster.controller.heartbeat(2, { wantFence: true })
  const at = async (apiVersion: number) => {
    const answer = await ask({ topics: byName('t') }, { apiVersion })
    const { errorCode, replicaNodes, isrNodes, offlineReplicas } = answer.topics[0]!.partitions[0]!
    return [answer.brokers.length, errorCode, replicaNodes, isrNodes, offlineReplicas]
  }
  assert.deepEqual(await at(0), [1, 9, [1], [1], []])
  assert.deepEqual(await at(4), [1, 0, [1, 2], [1], []])
  assert.deepEqual(await at(5), [1, 0, [1, 2], [1], [2]])
})

test('if all brokers are fenced, the response contains this one', async () => {
  const { cluster, ask } = withTwo()
  const at = async (listenerName = 'PLAINTEXT') => {
    const answer = await ask({ topics: byName('t') }, { apiVersion: 13, listenerName })
    return [answer.brokers.map(({ nodeId }) => nodeId), answer.controllerId, answer.topics[0]!.partitions[0]!.leaderId]
  }
  cluster.controller.heartbeat(1, { wantFence: true })
  assert.deepEqual(await at(), [[2], 2, 2])
  cluster.controller.heartbeat(2, { wantFence: true })
  assert.deepEqual(await at(), [[1], -1, -1])
  assert.deepEqual(await at('OTHER'), [[], -1, -1])
})

test('the error for a leader without this listener depends on the version', async () => {
  const { ask } = withTwo()
  const at = async (apiVersion: number) => {
    const answer = await ask({ topics: byName('t') }, { apiVersion, listenerName: 'OTHER' })
    const { errorCode, leaderId } = answer.topics[0]!.partitions[0]!
    return [answer.brokers.length, answer.controllerId, errorCode, leaderId]
  }
  assert.deepEqual(await at(5), [0, -1, 5, -1])
  assert.deepEqual(await at(6), [0, -1, 72, -1])
})

test('a partition without a leader has an error', async () => {
  const { cluster, ask } = begin()
  cluster.createTopic('t')
  cluster.controller.heartbeat(1, { wantFence: true })
  const { topics } = await ask({ topics: byName('t') })
  const { errorCode, leaderId, leaderEpoch } = topics[0]!.partitions[0]!
  assert.deepEqual([errorCode, leaderId, leaderEpoch], [5, -1, 1])
})

test('concurrent requests for a new topic create it once', async () => {
  const { cluster, ask } = begin()
  const answers = await Promise.all([1, 2, 3].map(() => ask({ topics: byName('new') })))
  assert.deepEqual(answers.map(brief), [[['new', 0, 1]], [['new', 0, 1]], [['new', 0, 1]]])
  assert.equal(cluster.asked.length, 1)
})

test('every version can be encoded', async () => {
  const { cluster, ask } = begin()
  cluster.createTopic('t')
  for (let apiVersion = 0; apiVersion <= 13; apiVersion++) {
    assert.deepEqual(brief(await ask({ topics: byName('t') }, { apiVersion })), [['t', 0, 1]])
  }
})

test('very many illegal names are checked in one pass', async () => {
  const { ask } = begin()
  const names = Array.from({ length: 200_000 }, (_, index) => `?${index}`)
  for (const allowAutoTopicCreation of [true, false]) {
    const { topics } = await ask(
      { topics: names.map(name => ({ name, topicId: ZERO_UUID })), allowAutoTopicCreation },
      { apiVersion: 9 },
    )
    assert.equal(topics.length, names.length)
    assert.ok(topics.every(({ errorCode }) => errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION))
  }
})

/** Returns the call options of a new connection. */
const connect = (version: string, name = 'librdkafka') => ({
  connection: { clientPort: 1, software: { name, version } },
})
const FOR_PRODUCER = { topics: byName('t'), allowAutoTopicCreation: true }

async function leaderEpochFor(name: string, ask: ReturnType<typeof begin>['ask'], version = '2.8.0'): Promise<number> {
  const { topics } = await ask(FOR_PRODUCER, connect(version, name))
  return topics[0]!.partitions[0]!.leaderEpoch
}

test('librdkafka gets no leader epoch in the response that creates a topic, and gets it in the next', async () => {
  const { ask } = begin()
  assert.equal(await leaderEpochFor('librdkafka', ask), -1)
  assert.equal(await leaderEpochFor('librdkafka', ask), 0)
})

test('a broker that has just joined hides the first leader epoch only from librdkafka', async () => {
  const { cluster, services, ask } = begin()
  cluster.createTopic('t', 1)
  services.hasJustJoined = () => true
  assert.equal(await leaderEpochFor('confluent-kafka-python', ask), -1)
  assert.equal(await leaderEpochFor('apache-kafka-java', ask), 0)
})

test('only versions of librdkafka that can lower their cached epoch get none', async () => {
  const epochs = { '1.9.2': 0, '2.6.1-rdkafka-2.6.1': 0, unknown: 0, '1.3.0-librdkafka-2.10.0': -1, '3.0.0': -1 }
  for (const [version, epoch] of Object.entries(epochs)) {
    assert.equal(await leaderEpochFor('librdkafka', begin().ask, version), epoch, version)
  }
})

test('with librdkafka.epoch.reset.enable=false, librdkafka always gets the leader epoch', async () => {
  const { ask } = begin({ 'librdkafka.epoch.reset.enable': 'false' })
  assert.equal(await leaderEpochFor('librdkafka', ask), 0)
})

test('a leader epoch above 0 is never hidden', async () => {
  const { cluster, services, ask } = begin()
  cluster.createTopic('t', 1)
  cluster.controller.heartbeat(1, { wantFence: true })
  services.hasJustJoined = () => true
  assert.equal(await leaderEpochFor('librdkafka', ask), 1)
})

test('with several brokers, only librdkafka 2.1 to 2.7 gets an error in the response that creates a topic', async () => {
  const { NONE, UNKNOWN_TOPIC_OR_PARTITION: UNKNOWN } = ErrorCode
  const errors = { '2.0.2': NONE, '2.1.0': UNKNOWN, '2.7.0': UNKNOWN, '2.8.0': NONE, '2.16.1': NONE, unknown: NONE }
  for (const [version, errorCode] of Object.entries(errors)) {
    const { ask } = begin({}, [1, 2])
    assert.equal((await ask(FOR_PRODUCER, connect(version))).topics[0]!.errorCode, errorCode, version)
    assert.equal((await ask(FOR_PRODUCER, connect(version))).topics[0]!.errorCode, NONE, version)
  }
})

test('with one broker, librdkafka 2.6 gets a new topic at once', async () => {
  assert.deepEqual(brief(await begin().ask(FOR_PRODUCER, connect('2.6.1'))), [['t', 0, 1]])
})

test('only librdkafka 2.4 to 2.9 gets no topic id in the response that creates a topic', async () => {
  const hasId = { '2.3.0': true, '2.4.0': false, '2.9.0': false, '2.10.0': true, '3.5.0': true }
  for (const [version, expected] of Object.entries(hasId)) {
    const { topics } = await begin().ask(FOR_PRODUCER, connect(version))
    assert.equal(topics[0]!.topicId !== ZERO_UUID, expected, version)
  }
})

function justJoined() {
  const { cluster, services, ask } = begin()
  services.hasJustJoined = () => true
  const idFor = async (request: Request, options: CallOptions) => (await ask(request, options)).topics[0]?.topicId
  return { topicId: cluster.createTopic('t', 1), services, idFor }
}

test('a broker that has just joined hides topic ids once for each connection of librdkafka 2.6', async () => {
  const { topicId, services, idFor } = justJoined()
  const options = connect('2.6.1')
  await idFor({ topics: [], allowAutoTopicCreation: true }, options)
  assert.equal(await idFor(FOR_PRODUCER, options), ZERO_UUID)
  assert.equal(await idFor(FOR_PRODUCER, options), topicId)
  assert.equal(await idFor(FOR_PRODUCER, connect('2.6.1')), ZERO_UUID)

  services.hasJustJoined = () => false
  assert.equal(await idFor(FOR_PRODUCER, connect('2.6.1')), topicId)
})

test('a request that cannot create topics always gets their ids', async () => {
  const { topicId, idFor } = justJoined()
  assert.equal(await idFor({ topics: byName('t'), allowAutoTopicCreation: false }, connect('2.6.1')), topicId)
  assert.equal(await idFor({ topics: byId(topicId), allowAutoTopicCreation: true }, connect('2.6.1')), topicId)
})

test('with librdkafka.epoch.reset.enable=false, librdkafka 2.6 gets a new topic with its id', async () => {
  const { cluster, ask } = begin({ 'librdkafka.epoch.reset.enable': 'false' }, [1, 2])
  const { topics } = await ask(FOR_PRODUCER, connect('2.6.1'))
  assert.equal(topics[0]!.topicId, cluster.image.topics.byName('t')!.id)
})
