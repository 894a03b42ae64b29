import { listed } from '../../../base/place.js'
import { onJoinDue } from '../../../coordinator/group/classic/rebalance.js'
import { removeMember } from '../../../coordinator/group/group-admin.js'
import type { GroupTurn } from '../../../coordinator/group/group-turn.js'
import type { Group } from '../../../coordinator/group/group-types.js'
import { runInCoordinator } from './group-requests.js'
import type { Operation } from './operation.js'

/** Selects the members that match all given fields. */
export interface MemberFilter {
  readonly memberId?: string | undefined
  readonly clientId?: string | undefined
}

type Member = Readonly<Record<keyof MemberFilter, string>>

/**
 * The member id in a classic group is the client id, a dash and a UUID. This is the length of the dash and the UUID.
 */
const ID_SUFFIX_LENGTH = 37

/**
 * Removes members as if their sessions had expired, and returns their ids. Throws if the group has members, but none
 * matches the filter.
 */
export async function evict(operation: Operation, groupId: string, filter: MemberFilter = {}): Promise<string[]> {
  const { memberId, clientId } = filter
  const matches = (one: Member) =>
    (memberId ?? one.memberId) === one.memberId && (clientId ?? one.clientId) === one.clientId
  // Choose the members only once. If the coordinator changes during the call, a second attempt must still report the
  // members that the first has removed, and must spare a client that has joined again.
  let members: readonly Member[] = []
  const chosen = (): string[] => members.filter(matches).map(one => one.memberId)
  const isShareGroup = await operation.retry(() =>
    runInCoordinator(operation, groupId, (turn, group) => {
      if (members.length === 0) members = membersOf(group)
      remove(turn, group, chosen())
      return group.type === 'share'
    }),
  )

  const evicted = chosen()
  if (evicted.length === 0 && members.length > 0) {
    const names = members.map(one => `${one.memberId} (client id ${one.clientId})`)
    throw operation.error(`no member matches; the group has ${listed(names)}`)
  }
  if (isShareGroup)
    for (const { parts } of operation.nodes) parts!.broker?.shareDelivery.leader().closeSessions(groupId, evicted)
  return evicted
}

function membersOf(group: Group): Member[] {
  if (group.type === 'share') return [...group.members.values()]
  if (group.type !== 'classic') {
    return [...group.members.values()].map(({ memberId, metadata }) => ({ memberId, clientId: metadata.clientId }))
  }
  // List members that wait in JoinGroup first. If another member were removed before them, the join phase could end,
  // and they would be told that they have joined.
  const members = [...group.members.values()].sort(
    (a, b) => Number(a.joinTicket === null) - Number(b.joinTicket === null),
  )
  // Include pending members, which have a member id but have not joined with it yet. They delay a rebalance too.
  const pending = [...group.pendingJoin.keys()].map(id => ({ memberId: id, clientId: id.slice(0, -ID_SUFFIX_LENGTH) }))
  return [...members, ...pending]
}

function remove(turn: GroupTurn, group: Group, memberIds: readonly string[]): void {
  for (const memberId of memberIds) removeMember(turn, group.groupId, memberId, 'a test has evicted it')
  if (group.type !== 'classic' || group.initialDelay === null || group.members.size > 0) return
  // End the initial rebalance delay, so that the group is empty at once.
  group.initialDelay = null
  onJoinDue(turn, group)
}
