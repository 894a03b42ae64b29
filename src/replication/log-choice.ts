/** Chooses the replica among several logs of one partition. storage/log/log-generation.ts says how they come about. */
import type { PartitionLog } from '#storage/log/log.js'
import { readGeneration } from '#storage/log/log-generation.js'

/**
 * `named` is the log in the directory that the metadata names. The metadata names none if the replica was handed over,
 * or has begun another move. Throws LogError.
 */
export function chooseLog(logs: readonly PartitionLog[], named: PartitionLog | undefined): PartitionLog {
  const newest = named ?? logs.reduce((best, other) => (isNewer(other, best) ? other : best))
  // A copy had all records of its predecessor. So those that it lacks now were truncated, and must not return.
  if (readGeneration(newest).isCopy) return newest
  return logs.reduce((best, other) => (continues(other, best) ? other : best), newest)
}

/** The records decide only between logs that Kafka or an older release has moved, which have no generation. */
function isNewer(log: PartitionLog, other: PartitionLog): boolean {
  const lead = readGeneration(log).number - readGeneration(other).number
  if (lead !== 0) return lead > 0
  const [epoch, otherEpoch] = [log, other].map(lastBatchEpoch)
  if (epoch !== undefined && otherEpoch !== undefined && epoch !== otherEpoch) return epoch > otherEpoch
  return log.logEndOffset > other.logEndOffset
}

/** Whether `log` has more records than `other`, and the same ones up to the end of that. */
function continues(log: PartitionLog, other: PartitionLog): boolean {
  const { logEndOffset } = other
  if (log.logEndOffset <= logEndOffset) return false
  const epoch = lastBatchEpoch(other)
  return epoch === undefined || log.epochOf(logEndOffset - 1) === epoch
}

/** Undefined for an empty log. `latestEpoch` would not do, because a leader notes its epoch before it has a record. */
function lastBatchEpoch(log: PartitionLog): number | undefined {
  return log.epochEntries().findLast(([, startOffset]) => startOffset < log.logEndOffset)?.[0]
}
