import type { File } from '../disk.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from './any-batch.js'

/**
 * Reads the batch headers of a segment file, some KiB at a time. It skips the records of large batches. The object is
 * reused:
 *
 *     cursor.start(file, position, end)
 *     while (cursor.next()) … cursor.buffer, cursor.at, cursor.position, cursor.size
 */
export class HeaderCursor {
  readonly buffer: Buffer
  /** The position of the header in `buffer`. */
  at = 0
  /** The position of the batch in the file. */
  position = 0
  /** The size of the whole batch. */
  size = 0
  /** Whether `next` stopped at bytes that are not a complete batch, or at a batch whose offsets go backwards. */
  isDamaged = false
  #file: File | null = null
  #end = 0
  /** The lowest offset that the current batch may have. */
  #offsetMin = 0
  /** The lowest offset that the next batch may have. */
  #nextOffsetMin = 0
  #chunkStart = 0
  #chunkEnd = 0

  /** Reads chunks into `buffer`, which must have room for a header. */
  constructor(buffer: Buffer) {
    this.buffer = buffer
  }

  /** Prepares to read the batches in `[position, end)` of the file. Call `next` to get the first batch. */
  start(file: File, position: number, end: number, offsetMin = 0): void {
    this.#nextOffsetMin = offsetMin
    this.#file = file
    this.#end = end
    this.#chunkStart = 0
    this.#chunkEnd = 0
    this.position = position
    this.size = 0
    this.isDamaged = false
  }

  /** Makes `next` return the current batch again, without reading it again. */
  stepBack(): void {
    this.#nextOffsetMin = this.#offsetMin
    this.size = 0
  }

  /** Moves to the next batch. Returns false at the end, at damage, and with `mustAscend` where the offsets fall. */
  next(mustAscend = true): boolean {
    const position = this.position + this.size
    const left = this.#end - position
    this.position = position
    this.size = 0
    if (left <= 0) return false
    const needed = Math.min(left, HEADER_BYTES_MAX)
    if (position < this.#chunkStart || position + needed > this.#chunkEnd) this.#read(position, left)
    this.at = position - this.#chunkStart
    const size = this.#chunkEnd - position < needed ? 0 : completeSizeAt(this.buffer, this.at, left)
    this.isDamaged = size === 0 || (mustAscend && baseOffsetAt(this.buffer, this.at) < this.#nextOffsetMin)
    if (this.isDamaged) return false
    this.size = size
    this.#offsetMin = this.#nextOffsetMin
    this.#nextOffsetMin = lastOffsetAt(this.buffer, this.at) + 1
    return true
  }

  #read(position: number, left: number): void {
    const length = this.#file!.readInto(this.buffer, 0, Math.min(this.buffer.length, left), position)
    this.#chunkStart = position
    this.#chunkEnd = position + length
  }
}
