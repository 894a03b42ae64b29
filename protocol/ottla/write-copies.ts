import {
  api,
  array,
  bool,
  int8,
  int16,
  int32,
  int64,
  type RequestOf,
  type ResponseOutputOf,
  records,
  string,
  struct,
  uuid,
} from '../schema.js'

const WRITE_COPIES_TAG = 30_000
/** How the body begins: no markers, one tagged field, and WRITE_COPIES_TAG as a varint. */
const PREFIX = [0x01, 0x01, 0xb0, 0xea, 0x01]

/**
 * The request of a copy writer. On the wire it is a WriteTxnMarkers request with no markers and one private tagged
 * field. A node that does not know the field does nothing, and its response lacks `copies`. The field is declared here
 * instead of with `privateTag`, so that neither side copies the records.
 */
export const WriteCopies = api({
  key: 27,
  name: 'WriteCopies',
  versions: '1',
  flexible: '1+',
  listeners: ['broker'],
  request: () => ({
    markers: array(int8),
    copies: struct({
      writer: string,
      timeoutMs: int32,
      /** A request without writes asks whether the cluster supports copies. */
      writes: array(
        struct({
          topicId: uuid,
          partition: int32,
          /** The highest leader epoch that the writer has seen. A leader with a lower one is deposed, or lags. */
          leaderEpochMin: int32,
          afterOffset: int64,
          startOffset: int64,
          abortsOpen: bool,
          records,
        }),
      ),
    })
      .nullable()
      .default(null)
      .tagged(WRITE_COPIES_TAG),
  }),
  response: () => ({
    markers: array(int8),
    copies: struct({
      errorCode: int16,
      errorMessage: string.nullable(),
      /** One result for each write, in the same order. */
      results: array(
        struct({
          errorCode: int16,
          errorMessage: string.nullable(),
          leaderEpoch: int32,
          startOffset: int64,
          endOffset: int64,
          open: array(struct({ producerId: int64, producerEpoch: int16, firstOffset: int64 })),
        }),
      ),
    })
      .nullable()
      .default(null)
      .tagged(WRITE_COPIES_TAG),
  }),
})

export type CopiesRequest = NonNullable<RequestOf<typeof WriteCopies>['copies']>
export type CopiesResponse = NonNullable<ResponseOutputOf<typeof WriteCopies>['copies']>
export type PartitionWrite = CopiesRequest['writes'][number]
export type WriteResult = CopiesResponse['results'][number]

/** The most writes in one request. */
export const WRITES_MAX = 2000

/** Whether the body of a WriteTxnMarkers request in `buffer[start, end)` is that of WriteCopies. */
export function isWriteCopies(buffer: Uint8Array, start: number, end: number): boolean {
  return end - start > PREFIX.length && PREFIX.every((byte, index) => buffer[start + index] === byte)
}
