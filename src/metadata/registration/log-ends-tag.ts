/*
 * What a broker tells the controller about its logs. It is a tagged field of BrokerHeartbeat far above Kafka's numbers,
 * which other controllers ignore. So it needs no connection or permission of its own, and it has a broker epoch.
 */
import { encodeMessage, messageCodec } from '#protocol/codec.js'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { BrokerHeartbeatRequest } from '#protocol/messages/broker-heartbeat.js'
import { Reader } from '#protocol/reader.js'
import { array, type Decoded, int32, int64, message, struct, uuid } from '#protocol/schema.js'

const TAG = 30_000

const LogEndsMessage = message({
  name: 'LogEnds',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The replicas of partitions without a leader. */
    ends: array(
      struct({
        topicId: uuid,
        partition: int32,
        /** The epoch in which the partition has no leader. No log grows in it. */
        leaderEpoch: int32,
        directoryId: uuid,
        endOffset: int64,
        highWatermark: int64,
        /** The last leader epochs that have records, in ascending order. */
        epochs: array(struct({ epoch: int32, startOffset: int64 })),
      }),
    ),
    /** Replicas that have lost committed records while the broker was down. */
    damaged: array(struct({ topicId: uuid, partition: int32 })),
  },
})

export type LogEnds = Decoded<typeof LogEndsMessage.fields>
export type LogEnd = LogEnds['ends'][number]

type Tagged = Pick<BrokerHeartbeatRequest, 'unknownTaggedFields'>

/** The fields to add to a heartbeat. */
export function encodeLogEnds(logEnds: LogEnds): Tagged {
  if (logEnds.ends.length === 0 && logEnds.damaged.length === 0) return {}
  return { unknownTaggedFields: [{ tag: TAG, data: encodeMessage(LogEndsMessage, 0, logEnds) }] }
}

/** Throws INVALID_REQUEST if the field is malformed. */
export function decodeLogEnds(request: Tagged): LogEnds {
  const field = request.unknownTaggedFields?.find(({ tag }) => tag === TAG)
  if (field === undefined) return { ends: [], damaged: [] }
  try {
    return messageCodec(LogEndsMessage, 0).read(new Reader(Buffer.from(field.data)))
  } catch (error) {
    throw new ApiError(ErrorCode.INVALID_REQUEST, `Malformed log ends: ${(error as Error).message}`)
  }
}
