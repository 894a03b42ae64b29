import { api, array, int16, int32, int64Clamped, int64Long, string, struct, uuid } from '../schema.js'

/** Stores the offsets that a group has consumed up to. */
export const OffsetCommit = api({
  key: 8,
  name: 'OffsetCommit',
  versions: '2-10',
  flexible: '8+',
  listeners: ['broker'],
  request: () => ({
    groupId: string,
    generationIdOrMemberEpoch: int32.default(-1),
    memberId: string,
    groupInstanceId: string.nullable().versions('7+').default(null),
    retentionTimeMs: int64Clamped.versions('2-4').default(-1),
    topics: array(
      struct({
        name: string.versions('0-9'),
        topicId: uuid.versions('10+'),
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64Long,
            committedLeaderEpoch: int32.versions('6+').default(-1),
            committedMetadata: string.nullable(),
          }),
        ),
      }),
    ),
  }),
  response: () => ({
    throttleTimeMs: int32.versions('3+'),
    topics: array(
      struct({
        name: string.versions('0-9'),
        topicId: uuid.versions('10+'),
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  }),
})
