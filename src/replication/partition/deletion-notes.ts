import type { DeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import type { Partition } from './partition.js'

export function deletionNotesFor(
  partition: Partition,
  fetchOffset: number,
  followerStart: number,
): DeletionNotes | null {
  const { integrity, logStartOffset } = partition.log
  if (!integrity.isEnabled) return null
  const { deletedBelow, purgedBelow, gapsEnd, mayBeThinnedBelow: thinned } = integrity
  const knowsStart = followerStart >= logStartOffset && (fetchOffset > logStartOffset || deletedBelow === 0)
  if (knowsStart && fetchOffset >= Math.max(thinned, gapsEnd)) return null
  return { deletedBelow, purgedBelow, cleanedBelow: integrity.cleanedBelow, gapsEnd, thinnedBelow: thinned }
}

/**
 * Whether the leader has purged a tombstone or a transaction marker that this follower needs and never got. The
 * follower's records may then hold a deleted value or an unfinished transaction. That is not so if the follower has
 * copied them from a log whose compaction had already passed the tombstone.
 */
export function hasMissedTombstones(
  partition: Partition,
  { purgedBelow }: DeletionNotes,
  leaderStart: number,
): boolean {
  const { log, copiedCleanedBelow } = partition
  const harmlessBelow = Math.max(log.logEndOffset, log.integrity.purgedBelow, copiedCleanedBelow)
  return purgedBelow > harmlessBelow && hasRecords(partition, leaderStart)
}

/** Records what the leader's compaction has removed from the batches that a follower is about to append. */
export function adoptNotes(partition: Partition, notes: DeletionNotes | null, leaderStart: number): void {
  const { log } = partition
  const earlier = hasRecords(partition, leaderStart) ? partition.copiedCleanedBelow : Infinity
  partition.noteCopying(Math.min(notes?.cleanedBelow ?? 0, earlier))
  if (notes === null) return
  if (notes.thinnedBelow > log.logEndOffset) log.noteThinned(notes.thinnedBelow)
  if (notes.purgedBelow > log.logEndOffset) log.notePurged(notes.purgedBelow)
}

function hasRecords({ log }: Partition, leaderStart: number): boolean {
  return Math.max(log.localStartOffset, leaderStart) < log.logEndOffset
}
