/** ShareGroupDescribe within one shard. */
import { ErrorCode } from '#protocol/errors.js'
import type { ShareGroupDescribeResponse } from '#protocol/messages/share-group-describe.js'
import { hashSetOrder, javaHash, timelineMapOrder } from '../../../base/java-order.js'
import type { GroupTurn } from '../group-turn.js'
import { requireShareGroup } from './group.js'

export type DescribedShareGroup = ShareGroupDescribeResponse['groups'][number]

export function describeShareGroup(turn: GroupTurn, groupId: string): DescribedShareGroup {
  const group = requireShareGroup(turn, groupId)
  const members = timelineMapOrder(
    [...group.members.values()],
    ({ memberId }) => javaHash(memberId),
    // Add 1, because Kafka's hash table reserves room for a new entry even when it only updates a member.
    group.memberCountMax + 1,
  )
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: 'simple',
    members: members.map(({ memberId, rackId, epoch, clientId, clientHost, topicNames, assigned }) => {
      const topicPartitions = [...assigned].flatMap(([topicId, partitions]) => {
        const topic = turn.cluster.topics.byId(topicId)
        return topic === undefined ? [] : [{ topicId, topicName: topic.name, partitions: [...partitions] }]
      })
      const subscribedTopicNames = hashSetOrder([...topicNames], javaHash)
      return {
        memberId,
        rackId,
        memberEpoch: epoch,
        clientId,
        clientHost,
        subscribedTopicNames,
        assignment: { topicPartitions },
      }
    }),
  }
}

export function undescribedShareGroup(
  groupId: string,
  errorCode: ErrorCode,
  errorMessage: string | null = null,
): DescribedShareGroup {
  return {
    errorCode,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  }
}
