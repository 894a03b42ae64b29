/** Records of `__consumer_offsets`: share groups (KIP-932). */
import { array, int8, int32, int64, int64Exact, message, recordKey, string, struct, uuid } from '../schema.js'

const TopicPartitions = struct({ topicId: uuid, partitions: array(int32) })

/** A share group member's current assignment. */
export const ShareGroupCurrentMemberAssignmentValue = message({
  name: 'ShareGroupCurrentMemberAssignmentValue',
  key: 14,
  versions: '0',
  flexible: '0+',
  fields: { memberEpoch: int32, previousMemberEpoch: int32, state: int8, assignedPartitions: array(TopicPartitions) },
})
export const ShareGroupCurrentMemberAssignmentKey = recordKey(ShareGroupCurrentMemberAssignmentValue, {
  groupId: string,
  memberId: string,
})

/** A member of a share group. */
export const ShareGroupMemberMetadataValue = message({
  name: 'ShareGroupMemberMetadataValue',
  key: 10,
  versions: '0',
  flexible: '0+',
  fields: { rackId: string.nullable(), clientId: string, clientHost: string, subscribedTopicNames: array(string) },
})
export const ShareGroupMemberMetadataKey = recordKey(ShareGroupMemberMetadataValue, {
  groupId: string,
  memberId: string,
})

/** The epoch of a share group. */
export const ShareGroupMetadataValue = message({
  name: 'ShareGroupMetadataValue',
  key: 11,
  versions: '0',
  flexible: '0+',
  fields: { epoch: int32, metadataHash: int64Exact },
})
export const ShareGroupMetadataKey = recordKey(ShareGroupMetadataValue, { groupId: string })

const TopicPartitionsInfo = struct({ topicId: uuid, topicName: string, partitions: array(int32) })

const TopicInfo = struct({ topicId: uuid, topicName: string })

/** The partitions for which a share group has stored state. */
export const ShareGroupStatePartitionMetadataValue = message({
  name: 'ShareGroupStatePartitionMetadataValue',
  key: 15,
  versions: '0',
  flexible: '0+',
  fields: {
    initializingTopics: array(TopicPartitionsInfo),
    initializedTopics: array(TopicPartitionsInfo),
    deletingTopics: array(TopicInfo),
  },
})
export const ShareGroupStatePartitionMetadataKey = recordKey(ShareGroupStatePartitionMetadataValue, { groupId: string })

/** A share group member's target assignment. */
export const ShareGroupTargetAssignmentMemberValue = message({
  name: 'ShareGroupTargetAssignmentMemberValue',
  key: 13,
  versions: '0',
  flexible: '0+',
  fields: { topicPartitions: array(struct({ topicId: uuid, partitions: array(int32) })) },
})
export const ShareGroupTargetAssignmentMemberKey = recordKey(ShareGroupTargetAssignmentMemberValue, {
  groupId: string,
  memberId: string,
})

/** A share group's target assignment epoch. */
export const ShareGroupTargetAssignmentMetadataValue = message({
  name: 'ShareGroupTargetAssignmentMetadataValue',
  key: 12,
  versions: '0',
  flexible: '0+',
  fields: { assignmentEpoch: int32, assignmentTimestamp: int64.tagged(0).default(0) },
})
export const ShareGroupTargetAssignmentMetadataKey = recordKey(ShareGroupTargetAssignmentMetadataValue, {
  groupId: string,
})
