/** The rules of share groups. They have no committed offsets and do not expire. */
import { ErrorCode } from '#protocol/errors.js'
import type { ModernGroupRules } from '../group-rules.js'
import { dropGroup } from '../group-table.js'
import { partitionsByName } from '../heartbeats.js'
import { ShareGroup } from './group.js'
import { rebalance, removeMember, watchSession } from './heartbeat.js'
import { forgetTopics } from './partitions.js'
import { type ShareContent, shareRecords } from './records.js'

export const shareRules: ModernGroupRules<ShareGroup, ShareContent> = {
  create: groupId => new ShareGroup(groupId),
  protocolType: () => 'share',
  admitCommit: () => ErrorCode.GROUP_ID_NOT_FOUND,
  fetchError: () => ErrorCode.NONE,
  deleteOffsetsError: () => ErrorCode.GROUP_ID_NOT_FOUND,
  isSubscribedTo: (group, topic) => group.subscribers.has(topic),
  retentionStartMs: () => null,
  expires: () => false,
  bytesOf: group => group.bytes,
  hasExternalState: ({ partitions }) =>
    partitions !== null && partitions.initializing.size + partitions.initialized.size > 0,
  tombstones: ({ groupId }) =>
    (['targetEpoch', 'partitions', 'epoch'] as const).map(kind => shareRecords.record(kind, { groupId }, null)),
  onTopicsDeleted: forgetTopics,
  rebalance,

  replay(tables, group, content) {
    const { bytes } = group
    group.replay(content)
    tables.account.take(group.bytes - bytes)
    if (content.kind === 'epoch' && content.value === null) dropGroup(tables, group.groupId)
  },

  member(group, memberId, topics) {
    const { assigned } = group.members.get(memberId)!
    return { instanceId: null, partitions: partitionsByName(assigned, topics) }
  },

  onLoaded(turn, group) {
    for (const memberId of group.members.keys()) watchSession(turn, group, memberId)
    // Initialization requests of the previous coordinator may still be in flight, so the next attempt must fence them.
    if (group.partitions?.initializing.size) group.unsettledEpoch = group.epoch
  },

  removeMember(turn, group, memberId, reason) {
    if (group.members.has(memberId)) removeMember(turn, group, memberId, reason)
  },

  clearDeadlines({ deadlines }, group) {
    for (const session of group.sessions.values()) deadlines.clear(session)
  },
}
