/** The rules of consumer groups for offsets, expiration and loading. */

import { ErrorCode } from '#protocol/errors.js'
import type { ModernGroupRules } from '../group-rules.js'
import { partitionsByName } from '../heartbeats.js'
import { mayCommitWithoutMember } from '../member-checks.js'
import { serveClassic } from './classic-members.js'
import { removeMembers } from './fencing.js'
import { ConsumerGroup } from './group.js'
import { startSessions } from './heartbeat.js'
import { type ConsumerMember, mergePartitions } from './member.js'
import { type ConsumerContent, groupTombstones } from './records.js'
import { clearAlarms, replay } from './replay.js'
import { updateEpoch } from './target.js'

export const consumerRules: ModernGroupRules<ConsumerGroup, ConsumerContent> = {
  create: groupId => new ConsumerGroup(groupId),
  replay,
  serveClassic,
  protocolType: () => 'consumer',
  deleteOffsetsError: () => ErrorCode.NONE,
  isSubscribedTo: (group, topic) => group.topicCounts.has(topic),
  retentionStartMs: (_group, offset) => offset.commitTimestampMs,
  expires: () => true,
  tombstones: groupTombstones,
  onLoaded: startSessions,
  rebalance: updateEpoch,
  bytesOf: group => group.bytes,

  member(group, memberId, topics) {
    const { metadata, current } = group.members.get(memberId)!
    const partitions = partitionsByName(mergePartitions(current.assigned, current.revoking), topics)
    return { instanceId: metadata.instanceId, partitions }
  },

  admitCommit(_turn, group, command) {
    const { memberId, generationId: epoch } = command
    if (mayCommitWithoutMember(group, command)) return ErrorCode.NONE
    const isTransactional = command.type === 'commitTransactional'
    const member = group.members.get(memberId)
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    if (!isTransactional && !command.knowsMemberEpochs && member.metadata.classic === null)
      return ErrorCode.UNSUPPORTED_VERSION
    const { current } = member
    if (epoch >= current.epoch) return epoch === current.epoch ? ErrorCode.NONE : epochError(member)
    // A heartbeat can bump the member epoch while a commit is in flight. Accept the commit's older epoch for each
    // partition that the member has owned continuously since that epoch.
    return (_topic, topicId, partition) => {
      const since = current.assigned.get(topicId)?.get(partition) ?? current.revoking.get(topicId)?.get(partition)
      return since !== undefined && since <= epoch ? ErrorCode.NONE : epochError(member)
    }
  },

  fetchError(group, memberId, memberEpoch) {
    if (memberId === null) return memberEpoch < 0 ? ErrorCode.NONE : ErrorCode.UNKNOWN_SERVER_ERROR
    const member = group.members.get(memberId)
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    return memberEpoch === member.current.epoch ? ErrorCode.NONE : epochError(member)
  },

  removeMember(turn, group, memberId, reason) {
    const member = group.members.get(memberId)
    if (member !== undefined) removeMembers(turn, group, [member], reason)
  },

  clearDeadlines(tables, group) {
    for (const member of group.members.values()) clearAlarms(tables, member)
  },
}

function epochError({ metadata }: ConsumerMember): ErrorCode {
  return metadata.classic === null ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.ILLEGAL_GENERATION
}
