import { api, array, int16, int32, int64, string, struct } from '../schema.js'

/** Finds the end offset of a leader epoch. */
export const OffsetForLeaderEpoch = api({
  key: 23,
  name: 'OffsetForLeaderEpoch',
  versions: '2-4',
  flexible: '4+',
  listeners: ['broker'],
  request: () => ({
    replicaId: int32.versions('3+').default(-2),
    topics: array(
      struct({
        topic: string,
        partitions: array(struct({ partition: int32, currentLeaderEpoch: int32.default(-1), leaderEpoch: int32 })),
      }),
    ),
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    topics: array(
      struct({
        topic: string,
        partitions: array(
          struct({ errorCode: int16, partition: int32, leaderEpoch: int32.default(-1), endOffset: int64.default(-1) }),
        ),
      }),
    ),
  }),
})
