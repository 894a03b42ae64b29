import { writeInt32, writeInt64 } from '#protocol/records/batch.js'
import { timeIndexSuffix } from '../file-names.js'
import { IndexFile, type IndexOwner } from './index-file.js'

const ENTRY_BYTES = 12

/**
 * The sparse index from timestamps to offsets. An entry has the greatest timestamp of the segment so far, and the last
 * offset of the batch that contains it. Timestamps ascend.
 *
 * ```
 * i64 timestamp | i32 offset - baseOffset
 * ```
 */
export class TimeIndex {
  readonly file: IndexFile
  readonly #baseOffset: number
  /** Caches the last entry's timestamp. The cache is valid while the entry count still equals `#lastCount`. */
  #lastTimestamp = -1
  #lastCount = 0

  constructor(home: IndexOwner, baseOffset: number) {
    this.file = new IndexFile(home, timeIndexSuffix, ENTRY_BYTES)
    this.#baseOffset = baseOffset
  }

  get count(): number {
    return this.file.count
  }

  /** Whether the index is full. The last slot is reserved for the entry that is written when the segment rolls. */
  isFull(bytesMax: number): boolean {
    return this.file.count >= Math.floor(bytesMax / ENTRY_BYTES) - 1
  }

  /** The timestamp of the last entry; -1 if there is none. It is remembered, so that appends need no read. */
  get lastTimestamp(): number {
    const { count } = this.file
    if (count !== this.#lastCount) {
      this.#lastTimestamp = count === 0 ? -1 : this.timestampAt(count - 1)
      this.#lastCount = count
    }
    return this.#lastTimestamp
  }

  /** Adds an entry if the timestamp is greater than the last one. */
  maybeAppend(timestamp: number, lastOffset: number): void {
    if (timestamp <= this.lastTimestamp) return
    const file = this.file
    file.push()
    this.#lastTimestamp = timestamp
    this.#lastCount = file.count
    writeInt64(file.buffer, file.at, timestamp)
    writeInt32(file.buffer, file.at + 8, lastOffset - this.#baseOffset)
  }

  timestampAt(index: number): number {
    return this.file.int64(index, 0)
  }

  offsetAt(index: number): number {
    return this.#baseOffset + this.file.int32(index, 8)
  }

  /** The index of the last entry whose timestamp is at most `timestamp`; -1 if there is none. */
  slotOf(timestamp: number): number {
    return this.file.countAtMost(0, 64, timestamp) - 1
  }

  /** Removes the entries of batches whose last offset is at least `offset`. */
  truncateTo(offset: number): void {
    this.file.truncate(this.countBelow(offset))
  }

  /** The number of entries whose offset is below `offset`. */
  countBelow(offset: number): number {
    return this.file.countAtMost(8, 32, offset - 1 - this.#baseOffset)
  }

  /** Counts the valid entries at the start. Valid entries ascend, with offsets below `endOffset`. */
  countValid(endOffset: number): number {
    for (let slot = 0, lastTimestamp = -1, lastOffset = this.#baseOffset; slot < this.count; slot++) {
      const timestamp = this.timestampAt(slot)
      const offset = this.offsetAt(slot)
      if (timestamp <= lastTimestamp || offset < lastOffset || offset >= endOffset) return slot
      lastTimestamp = timestamp
      lastOffset = offset
    }
    return this.count
  }
}
