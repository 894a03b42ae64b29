import { CURRENT_MAGIC, HEADER_UP_TO_MAGIC_BYTES, LOG_OVERHEAD_BYTES, magic, stamp } from '#protocol/records/batch.js'
import {
  baseOffsetAt,
  completeSizeAt,
  HEADER_BYTES_MAX,
  isIntactAt,
  lastOffsetAt,
  leaderEpochAt,
  mayReach,
} from '#storage/segment/any-batch.js'
import { judgeBatch, placeFrom } from '#storage/segment/batch-rule.js'
import { StoreFailure } from '../../object-store/object-store.js'
import { epochAt } from '../metadata/lineage.js'
import { damaged } from '../objects/damage.js'
import { positionsAround } from '../objects/indexes.js'
import type { ChunkLease } from './chunk-lease.js'
import type { HeldBytes } from './held-bytes.js'
import type { IndexedSegment, SegmentFiles } from './segment-files.js'

/** The position of a batch within a remote segment. */
export interface BatchPlace {
  readonly segmentId: string
  readonly position: number
  /** The batch cannot begin before this offset. */
  readonly offsetMin: number
}

/** Iterates over the batches of a remote segment, and checks them. */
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
  /** Whether the last batch that `skipTo` has passed is damaged. */
  #hasSkippedDamage = false
  /** Whether the offset index has an entry for the wanted offset itself, so that it cannot be in a gap. */
  #isOffsetIndexed = false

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
    if (known?.segmentId === segment.id) {
      this.position = known.position
      this.#offsetMin = known.offsetMin
    } else if (offset > segment.startOffset) {
      const index = await files.index(this.of, 'offsetIndex')
      const [from, to] = positionsAround(index, segment, offset)
      this.#isOffsetIndexed = from > positionsAround(index, segment, offset - 1)[0]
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

  /** How many bytes `check` needs. After a gap, they include the next base offset. Call `peek` first. */
  get checkedBytes(): number {
    const witnessBytes = this.baseOffset > this.#offsetMin ? LOG_OVERHEAD_BYTES : 0
    return Math.min(this.size + witnessBytes, this.of.log.size - this.position)
  }

  /** Whether all that `check` needs is in memory. Call `peek` first. */
  get isBatchHeld(): boolean {
    return this.position + this.checkedBytes <= this.held!.end
  }

  /**
   * Checks the whole current batch, which must be held. Throws StoreFailure.
   * A wrong leader epoch is corrected in memory from the segment's metadata, because no repair changes an object.
   */
  check(): void {
    const { position, lastOffset, checkedBytes } = this
    const { log, segment } = this.of
    const bytes = this.held!.slice(position, checkedBytes)
    const verdict = judgeBatch(bytes, 0, placeFrom(this.#offsetMin), log.size - position)
    if (verdict !== 'intact') throw damaged(log.name, `the batch at position ${position} has a ${verdict}`)

    const epoch = epochAt(segment.epochs, lastOffset)
    if (epoch < 0 || magic(bytes, 0) !== CURRENT_MAGIC || leaderEpochAt(bytes, 0) === epoch) return
    stamp(bytes, 0, this.baseOffset, epoch)
    this.held!.write(position, bytes.subarray(0, HEADER_UP_TO_MAGIC_BYTES))
  }

  /** Like `peek` and `check`, but returns false unless the batch is held, intact, and has at most `bytesMax`. */
  peekIntact(bytesMax: number): boolean {
    try {
      if (!this.peek() || this.size > bytesMax || !this.isBatchHeld) return false
      this.check()
      return true
    } catch (error) {
      if (error instanceof StoreFailure) return false
      throw error
    }
  }

  /**
   * Skips the held batches that end before `offset`. Throws StoreFailure if a gap follows a damaged one, because a
   * wrong length or last offset would hide the wanted records. Other damage does not keep a reader from passing.
   */
  skipTo(offset: number): void {
    while (this.peek() && this.lastOffset < offset) {
      const { held, position, size } = this
      this.#hasSkippedDamage = this.isBatchHeld
        ? !isIntactAt(held!.slice(position, size), 0)
        : mayReach(held!.buffer, held!.at, offset)
      this.skip()
    }
    const isGapSuspect = this.#hasSkippedDamage || this.#isOffsetIndexed
    if (isGapSuspect && (this.isAtEnd || (this.peek() && this.baseOffset > offset))) {
      throw damaged(this.of.log.name, `the batch before position ${this.position} may contain offset ${offset}`)
    }
  }

  /** Moves to the next batch. Call `peek` first. */
  skip(): void {
    this.position += this.size
    this.#offsetMin = this.lastOffset + 1
    this.#offsetMax = Infinity
  }
}
