import { writeInt32 } from '#protocol/records/batch.js'
import { indexSuffix } from '../file-names.js'
import { IndexFile, type IndexOwner } from './index-file.js'

const ENTRY_BYTES = 8

/**
 * The sparse index from offsets to positions in a segment file. An entry has the last offset of a batch, relative to
 * the base offset of the segment, and the position of that batch:
 *
 * ```
 * i32 offset - baseOffset | i32 position
 * ```
 */
export class OffsetIndex {
  readonly file: IndexFile
  readonly #baseOffset: number

  constructor(home: IndexOwner, baseOffset: number) {
    this.file = new IndexFile(home, indexSuffix, ENTRY_BYTES)
    this.#baseOffset = baseOffset
  }

  get count(): number {
    return this.file.count
  }

  /** Whether another entry would make the file larger than `bytesMax` (`segment.index.bytes`). */
  isFull(bytesMax: number): boolean {
    return this.file.count >= Math.floor(bytesMax / ENTRY_BYTES)
  }

  append(lastOffset: number, position: number): void {
    const file = this.file
    file.push()
    writeInt32(file.buffer, file.at, lastOffset - this.#baseOffset)
    writeInt32(file.buffer, file.at + 4, position)
  }

  offsetAt(index: number): number {
    return this.#baseOffset + this.file.int32(index, 0)
  }

  positionAt(index: number): number {
    return this.file.int32(index, 4)
  }

  /** The index of the last entry whose offset is at most `offset`; -1 if there is none. */
  slotOf(offset: number): number {
    const relative = offset - this.#baseOffset
    const file = this.file
    let low = 0
    let high = file.count
    const { pageStart, pageEnd } = file
    // Narrow the search using the most recently read page, which usually holds a sequential reader's entry.
    if (pageEnd > pageStart) {
      if (file.int32(pageStart, 0) <= relative) low = pageStart + 1
      if (file.int32(pageEnd - 1, 0) > relative) high = pageEnd - 1
    }
    return file.countAtMost(0, 32, relative, low, high) - 1
  }

  /** Returns the file position from which to scan for `offset`. It is at or before the batch with that offset. */
  lookup(offset: number): number {
    const slot = this.slotOf(offset)
    return slot < 0 ? 0 : this.positionAt(slot)
  }

  /** The index of the first entry at or after the file `position`; `count` if there is none. */
  slotBehind(position: number): number {
    return this.file.countAtMost(4, 32, position - 1)
  }

  /** Removes the entries of batches whose last offset is at least `offset`. */
  truncateTo(offset: number): void {
    this.file.truncate(this.slotOf(offset - 1) + 1)
  }

  /** Counts the valid entries at the start. Offsets and positions must ascend and lie in the segment. */
  countValid(endOffset: number, sizeInBytes: number): number {
    for (let slot = 0, lastOffset = this.#baseOffset - 1, lastPosition = 0; slot < this.count; slot++) {
      const offset = this.offsetAt(slot)
      const position = this.positionAt(slot)
      const ascends = offset > lastOffset && position > lastPosition
      if (!ascends || offset >= endOffset || position >= sizeInBytes) return slot
      lastOffset = offset
      lastPosition = position
    }
    return this.count
  }
}
