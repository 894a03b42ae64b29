/** The requests of one consumer group. Member ids are chosen here, so both brokers compute the same assignments. */

import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { prefixedBytes } from '#src/coordinator/record-codec.js'
import { configureGroup } from '../requests.js'
import { ask, retryUntil, type Step, untilLed } from '../step.js'

/** Six partitions. Kafka's order of several topics depends on their ids, which differ between the brokers. */
export const TOPIC = 'consumed'
export const ALL = [0, 1, 2, 3, 4, 5]

export const owning = (partitions: readonly number[]) => ({ topicPartitions: [{ topicId: `$${TOPIC}`, partitions }] })

export function createTopic(name: string, numPartitions: number): Step[] {
  const request = { topics: [{ name, numPartitions, replicationFactor: 1 }], timeoutMs: 10_000 }
  return [
    ask('CreateTopics', 7, request, { save: { [name]: '/topics/0/topicId' }, ignore: ['configs'] }),
    ...untilLed(name),
  ]
}

export function subscription(partitions: number[] = [], version = 3, name = 'range') {
  const value = { topics: [TOPIC], ownedPartitions: [{ topic: TOPIC, partitions }], rackId: 'r' }
  const hex = prefixedBytes(ConsumerProtocolSubscription, Math.min(version, 3), version, value).toString('hex')
  return { protocols: [{ name, metadata: { hex } }] }
}

export function assignment(partitions: number[], userData: Buffer | null = null) {
  const value = { assignedPartitions: [{ topic: TOPIC, partitions }], userData }
  return { hex: prefixedBytes(ConsumerProtocolAssignment, 3, 3, value).toString('hex') }
}

export function group(groupId: string) {
  // Kafka lists these in the order of hash tables whose size depends on the version of Java.
  const sort = ['partitions', 'topicPartitions']
  const beat = (memberId: string, memberEpoch: number | string, more: object = {}, step: Step = {}) =>
    ask('ConsumerGroupHeartbeat', 1, { groupId, memberId, memberEpoch, ...more }, { sort, ...step })
  const full = (memberId: string, epoch: number | string, more: object = {}, step: Step = {}) =>
    beat(
      memberId,
      epoch,
      { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [TOPIC], topicPartitions: [], ...more },
      step,
    )
  const describe = (step: Step = {}) => ask('ConsumerGroupDescribe', 1, { groupIds: [groupId] }, { sort, ...step })
  const configure = (name: string, value: string) => configureGroup(groupId, [{ name, value }])
  return {
    groupId,
    beat,
    full,
    describe,
    configure,
    /** Waits for the coordinator. Without an assignment interval, responses do not depend on timing. */
    prepare: () => [
      ...configure('consumer.assignment.interval.ms', '0'),
      describe(retryUntil('/groups/0/errorCode', 69)),
    ],
    join: (memberId: string, more: object = {}, step: Step = {}) => full(memberId, 0, more, step),
    commit: (memberId: string, generationIdOrMemberEpoch: number | string, indexes: readonly number[], version = 9) => {
      const partitions = indexes.map(partitionIndex => ({ partitionIndex, committedOffset: 7 }))
      const topics = [{ name: TOPIC, topicId: `$${TOPIC}`, partitions }]
      return ask('OffsetCommit', version, { groupId, memberId, generationIdOrMemberEpoch, topics })
    },
    fetch: (memberId: string | null, memberEpoch: number) =>
      ask('OffsetFetch', 9, {
        groups: [{ groupId, memberId, memberEpoch, topics: [{ name: TOPIC, partitionIndexes: [0] }] }],
      }),
    classicJoin: (memberId: string, more: object = {}, step: Step = {}) => {
      const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 }
      return ask(
        'JoinGroup',
        9,
        { groupId, memberId, protocolType: 'consumer', ...timeouts, ...subscription(), ...more },
        step,
      )
    },
    classicSync: (memberId: string, generationId: number | string, more: object = {}) =>
      ask('SyncGroup', 'protocolType' in more ? 5 : 4, { groupId, memberId, generationId, ...more }),
    classicBeat: (memberId: string, generationId: number | string, more: object = {}) =>
      ask('Heartbeat', 4, { groupId, memberId, generationId, ...more }),
    classicLeave: (...members: object[]) => ask('LeaveGroup', 5, { groupId, members }),
    classicDescribe: () => ask('DescribeGroups', 6, { groups: [groupId] }, { sort: ['members'] }),
    delete: () => ask('DeleteGroups', 2, { groupsNames: [groupId] }),
  }
}
