import type { EpochEnd } from '#storage/log/log-types.js'

/** The parts of a follower's log that determine where it is truncated. */
export interface FollowerEpochs {
  readonly logEndOffset: number
  readonly highWatermark: number
  endOffsetOf(epoch: number): EpochEnd
}

/**
 * Returns the offset to which a follower truncates its log. `epoch` is the latest epoch that both logs may share, and
 * `endOffset` is where it ends on the leader. If the logs still differ below the result, the next fetch response causes
 * another truncation. In this example, `1@0` means that epoch 1 starts at offset 0:
 *
 *   leader    {1@0 .. 40} {3@40 ..}             epoch 1 ends at 40
 *   follower  {1@0 .. 50} {2@50 .. 70}          truncates to 40
 */
export function truncationTarget(log: FollowerEpochs, { epoch, endOffset }: EpochEnd): number {
  const { logEndOffset } = log
  // If the leader has no epoch information, truncate to the high watermark: only committed records surely match.
  if (endOffset < 0) return Math.min(log.highWatermark, logEndOffset)
  if (epoch < 0) return Math.min(endOffset, logEndOffset)
  const own = log.endOffsetOf(epoch)
  if (own.endOffset < 0) return Math.min(endOffset, logEndOffset)
  // The follower lacks that epoch, so truncate to the end of the preceding epoch. The next fetch checks again.
  if (own.epoch !== epoch) return Math.min(own.endOffset, logEndOffset)
  return Math.min(own.endOffset, endOffset, logEndOffset)
}
