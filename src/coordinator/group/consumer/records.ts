/** The records of consumer groups. */
import * as schemas from '#protocol/internal/consumer-group-records.js'
import type { Millis } from '../../../runtime/ports.js'
import { RecordTable, type TableRecord } from '../record-table.js'
import type { GroupRecord } from '../records.js'
import type { ConsumerGroup, ResolvedRegex } from './group.js'
import type { CurrentAssignment, MemberMetadata, PartitionEpochs } from './member.js'

export const consumerRecords = new RecordTable('consumer', {
  epoch: [schemas.ConsumerGroupMetadataKey, schemas.ConsumerGroupMetadataValue],
  partitions: [schemas.ConsumerGroupPartitionMetadataKey, schemas.ConsumerGroupPartitionMetadataValue],
  member: [schemas.ConsumerGroupMemberMetadataKey, schemas.ConsumerGroupMemberMetadataValue],
  targetEpoch: [schemas.ConsumerGroupTargetAssignmentMetadataKey, schemas.ConsumerGroupTargetAssignmentMetadataValue],
  target: [schemas.ConsumerGroupTargetAssignmentMemberKey, schemas.ConsumerGroupTargetAssignmentMemberValue],
  current: [schemas.ConsumerGroupCurrentMemberAssignmentKey, schemas.ConsumerGroupCurrentMemberAssignmentValue],
  regex: [schemas.ConsumerGroupRegularExpressionKey, schemas.ConsumerGroupRegularExpressionValue],
})

export type ConsumerContent = TableRecord<typeof consumerRecords>

export function epochRecord(groupId: string, epoch: number, metadataHash: bigint): GroupRecord {
  return consumerRecords.record('epoch', { groupId }, { epoch, metadataHash })
}

export function targetEpochRecord(groupId: string, assignmentEpoch: number, assignmentTimestamp: Millis): GroupRecord {
  return consumerRecords.record('targetEpoch', { groupId }, { assignmentEpoch, assignmentTimestamp })
}

export function memberRecord(groupId: string, memberId: string, metadata: MemberMetadata): GroupRecord {
  const { classic } = metadata
  const value = {
    instanceId: metadata.instanceId,
    rackId: metadata.rackId,
    clientId: metadata.clientId,
    clientHost: metadata.clientHost,
    subscribedTopicNames: [...metadata.topicNames].sort(),
    subscribedTopicRegex: metadata.regex,
    rebalanceTimeoutMs: metadata.rebalanceTimeoutMs,
    serverAssignor: metadata.serverAssignor,
    classicMemberMetadata: classic && {
      sessionTimeoutMs: classic.sessionTimeoutMs,
      supportedProtocols: [...classic.protocols],
    },
  }
  return consumerRecords.record('member', { groupId, memberId }, value)
}

export function targetRecord(
  groupId: string,
  memberId: string,
  topicPartitions: { topicId: string; partitions: number[] }[],
): GroupRecord {
  return consumerRecords.record('target', { groupId, memberId }, { topicPartitions })
}

export function currentRecord(groupId: string, memberId: string, current: CurrentAssignment): GroupRecord {
  const value = {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    assignedPartitions: listWithEpochs(current.assigned),
    partitionsPendingRevocation: listWithEpochs(current.revoking),
  }
  return consumerRecords.record('current', { groupId, memberId }, value)
}

function listWithEpochs(topics: PartitionEpochs) {
  return Array.from(topics, ([topicId, epochs]) => {
    const partitions = [...epochs.keys()].sort((a, b) => a - b)
    return { topicId, partitions, assignmentEpochs: partitions.map(index => epochs.get(index)!) }
  })
}

export function regexRecord(groupId: string, regularExpression: string, resolved: ResolvedRegex | null): GroupRecord {
  const value = resolved && { ...resolved, topics: [...resolved.topics].sort() }
  return consumerRecords.record('regex', { groupId, regularExpression }, value)
}

export function groupTombstones(group: ConsumerGroup): GroupRecord[] {
  const { groupId } = group
  const members = group.orderedMembers()
  const ofMembers = (kind: 'current' | 'target' | 'member') =>
    members.map(({ memberId }) => consumerRecords.record(kind, { groupId, memberId }, null))
  return [
    ...ofMembers('current'),
    ...ofMembers('target'),
    consumerRecords.record('targetEpoch', { groupId }, null),
    ...ofMembers('member'),
    ...Array.from(group.resolved.keys(), regex => regexRecord(groupId, regex, null)),
    consumerRecords.record('partitions', { groupId }, null),
    consumerRecords.record('epoch', { groupId }, null),
  ]
}
