import { api, array, int16, int32, int64, int64Clamped, type RequestOf, string, struct } from '../schema.js'

/** Advances the log start offset of partitions. */
export const DeleteRecords = api({
  key: 21,
  name: 'DeleteRecords',
  versions: '0-2',
  flexible: '2+',
  listeners: ['broker'],
  request: () => ({
    topics: array(struct({ name: string, partitions: array(struct({ partitionIndex: int32, offset: int64Clamped })) })),
    timeoutMs: int32,
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    topics: array(
      struct({
        name: string,
        partitions: array(struct({ partitionIndex: int32, lowWatermark: int64, errorCode: int16 })),
      }),
    ),
  }),
})

export interface DeleteRecordsRequest extends RequestOf<typeof DeleteRecords> {}
