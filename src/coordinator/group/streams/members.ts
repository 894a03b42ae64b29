/** Removes the members of streams groups, and manages their timeouts. */
import { requireGroupOf } from '../group-table.js'
import { type GroupTables, type GroupTurn, groupAlarm, log, reportRebalance, write } from '../group-turn.js'
import type { StreamsGroup, StreamsMember, StreamsMetadata } from './group.js'
import { MemberState } from './reconcile.js'
import { metadataRecord, streamsRecords, targetEpochRecord } from './records.js'

export function startEpoch(
  turn: GroupTurn,
  group: StreamsGroup,
  reason: string,
  change?: Partial<StreamsMetadata>,
): void {
  const { groupId, metadata } = group
  const epoch = metadata.epoch + 1
  write(turn, [metadataRecord(groupId, { ...metadata, ...change, epoch })])
  log(turn, 'info', { group: groupId, epoch, reason }, 'rebalancing a streams group')
  reportRebalance(turn, group, metadata.epoch, reason)
}

export function removeMember(turn: GroupTurn, group: StreamsGroup, { memberId }: StreamsMember, why: string): void {
  write(turn, streamsRecords.memberTombstones(group.groupId, memberId))
  startEpoch(turn, group, `member ${memberId} ${why}`)
  // Reset the assignment time of an empty group to 0, so that the next member gets its assignment without delay.
  if (group.members.size === 0) write(turn, [targetEpochRecord(group.groupId, group.metadata.epoch, 0)])
}

function removal({ groupId }: StreamsGroup, { memberId }: StreamsMember, why: string) {
  return groupAlarm(turn => {
    const group = requireGroupOf(turn, 'streams', groupId)
    removeMember(turn, group, group.members.get(memberId)!, why)
  })
}

export function watchSession(turn: GroupTurn, group: StreamsGroup, member: StreamsMember): void {
  member.session ??= removal(group, member, 'sent no heartbeat within the session timeout')
  turn.deadlines.set(member.session, turn.now + turn.cluster.optionsOf(group.groupId)['streams.session.timeout.ms'])
}

/** Starts or stops the timeout for revoking tasks. Call it whenever the member's assignment has changed. */
export function watchRevocation(turn: GroupTurn, group: StreamsGroup, member: StreamsMember): void {
  if (member.current.state === MemberState.UNREVOKED && member.current.epoch >= 0) {
    member.revocation ??= removal(group, member, 'did not revoke its tasks within the rebalance timeout')
    turn.deadlines.set(member.revocation, turn.now + member.metadata.rebalanceTimeoutMs)
  } else if (member.revocation !== null) turn.deadlines.clear(member.revocation)
}

export function clearMemberDeadlines({ deadlines }: GroupTables, { session, revocation }: StreamsMember): void {
  if (session !== null) deadlines.clear(session)
  if (revocation !== null) deadlines.clear(revocation)
}
