import { HEADER_BYTES_MAX } from '../../segment/any-batch.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import type { ReadLocation } from '../log-types.js'
import type { LogReader } from './reader.js'

/** A range is fresh for at most this long after its write or check. */
export const FRESH_MS = 500
/** How much is read and checked at a time. It stays in the processor's cache. */
const CHUNK_BYTES = 128 * 1024
/** A batch of the default `max.message.bytes` fits. Only the pages that are used take memory. */
const BUFFER_BYTES = 1024 * 1024 + 4096
/** The most ranges that one log remembers. A reader needs two or three. */
const RANGES_MAX = 32

/** All logs share this buffer, because a check is synchronous and keeps none of its bytes. */
let shared: Buffer | undefined

/** Whole batches between two positions of a segment. The other fields are those of ServableBatches. */
interface FreshRange {
  readonly segment: Segment
  readonly truncations: number
  /** The time of the earliest write or check in the range. */
  readonly at: number
  readonly from: number
  /** Infinity for the batches that are appended after `at`. */
  to: number
  nextOffset: number
  neededBytes: number
  hasEmpty: boolean
}

/**
 * Knows which ranges of a log were written or checked a moment ago. The page cache still has such a range as we saw it,
 * so it does not come from the disk, and any consumer can get it straight from its file.
 *
 * A range belongs to one state of one segment. So a truncation ends its freshness, and so do a compaction, a repair and
 * a move, which all create new segments. Only fetches note the end of the log, so appends pay nothing.
 */
export class FreshRanges {
  readonly #state: LogState
  readonly #reader: LogReader
  #ranges: FreshRange[] = []
  #endNotedAt = -Infinity
  /** The size of the last batch that a chunk has cut off. */
  #batchBytes = 1

  constructor(state: LogState, reader: LogReader) {
    this.#state = state
    this.#reader = reader
  }

  /**
   * Checks the parts of a located slice that are not fresh, and returns how many of its first bytes may be sent from
   * the file. They end within a batch only if all of that batch is fresh. Returns 0 if the slice must be copied
   * instead: its segment is damaged, its first batch is damaged or huge, or it has empty batches and the reader
   * `skipsEmpty`. Throws like `readInto`. `now` is monotonic time.
   */
  check(slice: ReadLocation, now: number, skipsEmpty: boolean): number {
    if (slice.segment!.damage.length > 0) return 0
    this.#noteEnd(now)
    const { position, length } = slice
    let [bytes, nextOffset, neededBytes] = [0, slice.firstBatchOffset, 1]
    while (bytes + neededBytes <= length && neededBytes <= BUFFER_BYTES) {
      const range =
        this.#find(slice, position + bytes, now) ?? this.#checkChunk(slice, bytes, nextOffset, neededBytes, now)
      if (range.hasEmpty && skipsEmpty) return 0
      ;({ nextOffset, neededBytes } = range)
      bytes = range.to - position
    }
    return Math.min(bytes, length)
  }

  /** How many of the first bytes of a slice are fresh. */
  bytesOf(slice: ReadLocation, now: number): number {
    const { position, length } = slice
    let end = position
    for (let range: FreshRange | undefined; end < position + length && (range = this.#find(slice, end, now));)
      end = range.to
    return Math.min(end - position, length)
  }

  /**
   * Returns the slice that a reader will probably ask for after this one, which `check` has accepted. Returns null
   * unless the reader is fast: it must have come from a range that is still fresh.
   */
  sliceAfter(slice: ReadLocation, maxBytes: number, now: number): ReadLocation | null {
    const end = slice.position + slice.length
    const last = this.#find(slice, end - 1, now)
    if (last?.to !== end || this.#find(slice, slice.position - 1, now) === undefined) return null
    // Include the next header, which spares a later fetch its search.
    const length = Math.min(Math.max(maxBytes, last.neededBytes) + HEADER_BYTES_MAX, slice.segment!.size - end)
    if (length === 0 || last.neededBytes > BUFFER_BYTES) return null
    this.#reader.keepFollowing()
    return { ...slice, position: end, length, firstBatchOffset: last.nextOffset }
  }

  #find({ segment, truncations }: ReadLocation, position: number, now: number): FreshRange | undefined {
    for (const range of this.#ranges) {
      const isCurrent = range.segment === segment && range.truncations === truncations && now - range.at <= FRESH_MS
      if (isCurrent && range.from <= position && position < range.to) return range
    }
    return undefined
  }

  /** Checks some batches of a slice, after its first `bytes`. The result is empty if `neededBytes` were too few. */
  #checkChunk(slice: ReadLocation, bytes: number, firstBatchOffset: number, neededBytes: number, now: number) {
    // Guess that the batches have one size, so that the chunk cuts off little, which would be read twice.
    const guessedBytes = CHUNK_BYTES - (CHUNK_BYTES % Math.min(this.#batchBytes, CHUNK_BYTES))
    const { segment, truncations } = slice
    const from = slice.position + bytes
    // Stay within the slice, because only that is known to be cached. The next header may have to confirm a gap.
    const length = Math.min(slice.length - bytes, Math.max(guessedBytes, neededBytes) + HEADER_BYTES_MAX, BUFFER_BYTES)
    const chunk = { segment, truncations, position: from, length, firstBatchOffset }
    shared ??= Buffer.allocUnsafeSlow(BUFFER_BYTES)
    this.#reader.readWhole(chunk, shared)
    const found = this.#reader.check(chunk, shared, 0, false)
    if (found.neededBytes > HEADER_BYTES_MAX) this.#batchBytes = found.neededBytes

    const before = this.#find(slice, from - 1, now)
    const range = before?.to === from && now - before.at < FRESH_MS / 2 ? before : this.#add(segment!, from, from, now)
    range.to = from + found.bytes
    range.nextOffset = found.nextOffset
    range.neededBytes = found.neededBytes
    range.hasEmpty ||= found.hasEmpty
    return range
  }

  #noteEnd(now: number): void {
    if (now - this.#endNotedAt < FRESH_MS / 2) return
    this.#endNotedAt = now
    const { active } = this.#state
    this.#add(active, active.size, Infinity, now)
  }

  #add(segment: Segment, from: number, to: number, at: number): FreshRange {
    const { truncations } = segment
    const range = { segment, truncations, at, from, to, nextOffset: -1, neededBytes: 1, hasEmpty: false }
    const kept = this.#ranges.filter(each => each.to > each.from && at - each.at <= FRESH_MS)
    this.#ranges = [range, ...kept.slice(0, RANGES_MAX - 1)]
    return range
  }
}
