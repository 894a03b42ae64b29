/** Adds and removes groups together with their deadlines, and accounts for their memory. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ClassicGroup, ClassicMember } from './classic/group.js'
import type { GroupTables } from './group-turn.js'
import type { Group } from './group-types.js'

/** The memory that a member takes, in bytes. state-bytes.test.ts compares these numbers with the heap. */
export function memberBytes(member: Pick<ClassicMember, 'memberId' | 'clientId' | 'protocols' | 'assignment'>): number {
  const bytes = 900 + 2 * (member.memberId.length + member.clientId.length)
  return bytes + protocolsBytes(member.protocols) + member.assignment.length
}

export function protocolsBytes(protocols: ClassicMember['protocols']): number {
  let bytes = 0
  for (const { name, metadata } of protocols) bytes += 64 + 2 * name.length + metadata.length
  return bytes
}

/** The memory of a member id that was handed out, but whose member has not joined yet. */
export function pendingBytes(memberId: string): number {
  return 256 + 2 * memberId.length
}

/** The memory that a group takes without its members. */
export function groupBytes(groupId: string): number {
  return 1900 + 2 * groupId.length
}

/** The group with this id, if it is a classic one. */
export function classicGroupOf(tables: GroupTables, groupId: string): ClassicGroup | undefined {
  const group = tables.groups.get(groupId)
  return group?.type === 'classic' ? group : undefined
}

/** Returns the group with this id. Throws ApiError if it does not exist or has another type. */
export function requireGroupOf<Type extends Group['type']>(
  tables: GroupTables,
  type: Type,
  groupId: string,
  noun = 'Group',
): Extract<Group, { type: Type }> {
  const group = tables.groups.get(groupId)
  if (group?.type === type) return group as Extract<Group, { type: Type }>
  const message = group === undefined ? `${noun} ${groupId} not found.` : `Group ${groupId} is not a ${type} group.`
  throw new ApiError(ErrorCode.GROUP_ID_NOT_FOUND, message)
}

/** Adds a group, or replaces the one with the same id. */
export function putGroup(tables: GroupTables, group: Group): void {
  dropGroup(tables, group.groupId)
  tables.groups.set(group.groupId, group)
  tables.most.groups = Math.max(tables.most.groups, tables.groups.size)
  tables.account.take(tables.rulesOf(group).bytesOf(group))
}

export function dropGroup(tables: GroupTables, groupId: string): void {
  const group = tables.groups.get(groupId)
  if (group === undefined) return
  const rules = tables.rulesOf(group)
  rules.clearDeadlines(tables, group)
  tables.account.give(rules.bytesOf(group))
  tables.groups.delete(groupId)
}
