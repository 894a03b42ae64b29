import { createTopics, newTopic } from './requests.js'
import { ask, type Step, untilLed } from './step.js'

const TOPIC = 'repeated'
const GROUP = 'repeated'

/** Requests that name the same partition, group, member or feature twice. */
export function repeatedSteps(): Step[] {
  const partition = { partitionIndex: 0 }
  const epoch = { partition: 0, leaderEpoch: 0 }
  const twice = <Item>(item: Item): Item[] => [item, item]
  const offsets = [1, 2].map(committedOffset => ({ ...partition, committedOffset }))
  const reassigned = { ...partition, replicas: [1] }
  return [
    createTopics([newTopic(TOPIC, 2)]),
    ...untilLed(TOPIC, 2),
    ask('OffsetForLeaderEpoch', 4, { topics: twice({ topic: TOPIC, partitions: twice(epoch) }) }),
    ask('FindCoordinator', 6, { keyType: 0, coordinatorKeys: twice(GROUP) }),
    ask('OffsetCommit', 8, { groupId: GROUP, memberId: '', topics: twice({ name: TOPIC, partitions: offsets }) }),
    ask('OffsetFetch', 8, { groups: [{ groupId: GROUP, topics: null }] }),
    ask('OffsetDelete', 0, { groupId: GROUP, topics: [{ name: TOPIC, partitions: twice(partition) }] }),
    ask('LeaveGroup', 5, { groupId: GROUP, members: twice({ memberId: 'nobody' }) }),
    ask('DeleteGroups', 3, { groupsNames: twice(GROUP) }),
    ask('ElectLeaders', 2, {
      electionType: 0,
      timeoutMs: 10_000,
      topicPartitions: twice({ topic: TOPIC, partitions: twice(0) }),
    }),
    ask('AlterPartitionReassignments', 1, {
      timeoutMs: 10_000,
      topics: [{ name: TOPIC, partitions: twice(reassigned) }],
    }),
    ask('ListPartitionReassignments', 0, { timeoutMs: 10_000, topics: [{ name: TOPIC, partitionIndexes: twice(0) }] }),
    ask('DescribeTopicPartitions', 0, { topics: twice({ name: TOPIC }) }),
    ask('UpdateFeatures', 1, { timeoutMs: 10_000, featureUpdates: twice({ feature: 'no.such', maxVersionLevel: 1 }) }),
  ]
}
