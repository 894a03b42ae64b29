/** ShareGroupDescribe within one shard. */

import { ErrorCode } from '#protocol/errors.js'
import type { ShareGroupDescribeResponse } from '#protocol/messages/share-group-describe.js'
import { hashSetOrder, javaHash, timelineMapOrder } from '../../../base/java-order.js'
import { requireGroupOf } from '../group-table.js'
import type { GroupTurn } from '../group-turn.js'
import { withTopicNames } from '../heartbeats.js'

export type DescribedShareGroup = ShareGroupDescribeResponse['groups'][number]

export function describeShareGroup(turn: GroupTurn, groupId: string): DescribedShareGroup {
  const group = requireGroupOf(turn, 'share', groupId)
  const members = timelineMapOrder(
    [...group.members.values()],
    ({ memberId }) => javaHash(memberId),
    // List the members in the order of Kafka's hash table. That table is sized for one more than the peak count,
    // because it makes room for a new entry even when it only updates a member.
    group.memberCountMax + 1,
  )
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.state,
    groupEpoch: group.epoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: 'simple',
    members: members.map(({ memberId, rackId, epoch, clientId, clientHost, topicNames, assigned }) => ({
      memberId,
      rackId,
      memberEpoch: epoch,
      clientId,
      clientHost,
      subscribedTopicNames: hashSetOrder([...topicNames], javaHash),
      assignment: { topicPartitions: withTopicNames(assigned, turn.cluster.topics) },
    })),
  }
}
