/** DescribeGroups, ListGroups, DeleteGroups and the removal of members within one shard. */
import { ErrorCode } from '#protocol/errors.js'
import { javaHash, timelineMapOrder } from '../../base/java-order.js'
import type { Ticket } from '../../runtime/machine.js'
import { NO_BYTES } from './classic/group.js'
import type {
  DeleteGroupsCommand,
  DeleteGroupsResponse,
  DescribedGroup,
  ListGroupsCommand,
  ListResponse,
} from './group-commands.js'
import { append, type GroupTurn, response } from './group-turn.js'
import { type Group, rulesOf } from './group-types.js'
import { allOffsetTombstones } from './offset-commands.js'
import type { GroupRecord } from './records.js'

export function describeClassic(turn: GroupTurn, groupId: string): DescribedGroup {
  const group = turn.groups.get(groupId)
  if (group?.type !== 'classic') {
    const missing = group ? `Group ${groupId} is not a classic group.` : `Group ${groupId} not found.`
    return { groupId, missing, groupState: 'Dead', protocolType: '', protocolData: '', members: [] }
  }
  const isStable = group.isIn('Stable')
  return {
    groupId,
    missing: null,
    groupState: group.state,
    protocolType: group.protocolType ?? '',
    protocolData: isStable ? (group.protocolName ?? '') : '',
    members: [...group.members.values()].map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      // A rebalancing group has no selected protocol, so its members have no metadata to show.
      memberMetadata: isStable ? group.subscriptionOf(member) : NO_BYTES,
      memberAssignment: member.assignment,
    })),
  }
}

export function list(turn: GroupTurn, ticket: Ticket, { states, types }: ListGroupsCommand): void {
  const all = [...turn.groups.values()].map(listed)
  const groups = timelineMapOrder(all, ({ groupId }) => javaHash(groupId), turn.most.groups).filter(
    ({ groupState, groupType }) =>
      (states.size === 0 || states.has(filterNameOf(groupState))) && (types.size === 0 || types.has(groupType)),
  )
  response(turn, 'list', ticket, { groups })
}

/** Converts a group state to its spelling in the state filter of ListGroups. */
function filterNameOf(state: string): string {
  return state === 'NotReady' ? 'not_ready' : state.toLowerCase()
}

function listed(group: Group): ListResponse['groups'][number] {
  return {
    groupId: group.groupId,
    protocolType: rulesOf(group).protocolType(group),
    groupState: group.state,
    groupType: group.type,
  }
}

export function deleteGroups(turn: GroupTurn, ticket: Ticket, command: DeleteGroupsCommand): void {
  const records: GroupRecord[] = []
  const results = command.groupIds.map(groupId => deleteOne(turn, groupId, records))
  append(turn, records, false)
  response(turn, 'deleteGroups', ticket, { results })
}

function deleteOne(turn: GroupTurn, groupId: string, records: GroupRecord[]): DeleteGroupsResponse['results'][number] {
  const result = (errorCode: ErrorCode) => ({ groupId, errorCode, errorMessage: null })
  const group = turn.groups.get(groupId)
  if (group === undefined) return result(ErrorCode.GROUP_ID_NOT_FOUND)
  if (group.state !== 'Empty') return result(ErrorCode.NON_EMPTY_GROUP)
  // The caller has deleted the group's share state. If there is state again, a member has joined in the meantime.
  if (rulesOf(group).hasExternalState?.(group)) return result(ErrorCode.NON_EMPTY_GROUP)
  // Push one by one, because `push(...records)` overflows the stack at about 100,000 records.
  for (const record of allOffsetTombstones(turn, groupId)) records.push(record)
  for (const record of rulesOf(group).tombstones(group)) records.push(record)
  return result(ErrorCode.NONE)
}

export function removeMember(turn: GroupTurn, groupId: string, memberId: string, reason: string): void {
  const group = turn.groups.get(groupId)
  if (group !== undefined) rulesOf(group).removeMember(turn, group, memberId, reason)
}
