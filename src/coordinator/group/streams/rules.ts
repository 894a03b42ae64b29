/** The rules of streams groups for offsets, expiration and loading. */

import { ErrorCode } from '#protocol/errors.js'
import type { ModernGroupRules } from '../group-rules.js'
import { mayCommitWithoutMember } from '../member-checks.js'
import { inputPartitions } from './endpoints.js'
import { StreamsGroup } from './group.js'
import { clearMemberDeadlines, removeMember, startEpoch, watchRevocation, watchSession } from './members.js'
import { bytesOf, chargedBytes, GROUP_BYTES } from './memory.js'
import { groupTombstones, type StreamsContent } from './records.js'
import { replay } from './replay.js'

export const streamsRules: ModernGroupRules<StreamsGroup, StreamsContent> = {
  create: groupId => new StreamsGroup(groupId),
  replay,
  protocolType: () => 'streams',
  deleteOffsetsError: () => ErrorCode.NONE,
  isSubscribedTo: (group, topic) => group.members.size > 0 && group.topology?.readers.has(topic) === true,
  retentionStartMs: (_group, offset) => offset.commitTimestampMs,
  expires: () => true,
  rebalance: startEpoch,
  tombstones: group => groupTombstones(group.groupId),
  bytesOf: group => GROUP_BYTES + bytesOf(group.groupId) + chargedBytes(group),

  member(group, memberId, topics) {
    const { metadata, current } = group.members.get(memberId)!
    const { instanceId } = metadata
    const inputs = inputPartitions([current.assigned.active], group.topology?.byId ?? new Map(), topics)
    const partitions = new Map(inputs.map(input => [input.topic, input.partitions]))
    return { instanceId, partitions }
  },

  admitCommit(_turn, group, command) {
    const { memberId, generationId: epoch } = command
    const isTransactional = command.type === 'commitTransactional'
    if (mayCommitWithoutMember(group, command)) return ErrorCode.NONE
    const current = group.members.get(memberId)?.current
    if (current === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    if (!isTransactional && !command.knowsMemberEpochs) return ErrorCode.UNSUPPORTED_VERSION
    if (epoch >= current.epoch) return epoch === current.epoch ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH
    // A heartbeat can bump the member epoch while a commit is in flight. Accept the commit's older epoch for each task
    // that the member has owned continuously since that epoch.
    return (topic, _topicId, partition) => {
      const id = group.topology?.readers.get(topic)
      const since = id === undefined ? undefined : current.activeSince.get(id)?.get(partition)
      return since !== undefined && since <= epoch ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH
    }
  },

  fetchError(group, memberId, memberEpoch) {
    // A request with an epoch but no member id gets UNKNOWN_SERVER_ERROR, as in Kafka.
    if (memberId === null) return memberEpoch < 0 ? ErrorCode.NONE : ErrorCode.UNKNOWN_SERVER_ERROR
    const member = group.members.get(memberId)
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID
    return member.current.epoch === memberEpoch ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH
  },

  onLoaded(turn, group) {
    for (const member of group.members.values()) {
      watchSession(turn, group, member)
      watchRevocation(turn, group, member)
    }
  },

  removeMember(turn, group, memberId, reason) {
    const member = group.members.get(memberId)
    if (member !== undefined) removeMember(turn, group, member, `is removed: ${reason}`)
  },

  clearDeadlines(tables, group) {
    if (group.initialDelay !== null) tables.deadlines.clear(group.initialDelay)
    for (const member of group.members.values()) clearMemberDeadlines(tables, member)
  },
}
