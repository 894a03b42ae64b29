/** Estimates the memory of streams groups for the state budget. */
import type { GroupTables } from '../group-turn.js'
import type { StreamsGroup, StreamsMember } from './group.js'
import type { TopologyValue } from './topology.js'

export const GROUP_BYTES = 3000
export const MEMBER_BYTES = 600
/** The memory of one assigned task, summed over the target, the current assignment and the indexes. */
export const TASK_BYTES = 200

/** Estimates the memory of a value made of strings, objects, arrays, maps and sets. */
export function bytesOf(value: unknown): number {
  if (typeof value === 'string') return 24 + 2 * value.length
  if (typeof value !== 'object' || value === null) return 0
  if (value instanceof Set) return 160 + 32 * value.size
  // An empty map costs nothing, because one empty instance is shared.
  if (value instanceof Map && value.size === 0) return 0
  let bytes = value instanceof Map ? 180 : 48
  if (value instanceof Map) for (const [key, part] of value) bytes += 48 + bytesOf(key) + bytesOf(part)
  else for (const part of Object.values(value)) bytes += 8 + bytesOf(part)
  return bytes
}

/** Estimates the memory of a topology, including its indexes and the `ConfiguredTopology` derived from it. */
export function topologyBytes(topology: TopologyValue | null): number {
  return 3 * bytesOf(topology?.subtopologies)
}

/** The memory of a member without its task offsets. Tasks count twice, because `TaskHolders` has them too. */
export function memberBytes({ memberId, metadata, current }: StreamsMember): number {
  return MEMBER_BYTES + bytesOf(memberId) + bytesOf(metadata) + 2 * bytesOf(current)
}

/** Adds `bytes` to the group's memory and charges the budget. `bytes` is negative if the group shrinks. */
export function grow({ account }: GroupTables, group: StreamsGroup, bytes: number): void {
  const before = chargedBytes(group)
  group.bytes += bytes
  account.take(chargedBytes(group) - before)
}

export function reserveTasks({ account }: GroupTables, group: StreamsGroup, taskCount: number): void {
  const before = chargedBytes(group)
  group.reservedBytes = TASK_BYTES * taskCount
  account.take(chargedBytes(group) - before)
}

export function chargedBytes({ bytes, reservedBytes }: StreamsGroup): number {
  return Math.max(bytes, reservedBytes)
}
