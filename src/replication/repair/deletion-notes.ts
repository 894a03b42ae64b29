/**
 * A private tagged field of a partition in a Fetch response, in which the leader says which records it has deleted on
 * purpose. Kafka's followers ignore the field. The leader sends it only in these cases:
 *
 * - the leader's log start offset is higher than the follower's;
 * - the leader's log may have a gap after the fetch offset;
 * - compaction has removed a tombstone or a transaction marker at or after the fetch offset.
 */

import type { Reader } from '#protocol/reader.js'
import { writeInt64 } from '#protocol/records/batch.js'
import { writeUnsignedVarint } from '#protocol/writer.js'
import type { Partition } from '../partition/partition.js'
import { cleanedBelow } from './answers.js'

export const DELETION_NOTES_TAG = 30_000
const VALUE_BYTES = 32
/** The size of the field with its tag and length. */
export const DELETION_NOTES_BYTES = 4 + VALUE_BYTES

/**
 * Offsets that tell where the leader has deleted or compacted records. The fields are documented in the class
 * IntegrityRecord and at the function `cleanedBelow`.
 */
export interface DeletionNotes {
  readonly deletedBelow: number
  readonly purgedBelow: number
  readonly cleanedBelow: number
  readonly gapsEnd: number
}

export function deletionNotesFor(
  partition: Partition,
  fetchOffset: number,
  followerStart: number,
): DeletionNotes | null {
  const { integrity, logStartOffset } = partition.log.state
  if (!integrity.isEnabled) return null
  const { deletedBelow, purgedBelow, gapsEnd } = integrity
  if (followerStart >= logStartOffset && fetchOffset >= Math.max(purgedBelow, gapsEnd)) return null
  return { deletedBelow, purgedBelow, cleanedBelow: cleanedBelow(partition), gapsEnd }
}

export function writeDeletionNotes(target: Buffer, at: number, notes: DeletionNotes): number {
  at = writeUnsignedVarint(target, at, DELETION_NOTES_TAG)
  target[at] = VALUE_BYTES
  writeInt64(target, at + 1, notes.deletedBelow)
  writeInt64(target, at + 9, notes.purgedBelow)
  writeInt64(target, at + 17, notes.cleanedBelow)
  writeInt64(target, at + 25, notes.gapsEnd)
  return at + 1 + VALUE_BYTES
}

export function readDeletionNotes(reader: Reader, size: number): DeletionNotes {
  const notes = {
    deletedBelow: reader.int64(),
    purgedBelow: reader.int64(),
    cleanedBelow: reader.int64(),
    gapsEnd: reader.int64(),
  }
  if (size > VALUE_BYTES) reader.take(size - VALUE_BYTES)
  return notes
}

/**
 * Marks a follower's segments for repair if the follower has missed a tombstone or a transaction marker. Call this
 * before the follower appends fetched batches.
 *
 * If the leader's compaction has removed a tombstone or marker that the follower never fetched, the follower's older
 * records may still hold the deleted value or the unfinished transaction. The repair replaces those records. No repair
 * is needed if the leader had already compacted the deleted value away before the follower fetched the older records.
 */
export function checkPurged(
  partition: Partition,
  notes: DeletionNotes | null,
  leaderStart: number,
  nowMs: number,
): void {
  const { log } = partition
  const { state } = log
  if (notes === null || notes.purgedBelow <= log.logEndOffset) {
    partition.copiedCleanedBelow = 0
    return
  }
  const hasOlder = Math.max(log.localStartOffset, leaderStart) < log.logEndOffset
  const isOutdated = hasOlder && notes.purgedBelow > partition.copiedCleanedBelow
  if (isOutdated) {
    const reason = `the leader has removed tombstones or markers below offset ${notes.purgedBelow} that this replica missed`
    partition.hasMissedTombstones = state.damagedSegments.length === 0 || partition.hasMissedTombstones
    log.markOutdated([...state.segments], reason, nowMs)
  }
  const isFirst = isOutdated || !hasOlder
  partition.copiedCleanedBelow = Math.min(notes.cleanedBelow, isFirst ? Infinity : partition.copiedCleanedBelow)
  state.environment.guarded(`writing ${log.directoryPath}`, () => state.integrity.notePurged(notes.purgedBelow))
}
