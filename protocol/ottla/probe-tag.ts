/** A private tagged field of DescribeLogDirs, with which a broker tests its link to another. */
import { bool, bytes, type DecodedFields, int32, int64, message } from '../schema.js'
import { privateMessageTag } from './private-tag.js'

const ProbeMessage = message({
  name: 'HealthProbe',
  versions: '0',
  flexible: '0+',
  fields: {
    brokerId: int32,
    /** The sender is waiting for some broker, so the receiver should report to the controller too. */
    alerts: bool,
    /** Makes the probe fill whole packets, because some faults drop only those. */
    padding: bytes,
  },
})

const ProbeAnswerMessage = message({
  name: 'HealthProbeAnswer',
  versions: '0',
  flexible: '0+',
  fields: {
    /** The offset of the receiver's metadata if that shows the sender as fenced; otherwise -1. */
    deposedAtOffset: int64,
    /** True if there is such an offset. Versions up to 0.31.0 need it: without it, a demoted one ignores the offset. */
    isFenced: bool,
    /** Whether a log directory of the receiver is stalled. */
    isStalled: bool.tagged(0),
  },
})

export type Probe = DecodedFields<typeof ProbeMessage.fields>
export type ProbeAnswer = DecodedFields<typeof ProbeAnswerMessage.fields>

export const PROBE_TAG = privateMessageTag(30_022, ProbeMessage)
export const PROBE_ANSWER_TAG = privateMessageTag(30_022, ProbeAnswerMessage)
