import { lastOffsetAt, maxTimestampAt } from './any-batch.js'
import type { ScannedBatch } from './header-scan.js'
import type { OffsetIndex } from './offset-index.js'
import type { TimeIndex } from './time-index.js'

/**
 * Collects a segment's new index entries during a background rebuild. The old indexes stay in use until the rebuild is
 * complete, because a partial time index would make the segment look older than it is.
 */
export class IndexDraft {
  maxTimestamp = -1
  maxTimestampOffset: number
  bytesSinceEntry = 0
  readonly #intervalBytes: number
  /** Four numbers per entry: a batch's last offset and position, then the max timestamp so far with its offset. */
  readonly #entries: number[] = []

  constructor(baseOffset: number, intervalBytes: number) {
    this.maxTimestampOffset = baseOffset
    this.#intervalBytes = intervalBytes
  }

  /** Adds a batch. It gets an index entry by the same rule as in `Segment.noteBatch`. */
  add({ buffer, at, position, size }: ScannedBatch): void {
    const lastOffset = lastOffsetAt(buffer, at)
    if (maxTimestampAt(buffer, at) > this.maxTimestamp) {
      this.maxTimestamp = maxTimestampAt(buffer, at)
      this.maxTimestampOffset = lastOffset
    }
    if (this.bytesSinceEntry > this.#intervalBytes) {
      this.#entries.push(lastOffset, position, this.maxTimestamp, this.maxTimestampOffset)
      this.bytesSinceEntry = 0
    }
    this.bytesSinceEntry += size
  }

  /** Replaces the content of the indexes. */
  writeTo(offsetIndex: OffsetIndex, timeIndex: TimeIndex): void {
    const entries = this.#entries
    offsetIndex.file.truncate(0)
    timeIndex.file.truncate(0)
    for (let at = 0; at < entries.length; at += 4) {
      offsetIndex.append(entries[at]!, entries[at + 1]!)
      timeIndex.maybeAppend(entries[at + 2]!, entries[at + 3]!)
    }
  }
}
