import { api, array, int16, int32, int64, int64Rounded, type ResponseOf, string, struct } from '../schema.js'

/** Describes the producers that are active on partitions. */
export const DescribeProducers = api({
  key: 61,
  name: 'DescribeProducers',
  versions: '0',
  flexible: '0+',
  listeners: ['broker'],
  request: () => ({ topics: array(struct({ name: string, partitionIndexes: array(int32) })) }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            errorMessage: string.nullable().default(null),
            activeProducers: array(
              struct({
                producerId: int64Rounded,
                producerEpoch: int32,
                lastSequence: int32.default(-1),
                lastTimestamp: int64Rounded.default(-1),
                coordinatorEpoch: int32,
                currentTxnStartOffset: int64.default(-1),
              }),
            ),
          }),
        ),
      }),
    ),
  }),
})

export interface DescribeProducersResponse extends ResponseOf<typeof DescribeProducers> {}
