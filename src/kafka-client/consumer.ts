import { ErrorCode } from '#protocol/errors.js'
import { baseOffset } from '#protocol/records/batch.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { entryOf, groupBy, sortedBy } from '../base/lists.js'
import { Deadline, type Retry } from '../base/retry.js'
import { isRepairedAt, type TrustedBatches, trustBatches } from './batch-order.js'
import { Failure, refusal } from './failure.js'
import { GapFinder, type OffsetRange } from './gaps.js'
import { type FetchPosition, fetchedBatches, fetchFromLeader, fetchOne, type LeaderFetch } from './leader-requests.js'
import { listRanges } from './offsets.js'
import { findTopics, nameOf, type Topic, type TopicPartition } from './partitions.js'
import type { Transport } from './transport.js'

const WAIT_MS = 500
const RESPONSE_BYTES = 4 * 1024 * 1024
const PARTITION_BYTES = 1024 * 1024
const METADATA_AGE_MS = 5000

/** The part of a partition that is still to be read. */
export interface PartitionCursor extends TopicPartition {
  offset: number
  readonly end: number
  /** The last stable offset in the latest fetch response. */
  lastStableOffset?: number
  highWatermark?: number
}

export interface ConsumerOptions {
  readonly isCommitted: boolean
  /** Also read partitions that are added later. */
  readonly takesNewPartitions: boolean
  readonly signal: AbortSignal
  warn(message: string): void
  /** Called when a cursor skips offsets that have no records, unless compaction or transactions explain the gap. */
  onGap?(cursor: PartitionCursor, gap: OffsetRange): Promise<void>
  /** Called when the log start offset overtakes a cursor that has already read records. `warn` names the offsets. */
  onOvertaken?(): void
}

/** Records of one partition. Taking a record moves the cursor past it. */
export interface ConsumedBatch {
  readonly cursor: PartitionCursor
  readonly records: Iterable<StoredRecord>
}

interface Reply {
  readonly leader: number | null
  readonly asked: readonly PartitionCursor[]
  /** One result for each cursor of `asked`, or none if the request has failed. */
  readonly results: readonly (LeaderFetch & TrustedBatches)[]
}

/** Reads partitions without joining a group. Leaders are fetched independently, one request each at a time. */
export class Consumer {
  readonly #transport: Transport
  readonly #options: ConsumerOptions
  /** The cursors in fetch order. A cursor that receives records moves to the back, so no partition starves. */
  readonly #cursors: Map<string, PartitionCursor>
  readonly #busy = new Set<PartitionCursor>()
  readonly #failures = new Map<PartitionCursor, { readonly retry: Retry; readonly error: unknown }>()
  readonly #requests = new Map<number | null, Promise<Reply>>()
  readonly #topics = new Map<string, Topic>()
  /** Each cursor that has received batches has an entry. */
  readonly #gapFinders = new Map<PartitionCursor, GapFinder>()
  /** The damage that a cursor has stopped at, until a later fetch gets past it. */
  readonly #damage = new Map<PartitionCursor, Failure>()
  /** The deadline for refreshing the leaders. Null forces a refresh before the next fetch. */
  #metadataAge: Deadline | null = null

  constructor(transport: Transport, cursors: readonly PartitionCursor[], options: ConsumerOptions) {
    this.#transport = transport
    this.#options = options
    this.#cursors = new Map(cursors.map(cursor => [nameOf(cursor), cursor]))
  }

