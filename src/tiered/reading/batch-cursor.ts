import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from '#storage/segment/any-batch.js'
import { StoreFailure } from '../../object-store/object-store.js'
import { damaged } from '../objects/damage.js'
import { positionsAround } from '../objects/indexes.js'
import type { ChunkLease } from './chunk-lease.js'
import type { HeldBytes } from './held-bytes.js'
import type { IndexedSegment, SegmentFiles } from './segment-files.js'

/** The position of a batch within a remote segment. */
export interface BatchPlace {
  readonly segmentId: string
  readonly position: number
}

/** Iterates over the batches of a remote segment, and validates their headers. */
export class BatchCursor {
  readonly of: IndexedSegment
  position = 0
  /** The size and offsets of the batch at `position`, valid after `peek` has returned true. */
  size = 0
  baseOffset = -1
  lastOffset = -1
  held: HeldBytes | null = null
  readonly #lease: ChunkLease
  readonly #readBytesMin: number
  /** The batch at `position` cannot begin before this offset. */
  #offsetMin: number
  /** The wanted batch starts at most this many bytes after the position that the offset index gave. */
  #slackBytes = 0
  /** The highest base offset that the batch at `position` can have, according to the offset index. */
  #offsetMax = Infinity

  constructor(of: IndexedSegment, lease: ChunkLease, readBytesMin: number) {
    this.of = of
    this.#lease = lease
    this.#readBytesMin = readBytesMin
    this.#offsetMin = of.segment.startOffset
  }

  get isAtEnd(): boolean {
    return this.position === this.of.log.size
  }

  /** Seeks to a batch at or before `offset`. Uses the `known` position if possible, otherwise the offset index. */
  async approach(files: SegmentFiles, offset: number, known: BatchPlace | null): Promise<void> {
    const { segment } = this.of
    if (known?.segmentId === segment.id) this.position = known.position
    else if (offset > segment.startOffset) {
      const [from, to] = positionsAround(await files.index(this.of, 'offsetIndex'), segment, offset)
      this.position = from
      this.#slackBytes = to - from
      if (from > 0) this.#offsetMax = offset
    }
  }

  /**
   * Loads at least the given number of bytes at the cursor, or the rest of the segment if that is shorter. They stay
   * pinned in the cache until the next call. The cursor must not be at the end of the segment.
   */
  async hold(bytes: number): Promise<void> {
    const wanted = Math.max(HEADER_BYTES_MAX, bytes + Math.min(this.#slackBytes, Math.max(bytes, this.#readBytesMin)))
    const end = Math.min(this.of.log.size, this.position + wanted)
    this.#slackBytes = 0
    this.held = await this.#lease.hold(this.of, this.position, end, this.#readBytesMin)
    this.#lease.requireOpen()
  }

  /** Parses the batch header at `position`. Returns false if no header is in memory there. Throws StoreFailure. */
  peek(): boolean {
    const { held, position } = this
    const { log, segment } = this.of
    const left = log.size - position
    if (held === null || left === 0 || position + Math.min(left, HEADER_BYTES_MAX) > held.end) return false
    held.seek(position)
    const { buffer, at } = held
    this.size = completeSizeAt(buffer, at, left)
    if (this.size === 0) throw damaged(log.name, `no batch begins at position ${position}`)
    const baseOffset = baseOffsetAt(buffer, at)
    const lastOffset = lastOffsetAt(buffer, at)
    if (baseOffset < this.#offsetMin || lastOffset < baseOffset || lastOffset > segment.endOffset) {
      throw damaged(
        log.name,
        `the batch at position ${position} cannot have the offsets ${baseOffset} to ${lastOffset}`,
      )
    }
    if (baseOffset > this.#offsetMax) {
      throw damaged(`The offset index of ${log.name}`, `it points behind offset ${this.#offsetMax}`)
    }
    this.baseOffset = baseOffset
    this.lastOffset = lastOffset
    return true
  }

  /** Like `peek`, but returns false at a damaged header. */
  peekIntact(): boolean {
    try {
      return this.peek()
    } catch (error) {
      if (error instanceof StoreFailure) return false
      throw error
    }
  }

  /** Whether the whole current batch is in memory. Call `peek` first. */
  get isBatchHeld(): boolean {
    return this.position + this.size <= this.held!.end
  }

  /** Moves to the next batch. Call `peek` first. */
  skip(): void {
    this.position += this.size
    this.#offsetMin = this.lastOffset + 1
    this.#offsetMax = Infinity
  }
}
