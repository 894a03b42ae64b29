/** Chooses the log to use if several directories have the same partition. See storage/log/log-generation.ts. */

import type { PartitionLog } from '#storage/log/log.js'
import { readGeneration } from '#storage/log/log-generation.js'
import type { PartitionImage } from '../../metadata/image.js'

/**
 * Chooses which log to use when a replica has logs in several directories. `named` is the log in the directory that the
 * metadata assigns, if any. There is none after a disk stall (LOST) or during a further move. Throws LogError.
 */
export function chooseLog(logs: readonly PartitionLog[], named: PartitionLog | undefined): PartitionLog {
  const newest = named ?? logs.reduce((best, other) => (isNewer(other, best) ? other : best))
  // If the newest log was created by a directory move, use it even if another log is longer. It had all records when
  // the move finished, so it can only be shorter because of a deliberate truncation.
  if (readGeneration(newest).isCopy) return newest
  return logs.reduce((best, other) => (continues(other, best) ? other : best), newest)
}

/**
 * Compares two logs of a partition by generation, a counter that each move between directories increments. Ties are
 * broken by last leader epoch, then by end offset. Logs written by Kafka have no generation.
 */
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

/** The last batch's leader epoch; undefined for an empty log. `latestEpoch` also counts epochs without records. */
function lastBatchEpoch(log: PartitionLog): number | undefined {
  return log.epochEntries().findLast(([, startOffset]) => startOffset < log.logEndOffset)?.[0]
}

/** Whether a log has the records of another partition, and other replicas can supply the right ones. */
export function isMisplaced({ integrity }: PartitionLog, { replicas }: Pick<PartitionImage, 'replicas'>): boolean {
  return integrity.isMisplaced && replicas.length > 1
}
