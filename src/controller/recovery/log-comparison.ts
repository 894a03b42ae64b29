/* Compares the logs of one partition. Two logs with the same leader epoch at an offset are identical up to it. */
import type { LogEnd } from '#protocol/ottla/log-ends-tag.js'

type Log = Pick<LogEnd, 'endOffset' | 'epochs'>

/** Whether `log` contains all records of `other` below `endOffset`. Unreported epochs are assumed to match. */
export function contains(log: Log, other: Log, endOffset = other.endOffset): boolean {
  if (log.endOffset < endOffset) return false
  const epoch = epochBefore(log, endOffset)
  const otherEpoch = epochBefore(other, endOffset)
  if (epoch === undefined || otherEpoch === undefined || epoch === otherEpoch) return true
  // Two logs can have equal records but different epochs here, because an epoch that was rebuilt from compacted batches
  // seems to start too late. So also accept the logs if they share a later epoch: they are then identical up to
  // `endOffset`.
  const isLater = (shared: number): boolean => shared >= Math.max(epoch, otherEpoch)
  return log.epochs.some(own => isLater(own.epoch) && other.epochs.some(({ epoch }) => epoch === own.epoch))
}

/** Picks the best log by last leader epoch, then end offset, then list order. Empty logs compare by end offset. */
export function mostComplete<Each extends Log>(logs: readonly Each[]): Each | undefined {
  let best = logs[0]
  for (const log of logs) if (isAhead(log, best!)) best = log
  return best
}

function isAhead(log: Log, other: Log): boolean {
  const epoch = log.epochs.at(-1)?.epoch
  const otherEpoch = other.epochs.at(-1)?.epoch
  if (epoch !== undefined && otherEpoch !== undefined && epoch !== otherEpoch) return epoch > otherEpoch
  return log.endOffset > other.endOffset
}

function epochBefore({ epochs }: Log, offset: number): number | undefined {
  return epochs.findLast(({ startOffset }) => startOffset < offset)?.epoch
}
