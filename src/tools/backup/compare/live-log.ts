import { ErrorCode } from '#protocol/errors.js'
import { batchPositions, batchSizeAt } from '#protocol/records/batch.js'
import { baseOffsetAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import { checked, Failure, refusal } from '../../../kafka-client/failure.js'
import { fetchFromLeader } from '../../../kafka-client/leader-requests.js'
import { type LogRange, listRanges } from '../../../kafka-client/offsets.js'
import { nameOf, type Topic } from '../../../kafka-client/partitions.js'
import type { Context } from './findings.js'
import { type LogEntry, readEntries } from './log-entries.js'

const WAIT_MS = 500
export const FETCH_BYTES_MAX = 4 * 1024 * 1024

/** Reads one partition of the cluster forwards, with its markers and uncommitted records. Rejects with Failure. */
export class LiveLog {
  readonly name: string
  /** The log start offset and the high watermark, as last seen. */
  start: number
  end: number
  /** The next offset to read. */
  offset: number
  fetchBytes = 1
  readonly #context: Context
  readonly #partition: number
  readonly #isCompacted: boolean
  #topic: Topic
  #fetched: Uint8Array = new Uint8Array()

  constructor(context: Context, topic: Topic, range: LogRange, isCompacted: boolean) {
    this.name = nameOf(range)
    this.start = range.start
    this.end = range.end
    this.offset = range.start
    this.#context = context
    this.#topic = topic
    this.#partition = range.partition
    this.#isCompacted = isCompacted
  }

  /** Returns the first batch that ends after `offset`, or null once `offset` reaches `limit` or the log's end. */
  async peek(limit: number): Promise<Uint8Array | null> {
    while (this.offset < Math.min(limit, this.end)) {
      const size = batchSizeAt(this.#fetched, 0, this.#fetched.length)
      if (size === 0) await this.#fetchWithRetries()
      else if (lastOffsetAt(this.#fetched, 0) >= this.offset) return this.#fetched.subarray(0, size)
      else this.#fetched = this.#fetched.subarray(size)
    }
    return null
  }

  /** Returns the next entry without consuming it, or null at the end of the log. */
  async peekEntry(): Promise<LogEntry | null> {
    // A limit of one byte fetches exactly one batch.
    this.fetchBytes = 1
    for await (const [first] of this.read(this.end)) {
      if (first === undefined) continue
      this.offset = first.record.offset
      return first
    }
    return null
  }

  /** Yields the entries before `limit`, one batch at a time. */
  async *read(limit: number): AsyncGenerator<LogEntry[]> {
    for (let batch = await this.peek(limit); batch !== null; batch = await this.peek(limit)) {
      const start = this.offset
      this.offset = Math.min(limit, lastOffsetAt(batch, 0) + 1)
      yield this.#decode(batch, start)
    }
  }

  /** Shrinks the buffered fetch response to at most `bytes` of unread data. */
  keepAtMost(bytes: number): void {
    if (this.#fetched.buffer.byteLength > bytes) this.#fetched = new Uint8Array(this.#fetched.subarray(0, bytes))
  }

  async refreshRange(): Promise<void> {
    const [range] = await listRanges(this.#context.client, [{ topic: this.#topic.name, partition: this.#partition }])
    this.start = Math.max(this.start, range!.start)
    this.end = range!.end
    this.offset = Math.max(this.offset, this.start)
  }

  async #decode(batch: Uint8Array, start: number): Promise<LogEntry[]> {
    // Skip decoding if the batch lies entirely after the range being read. Otherwise every read inside a compaction gap
    // would decode the batch that follows the gap.
    return baseOffsetAt(batch, 0) >= this.offset ? [] : readEntries(batch, start, this.offset)
  }

  #fetchWithRetries(): Promise<void> {
    const { client, signal } = this.#context
    let attempts = 0
    return client.retry(signal).run(async () => {
      signal.throwIfAborted()
      if (attempts++ > 0) {
        const [topic] = await client.topics([this.#topic.name])
        if (topic?.id !== this.#topic.id) throw new Failure('the topic was deleted')
        this.#topic = topic
      }
      await this.#fetch(attempts > 1)
    })
  }

  async #fetch(isRepeated: boolean): Promise<void> {
    const { client } = this.#context
    const { offset } = this
    const position = { ...this.#topic.partitions[this.#partition]!, topicId: this.#topic.id, offset }
    const waitMs = Math.min(WAIT_MS, Math.floor(client.timeoutMs / 3))
    const partitionBytes = Math.min(this.fetchBytes, FETCH_BYTES_MAX)
    const fetched = (await fetchFromLeader(client, [position], { isCommitted: false, waitMs, partitionBytes }))[0]!
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      await this.refreshRange()
      if (offset < this.start || offset >= this.end) return
    }
    const { records, highWatermark } = checked(fetched, `offset ${offset}`)
    this.end = Math.max(this.end, highWatermark)
    this.#fetched = records
    for (const at of batchPositions(records)) if (lastOffsetAt(records, at) >= offset) return
    // The fetch returned no new records. If that repeats in a compacted log, compaction has removed the rest, so skip
    // to the end. In other cases retry, because tiered storage may just be slow.
    if (this.#isCompacted && isRepeated && highWatermark > offset) this.offset = highWatermark
    else throw refusal({ errorCode: ErrorCode.REQUEST_TIMED_OUT }, `offset ${offset}`)
  }
}