  get cursors(): PartitionCursor[] {
    return [...this.#cursors.values()]
  }

  /** Yields one iterable of batches per fetch response, until every cursor has reached its end. */
  async *responses(): AsyncGenerator<AsyncIterable<ConsumedBatch>> {
    while (!this.#options.signal.aborted) {
      if ((this.#metadataAge?.leftMs ?? 0) <= 0) await this.#refresh()
      const idle = this.cursors.filter(cursor => cursor.offset < cursor.end && !this.#busy.has(cursor))
      const leaderOf = ({ topic, partition }: PartitionCursor) =>
        this.#topics.get(topic)?.partitions[partition]?.leader ?? null
      for (const [leader, cursors] of groupBy(idle, leaderOf)) {
        if (!this.#requests.has(leader)) this.#requests.set(leader, this.#fetch(leader, cursors))
      }
      if (this.#requests.size === 0) return
      // The race resolves with a leader id, and not with the reply. A pending promise retains the result of every race
      // that it has lost, so one unresponsive leader would otherwise keep the records of all other leaders in memory.
      const first = await Promise.race([...this.#requests].map(([leader, request]) => request.then(() => leader)))
      const reply = await this.#requests.get(first)!
      this.#requests.delete(reply.leader)
      yield this.#readReply(reply)
      for (const cursor of reply.asked) this.#busy.delete(cursor)
      const failures = reply.asked.flatMap(cursor => this.#failures.get(cursor) ?? [])
      const [oldest] = sortedBy(failures, ({ retry }) => retry.deadline.leftMs)
      if (oldest === undefined) continue
      await oldest.retry.backOff(oldest.error)
      this.#metadataAge = null
    }
  }

  async #refresh(): Promise<void> {
    const names = this.cursors.map(({ topic }) => topic)
    for (const found of await findTopics(this.#transport, names)) {
      const id = this.#topics.get(found.name)?.id ?? ZERO_UUID
      if (id !== ZERO_UUID && id !== found.id) throw new Failure(`topic '${found.name}' was deleted and created again`)
      this.#topics.set(found.name, found)
      for (const { topic, partition } of this.#options.takesNewPartitions ? found.partitions : []) {
        const cursor = { topic, partition, offset: 0, end: Infinity }
        if (!this.#cursors.has(nameOf(cursor))) this.#cursors.set(nameOf(cursor), cursor)
      }
    }
    this.#metadataAge = new Deadline(METADATA_AGE_MS)
  }

  /** Fetches from one leader. It records errors in `#failures` instead of rejecting. */
  async #fetch(leader: number | null, asked: readonly PartitionCursor[]): Promise<Reply> {
    for (const cursor of asked) this.#busy.add(cursor)
    const positions = asked.map(({ topic, partition, offset }): FetchPosition => {
      return { topic, topicId: this.#topics.get(topic)?.id ?? ZERO_UUID, partition, leader, offset }
    })
    try {
      const fetched = await fetchFromLeader(this.#transport, positions, {
        isCommitted: this.#options.isCommitted,
        waitMs: Math.min(WAIT_MS, Math.floor(this.#transport.timeoutMs / 3)),
        partitionBytes: PARTITION_BYTES,
        responseBytes: RESPONSE_BYTES,
      })
      const results: (LeaderFetch & TrustedBatches)[] = []
      for (const [at, one] of fetched.entries()) {
        const records = (await this.#fetchAfterGap(positions[at]!, asked[at]!.end, one)) ?? one.records
        results.push({ ...one, ...(await trustBatches(this.#transport, positions[at]!, { ...one, records })) })
      }
      return { leader, asked, results }
    } catch (error) {
      for (const cursor of asked) this.#fail(cursor, error)
      return { leader, asked, results: [] }
    }
  }

  /**
   * Fetches the batch after a gap that ends at an open transaction, because a read_committed fetch returns nothing
   * there. That batch proves that the gap is real. It lies beyond `end`, so its records are never yielded.
   */
  async #fetchAfterGap(position: FetchPosition, end: number, fetched: LeaderFetch): Promise<Uint8Array | null> {
    const { records, lastStableOffset, highWatermark } = fetched
    const mayBeInGap = this.#options.isCommitted && end <= lastStableOffset && lastStableOffset < highWatermark
    if (records.length > 0 || !mayBeInGap) return null
    const next = (await fetchOne(this.#transport, position, position.offset)).records
    return next.length > 0 && baseOffset(next, 0) === lastStableOffset ? next : null
  }

  /** Records a failed fetch. Consecutive failures of a cursor share one timeout. */
  #fail(cursor: PartitionCursor, error: unknown): void {
    const retry = this.#failures.get(cursor)?.retry ?? this.#transport.retry(this.#options.signal)
    this.#failures.set(cursor, { retry, error })
  }

  async *#readReply({ asked, results }: Reply): AsyncGenerator<ConsumedBatch> {
    const isEmpty = results.every(({ records }) => records.length === 0)
    for (const [at, fetched] of results.entries()) {
      const cursor = asked[at]!
      const name = nameOf(cursor)
      if (fetched.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) continue
      const fetchOffset = cursor.offset
      const isAnswered = fetched.errorCode === ErrorCode.NONE || fetched.errorCode === ErrorCode.CORRUPT_MESSAGE
      if (this.#damage.has(cursor) && isAnswered && !isRepairedAt(fetchOffset, fetched.records))
        throw this.#damage.get(cursor)
      // A broker answers with another error while it may still repair the damage, so retrying would not help.
      if (fetched.errorCode === ErrorCode.CORRUPT_MESSAGE)
        throw new Failure(`${name}: the broker has found damage at offset ${fetchOffset} (CORRUPT_MESSAGE)`)
      if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#skipDeleted(cursor)
      else if (fetched.errorCode !== ErrorCode.NONE) this.#fail(cursor, refusal(fetched, name))
      else if (isEmpty && cursor.end < Infinity)
        this.#fail(cursor, refusal({ errorCode: ErrorCode.OFFSET_NOT_AVAILABLE }, name))
      else this.#failures.delete(cursor)
      cursor.lastStableOffset = fetched.lastStableOffset
      cursor.highWatermark = fetched.highWatermark
      if (fetched.records.length > 0) {
        this.#damage.delete(cursor)
        this.#cursors.delete(name)
        this.#cursors.set(name, cursor)
        yield* this.#readVisibleBatches(cursor, fetched)
      }
      if (fetched.damage === null || cursor.offset >= cursor.end) continue
      if (cursor.offset === fetchOffset) throw fetched.damage
      this.#damage.set(cursor, fetched.damage)
    }
  }

  /** Yields the fetched batches, without transaction markers and aborted records. */
  async *#readVisibleBatches(cursor: PartitionCursor, { records: bytes, abortedTransactions }: LeaderFetch) {
    const { onGap } = this.#options
    const finder = entryOf(this.#gapFinders, cursor, () => new GapFinder())
    const gaps = onGap ? finder.find(bytes, cursor.offset).filter(({ cause }) => cause === 'unknown') : []
    for (const { position, batch, isVisible } of fetchedBatches(bytes, abortedTransactions)) {
      if (cursor.offset >= cursor.end) return
      while (gaps.length > 0 && gaps[0]!.startOffset < Math.min(batch.lastOffset, cursor.end)) {
        const { startOffset, endOffset } = gaps.shift()!
        await onGap!(cursor, { startOffset, endOffset: Math.min(endOffset, cursor.end) })
      }
      if (isVisible) {
        yield { cursor, records: readFromCursor(cursor, bytes, position) }
      }
      cursor.offset = Math.max(cursor.offset, Math.min(batch.lastOffset + 1, cursor.end))
    }
  }

  async #skipDeleted(cursor: PartitionCursor): Promise<void> {
    const { start, end } = (await listRanges(this.#transport, [cursor]))[0]!
    if (cursor.offset >= start) throw new Failure(`${nameOf(cursor)} has no offset ${cursor.offset}; it ends at ${end}`)
    this.#options.warn(`${nameOf(cursor)}: offsets ${cursor.offset} to ${start - 1} were deleted before they were read`)
    if (this.#gapFinders.has(cursor)) this.#options.onOvertaken?.()
    cursor.offset = start
  }
}

/** Yields the records between the cursors and their ends, including uncommitted ones. It skips deleted records. */
export async function* readRanges(transport: Transport, cursors: readonly PartitionCursor[]) {
  if (cursors.length === 0) return
  const options = { isCommitted: false, takesNewPartitions: false, signal: new AbortController().signal, warn() {} }
  for await (const portions of new Consumer(transport, cursors, options).responses()) {
    for await (const { cursor, records } of portions) {
      for (const { offset, key, value, headers } of records)
        yield { partition: cursor.partition, offset, key, value, headers }
    }
  }
}

function* readFromCursor(cursor: PartitionCursor, bytes: Uint8Array, position: number): Generator<StoredRecord> {
  for (const record of readRecords(bytes, position)) {
    if (record.offset >= cursor.end) return
    if (record.offset < cursor.offset) continue
    cursor.offset = record.offset + 1
    yield record
  }
}
