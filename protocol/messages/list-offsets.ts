import type { Long } from '../records/long.js'
import {
  api,
  array,
  type Field,
  int8,
  int16,
  int32,
  int64,
  int64Rounded,
  type RequestOf,
  string,
  struct,
} from '../schema.js'

/** Finds offsets by time or by a special timestamp. */
export const ListOffsets = api({
  key: 2,
  name: 'ListOffsets',
  versions: '1-11',
  flexible: '6+',
  listeners: ['broker'],
  request: () => ({
    replicaId: int32,
    isolationLevel: int8.versions('2+'),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            currentLeaderEpoch: int32.versions('4+').default(-1),
            timestamp: int64Rounded,
          }),
        ),
      }),
    ),
    timeoutMs: int32.versions('10+'),
  }),
  response: () => ({
    throttleTimeMs: int32.versions('2+'),
    topics: array(
      struct({
        name: string,
        partitions: array(
          struct({
            partitionIndex: int32,
            errorCode: int16,
            /** A bigint is sent exactly. */
            timestamp: (int64Rounded as Field<number, Long>).default(-1),
            offset: int64.default(-1),
            leaderEpoch: int32.versions('4+').default(-1),
          }),
        ),
      }),
    ),
  }),
})

export interface ListOffsetsRequest extends RequestOf<typeof ListOffsets> {}
