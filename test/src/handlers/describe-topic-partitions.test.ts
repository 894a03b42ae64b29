import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DescribeTopicPartitions } from '#protocol/messages/describe-topic-partitions.js'
import { describeTopicPartitions } from '#src/handlers/describe-topic-partitions.js'
import { call, TestCluster } from './admin-support.js'

interface Ask {
  readonly names?: readonly string[]
  readonly limit?: number
  readonly cursor?: readonly [string, number]
}

function begin(options: Readonly<Record<string, string>> = {}) {
  const cluster = new TestCluster({ options })
  cluster.createTopic('b', 2)
  cluster.createTopic('a', 2)
  cluster.createTopic('c', 1)
  const services = { metadata: cluster, config: cluster.config }
  const ask = async ({ names = [], limit = 100, cursor }: Ask) => {
    const response = await call(DescribeTopicPartitions, describeTopicPartitions, services, {
      topics: names.map(name => ({ name })),
      responsePartitionLimit: limit,
      cursor: cursor === undefined ? null : { topicName: cursor[0], partitionIndex: cursor[1] },
    })
    const topics = response.topics.map(({ name, errorCode, partitions }) => {
      const indexes = `[${partitions.map(partition => partition.partitionIndex)}]`
      return errorCode === 0 ? `${name} ${indexes}` : `${name} ${indexes} ${errorName(errorCode)}`
    })
    const { nextCursor } = response
    return { topics, next: nextCursor === null ? null : [nextCursor.topicName, nextCursor.partitionIndex] }
  }
  return { cluster, services, ask }
}

/** Requests and the responses of Apache Kafka 4.4. */
const cases: readonly (readonly [string, Ask, readonly string[], readonly unknown[] | null])[] = [
  [
    'topics in the order of their names, with what is not there',
    { names: ['c', 'nope', 'a b', 'a', 'a'] },
    ['a [0,1]', 'a b [] INVALID_TOPIC_EXCEPTION', 'c [0]', 'nope [] UNKNOWN_TOPIC_OR_PARTITION'],
    null,
  ],
  ['all of them', {}, ['a [0,1]', 'b [0,1]', 'c [0]'], null],
  ['a page that ends within a topic', { limit: 3 }, ['a [0,1]', 'b [0]'], ['b', 1]],
  ['a page that ends with a topic', { limit: 2 }, ['a [0,1]'], ['b', 0]],
  ['the last page', { limit: 3, cursor: ['b', 1] }, ['b [1]', 'c [0]'], null],
  ['a page of named topics', { names: ['c', 'b'], limit: 1, cursor: ['b', 1] }, ['b [1]'], ['c', 0]],
  ['a limit below one is one', { names: ['a'], limit: -1 }, ['a [0]'], ['a', 1]],
  ['a cursor past the partitions', { names: ['a'], cursor: ['a', 7] }, ['a []'], null],
  ['a cursor past all topics', { cursor: ['zz', 0] }, [], null],
  ['a cursor at an unknown topic', { cursor: ['bb', 5] }, ['c [0]'], null],
  [
    'a cursor at a topic that is gone but named',
    { names: ['c', 'bb'], cursor: ['bb', 0] },
    ['bb [] UNKNOWN_TOPIC_OR_PARTITION', 'c [0]'],
    null,
  ],
]

for (const [what, request, topics, next] of cases) {
  test(what, async () => {
    assert.deepEqual(await begin().ask(request), { topics, next })
  })
}

test('an invalid cursor makes the whole request invalid', async () => {
  const { ask } = begin()
  await assert.rejects(ask({ names: ['a'], cursor: ['b', 0] }), { code: 42 })
  await assert.rejects(ask({ names: ['a'], cursor: ['a', -1] }), { code: 42 })
})

test('max.request.partition.size.limit limits a page', async () => {
  const { ask } = begin({ 'max.request.partition.size.limit': '1' })
  assert.deepEqual(await ask({}), { topics: ['a [0]'], next: ['a', 1] })
})

test('a partition has leader, replicas, ISR and ELR', async () => {
  const { cluster, services } = begin()
  cluster.controller.heartbeat(1, { wantFence: true })
  const topics = [{ name: 'c' }]
  const response = await call(DescribeTopicPartitions, describeTopicPartitions, services, { topics })
  assert.deepEqual(response.topics[0], {
    errorCode: 0,
    name: 'c',
    topicId: cluster.image.topics.byName('c')!.id,
    isInternal: false,
    partitions: [
      {
        errorCode: 0,
        partitionIndex: 0,
        leaderId: -1,
        leaderEpoch: 1,
        replicaNodes: [1],
        isrNodes: [],
        eligibleLeaderReplicas: [1],
        lastKnownElr: [1],
        offlineReplicas: [1],
      },
    ],
    topicAuthorizedOperations: 3576,
  })
})
