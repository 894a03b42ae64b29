/** A private tagged field of BrokerHeartbeat, in which a broker tells the controller for whom it is waiting. */
import { array, bool, type DecodedFields, int32, message, string, struct } from '../schema.js'
import { privateMessageTag, privateTag } from './private-tag.js'

const HealthMessage = message({
  name: 'BrokerHealth',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The broker's own settings, which a dedicated controller need not share. */
    timeoutMs: int32,
    minInsyncReplicas: int32,
    /** `kind` is one of DELAY_KINDS. `ms` is the current wait, and `peakMs` the longest of the last few seconds. */
    delays: array(struct({ to: int32, kind: string, ms: int32, peakMs: int32 })),
    /** The longest disk operation and the longest pause of the process, in the last few seconds. */
    diskMs: int32,
    pauseMs: int32,
    /** True if some replicas lag for a reason that the broker deals with itself: a stalled directory, or damage. */
    isHandingOver: bool,
    // Do not reuse tag 0: versions before 0.28.0 send it with a meaning of their own.
  },
})

export type HealthReport = DecodedFields<typeof HealthMessage.fields>

export const BROKER_HEALTH_TAG = privateMessageTag(30_001, HealthMessage)

/** The answer to a report: whether the broker should hand over its leaderships. Kafka's controller gives none. */
export const HAND_OVER_TAG = privateTag<boolean>(30_001, {
  encode: isAsked => Uint8Array.of(Number(isAsked)),
  decode: data => data[0] === 1,
})
