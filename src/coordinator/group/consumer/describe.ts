import { ErrorCode } from '#protocol/errors.js'
import { hashSetOrder, javaHash } from '../../../base/java-order.js'
import { NO_ASSIGNMENT } from '../assignors/assignor.js'
import { requireGroupOf } from '../group-table.js'
import type { GroupTurn } from '../group-turn.js'
import { withTopicNames } from '../heartbeats.js'
import { mergePartitions } from './member.js'
import { chooseAssignor } from './target.js'

const MemberType = { CLASSIC: 0, CONSUMER: 1 } as const

/** Describes one group for a ConsumerGroupDescribe response. Throws ApiError if it is not a consumer group. */
export function describeConsumerGroup(turn: GroupTurn, groupId: string) {
  const group = requireGroupOf(turn, 'consumer', groupId)
  const { topics } = turn.cluster
  return {
    errorCode: ErrorCode.NONE as ErrorCode,
    errorMessage: null as string | null,
    groupId,
    groupState: group.state as string,
    groupEpoch: group.epoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: chooseAssignor(turn.cluster, group) as string,
    members: group.orderedMembers().map(({ memberId, metadata, current }) => ({
      memberId,
      instanceId: metadata.instanceId,
      rackId: metadata.rackId,
      memberEpoch: current.epoch,
      clientId: metadata.clientId,
      clientHost: metadata.clientHost,
      subscribedTopicNames: hashSetOrder([...metadata.topicNames], javaHash),
      subscribedTopicRegex: metadata.regex,
      assignment: { topicPartitions: withTopicNames(mergePartitions(current.assigned, current.revoking), topics) },
      targetAssignment: { topicPartitions: withTopicNames(group.targets.get(memberId) ?? NO_ASSIGNMENT, topics) },
      memberType: metadata.classic === null ? MemberType.CONSUMER : MemberType.CLASSIC,
    })),
  }
}

export type DescribedConsumerGroup = ReturnType<typeof describeConsumerGroup>
