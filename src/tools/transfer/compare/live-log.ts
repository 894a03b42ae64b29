import { ErrorCode } from '#protocol/errors.js'
import { batchPositions, batchSizeAt, CURRENT_MAGIC, magic } from '#protocol/records/batch.js'
import { nextAbove } from '#protocol/records/long.js'
import { baseOffsetAt, isIntactAt, lastOffsetAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import { checked, Failure, hasCode, Status } from '../../../kafka-client/failure.js'
import { fetchFromLeader } from '../../../kafka-client/leader-requests.js'
import { type LogRange, listOffsets, listRanges } from '../../../kafka-client/offsets.js'
import { nameOf, type Topic, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { Reading } from './findings.js'
import { type LogEntry, readEntries } from './log-entries.js'

const WAIT_MS = 500
/** The first bytes of a batch in any format, with its offset, size and checksum. */
const HEADER_BYTES = 21
export const FETCH_BYTES_MAX = 4 * 1024 * 1024

/** Reads one partition of a cluster forwards, with its markers and uncommitted records. Rejects with Failure. */
export class LiveLog {
  readonly name: string
  /** The log start offset and the high watermark, as last seen. */
  start: number
  end: number
  /** The next offset to read. */
  offset: number
  fetchBytes = FETCH_BYTES_MAX
  readonly #reading: Reading
  readonly #id: TopicPartition
  readonly #allowsGaps: boolean
  #topic: Topic
  #fetched: Uint8Array = new Uint8Array()
  #maxTimestamp = -1

  constructor(reading: Reading, topic: Topic, range: LogRange, allowsGaps: boolean) {
    this.name = nameOf(range)
    this.start = this.offset = range.start
    this.end = range.end
    this.#reading = reading
    this.#topic = topic
    this.#id = range
    this.#allowsGaps = allowsGaps
  }

  /** Returns the first batch that ends after `offset`, or null once `offset` reaches `limit` or the log's end. */
  async peek(limit: number): Promise<Uint8Array | null> {
    while (this.offset < Math.min(limit, this.end)) {
      const size = batchSizeAt(this.#fetched, 0, this.#fetched.length)
      if (size === 0) await this.#fetchWithRetries().catch(error => this.#acceptEmptyTail(error))
      else if (lastOffsetAt(this.#fetched, 0) >= this.offset) return this.#fetched.subarray(0, size)
      else this.#fetched = this.#fetched.subarray(size)
    }
    return null
  }

  /** Yields the batches with offsets from `start` to `limit`. */
  async *batches(start: number, limit: number): AsyncGenerator<Uint8Array> {
    this.seek(start)
    for (let batch = await this.peek(limit); batch !== null; batch = await this.peek(limit)) {
      this.offset = lastOffsetAt(batch, 0) + 1
      yield batch
    }
  }

  /** Yields the entries before `limit`, one batch at a time. */
  async *read(limit: number): AsyncGenerator<LogEntry[]> {
    for (let batch = await this.peek(limit); batch !== null; batch = await this.peek(limit)) {
      const start = this.offset
      this.offset = Math.min(limit, lastOffsetAt(batch, 0) + 1)
      // Without this check, every read inside a compaction gap would decode the batch that follows the gap.
      if (!isAfter(batch, limit)) yield readEntries(batch, start, this.offset)
    }
  }

  /** Returns the first wanted entry from `start` on, or null. */
  async find(start: number, isWanted = (_: LogEntry) => true): Promise<LogEntry | null> {
    this.seek(start)
    // A limit of one byte fetches exactly one batch.
    this.fetchBytes = 1
    for await (const entries of this.read(this.end)) if (entries.some(isWanted)) return entries.find(isWanted)!
    return null
  }

  seek(offset: number): void {
    this.#fetched = new Uint8Array()
    this.fetchBytes = FETCH_BYTES_MAX
    this.offset = Math.max(offset, this.start)
  }

  /** Shrinks the buffered fetch response to at most `bytes` of unread data. */
  keepAtMost(bytes: number): void {
    if (this.#fetched.buffer.byteLength > bytes) this.#fetched = new Uint8Array(this.#fetched.subarray(0, bytes))
  }

  async refreshRange(): Promise<void> {
    const [range] = await listRanges(this.#reading.client, [this.#id])
    this.start = Math.max(this.start, range!.start)
    this.end = range!.end
    this.offset = Math.max(this.offset, this.start)
  }

  #fetchWithRetries(): Promise<void> {
    const { client, signal } = this.#reading
    let failures = -1
    return client
      .retry(signal)
      .run(async () => {
        if (++failures > 0) {
          const [topic] = await client.topics([this.#topic.name])
          if (topic?.id !== this.#topic.id) throw new Failure('the topic was deleted')
          this.#topic = topic
        }
        const { offset } = this
        // Each retry waits twice as long for half as much data, in case the disk or object store is slow.
        const fetched = await this.#fetch(offset, this.fetchBytes / 2 ** failures, WAIT_MS * 2 ** failures)
        if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
          await this.refreshRange()
          if (offset < this.start || offset >= this.end) return
        }
        const { records, highWatermark } = checked(fetched, `offset ${offset}`)
        await this.#checkOffsets(records, highWatermark)
        this.end = Math.max(this.end, highWatermark)
        this.#fetched = records
      })
      .then(() => this.#reading.throttle?.spend(this.#fetched.length, signal))
  }

  async #fetch(offset: number, bytes: number, waitMs: number) {
    const { client } = this.#reading
    const position = {
      leader: null,
      ...this.#id,
      ...this.#topic.partitions[this.#id.partition],
      topicId: this.#topic.id,
      offset,
    }
    const partitionBytes = Math.min(Math.ceil(bytes) || 1, FETCH_BYTES_MAX)
    const limits = { isCommitted: false, waitMs: Math.min(waitMs, Math.floor(client.timeoutMs / 6)), partitionBytes }
    return (await fetchFromLeader(client, [position], limits))[0]!
  }

  /**
   * Throws unless a fetch response has new batches that are intact and in order. No checksum covers the base offset, so
   * a corrupt base offset that is too high looks like an offset gap. We detect that when the next batch has lower
   * offsets. If the last batch follows a gap, we fetch again at its base offset, and must get the same batch.
   */
  async #checkOffsets(records: Uint8Array, highWatermark: number): Promise<void> {
    const damaged = (offset: number, code?: number) =>
      new Failure(`the batch at offset ${offset} is damaged`, Status.FAILED, code)
    let [last, expected, end] = [0, this.offset, 0]
    for (const at of batchPositions(records)) {
      const next = Math.max(end, this.offset)
      if (baseOffsetAt(records, at) < end)
        throw damaged(isAfter(records.subarray(last), expected + 1) ? expected : next)
      if (!isIntactAt(records, at)) throw damaged(next)
      ;[last, expected, end] = [at, next, lastOffsetAt(records, at) + 1]
      this.#maxTimestamp = Math.max(this.#maxTimestamp, maxTimestampAt(records, at))
    }
    if (end <= this.offset) {
      throw new Failure(`no records arrive from offset ${this.offset} on`, Status.FAILED, ErrorCode.REQUEST_TIMED_OUT)
    }
    const offset = baseOffsetAt(records, last)
    if (offset <= expected) return
    const again = offset < highWatermark ? (await this.#fetch(offset, 1, Infinity)).records : new Uint8Array()
    const header = Buffer.from(records.subarray(last, last + HEADER_BYTES))
    // This error is retried, because compaction may have rewritten the batch between the two fetches.
    if (!header.equals(again.subarray(0, HEADER_BYTES))) throw damaged(expected, ErrorCode.OFFSET_NOT_AVAILABLE)
  }

  /**
   * Handles fetches that keep returning nothing before the log end offset. The log cleaner of an old broker may have
   * removed the last batches, but empty responses cannot prove that. So we skip to the log end only with --allow-gaps,
   * and otherwise rethrow `error`.
   */
  async #acceptEmptyTail(error: unknown): Promise<void> {
    const { client, name } = this.#reading
    const mayBeEmpty = this.#allowsGaps && hasCode(error, ErrorCode.REQUEST_TIMED_OUT)
    const newer = mayBeEmpty
      ? (await listOffsets(client, [this.#id], nextAbove(this.#maxTimestamp))).get(this.name)!
      : 0
    if (newer >= 0 && newer < this.end) {
      throw name && error instanceof Failure ? new Failure(`in ${name}, ${error.message}`) : error
    }
    this.offset = this.end
  }
}

/** Whether a batch certainly begins at or after `offset`. A compressed legacy message shows only its last offset. */
function isAfter(batch: Uint8Array, offset: number): boolean {
  return magic(batch, 0) === CURRENT_MAGIC && baseOffsetAt(batch, 0) >= offset
}
