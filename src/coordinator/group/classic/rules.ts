/** The rules of classic groups for offsets, expiration and loading. */
import { ErrorCode } from '#protocol/errors.js'
import { readAssignedPartitions } from '../consumer-subscription.js'
import type { CommitCommand, CommitTransactionalCommand } from '../group-commands.js'
import type { GroupRules } from '../group-rules.js'
import { groupBytes, memberBytes, pendingBytes } from '../group-table.js'
import { groupRecord } from '../records.js'
import type { ClassicGroup } from './group.js'
import { memberError, watchSession } from './members.js'
import { evictMember, prepareRebalance, rebalance } from './rebalance.js'

export const classicRules: GroupRules<ClassicGroup> = {
  protocolType: group => group.protocolType ?? '',
  fetchError: () => ErrorCode.NONE,
  deleteOffsetsError: group =>
    group.isIn('Empty') || group.usesConsumerProtocol ? ErrorCode.NONE : ErrorCode.NON_EMPTY_GROUP,
  isSubscribedTo: (group, topic) => group.isSubscribedTo(topic),
  expires: () => true,
  tombstones: group => [groupRecord(group.groupId, null)],
  removeMember: evictMember,
  rebalance,

  member(group, memberId) {
    const { groupInstanceId: instanceId, assignment } = group.members.get(memberId)!
    const partitions = group.usesConsumerProtocol ? readAssignedPartitions(assignment) : null
    return { instanceId, partitions }
  },

  admitCommit(turn, group, command) {
    const error = commitError(group, command)
    // A plain commit counts as a heartbeat. A transactional one does not, because the producer sends it.
    if (error === ErrorCode.NONE && command.type === 'commit' && group.isIn('Stable', 'PreparingRebalance')) {
      watchSession(turn, group.members.get(command.memberId)!)
    }
    return error
  },

  /** The retention of an offset begins at its commit or, in an empty group, when the last member left (KIP-211). */
  retentionStartMs(group, { commitTimestampMs }) {
    if (group.protocolType === null) return commitTimestampMs
    if (group.isIn('Empty')) return group.stateTimestampMs === -1 ? commitTimestampMs : group.stateTimestampMs
    return group.isIn('Stable') && group.usesConsumerProtocol && group.subscribedTopics !== null
      ? commitTimestampMs
      : null
  },

  onLoaded(turn, group) {
    for (const member of group.members.values()) watchSession(turn, member)
    const { membersMax } = turn.config
    if (group.members.size > membersMax) {
      prepareRebalance(turn, group, `it has ${group.members.size} members, and group.max.size is ${membersMax}`)
    } else if (group.members.size > 0 && group.written?.leader === null) {
      prepareRebalance(turn, group, 'it has not rebalanced since it was converted from a consumer group')
    }
  },

  clearDeadlines({ deadlines }, group) {
    deadlines.clear(group.joinAlarm)
    deadlines.clear(group.syncAlarm)
    for (const { session } of group.members.values()) deadlines.clear(session)
    for (const pending of group.pendingJoin.values()) deadlines.clear(pending)
  },

  bytesOf(group) {
    let bytes = groupBytes(group.groupId)
    for (const member of group.members.values()) bytes += memberBytes(member)
    for (const memberId of group.pendingJoin.keys()) bytes += pendingBytes(memberId)
    return bytes
  },
}

function commitError(group: ClassicGroup, command: CommitCommand | CommitTransactionalCommand): ErrorCode {
  const { memberId, groupInstanceId, generationId } = command
  const isTransactional = command.type === 'commitTransactional'
  if (generationId < 0 && group.isIn('Empty')) return ErrorCode.NONE
  // Transactional commits may name no member, because producers before Kafka 2.5 do not send the consumer's id.
  const isAnonymous = generationId < 0 && memberId === '' && groupInstanceId === null
  if (isAnonymous) return isTransactional ? ErrorCode.NONE : ErrorCode.UNKNOWN_MEMBER_ID
  const error = memberError(group, memberId, groupInstanceId)
  if (error !== ErrorCode.NONE) return error
  if (generationId !== group.generationId) return ErrorCode.ILLEGAL_GENERATION
  return group.isIn('CompletingRebalance') && !isTransactional ? ErrorCode.REBALANCE_IN_PROGRESS : ErrorCode.NONE
}
