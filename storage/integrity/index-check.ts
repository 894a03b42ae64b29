import { readInt32, readInt64 } from '#protocol/records/batch.js'
import { indexSuffix, timeIndexSuffix } from '../file-names.js'
import { lastOffsetAt, maxTimestampAt } from '../segment/any-batch.js'
import type { ScannedBatch } from '../segment/header-scan.js'
import type { SegmentReading } from './segment-reading.js'

const OFFSET_ENTRY_BYTES = 8
const TIME_ENTRY_BYTES = 12

/** Compares a segment's offset and time indexes with its batches. Each index entry must describe one of the batches. */
export class IndexCheck {
  maxTimestamp = -1
  readonly #reading: SegmentReading
  readonly #offsets: Buffer | null
  readonly #times: Buffer | null
  /** For each of the two indexes, the position of the next entry to compare with a batch. */
  #offsetAt = 0
  #timeAt = 0

  /** Reads both indexes. An index that cannot be read counts as wrong. */
  static async read(reading: SegmentReading): Promise<IndexCheck> {
    const readAll = async (name: 'offsets' | 'times'): Promise<Buffer | null> => {
      const found = await reading.lookUp(() => {
        const { file } = reading.segment.indexes[name]
        return { bytes: file.count * file.entryBytes, content: reading.attempt(() => file.readAll()) }
      })
      const content = (await found?.content) ?? null
      return content?.length === found?.bytes ? content : null
    }
    return new IndexCheck(reading, await readAll('offsets'), await readAll('times'))
  }

  private constructor(reading: SegmentReading, offsets: Buffer | null, times: Buffer | null) {
    this.#reading = reading
    this.#offsets = offsets
    this.#times = times
  }

  /** Call this with each batch in order. */
  add({ buffer, at, position }: ScannedBatch): void {
    const relative = lastOffsetAt(buffer, at) - this.#reading.segment.baseOffset
    const timestamp = maxTimestampAt(buffer, at)
    const isLatest = timestamp > this.maxTimestamp
    if (isLatest) this.maxTimestamp = timestamp
    const [offsets, times] = [this.#offsets, this.#times]
    if (offsets !== null && this.#offsetAt < offsets.length && readInt32(offsets, this.#offsetAt) === relative) {
      if (readInt32(offsets, this.#offsetAt + 4) === position) this.#offsetAt += OFFSET_ENTRY_BYTES
    }
    if (times !== null && this.#timeAt < times.length && readInt32(times, this.#timeAt + 8) === relative) {
      // An entry that points past the first batch with its timestamp would make a search miss that batch.
      if (isLatest && readInt64(times, this.#timeAt) === timestamp) this.#timeAt += TIME_ENTRY_BYTES
    }
  }

  /** Returns the suffix of an index that is wrong, or null. Call this after the last batch, with the files' sizes. */
  findWrong(sizes: ReadonlyMap<string, number>): string | null {
    const { isClosed, segment, size, toOffset } = this.#reading
    const [offsets, times] = [this.#offsets, this.#times]
    // Check the sizes on disk too, because an open index does not notice that another program has replaced its file.
    const isResized = (suffix: string, entries: Buffer): boolean =>
      isClosed ? sizes.get(suffix) !== entries.length : sizes.get(suffix) === -1
    if (offsets === null || isResized(indexSuffix, offsets)) return indexSuffix
    if (times === null || isResized(timeIndexSuffix, times)) return timeIndexSuffix
    // Since the scan began, more batches may have been appended to the active segment. Ignore their index entries.
    const isLater = (entries: Buffer, at: number): boolean =>
      segment.size > size && segment.baseOffset + readInt32(entries, at) >= toOffset
    if (this.#offsetAt < offsets.length && !isLater(offsets, this.#offsetAt)) return indexSuffix
    if (this.#timeAt < times.length && !isLater(times, this.#timeAt + 8)) return timeIndexSuffix
    const lastTimestamp = times.length === 0 ? -1 : readInt64(times, times.length - TIME_ENTRY_BYTES)
    return isClosed && lastTimestamp !== this.maxTimestamp ? timeIndexSuffix : null
  }
}
