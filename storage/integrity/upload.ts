import { planDamagedCopy } from '../log/damaged-copy.js'
import type { PartitionLog } from '../log/log.js'
import { copyOf } from '../log/segment-copy.js'
import type { SegmentUpload } from '../log/tiering-types.js'
import { knownDamage, type Segment } from '../segment/segment.js'
import { examineSegment } from './examine.js'
import { SegmentReading } from './segment-reading.js'

/**
 * Prepares an inactive segment for its upload. Rejects with LogError if it does not exist, or is damaged.
 *
 * If nothing can repair the log, pass the current time as `beyondRepairAtMs`. A damaged segment then waits for an
 * operator only until local retention is due. After that it is uploaded, because all later segments would wait
 * behind it and fill the disk.
 */
export function prepareUpload(
  log: PartitionLog,
  baseOffset: number,
  beyondRepairAtMs?: number,
): Promise<SegmentUpload> {
  return copyOf(log, baseOffset, async segment => {
    if (segment.needsRewrite && beyondRepairAtMs !== undefined && isOverdue(log, segment, beyondRepairAtMs))
      return planDamagedCopy(await new SegmentReading(log.state, segment).scan(0, segment.size, baseOffset), baseOffset)
    if (log.integrity.isEnabled) await examineSegment(log, segment)
    if (segment.damage[0] !== undefined) throw knownDamage(segment.damage[0])
    return undefined
  })
}

function isOverdue(
  { config, uncopiedBytes, activeSegmentBytes }: PartitionLog,
  segment: Segment,
  nowMs: number,
): boolean {
  const { localRetentionBytes: bytes = -1, localRetentionMs: ms = -1 } = config.tiering ?? {}
  // As in local retention, a timestamp in the future does not count.
  const ageMs = nowMs - (segment.largestTimestamp > nowMs ? segment.modifiedMs : segment.largestTimestamp)
  return (bytes >= 0 && uncopiedBytes + activeSegmentBytes - segment.size >= bytes) || (ms >= 0 && ageMs > ms)
}
