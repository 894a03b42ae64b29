import {
  api,
  array,
  bool,
  int8,
  int16,
  int32,
  int64Rounded,
  type RequestOf,
  type ResponseOf,
  string,
  struct,
} from '../schema.js'

/** The transaction coordinator asks partition leaders to write the markers that end a transaction. */
export const WriteTxnMarkers = api({
  key: 27,
  name: 'WriteTxnMarkers',
  versions: '1-2',
  flexible: '1+',
  listeners: ['broker'],
  request: () => ({
    markers: array(
      struct({
        producerId: int64Rounded,
        producerEpoch: int16,
        transactionResult: bool,
        topics: array(struct({ name: string, partitionIndexes: array(int32) })),
        coordinatorEpoch: int32,
        transactionVersion: int8.versions('2+').default(0),
      }),
    ),
  }),
  response: () => ({
    markers: array(
      struct({
        producerId: int64Rounded,
        topics: array(struct({ name: string, partitions: array(struct({ partitionIndex: int32, errorCode: int16 })) })),
      }),
    ),
  }),
})

export interface WriteTxnMarkersRequest extends RequestOf<typeof WriteTxnMarkers> {}
export interface WriteTxnMarkersResponse extends ResponseOf<typeof WriteTxnMarkers> {}
