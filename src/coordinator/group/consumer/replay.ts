/** Applies log records to a consumer group. No record relies on an earlier one, which compaction may have removed. */
import { copyProtocols } from '../classic/group.js'
import { dropGroup } from '../group-table.js'
import type { GroupTables } from '../group-turn.js'
import { readAssignment } from '../heartbeats.js'
import type { ConsumerGroup } from './group.js'
import {
  type ConsumerMember,
  type CurrentAssignment,
  LEAVE_EPOCH,
  type MemberMetadata,
  NO_PARTITIONS,
  type PartitionEpochs,
  UNASSIGNED,
} from './member.js'
import type { ConsumerContent } from './records.js'

type ValueOf<Kind> = NonNullable<Extract<ConsumerContent, { kind: Kind }>['value']>

export function replay(tables: GroupTables, group: ConsumerGroup, { kind, key, value }: ConsumerContent): void {
  const { bytes } = group
  switch (kind) {
    case 'epoch':
      if (value === null) {
        dropGroup(tables, group.groupId)
        break
      }
      group.epoch = value.epoch
      group.metadataHash = value.metadataHash
      break
    case 'partitions':
      group.hasPartitionMetadata = value !== null
      break
    case 'targetEpoch':
      group.assignmentEpoch = value?.assignmentEpoch ?? -1
      group.assignmentTimestampMs = value?.assignmentTimestamp ?? 0
      break
    case 'target':
      group.setTarget(key.memberId, value === null ? undefined : readAssignment(value.topicPartitions))
      break
    case 'regex':
      group.setResolved(
        key.regularExpression,
        value === null
          ? undefined
          : { version: value.version, timestamp: value.timestamp, topics: new Set(value.topics) },
      )
      break
    case 'current':
      if (value !== null) group.setCurrent(key.memberId, readCurrent(value))
      else if (group.members.has(key.memberId)) group.setCurrent(key.memberId, { ...UNASSIGNED, epoch: LEAVE_EPOCH })
      break
    case 'member': {
      const member = group.members.get(key.memberId)
      if (value !== null) group.setMetadata(key.memberId, readMetadata(value))
      else if (member !== undefined) {
        clearAlarms(tables, member)
        group.remove(member)
      }
    }
  }
  tables.account.take(group.bytes - bytes)
}

export function clearAlarms({ deadlines }: GroupTables, member: ConsumerMember): void {
  for (const alarm of Object.values(member.alarms)) if (alarm !== null) deadlines.clear(alarm)
}

function readMetadata(value: ValueOf<'member'>): MemberMetadata {
  return {
    instanceId: value.instanceId,
    rackId: value.rackId,
    clientId: value.clientId,
    clientHost: value.clientHost,
    topicNames: new Set(value.subscribedTopicNames),
    regex: value.subscribedTopicRegex ?? '',
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    serverAssignor: value.serverAssignor,
    classic: readClassic(value.classicMemberMetadata),
  }
}

function readClassic(value: ValueOf<'member'>['classicMemberMetadata']): MemberMetadata['classic'] {
  if (value === null || value.supportedProtocols.length === 0) return null
  return { sessionTimeoutMs: value.sessionTimeoutMs, protocols: copyProtocols(value.supportedProtocols) }
}

function readCurrent(value: ValueOf<'current'>): CurrentAssignment {
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state,
    assigned: readEpochs(value.assignedPartitions, value.memberEpoch),
    revoking: readEpochs(value.partitionsPendingRevocation, value.memberEpoch),
  }
}

/** Reads the epoch in which each partition was assigned. Older records lack it, so the member epoch is the default. */
function readEpochs(topics: ValueOf<'current'>['assignedPartitions'], memberEpoch: number): PartitionEpochs {
  if (topics.length === 0) return NO_PARTITIONS
  return new Map(
    topics.map(({ topicId, partitions, assignmentEpochs }) => {
      const epochs = assignmentEpochs?.length === partitions.length ? assignmentEpochs : null
      return [topicId, new Map(partitions.map((index, at) => [index, epochs?.[at] ?? Math.max(memberEpoch, 0)]))]
    }),
  )
}
