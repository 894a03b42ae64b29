/**
 * How a classic group rebalances and reaches a new generation.
 *
 *   Empty --join--> PreparingRebalance --all have joined, or timeout--> CompletingRebalance --leader syncs--> Stable
 *
 * From the last two states, the group returns to PreparingRebalance when, for example, a member joins or leaves. If no
 * member is left at the end of PreparingRebalance, the group becomes Empty.
 */
import { ErrorCode } from '#protocol/errors.js'
import type { Millis } from '../../../runtime/ports.js'
import { named } from '../../../runtime/text.js'
import { append, type GroupTurn, log, logRemoval, reportRebalance } from '../group-turn.js'
import { groupRecord } from '../records.js'
import { type ClassicGroup, NO_BYTES } from './group.js'
import {
  joinResponse,
  removeMember,
  respondToJoin,
  respondToSync,
  setAssignment,
  syncError,
  watchSession,
} from './members.js'
import { noteMissingTopics } from './missing-topics.js'

/** If no member joins a rebalance, the coordinator waits at least this long before it checks again. */
const JOIN_RETRY_MS_MIN: Millis = 1000

/** Starts a rebalance. If one is in its join phase already, ends that phase provided that all members have joined. */
export function rebalance(turn: GroupTurn, group: ClassicGroup, reason: string): void {
  if (group.canRebalance) prepareRebalance(turn, group, reason)
  else maybeCompleteJoin(turn, group)
}

/** Starts the join phase of a rebalance. An empty group waits `group.initial.rebalance.delay.ms` for more members. */
export function prepareRebalance(turn: GroupTurn, group: ClassicGroup, reason: string): void {
  if (group.isIn('CompletingRebalance')) resetAssignment(turn, group, ErrorCode.REBALANCE_IN_PROGRESS)
  group.pendingSync.clear()
  turn.deadlines.clear(group.syncAlarm)
  const isInitial = group.isIn('Empty')
  group.transitionTo('PreparingRebalance', turn.wallTimeMs)
  const fields = { group: group.groupId, generation: group.generationId, reason }
  log(turn, 'info', fields, `preparing to rebalance group ${group.groupId}: ${reason}`)
  reportRebalance(turn, group, group.generationId, reason)
  if (isInitial) {
    const delayMs = turn.config.initialRebalanceDelayMs
    setInitialDelay(turn, group, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0))
  } else if (group.hasAllMembersJoined) {
    completeJoin(turn, group)
  } else {
    turn.deadlines.set(group.joinAlarm, turn.now + group.rebalanceTimeoutMs)
  }
}

function setInitialDelay(turn: GroupTurn, group: ClassicGroup, delayMs: Millis, remainingMs: Millis): void {
  group.initialDelay = { delayMs, remainingMs }
  turn.deadlines.set(group.joinAlarm, turn.now + delayMs)
}

/** Ends the join phase early if all members have joined, except during the initial rebalance delay. */
export function maybeCompleteJoin(turn: GroupTurn, group: ClassicGroup): void {
  if (!group.isIn('PreparingRebalance') || group.previousState === 'Empty') return
  if (group.hasAllMembersJoined) completeJoin(turn, group)
}

/** Handles the join timeout: ends the join phase. An initial delay in which a member has joined is extended instead. */
export function onJoinDue(turn: GroupTurn, group: ClassicGroup): void {
  const initial = group.initialDelay
  if (initial !== null && group.newMemberAdded && initial.remainingMs !== 0) {
    group.newMemberAdded = false
    const delayMs = Math.min(turn.config.initialRebalanceDelayMs, initial.remainingMs)
    setInitialDelay(turn, group, delayMs, Math.max(initial.remainingMs - initial.delayMs, 0))
  } else {
    completeJoin(turn, group)
  }
}

