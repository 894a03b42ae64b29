import * as schemas from '#protocol/internal/streams-group-records.js'
import type { ValueOf } from '#protocol/schema.js'
import { entryOf } from '../../../base/lists.js'
import type { Millis } from '../../../runtime/ports.js'
import type { TaskSet } from '../assignors/assignor.js'
import { RecordTable, type TableRecord } from '../record-table.js'
import type { GroupRecord } from '../records.js'
import type { StreamsMetadata, ThreadMetadata } from './group.js'
import type { CurrentTasks } from './reconcile.js'
import { listTasks, readTasks, type TaskIds } from './tasks.js'
import type { TopologyValue } from './topology.js'

export const streamsRecords = new RecordTable('streams', {
  metadata: [schemas.StreamsGroupMetadataKey, schemas.StreamsGroupMetadataValue],
  topology: [schemas.StreamsGroupTopologyKey, schemas.StreamsGroupTopologyValue],
  member: [schemas.StreamsGroupMemberMetadataKey, schemas.StreamsGroupMemberMetadataValue],
  targetEpoch: [schemas.StreamsGroupTargetAssignmentMetadataKey, schemas.StreamsGroupTargetAssignmentMetadataValue],
  target: [schemas.StreamsGroupTargetAssignmentMemberKey, schemas.StreamsGroupTargetAssignmentMemberValue],
  current: [schemas.StreamsGroupCurrentMemberAssignmentKey, schemas.StreamsGroupCurrentMemberAssignmentValue],
})

export type StreamsContent = TableRecord<typeof streamsRecords>

type Mutable<T> = { -readonly [K in keyof T]: Mutable<T[K]> }
/** Casts away `readonly`, as the types of record values require. That is safe, because records are never modified. */
const asValue = <T>(value: T) => value as Mutable<T>

export function metadataRecord(groupId: string, metadata: StreamsMetadata): GroupRecord {
  return streamsRecords.record('metadata', { groupId }, asValue(metadata))
}

export function topologyRecord(groupId: string, topology: TopologyValue): GroupRecord {
  return streamsRecords.record('topology', { groupId }, asValue(topology))
}

export function memberRecord(groupId: string, memberId: string, metadata: ThreadMetadata): GroupRecord {
  return streamsRecords.record('member', { groupId, memberId }, asValue(metadata))
}

export function targetEpochRecord(groupId: string, assignmentEpoch: number, assignmentTimestamp: Millis): GroupRecord {
  return streamsRecords.record('targetEpoch', { groupId }, { assignmentEpoch, assignmentTimestamp })
}

export function targetRecord(groupId: string, memberId: string, target: TaskSet): GroupRecord {
  return streamsRecords.record('target', { groupId, memberId }, asValue(listTasks(target)))
}

export function currentRecord(groupId: string, memberId: string, current: CurrentTasks): GroupRecord {
  const assigned = listTasks(current.assigned)
  const revoking = listTasks(current.revoking)
  const copy = ({ subtopologyId, partitions }: TaskIds) => ({ subtopologyId, partitions, assignmentEpochs: [] })
  const active = ({ subtopologyId, partitions }: TaskIds) => {
    const since = current.activeSince.get(subtopologyId)!
    return { subtopologyId, partitions, assignmentEpochs: partitions.map(partition => since.get(partition)!) }
  }
  const value = {
    memberEpoch: current.epoch,
    previousMemberEpoch: current.previousEpoch,
    state: current.state,
    activeTasks: assigned.activeTasks.map(active),
    standbyTasks: assigned.standbyTasks.map(copy),
    warmupTasks: assigned.warmupTasks.map(copy),
    activeTasksPendingRevocation: revoking.activeTasks.map(active),
    standbyTasksPendingRevocation: revoking.standbyTasks.map(copy),
    warmupTasksPendingRevocation: revoking.warmupTasks.map(copy),
  }
  return streamsRecords.record('current', { groupId, memberId }, asValue(value))
}

export function readCurrent(value: ValueOf<typeof schemas.StreamsGroupCurrentMemberAssignmentValue>): CurrentTasks {
  const activeSince = new Map<string, Map<number, number>>()
  for (const ids of value.activeTasksPendingRevocation.concat(value.activeTasks)) {
    // Records of Kafka 4.1 have no assignment epochs, so the member epoch is the default.
    const epochs = ids.assignmentEpochs?.length === ids.partitions.length ? ids.assignmentEpochs : []
    const since = entryOf(activeSince, ids.subtopologyId, () => new Map<number, number>())
    for (const [index, partition] of ids.partitions.entries()) since.set(partition, epochs[index] ?? value.memberEpoch)
  }
  return {
    epoch: value.memberEpoch,
    previousEpoch: value.previousMemberEpoch,
    state: value.state,
    assigned: readTasks(value),
    revoking: readTasks({
      activeTasks: value.activeTasksPendingRevocation,
      standbyTasks: value.standbyTasksPendingRevocation,
      warmupTasks: value.warmupTasksPendingRevocation,
    }),
    activeSince,
  }
}

/** The tombstones that delete a group without members. */
export function groupTombstones(groupId: string): GroupRecord[] {
  return (['targetEpoch', 'metadata', 'topology'] as const).map(kind => streamsRecords.record(kind, { groupId }, null))
}
