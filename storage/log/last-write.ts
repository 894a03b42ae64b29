import type { Segment } from '../segment/segment.js'
import type { ReadLocation } from './log-types.js'

const RING_BYTES = 128 * 1024
/** For a larger write, a system call is a small part of the cost of reading it. */
const WRITE_BYTES_MAX = 8 * 1024
/** A reader that comes this long after the first one gets the file's bytes, and so reveals any damage of them. */
const SERVED_MS = 50

export type SegmentRange = Pick<ReadLocation, 'segment' | 'position' | 'length'>

/** The memory in which all logs of a directory keep their last writes. New writes overwrite the oldest. */
export class WriteRing {
  #bytes: Buffer | null = null
  /** How many bytes have passed through the ring. A *mark* is a value of this counter. */
  #end = 0

  /** Copies `source[start, end)` into the ring, and returns the mark of its first byte. */
  add(source: Buffer, start: number, end: number): number {
    const room = RING_BYTES - (this.#end % RING_BYTES)
    const mark = end - start > room ? this.#end + room : this.#end
    this.#bytes ??= Buffer.allocUnsafeSlow(RING_BYTES)
    this.#end = mark + source.copy(this.#bytes, mark % RING_BYTES, start, end)
    return mark
  }

  has(mark: number): boolean {
    return this.#end - mark <= RING_BYTES
  }

  copy(mark: number, length: number, target: Buffer, at: number): number {
    const start = mark % RING_BYTES
    return this.#bytes!.copy(target, at, start, start + length)
  }
}

/**
 * Keeps the last write of a log if it is small, so that the journal, and followers and consumers that keep up, get it
 * without a system call. Readers get a write only if somebody has read the one before it. So a log without such readers
 * and without syncs pays nothing.
 */
export class LastWrite {
  readonly #ring: WriteRing
  #segment: Segment | null = null
  #truncations = 0
  #position = 0
  #end = 0
  /** Where the write is in the ring; -1 if it was not copied. */
  #mark = -1
  #isForReaders = false
  #firstReadAt = Infinity

  constructor(ring: WriteRing) {
    this.#ring = ring
  }

  /** Notes that `segment` now ends with `source[start, end)`. */
  note(segment: Segment, source: Buffer, start: number, end: number, isSynced: boolean): void {
    this.#isForReaders = this.#firstReadAt !== Infinity
    const isWanted = (isSynced || this.#isForReaders) && end - start <= WRITE_BYTES_MAX
    this.#mark = isWanted ? this.#ring.add(source, start, end) : -1
    this.#firstReadAt = Infinity
    this.#segment = segment
    this.#truncations = segment.truncations
    this.#end = segment.size
    this.#position = segment.size - (end - start)
  }

  /** Copies the located bytes if they are kept, and returns whether it did. `now` is monotonic time. */
  readInto(location: ReadLocation, target: Buffer, at: number, now: number): boolean {
    if (!this.#covers(location)) return false
    this.#firstReadAt = Math.min(this.#firstReadAt, now)
    return this.#isForReaders && now <= this.#firstReadAt + SERVED_MS && this.copy(location, target, at)
  }

  /** Like `readInto`, for the journal. */
  copy(range: SegmentRange, target: Buffer, at: number): boolean {
    if (this.#mark === -1 || !this.#ring.has(this.#mark) || !this.#covers(range)) return false
    return this.#ring.copy(this.#mark + range.position - this.#position, range.length, target, at) === range.length
  }

  #covers({ segment, position, length }: SegmentRange): boolean {
    const isSameFile = segment === this.#segment && segment?.truncations === this.#truncations
    return isSameFile && position >= this.#position && position + length <= this.#end
  }
}
