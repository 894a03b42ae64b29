import { ErrorCode } from '#protocol/errors.js'
import { WRITES_MAX, WriteCopies } from '#protocol/ottla/write-copies.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { entryOf, groupBy, unique } from '../../base/lists.js'
import { type CopyWriter, formatCopyWriter } from '../../config/copy-writer.js'
import type { Client } from '../client.js'
import { isTemporary, refusal } from '../failure.js'
import { leaderless, nameOf, type TopicPartition } from '../partitions.js'
import { checkCopiesResponse } from './copy-topics.js'
import { upgradeLegacyBatches } from './legacy-batches.js'

/** A write to one partition of a copy. The leader applies the fields in this order. */
export interface CopyWrite extends TopicPartition {
  readonly topicId: string
  /** The log must end at or beyond this offset. Otherwise the write fails with OUT_OF_ORDER_SEQUENCE_NUMBER. */
  readonly afterOffset: number
  /** Whole batches with ascending offsets and any gaps. Batches that begin below the log end are skipped. */
  readonly records?: Uint8Array | undefined
  /** Whether to append an ABORT marker for each open transaction, and to sync the leader's log. */
  readonly abortsOpen?: boolean | undefined
  /** The log start offset rises to this offset, or to the log end if that is lower. */
  readonly startOffset?: number | undefined
}

/** The committed log of a partition after a write. */
export interface CopyEnd {
  readonly startOffset: number
  readonly endOffset: number
  /** The open transactions, oldest first and with foreign producer ids. Only writes without records list them. */
  readonly open: readonly {
    readonly producerId: number
    readonly producerEpoch: number
    readonly firstOffset: number
  }[]
}

interface KnownLeader {
  /** The broker to ask; null if the metadata must be read first. */
  id: number | null
  /** The highest leader epoch so far. It keeps a deposed leader from answering with an outdated log end. */
  epoch: number
}

interface PendingWrite {
  readonly write: CopyWrite
  readonly records: Uint8Array
  readonly leader: KnownLeader
  end: CopyEnd | null
  /** Why the current attempt has failed. */
  error: unknown
}

/** The most record bytes in one request, unless a single write is larger. */
const REQUEST_BYTES_MAX = 8 * 1024 * 1024
const NO_RECORDS = new Uint8Array(0)

/** Writes batches with their offsets to copies. */
export class CopyAppender {
  readonly #client: Client
  readonly #writer: string
  readonly #signal: AbortSignal | undefined
  readonly #topics = new Map<string, { readonly id: string; readonly leaders: Map<number, KnownLeader> }>()

  constructor(client: Client, writer: CopyWriter, signal?: AbortSignal) {
    this.#client = client
    this.#writer = formatCopyWriter(writer)
    this.#signal = signal
  }

  /**
   * Resolves with one result for each write when all are committed. A call has at most one write for a partition, and
   * calls may overlap for different partitions. Temporary errors are retried until the client's timeout. After a
   * rejection, any of the writes may have been applied. The record bytes are in use until the call has ended.
   */
  async append(writes: readonly CopyWrite[]): Promise<CopyEnd[]> {
    const all = writes.map(write => this.#prepare(write))
    let left = all
    await this.#client.retry(this.#signal).run(async () => {
      for (const pending of left) pending.error = null
      await this.#findLeaders(left.filter(({ leader }) => leader.id === null))
      const byLeader = groupBy(
        left.filter(({ error }) => error === null),
        ({ leader }) => leader.id,
      )
      await Promise.all([...byLeader].map(([id, some]) => this.#sendAll(id, some)))
      left = left.filter(({ end }) => end === null)
      for (const { leader } of left) leader.id = null
      if (left.length > 0) throw (left.find(({ error }) => !isTemporary(error)) ?? left[0]!).error
    })
    return all.map(({ end }) => end!)
  }

  #prepare(write: CopyWrite): PendingWrite {
    const { topic, topicId, partition, records = NO_RECORDS } = write
    if (this.#topics.get(topic)?.id !== topicId) this.#topics.set(topic, { id: topicId, leaders: new Map() })
    const leader = entryOf(this.#topics.get(topic)!.leaders, partition, () => ({ id: null, epoch: -1 }))
    try {
      return { write, records: upgradeLegacyBatches(records), leader, end: null, error: null }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      throw refusal({ errorCode: ErrorCode.INVALID_RECORD, errorMessage: error.message }, nameOf(write))
    }
  }

  async #findLeaders(unrouted: readonly PendingWrite[]): Promise<void> {
    if (unrouted.length === 0) return
    const { topics } = await this.#client.metadata(unique(unrouted.map(({ write }) => write.topic)))
    const byTopic = groupBy(unrouted, ({ write }) => write.topic)
    for (const { name, topicId, errorCode, partitions } of topics) {
      const byIndex = new Map(partitions.map(one => [one.partitionIndex, one]))
      for (const pending of byTopic.get(name ?? '') ?? []) {
        const { write, leader } = pending
        const found = byIndex.get(write.partition)
        if (topicId !== write.topicId || found === undefined) {
          const code = topicId === write.topicId ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.UNKNOWN_TOPIC_ID
          pending.error = refusal({ errorCode: errorCode || code }, nameOf(write))
        } else if (found.leaderId >= 0) {
          leader.id = found.leaderId
          leader.epoch = Math.max(leader.epoch, found.leaderEpoch)
        }
      }
    }
  }

  /** Sends the writes of one leader, and stores an end or an error in each of them. */
  async #sendAll(brokerId: number | null, writes: readonly PendingWrite[]): Promise<void> {
    try {
      if (brokerId === null) throw leaderless(writes[0]!.write)
      for (const some of divideIntoRequests(writes)) await this.#send(brokerId, some)
    } catch (error) {
      for (const pending of writes) pending.error ??= error
    }
  }

  async #send(brokerId: number, some: readonly PendingWrite[]): Promise<void> {
    const writes = some.map(({ write, records, leader }) => ({
      topicId: write.topicId,
      partition: write.partition,
      leaderEpochMin: leader.epoch,
      afterOffset: write.afterOffset,
      startOffset: write.startOffset ?? 0,
      abortsOpen: write.abortsOpen ?? false,
      records,
    }))
    // A deposed leader answers only at the timeout, so leave time to try its successor.
    const copies = { writer: this.#writer, timeoutMs: Math.ceil(this.#client.brokerTimeoutMs / 4), writes }
    const response = await this.#client.toBroker(brokerId, WriteCopies, { markers: [], copies })
    const { results } = checkCopiesResponse(response.copies, `broker ${brokerId}`)
    for (const [index, pending] of some.entries()) {
      const result = results[index]!
      const { startOffset, endOffset, open, leaderEpoch } = result
      pending.leader.epoch = Math.max(pending.leader.epoch, leaderEpoch)
      if (result.errorCode === ErrorCode.NONE) pending.end = { startOffset, endOffset, open }
      else pending.error = refusal(result, nameOf(pending.write))
    }
  }
}

function* divideIntoRequests(writes: readonly PendingWrite[]): Generator<PendingWrite[]> {
  let some: PendingWrite[] = []
  let bytes = 0
  for (const write of writes) {
    if (some.length === WRITES_MAX || (bytes > 0 && bytes + write.records.length > REQUEST_BYTES_MAX)) {
      yield some
      some = []
      bytes = 0
    }
    some.push(write)
    bytes += write.records.length
  }
  yield some
}
