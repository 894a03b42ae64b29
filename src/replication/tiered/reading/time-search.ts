import type { TimestampOffset } from '#storage/log/log-types.js'
import { findInBatch } from '#storage/log/time-lookup.js'
import { leaderEpochAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { offsetBeforeTime } from '../objects/indexes.js'
import { BatchCursor } from './batch-cursor.js'
import type { ChunkLease } from './chunk-lease.js'
import type { ReadTools } from './read-tools.js'
import type { SegmentSpans, Span } from './segment-spans.js'

/** The index leads close to the record, so the first read is small. A search that goes on doubles its reads. */
const FIRST_READ_BYTES = 65536
const READ_BYTES_MAX = 2 * 1048576

/** A span, from the first offset on that belongs to the log. */
interface Stretch extends Span {
  readonly startOffset: number
}

/** Searches the records that are only remote. It ends with an error when its lease is closed. */
export class TimeSearch {
  readonly #tools: ReadTools
  readonly #spans: SegmentSpans
  readonly #lease: ChunkLease

  constructor(tools: ReadTools, spans: SegmentSpans, lease: ChunkLease) {
    this.#tools = tools
    this.#spans = spans
    this.#lease = lease
  }

  /** The first record with at least this timestamp. */
  async firstFrom(timestamp: number): Promise<TimestampOffset | null> {
    for await (const stretch of this.#stretches(timestamp)) {
      const found = await this.#firstIn(stretch, timestamp)
      if (found !== null) return found
    }
    return null
  }

  /** The first record with the largest timestamp, if that is at least `timestampMin`. */
  async largest(timestampMin: number): Promise<TimestampOffset | null> {
    const candidates: Stretch[] = []
    for await (const stretch of this.#stretches(timestampMin)) candidates.push(stretch)
    // The sort is stable, so the earliest of equal segments is first. Usually no other one is searched.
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

  /** The stretches whose segments have at least this timestamp. */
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

  /** Reads all of a stretch whose segment has its largest timestamp in a record that is not part of the log. */
  async #largestIn(stretch: Stretch): Promise<TimestampOffset | null> {
    let best: TimestampOffset | null = null
    const least = (): number => (best?.timestamp ?? -1) + 1
    for await (const cursor of this.#batches(stretch, stretch.startOffset, least)) {
      const { buffer, at } = cursor.held!
      const largest = maxTimestampAt(buffer, at)
      // Only the first batch can have its largest timestamp in a deleted record.
      let found = await this.#findIn(cursor, largest, stretch.startOffset)
      if (found !== null) best = found
      else while ((found = await this.#findIn(cursor, least(), stretch.startOffset)) !== null) best = found
    }
    return best
  }

  /** Stops at each batch from `offset` on that has at least the timestamp that `least` returns. */
  async *#batches(stretch: Stretch, offset: number, least: () => number): AsyncGenerator<BatchCursor, void, void> {
    const { files } = this.#tools
    const cursor = new BatchCursor(await files.open(stretch.segment), this.#lease, FIRST_READ_BYTES)
    await cursor.approach(files, offset, null)
    for (let bytes = FIRST_READ_BYTES; !cursor.isAtEnd; bytes = Math.min(READ_BYTES_MAX, 2 * bytes)) {
      await cursor.hold(bytes)
      for (this.#lease.requireOpen(); cursor.peek(); cursor.skip()) {
        if (cursor.lastOffset >= stretch.endOffset) return
        if (cursor.lastOffset < offset || maxTimestampAt(cursor.held!.buffer, cursor.held!.at) < least()) continue
        yield cursor
        this.#lease.requireOpen()
      }
    }
  }

  async #findIn(cursor: BatchCursor, timestamp: number, offsetMin: number): Promise<TimestampOffset | null> {
    if (!cursor.isBatchHeld) await cursor.hold(cursor.size)
    this.#lease.requireOpen()
    const batch = Buffer.allocUnsafe(cursor.size)
    cursor.held!.copy(batch, 0, cursor.position, cursor.size)
    const recordBytesMax = this.#spans.partition.log.config.maxDecompressedMessageBytes
    const found = await findInBatch(batch, { timestamp, isExact: false, offsetMin, recordBytesMax }, this.#tools.runJob)
    return found === null ? null : { ...found, leaderEpoch: leaderEpochAt(batch, 0) }
  }
}
