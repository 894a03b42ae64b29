/*
 * A hole is an offset whose record compaction had removed when the backup came to it. It can spoil a table in two ways.
 *
 * The hole was a value, and the value that has replaced it is after the cut. A later cut without new holes repairs
 * that, unless a new leader lacks the later value.
 *
 * The hole was a tombstone, and the copy has an earlier value of its key. A tombstone stays for `delete.retention.ms`
 * after compaction has removed the earlier values. So this cannot happen within that time after the copy began, or
 * after it last had all records. The backup trusts half of that time, because clocks differ. Each replica is compacted
 * on its own, so the time since the beginning counts only while the leader stays.
 *
 * Where these arguments fail, the copy is in doubt. A copy that has never been complete is then read again, and is
 * right if the source still has exactly its batches. Any other is made anew.
 */
import type { LastBatch, SavedPartition, UnfinishedCopy } from './format/manifest.js'

const FOREVER_MS = Number.MAX_SAFE_INTEGER
const NO_AGE = -1

export class Holes {
  /** Whether the copy has met compacted offsets during the current snapshot attempt. */
  areNew = false
  /** When the copy was last complete, or when it began if it never was. */
  sinceMs: number
  /** A hash of all copied batches, for comparison with a second reading. Null once the copy has been complete. */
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

  get isInDoubt(): boolean {
    return this.#holeAgeMs >= this.#tombstoneMs / 2
  }

  get progress(): Omit<UnfinishedCopy, 'producerIdMax'> {
    const times = { tombstoneMs: this.#tombstoneMs, holeAgeMs: this.#holeAgeMs }
    return { ...times, digest: this.digest, needsLaterValues: this.#needsLaterValues }
  }

  /** Notes a value of `delete.retention.ms`. The lowest value applies to all holes, including earlier ones. */
  limitTombstones(ms: number): void {
    this.#tombstoneMs = Math.min(this.#tombstoneMs, ms > 0 ? ms : 0)
  }

  /** Resets the state for an empty copy. It has no old values, so a missed tombstone cannot harm it yet. */
  begin(nowMs: number): void {
    this.sinceMs = nowMs
    this.digest = 0
    this.#holeAgeMs = NO_AGE
    this.#responseAgeMs = NO_AGE
  }

  /** Notes the time of a fetch response, which gives the age of any holes in it. */
  continueAt(nowMs: number): void {
    this.#responseAgeMs = Math.abs(nowMs - this.sinceMs)
  }

  addBatch({ endOffset, crc }: LastBatch): void {
    if (this.digest !== null) this.digest = (Math.imul(this.digest, 31) + (crc ^ endOffset)) >>> 0
  }

  addHole(): void {
    this.areNew = true
    this.#needsLaterValues = true
    this.#holeAgeMs = Math.max(this.#holeAgeMs, this.#responseAgeMs)
  }

  changeLeader(isCompacted: boolean): void {
    if (this.#needsLaterValues || (isCompacted && this.digest !== null)) this.#holeAgeMs = FOREVER_MS
  }

  /** Marks the copy as trustworthy again, after it was verified or emptied. */
  dropDoubt(): void {
    this.#holeAgeMs = NO_AGE
  }

  /** Notes that the copy has all records that the source had at `timeMs`. */
  complete(timeMs: number): void {
    this.sinceMs = timeMs
    this.digest = null
    this.#needsLaterValues = this.areNew
  }
}
