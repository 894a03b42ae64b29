import { api, array, int16, int32, int64Long, int64Rounded, string, struct, uuid } from '../schema.js'

/** Commits offsets as part of a transaction. */
export const TxnOffsetCommit = api({
  key: 28,
  name: 'TxnOffsetCommit',
  versions: '0-6',
  flexible: '3+',
  listeners: ['broker'],
  request: () => ({
    transactionalId: string,
    groupId: string,
    producerId: int64Rounded,
    producerEpoch: int16,
    generationIdOrMemberEpoch: int32.versions('3+').default(-1),
    memberId: string.versions('3+').default(''),
    groupInstanceId: string.nullable().versions('3+').default(null),
    topics: array(
      struct({
        name: string.versions('0-5'),
        topicId: uuid.versions('6+'),
        partitions: array(
          struct({
            partitionIndex: int32,
            committedOffset: int64Long,
            committedLeaderEpoch: int32.versions('2+').default(-1),
            committedMetadata: string.nullable(),
          }),
        ),
      }),
    ),
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    topics: array(
      struct({
        name: string.versions('0-5'),
        topicId: uuid.versions('6+'),
        partitions: array(struct({ partitionIndex: int32, errorCode: int16 })),
      }),
    ),
  }),
})
