/** Chooses the log to use if several directories have the same partition. See storage/log/log-generation.ts. */
import type { PartitionLog } from '#storage/log/log.js'
import { readGeneration } from '#storage/log/log-generation.js'

/**
 * Chooses which log to use when a replica has logs in several directories. `named` is the log in the directory that the
 * metadata assigns. It is undefined if the replica was handed over or has begun another move. Throws LogError.
 */
export function chooseLog(logs: readonly PartitionLog[], named: PartitionLog | undefined): PartitionLog {
  const newest = named ?? logs.reduce((best, other) => (isNewer(other, best) ? other : best))
  // Prefer the copy made by a move, even if it is shorter. It was complete once, so it was truncated on purpose.
  if (readGeneration(newest).isCopy) return newest
  return logs.reduce((best, other) => (continues(other, best) ? other : best), newest)
}

/** Compares logs by generation, then last epoch, then end offset. Kafka and older releases write no generation. */
function isNewer(log: PartitionLog, other: PartitionLog): boolean {
  const lead = readGeneration(log).number - readGeneration(other).number
  if (lead !== 0) return lead > 0
  const [epoch, otherEpoch] = [log, other].map(lastBatchEpoch)
  if (epoch !== undefined && otherEpoch !== undefined && epoch !== otherEpoch) return epoch > otherEpoch
  return log.logEndOffset > other.logEndOffset
}

/** Whether `log` has all records of `other`, followed by more. */
function continues(log: PartitionLog, other: PartitionLog): boolean {
  const { logEndOffset } = other
  if (log.logEndOffset <= logEndOffset) return false
  const epoch = lastBatchEpoch(other)
  return epoch === undefined || log.epochOf(logEndOffset - 1) === epoch
}

/** The epoch of the last batch, or undefined for an empty log. Unlike `latestEpoch`, it ignores empty epochs. */
function lastBatchEpoch(log: PartitionLog): number | undefined {
  return log.epochEntries().findLast(([, startOffset]) => startOffset < log.logEndOffset)?.[0]
}
