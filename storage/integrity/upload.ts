import type { PartitionLog } from '../log/log.js'
import { planDamagedCopy } from '../log/tiering/damaged-copy.js'
import { copyOf } from '../log/tiering/segment-copy.js'
import type { SegmentUpload } from '../log/tiering/tiering-types.js'
import { knownDamage, type Segment } from '../segment/segment.js'
import { examineSegment } from './examine.js'
import { SegmentReading } from './segment-reading.js'

/** A damaged segment may hold up later uploads while at least this share of the disk is free. */
const FREE_SHARE_MIN = 1 / 4

/**
 * Prepares an inactive segment for its upload. Rejects with LogError if it does not exist, or is damaged.
 *
 * If no replica can repair the log, pass the current time as `beyondRepairAtMs`. An operator can still restore the
 * file, flip a bit or give up the damaged offsets, but none of that changes an uploaded object. So a damaged segment
 * waits as long as it can: until local retention is due, and the later segments behind it threaten to fill the disk.
 */
export function prepareUpload(
  log: PartitionLog,
  baseOffset: number,
  beyondRepairAtMs?: number,
): Promise<SegmentUpload> {
  return copyOf(log, baseOffset, async segment => {
    const isLate = segment.needsRewrite && beyondRepairAtMs !== undefined && isOverdue(log, segment, beyondRepairAtMs)
    if (isLate && (await isShortOfSpace(log)))
      return planDamagedCopy(await new SegmentReading(log.state, segment).scan(0, segment.size, baseOffset), baseOffset)
    if (log.integrity.isEnabled) await examineSegment(log, segment)
    if (segment.damage[0] !== undefined) throw knownDamage(segment.damage[0])
    return undefined
  })
}

async function isShortOfSpace({ io, directoryPath }: PartitionLog): Promise<boolean> {
  await io.measureSpace()
  const { totalBytes, usableBytes } = io.disk.space(directoryPath)
  // A file system that reports no size counts as short.
  return usableBytes <= totalBytes * FREE_SHARE_MIN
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
