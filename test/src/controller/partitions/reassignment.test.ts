import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterPartitionReassignments, listPartitionReassignments } from '#src/controller/partitions/reassignment.js'
import { placedTopic } from '../../../support/fixtures/new-topics.js'
import { TestController } from '../support.js'

function ready(...replicas: readonly number[]): TestController {
  return new TestController().addBrokers(1, 2, 3).createTopics(placedTopic('t', [replicas, replicas]))
}

type Ask = readonly [topic: string, partition: number, replicas: readonly number[] | null]

function alter(controller: TestController, asked: readonly Ask[], allowReplicationFactorChange = true) {
  const topics = asked.map(([name, partitionIndex, replicas]) => {
    return { name, partitions: [{ partitionIndex, replicas: replicas === null ? null : [...replicas] }] }
  })
  const { response } = controller.run(
    alterPartitionReassignments({ timeoutMs: 1, allowReplicationFactorChange, topics }),
  )
  const answers = response.responses!.map(({ partitions }) => [partitions[0]!.errorCode, partitions[0]!.errorMessage])
  return { answers, errorMessage: response.errorMessage }
}

test('errors are those of Kafka', () => {
  const controller = ready(1)
  const { answers } = alter(controller, [
    ['t', 0, [1]],
    ['t', 0, null],
    ['t', 1, [9]],
    ['t', 99, [1]],
    ['nope', 0, [1]],
    ['t', 0, []],
    ['t', 0, [1, 1]],
  ])
  assert.deepEqual(answers, [
    [0, null],
    [85, null],
    [39, 'The manual partition assignment includes broker 9, but no such broker is registered.'],
    [3, 'Unable to find partition t:99.'],
    [3, 'Unable to find a topic named nope.'],
    [39, 'The manual partition assignment includes an empty replica list.'],
    [39, 'The manual partition assignment includes the broker 1 more than once.'],
  ])
  assert.deepEqual(alter(controller, [['t', 0, [1, 2]]], false).answers, [
    [38, 'The replication factor is changed from 1 to 2'],
  ])
})

test('the response to an empty request has an empty message', () => {
  assert.equal(alter(ready(1), []).errorMessage, '')
  assert.equal(alter(ready(1), [['t', 0, [1]]]).errorMessage, null)
})

test('a reassignment is listed until it completes or is cancelled', () => {
  const controller = ready(1)
  const list = (topics: Parameters<typeof listPartitionReassignments>[1]['topics']) => {
    return listPartitionReassignments(controller.image, { timeoutMs: 1, topics }).topics
  }
  alter(controller, [['t', 1, [2, 3]]])
  const partition = { partitionIndex: 1, replicas: [2, 3, 1], addingReplicas: [2, 3], removingReplicas: [1] }
  const expected = [{ name: 't', partitions: [partition] }]
  assert.deepEqual(list(null), expected)
  assert.deepEqual(
    list([
      { name: 't', partitionIndexes: [0, 1, 9] },
      { name: 'nope', partitionIndexes: [0] },
    ]),
    expected,
  )
  assert.deepEqual(list([{ name: 't', partitionIndexes: [0] }]), [])
  alter(controller, [['t', 1, null]])
  assert.deepEqual(list(null), [])
  assert.deepEqual(controller.image.topics.partition('t', 1)!.replicas, [1])
})

test('cancelling without in-sync old replicas requires unclean leader election', () => {
  const controller = ready(1)
  alter(controller, [['t', 0, [2]]])
  const topicId = controller.image.topics.byName('t')!.id
  const same = { replicas: null, removingReplicas: null, addingReplicas: null, directories: null }
  const change = { ...same, leaderRecoveryState: -1, eligibleLeaderReplicas: null, lastKnownElr: null }
  const value = { partitionId: 0, topicId, isr: [2], leader: 2, ...change }
  controller.append([{ type: 'PartitionChangeRecord', version: 2, value }])
  assert.deepEqual(alter(controller, [['t', 0, null]]).answers, [
    [39, 'Unable to revert partition assignment for t:0 because it would require an unclean leader election.'],
  ])
  const config = { resourceType: 2, resourceName: 't', name: 'unclean.leader.election.enable', value: 'true' }
  controller.append([{ type: 'ConfigRecord', version: 0, value: config }])
  assert.deepEqual(alter(controller, [['t', 0, null]]).answers, [[0, null]])
  const { replicas, isr, leader } = controller.image.topics.partition('t', 0)!
  assert.deepEqual({ replicas, isr, leader }, { replicas: [1], isr: [1], leader: 1 })
})

test('repeating a reassignment changes nothing, and its new replicas stay in addingReplicas', () => {
  const controller = ready(1)
  alter(controller, [['t', 0, [2, 3]]])
  const before = controller.log.length
  assert.deepEqual(alter(controller, [['t', 0, [2, 3]]]).answers, [[0, null]])
  assert.equal(controller.log.length, before)
  alter(controller, [['t', 0, [3]]])
  const { replicas, addingReplicas, removingReplicas } = controller.image.topics.partition('t', 0)!
  assert.deepEqual([replicas, addingReplicas, removingReplicas], [[3, 1, 2], [3], [1, 2]])
})

test('a reassignment back to the original replicas completes at once', () => {
  const controller = ready(1)
  alter(controller, [['t', 0, [2]]])
  alter(controller, [['t', 0, [1]]])
  const { replicas, addingReplicas, removingReplicas, isr } = controller.image.topics.partition('t', 0)!
  assert.deepEqual([replicas, addingReplicas, removingReplicas, isr], [[1], [], [], [1]])
})

test('a partition that is named twice is reassigned twice, one after the other', () => {
  const controller = ready(1)
  const asked = [
    ['t', 0, [2]],
    ['t', 0, [3]],
  ] as const
  assert.deepEqual(alter(controller, asked).answers, [
    [0, null],
    [0, null],
  ])
  const { replicas, addingReplicas, removingReplicas } = controller.image.topics.partition('t', 0)!
  assert.deepEqual([replicas, addingReplicas, removingReplicas], [[3, 1, 2], [3], [1, 2]])
})
