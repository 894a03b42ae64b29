/** Records of `__consumer_offsets`: consumer groups (KIP-848). */
import { array, bytes, int8, int32, int64, int64Exact, message, recordKey, string, struct, uuid } from '../schema.js'

const TopicPartitions = struct({
  topicId: uuid,
  partitions: array(int32),
  assignmentEpochs: array(int32).nullable().tagged(0),
})

/** A consumer group member's current assignment. */
export const ConsumerGroupCurrentMemberAssignmentValue = message({
  name: 'ConsumerGroupCurrentMemberAssignmentValue',
  key: 8,
  versions: '0',
  flexible: '0+',
  fields: {
    memberEpoch: int32,
    previousMemberEpoch: int32,
    state: int8,
    assignedPartitions: array(TopicPartitions),
    partitionsPendingRevocation: array(TopicPartitions),
  },
})
export const ConsumerGroupCurrentMemberAssignmentKey = recordKey(ConsumerGroupCurrentMemberAssignmentValue, {
  groupId: string,
  memberId: string,
})

/** A member of a consumer group. */
export const ConsumerGroupMemberMetadataValue = message({
  name: 'ConsumerGroupMemberMetadataValue',
  key: 5,
  versions: '0',
  flexible: '0+',
  fields: {
    instanceId: string.nullable(),
    rackId: string.nullable(),
    clientId: string,
    clientHost: string,
    subscribedTopicNames: array(string),
    subscribedTopicRegex: string.nullable(),
    rebalanceTimeoutMs: int32.default(-1),
    serverAssignor: string.nullable(),
    // Null must be written explicitly. If the tag were missing, Kafka would treat the member as a classic member.
    classicMemberMetadata: struct({
      sessionTimeoutMs: int32,
      supportedProtocols: array(struct({ name: string, metadata: bytes })),
    })
      .nullable()
      .tagged(0),
  },
})
export const ConsumerGroupMemberMetadataKey = recordKey(ConsumerGroupMemberMetadataValue, {
  groupId: string,
  memberId: string,
})

/** The epoch of a consumer group. */
export const ConsumerGroupMetadataValue = message({
  name: 'ConsumerGroupMetadataValue',
  key: 3,
  versions: '0',
  flexible: '0+',
  fields: { epoch: int32, metadataHash: int64Exact.tagged(0) },
})
export const ConsumerGroupMetadataKey = recordKey(ConsumerGroupMetadataValue, { groupId: string })

/** The partitions that a consumer group subscribes to (written by Kafka up to 4.0). */
export const ConsumerGroupPartitionMetadataValue = message({
  name: 'ConsumerGroupPartitionMetadataValue',
  key: 4,
  versions: '0',
  flexible: '0+',
  fields: {
    topics: array(
      struct({
        topicId: uuid,
        topicName: string,
        numPartitions: int32,
        partitionMetadata: array(struct({ partition: int32, racks: array(string) })),
      }),
    ),
  },
})
export const ConsumerGroupPartitionMetadataKey = recordKey(ConsumerGroupPartitionMetadataValue, { groupId: string })

/** The topics that match a consumer group's regex subscription. */
export const ConsumerGroupRegularExpressionValue = message({
  name: 'ConsumerGroupRegularExpressionValue',
  key: 16,
  versions: '0',
  flexible: '0+',
  fields: { topics: array(string), version: int64, timestamp: int64 },
})
export const ConsumerGroupRegularExpressionKey = recordKey(ConsumerGroupRegularExpressionValue, {
  groupId: string,
  regularExpression: string,
})

/** A consumer group member's target assignment. */
export const ConsumerGroupTargetAssignmentMemberValue = message({
  name: 'ConsumerGroupTargetAssignmentMemberValue',
  key: 7,
  versions: '0',
  flexible: '0+',
  fields: { topicPartitions: array(struct({ topicId: uuid, partitions: array(int32) })) },
})
export const ConsumerGroupTargetAssignmentMemberKey = recordKey(ConsumerGroupTargetAssignmentMemberValue, {
  groupId: string,
  memberId: string,
})

/** A consumer group's target assignment epoch. */
export const ConsumerGroupTargetAssignmentMetadataValue = message({
  name: 'ConsumerGroupTargetAssignmentMetadataValue',
  key: 6,
  versions: '0',
  flexible: '0+',
  fields: { assignmentEpoch: int32, assignmentTimestamp: int64.tagged(0).default(0) },
})
export const ConsumerGroupTargetAssignmentMetadataKey = recordKey(ConsumerGroupTargetAssignmentMetadataValue, {
  groupId: string,
})
