import { api, array, int8, int16, int32, int64, string, struct, uuid } from '../schema.js'

/** Reads the state of share partitions. */
export const ReadShareGroupState = api({
  key: 84,
  name: 'ReadShareGroupState',
  versions: '0',
  flexible: '0+',
  listeners: ['broker'],
  request: () => ({
    groupId: string,
    topics: array(struct({ topicId: uuid, partitions: array(struct({ partition: int32, leaderEpoch: int32 })) })),
  }),
  response: () => ({
    results: array(
      struct({
        topicId: uuid,
        partitions: array(
          struct({
            partition: int32,
            errorCode: int16,
            errorMessage: string.nullable().default(null),
            stateEpoch: int32,
            startOffset: int64,
            stateBatches: array(
              struct({ firstOffset: int64, lastOffset: int64, deliveryState: int8, deliveryCount: int16 }),
            ),
          }),
        ),
      }),
    ),
  }),
})
