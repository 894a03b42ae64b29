/**
 * A hole is an offset whose record was compacted away before the backup read it. A hole can leave a key with the wrong
 * final value in the backup, in two ways.
 *
 * First, the removed record was a value, and the key's newer value lies after the backup's end. Copying further repairs
 * that, once we reach the log end without meeting new holes. But after a leader change, the newer value may be lost.
 *
 * Second, the removed record was a tombstone, and the backup has an earlier value of its key. The broker keeps a
 * tombstone for `delete.retention.ms` after it has removed the earlier values. So we cannot miss a tombstone for that
 * long after copying began. We rely on only half of that time, because clocks differ. During a partition's first copy,
 * a leader change ends it early, because each replica is compacted independently. Between two runs, nobody sees the
 * topic's configs, which may change and change back. So any hole after the records of an earlier run is suspect.
 *
 * If we cannot rule out both cases, we cannot trust the saved records. During the first copy, we verify them: we reread
 * the source, which must still have exactly the same batches. In later backups, we copy the partition from scratch.
 */
import type { LastBatch, SavedPartition, UnfinishedLog } from '../saved.js'

const FOREVER_MS = Number.MAX_SAFE_INTEGER
const NO_AGE = -1

/** Whether a tombstone or marker may be gone `ageMs` after a backup or mirror last had all records. */
export function mayHaveExpired(ageMs: number, tombstoneMs: number): boolean {
  return ageMs >= tombstoneMs / 2
}

export class Holes {
  /** Whether we have met offsets removed by compaction during the current attempt to take a consistent snapshot. */
  areNew = false
  /** When we last had all records of the partition. If we never had, when copying began. */
  sinceMs: number
  /** A hash of the copied batches, to compare with a second read of the source. Null after the first complete copy. */
  digest: number | null
  #tombstoneMs: number
  #holeAgeMs: number
  #needsLaterValues: boolean
  #responseAgeMs = NO_AGE

  constructor(previous: SavedPartition | null) {
    const progress = previous?.progress
    this.sinceMs = previous?.timeMs ?? 0
    this.digest = progress?.digest ?? null
    this.#tombstoneMs = progress?.tombstoneMs ?? FOREVER_MS
    this.#holeAgeMs = progress?.holeAgeMs ?? NO_AGE
    this.#needsLaterValues = progress?.needsLaterValues ?? false
  }

  get mayLackTombstones(): boolean {
    return mayHaveExpired(this.#holeAgeMs, this.#tombstoneMs)
  }

  get progress(): Omit<UnfinishedLog, 'producerIdMax'> {
    const times = { tombstoneMs: this.#tombstoneMs, holeAgeMs: this.#holeAgeMs }
    return { ...times, digest: this.digest, needsLaterValues: this.#needsLaterValues }
  }

  /** Records a `delete.retention.ms` value. We assume that tombstones last only as long as the lowest one seen. */
  limitTombstones(ms: number): void {
    this.#tombstoneMs = Math.min(this.#tombstoneMs, ms > 0 ? ms : 0)
  }

  /** Resets the state when copying starts from scratch. Tombstones that were removed before now do not matter. */
  begin(nowMs: number): void {
    this.sinceMs = nowMs
    this.digest = 0
    this.#holeAgeMs = NO_AGE
    this.#responseAgeMs = NO_AGE
  }

  /** Records when a fetch response arrived. `addHole` uses that time for compaction gaps in the response. */
  continueAt(nowMs: number): void {
    this.#responseAgeMs = Math.abs(nowMs - this.sinceMs)
  }

  addBatch({ endOffset, crc }: LastBatch): void {
    if (this.digest !== null) this.digest = (Math.imul(this.digest, 31) + (crc ^ endOffset)) >>> 0
  }

  addHole(mayBeValue = true): void {
    this.areNew ||= mayBeValue
    this.#needsLaterValues ||= mayBeValue
    this.#holeAgeMs = Math.max(this.#holeAgeMs, this.#responseAgeMs)
  }

  /** Records a hole that may have arisen under configs that we have not seen. */
  distrustTombstones(): void {
    this.#holeAgeMs = FOREVER_MS
  }

  changeLeader(isCompacted: boolean): void {
    if (this.#needsLaterValues || (isCompacted && this.digest !== null)) this.distrustTombstones()
  }

  /** Records that no tombstone can be missing, because the saved records were just verified or discarded. */
  trustTombstones(): void {
    this.#holeAgeMs = NO_AGE
  }

  /** Notes that the saved log has all records that the source had at `timeMs`. */
  complete(timeMs: number): void {
    this.sinceMs = timeMs
    this.digest = null
    this.#needsLaterValues = this.areNew
  }
}