/** Ends the join phase: removes dynamic members that have not joined, and starts a generation with the others. */
function completeJoin(turn: GroupTurn, group: ClassicGroup): void {
  turn.deadlines.clear(group.joinAlarm)
  group.initialDelay = null
  const missing = [...group.members.values()].filter(
    member => member.joinTicket === null && member.groupInstanceId === null,
  )
  for (const { memberId } of missing) removeMember(turn, group, memberId)
  if (missing.length > 0) {
    const members = named(missing.map(({ memberId }) => memberId))
    log(turn, 'info', { group: group.groupId, members }, `members of group ${group.groupId} did not join in time`)
  }
  if (!group.electJoinedLeader() && group.members.size > 0) {
    // Only static members are left, and none has joined. Wait until they join or their sessions expire.
    log(turn, 'warn', { group: group.groupId }, `cannot rebalance group ${group.groupId}: no member has joined`)
    turn.deadlines.set(group.joinAlarm, turn.now + Math.max(group.rebalanceTimeoutMs, JOIN_RETRY_MS_MIN))
    return
  }
  group.generationId = (group.generationId + 1) | 0
  if (group.members.size === 0) becomeEmpty(turn, group)
  else beginSync(turn, group)
}

function becomeEmpty(turn: GroupTurn, group: ClassicGroup): void {
  group.protocolName = null
  group.updateSubscribedTopics()
  group.transitionTo('Empty', turn.wallTimeMs)
  group.pendingSync.clear()
  const fields = { group: group.groupId, generation: group.generationId }
  log(turn, 'info', fields, `group ${group.groupId} is now empty in generation ${group.generationId}`)
  append(turn, [groupRecord(group.groupId, group.metadata())], true)
}

function beginSync(turn: GroupTurn, group: ClassicGroup): void {
  group.protocolName = group.selectProtocol()
  group.updateSubscribedTopics()
  noteMissingTopics(turn, group)
  group.transitionTo('CompletingRebalance', turn.wallTimeMs)
  group.pendingSync.clear()
  const fields = { group: group.groupId, generation: group.generationId, members: group.members.size }
  log(
    turn,
    'info',
    fields,
    `stabilized group ${group.groupId} in generation ${group.generationId} with ${group.members.size} members`,
  )
  for (const member of group.members.values()) {
    respondToJoin(turn, group, member, joinResponse(group, member.memberId))
    watchSession(turn, member)
    member.isNew = false
    group.pendingSync.add(member.memberId)
  }
  turn.deadlines.set(group.syncAlarm, turn.now + group.rebalanceTimeoutMs)
}

/** Removes members that have not sent SyncGroup in time. */
export function onSyncDue(turn: GroupTurn, group: ClassicGroup): void {
  if (!group.isIn('CompletingRebalance', 'Stable') || group.pendingSync.size === 0) return
  const missing = [...group.pendingSync]
  for (const memberId of missing) removeMember(turn, group, memberId)
  prepareRebalance(turn, group, `members sent no SyncGroup in time: ${named(missing).join(', ')}`)
}

/** Removes all assignments. Parked SyncGroup requests fail with `errorCode`. */
export function resetAssignment(turn: GroupTurn, group: ClassicGroup, errorCode: ErrorCode): void {
  for (const member of group.members.values()) {
    setAssignment(turn, member, NO_BYTES)
    if (respondToSync(turn, member, syncError(errorCode))) watchSession(turn, member)
  }
}

/** Removes a member or a pending member id before its session expires, and rebalances the group. */
export function evictMember(turn: GroupTurn, group: ClassicGroup, memberId: string, reason: string): void {
  const wasMember = group.members.has(memberId)
  logRemoval(turn, group.groupId, memberId, reason)
  removeMember(turn, group, memberId)
  if (wasMember) rebalance(turn, group, `member ${memberId} is removed: ${reason}`)
  else maybeCompleteJoin(turn, group)
}

/** Removes a member or a pending member id whose session has expired. */
export function onSessionDue(turn: GroupTurn, group: ClassicGroup, memberId: string): void {
  const member = group.members.get(memberId)
  if (member === undefined) {
    if (!group.pendingJoin.has(memberId)) return
    logRemoval(turn, group.groupId, memberId, 'it got its id and did not join in time')
    removeMember(turn, group, memberId)
  } else {
    // A member that waits for a response cannot send heartbeats, so keep it. But remove a new member: its client may
    // have given up before it learned its member id.
    if (!member.isNew && (member.joinTicket !== null || member.syncTicket !== null)) return
    logRemoval(turn, group.groupId, memberId, 'its session has expired')
    removeMember(turn, group, memberId)
    if (group.isIn('Stable', 'CompletingRebalance')) {
      prepareRebalance(turn, group, `the session of member ${memberId} has expired`)
      return
    }
  }
  if (group.isIn('PreparingRebalance') && group.hasAllMembersJoined) completeJoin(turn, group)
}
