import { nextAbove } from '#protocol/records/long.js'
import type { TimestampOffset } from '#storage/log/log-types.js'
import { findInBatch } from '#storage/log/reading/time-lookup.js'
import { leaderEpochAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { offsetBeforeTime } from '../objects/indexes.js'
import { BatchCursor } from './batch-cursor.js'
import type { ChunkLease } from './chunk-lease.js'
import type { ReadTools } from './reader-parts.js'
import type { SegmentSpans, Span } from './segment-spans.js'

/** The first read is small, because the index points close to the record. Each further read doubles in size. */
const FIRST_READ_BYTES = 64 * 1024
const READ_BYTES_MAX = 2 * 1024 * 1024

/** A span of a remote segment, with the offset at which the search in it starts. */
interface Stretch extends Span {
  readonly startOffset: number
}

/** Searches remote records by timestamp. Closing the lease aborts the search with an error. */
export class TimeSearch {
  readonly #tools: ReadTools
  readonly #spans: SegmentSpans
  readonly #lease: ChunkLease

  constructor(tools: ReadTools, spans: SegmentSpans, lease: ChunkLease) {
    this.#tools = tools
    this.#spans = spans
    this.#lease = lease
  }

  /** Finds the first record whose timestamp is at least `timestamp`. */
  async firstFrom(timestamp: number): Promise<TimestampOffset | null> {
    for await (const stretch of this.#stretches(timestamp)) {
      const found = await this.#firstIn(stretch, timestamp)
      if (found !== null) return found
    }
    return null
  }

  /** Finds the first record with the largest timestamp. Returns null if that timestamp is below `timestampMin`. */
  async largest(timestampMin: number): Promise<TimestampOffset | null> {
    const candidates: Stretch[] = []
    for await (const stretch of this.#stretches(timestampMin)) candidates.push(stretch)
    // Search the segment with the largest timestamp first; it is usually the only one needed. Ties keep their order.
    candidates.sort((a, b) => b.segment.maxTimestampMs - a.segment.maxTimestampMs)
    let best: TimestampOffset | null = null
    for (const stretch of candidates) {
      const { maxTimestampMs } = stretch.segment
      if (best !== null && maxTimestampMs < best.timestamp) break
      if (best !== null && maxTimestampMs === best.timestamp && stretch.startOffset > best.offset) break
      const found: TimestampOffset | null =
        (await this.#firstIn(stretch, maxTimestampMs)) ?? (await this.#largestIn(stretch))
      if (found === null || found.timestamp < (best?.timestamp ?? timestampMin)) continue
      if (best === null || found.timestamp > best.timestamp || found.offset < best.offset) best = found
    }
    return best
  }

  /** Yields the remote ranges whose segments contain a timestamp of at least `timestamp`. */
  async *#stretches(timestamp: number): AsyncGenerator<Stretch, void, void> {
    const spans = this.#spans
    for (let next = 0, steps = 1; ; steps++) {
      const { logStartOffset, localStartOffset } = spans.partition.log
      const startOffset = Math.max(next, logStartOffset)
      if (startOffset >= localStartOffset) return
      const span = spans.find(startOffset) ?? (await spans.require(startOffset))
      if (span.segment.maxTimestampMs >= timestamp) yield { ...span, startOffset }
      next = span.endOffset
      const pause = this.#tools.pace(steps)
      if (pause !== null) await pause
      this.#lease.requireOpen()
    }
  }

  async #firstIn(stretch: Stretch, timestamp: number): Promise<TimestampOffset | null> {
    const { files } = this.#tools
    const index = await files.index(await files.open(stretch.segment), 'timeIndex')
    const from = Math.max(stretch.startOffset, offsetBeforeTime(index, stretch.segment, timestamp))
    for await (const cursor of this.#batches(stretch, from, () => timestamp)) {
      const found = await this.#findIn(cursor, timestamp, stretch.startOffset)
      if (found !== null) return found
    }
    return null
  }

  /** Scans a range for its largest timestamp. This is needed if the segment's maximum lies outside of the range. */
  async #largestIn(stretch: Stretch): Promise<TimestampOffset | null> {
    let best: TimestampOffset | null = null
    const least = (): number => nextAbove(best?.timestamp ?? -1)
    for await (const cursor of this.#batches(stretch, stretch.startOffset, least)) {
      const { buffer, at } = cursor.held!
      const largest = maxTimestampAt(buffer, at)
      // If the record with the batch's largest timestamp is before the log start offset, search the remaining records.
      let found = await this.#findIn(cursor, largest, stretch.startOffset)
      if (found !== null) best = found
      else while ((found = await this.#findIn(cursor, least(), stretch.startOffset)) !== null) best = found
    }
    return best
  }

  /** Scans from `offset`, and yields the cursor at each batch whose maximum timestamp is at least `least()`. */
  async *#batches(stretch: Stretch, offset: number, least: () => number): AsyncGenerator<BatchCursor, void, void> {
    const { files } = this.#tools
    const cursor = new BatchCursor(await files.open(stretch.segment), this.#lease, FIRST_READ_BYTES)
    await cursor.approach(files, offset, null)
    for (let bytes = FIRST_READ_BYTES; !cursor.isAtEnd; bytes = Math.min(READ_BYTES_MAX, 2 * bytes)) {
      await cursor.hold(bytes)
      for (this.#lease.requireOpen(); cursor.peek(); cursor.skip()) {
        // Check the skipped batches too, because a lowered timestamp would hide the wanted record.
        if (!cursor.isBatchHeld) await cursor.hold(Math.max(bytes, cursor.checkedBytes))
        this.#lease.requireOpen()
        cursor.check()
        if (cursor.lastOffset >= stretch.endOffset) return
        if (cursor.lastOffset < offset || maxTimestampAt(cursor.held!.buffer, cursor.held!.at) < least()) continue
        yield cursor
        this.#lease.requireOpen()
      }
    }
  }

  async #findIn(cursor: BatchCursor, timestamp: number, offsetMin: number): Promise<TimestampOffset | null> {
    this.#lease.requireOpen()
    const batch = Buffer.allocUnsafe(cursor.size)
    cursor.held!.copy(batch, 0, cursor.position, cursor.size)
    const recordBytesMax = this.#spans.partition.log.config.maxDecompressedMessageBytes
    const found = await findInBatch(batch, { timestamp, isExact: false, offsetMin, recordBytesMax }, this.#tools.runJob)
    return found === null ? null : { ...found, leaderEpoch: leaderEpochAt(batch, 0) }
  }
}
