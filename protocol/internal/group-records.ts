/** Records of `__consumer_offsets`: classic groups and committed offsets. */
import {
  array,
  bytes,
  int32,
  int64,
  int64Clamped,
  int64Long,
  message,
  recordKey,
  string,
  struct,
  uuid,
} from '../schema.js'

const MemberMetadata = struct({
  memberId: string,
  groupInstanceId: string.nullable().versions('3+').default(null),
  clientId: string,
  clientHost: string,
  rebalanceTimeout: int32.versions('1+').default(-1),
  sessionTimeout: int32,
  subscription: bytes,
  assignment: bytes,
})

/** The state of a classic group. */
export const GroupMetadataValue = message({
  name: 'GroupMetadataValue',
  key: 2,
  versions: '0-4',
  flexible: '4+',
  fields: {
    protocolType: string,
    generation: int32,
    protocol: string.nullable(),
    leader: string.nullable(),
    currentStateTimestamp: int64.versions('2+').default(-1),
    members: array(MemberMetadata),
  },
})
export const GroupMetadataKey = recordKey(GroupMetadataValue, { group: string })

/** A committed offset (old form). */
export const LegacyOffsetCommitValue = message({
  name: 'LegacyOffsetCommitValue',
  key: 0,
  versions: '0',
  flexible: 'none',
  fields: { offset: int64Long, metadata: string, commitTimestamp: int64Clamped },
})
export const LegacyOffsetCommitKey = recordKey(LegacyOffsetCommitValue, {
  group: string,
  topic: string,
  partition: int32,
})

/** A group's committed offset for one partition. */
export const OffsetCommitValue = message({
  name: 'OffsetCommitValue',
  key: 1,
  versions: '0-4',
  flexible: '4+',
  fields: {
    offset: int64Long,
    leaderEpoch: int32.versions('3+').default(-1),
    metadata: string,
    commitTimestamp: int64Clamped,
    expireTimestamp: int64Clamped.versions('1').default(-1),
    topicId: uuid.versions('4+').tagged(0),
  },
})
export const OffsetCommitKey = recordKey(OffsetCommitValue, { group: string, topic: string, partition: int32 })
