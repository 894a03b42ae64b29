/** Applies a streams group's records. No record may rely on an earlier one, which compaction may have removed. */
import { dropGroup } from '../group-table.js'
import type { GroupTables } from '../group-turn.js'
import { type StreamsGroup, StreamsMember, type ThreadMetadata } from './group.js'
import { sortedPairs } from './lists.js'
import { clearMemberDeadlines } from './members.js'
import { bytesOf, grow, memberBytes, reserveTasks, topologyBytes } from './memory.js'
import { type CurrentTasks, UNASSIGNED } from './reconcile.js'
import { readCurrent, type StreamsContent } from './records.js'
import { readTasks } from './tasks.js'
import { indexTopology, plainTopology } from './topology.js'

export function replay(tables: GroupTables, group: StreamsGroup, { kind, key, value }: StreamsContent): void {
  switch (kind) {
    case 'metadata': {
      if (value === null) dropGroup(tables, group.groupId)
      else group.metadata = { ...known(value), lastAssignmentConfigs: sortedPairs(value.lastAssignmentConfigs ?? []) }
      break
    }
    case 'topology': {
      const topology = value && indexTopology(plainTopology(value))
      grow(tables, group, topologyBytes(topology) - topologyBytes(group.topology))
      group.topology = topology
      group.configuration = null
      break
    }
    case 'targetEpoch':
      group.assignmentEpoch = value?.assignmentEpoch ?? -1
      group.assignmentTimestampMs = value?.assignmentTimestamp ?? 0
      break
    case 'target': {
      const target = value && readTasks(value)
      grow(tables, group, bytesOf(target) - bytesOf(group.targets.get(key.memberId)))
      if (target === null) group.targets.delete(key.memberId)
      else group.targets.set(key.memberId, target)
      break
    }
    case 'member':
      if (value === null) dropMember(tables, group, key.memberId)
      else {
        const userEndpoint = value.userEndpoint && known(value.userEndpoint)
        const metadata = { ...known(value), userEndpoint, clientTags: sortedPairs(value.clientTags) }
        putMember(tables, group, key.memberId, { metadata })
      }
      break
    case 'current':
      if (value !== null) putMember(tables, group, key.memberId, { current: readCurrent(value) })
      else if (group.members.has(key.memberId)) {
        putMember(tables, group, key.memberId, { current: { ...UNASSIGNED, epoch: -1, previousEpoch: -1 } })
      }
  }
}

/** Drops unknown tagged fields, because they are views of the buffer that the log is read into. */
function known<T extends { unknownTaggedFields?: unknown }>({ unknownTaggedFields: _, ...fields }: T) {
  return fields
}

function putMember(
  tables: GroupTables,
  group: StreamsGroup,
  memberId: string,
  change: { readonly metadata?: ThreadMetadata; readonly current?: CurrentTasks },
): void {
  const stored = group.members.get(memberId)
  const before = stored === undefined ? 0 : memberBytes(stored)
  const member = stored ?? new StreamsMember(memberId)
  group.put(member, change.metadata ?? member.metadata, change.current ?? member.current)
  grow(tables, group, memberBytes(member) - before)
}

function dropMember(tables: GroupTables, group: StreamsGroup, memberId: string): void {
  const member = group.members.get(memberId)
  if (member === undefined) return
  clearMemberDeadlines(tables, member)
  group.remove(member)
  if (group.members.size === 0) reserveTasks(tables, group, 0)
  grow(tables, group, -memberBytes(member) - bytesOf(member.taskOffsets) - bytesOf(member.taskEndOffsets))
}
