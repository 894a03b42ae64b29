/**
 * A private tagged field of BrokerHeartbeat, in which a broker tells where its logs end and which are damaged. Kafka's
 * controllers ignore it. As part of the heartbeat, the report needs no connection or permission of its own, and carries
 * the broker epoch.
 */

import { array, bool, type DecodedFields, int32, int64, message, struct, uuid } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

/**
 * A replica's statement that the replicas on some absent brokers are not ahead of it. It says: "in `leaderEpoch`, my
 * log ended at `endOffset`, and I have sent no record to the `brokers` since". See AbsentReplicas.
 */
export const ABSENCE_FIELDS = {
  leaderEpoch: int32,
  wasLeader: bool,
  endOffset: int64,
  /** The brokers that were fenced. The epoch is -1 for a broker that was not registered. */
  brokers: array(struct({ id: int32, epoch: int64 })),
}

export type Absence = DecodedFields<typeof ABSENCE_FIELDS>

const LogEndsMessage = message({
  name: 'LogEnds',
  versions: '0',
  flexible: '0+',
  fields: {
    /** Where the local log ends, for each of this broker's partitions that has no leader. */
    ends: array(
      struct({
        topicId: uuid,
        partition: int32,
        /** The leader epoch in which the partition has no leader. Logs cannot grow during that epoch. */
        leaderEpoch: int32,
        directoryId: uuid,
        endOffset: int64,
        highWatermark: int64,
        /** The newest leader epochs that have records in this log, oldest first. */
        epochs: array(struct({ epoch: int32, startOffset: int64 })),
        /** Empty, or one entry that names absent brokers whose replicas are not ahead of this log. */
        absences: array(struct(ABSENCE_FIELDS)).tagged(0),
      }),
    ),
    /** Replicas that have lost committed records while the broker was down. */
    damaged: array(struct({ topicId: uuid, partition: int32 })),
  },
})

export type LogEnds = DecodedFields<typeof LogEndsMessage.fields>
export type LogEnd = LogEnds['ends'][number]

export const LOG_ENDS_TAG = privateMessageTag(30_000, LogEndsMessage)
