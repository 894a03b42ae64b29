/** Removes members that leave or miss a deadline. */
import type { Millis } from '../../../runtime/ports.js'
import { type GroupTurn, groupAlarm, logRemoval, write } from '../group-turn.js'
import type { ConsumerGroup } from './group.js'
import type { ConsumerMember, Timeout } from './member.js'
import { downgrade, mayDowngrade } from './migration.js'
import { consumerRecords, targetEpochRecord } from './records.js'
import { dropUnusedRegex } from './regex.js'
import { updateEpoch } from './target.js'

const CAUSES: Record<Timeout, string> = {
  session: 'its session has expired',
  revoke: 'it did not revoke its partitions within its rebalance timeout',
  join: 'it sent no JoinGroup within its rebalance timeout',
  sync: 'it sent no SyncGroup within its rebalance timeout',
}

/** Starts or restarts a timeout. The member is removed when it expires. */
export function startTimeout(turn: GroupTurn, group: ConsumerGroup, member: ConsumerMember, timeout: Timeout): void {
  member.alarms[timeout] ??= createAlarm(group.groupId, member.memberId, timeout)
  const timeoutMs = timeout === 'session' ? sessionTimeoutMs(turn, group, member) : member.metadata.rebalanceTimeoutMs
  turn.deadlines.set(member.alarms[timeout], turn.now + timeoutMs)
}

export function stopTimeout(turn: GroupTurn, member: ConsumerMember, timeout: Timeout): void {
  const alarm = member.alarms[timeout]
  if (alarm !== null) turn.deadlines.clear(alarm)
}

function createAlarm(groupId: string, memberId: string, timeout: Timeout) {
  return groupAlarm(turn => {
    const group = turn.groups.get(groupId) as ConsumerGroup
    removeMembers(turn, group, [group.members.get(memberId)!], CAUSES[timeout])
  })
}

function sessionTimeoutMs(turn: GroupTurn, { groupId }: ConsumerGroup, { metadata }: ConsumerMember): Millis {
  return metadata.classic?.sessionTimeoutMs ?? turn.cluster.optionsOf(groupId)['consumer.session.timeout.ms']
}

/** Removes members, which must be distinct. If only classic members remain, the group may be downgraded to classic. */
export function removeMembers(
  turn: GroupTurn,
  group: ConsumerGroup,
  members: readonly ConsumerMember[],
  cause: string,
): void {
  if (members.length === 0) return
  const { groupId } = group
  for (const { memberId } of members) logRemoval(turn, groupId, memberId, cause)
  const reason = `member ${members[0]!.memberId} was removed: ${cause}`
  if (mayDowngrade(turn, group, members)) {
    downgrade(turn, group, members, reason)
    return
  }
  for (const { memberId } of members) write(turn, consumerRecords.memberTombstones(groupId, memberId))
  for (const regex of new Set(members.map(({ metadata }) => metadata.regex))) dropUnusedRegex(turn, group, regex)
  updateEpoch(turn, group, reason)
  // Reset the assignment time of an empty group to 0, so that the next member gets its assignment without delay.
  if (group.members.size === 0) write(turn, [targetEpochRecord(groupId, group.epoch, 0)])
}
