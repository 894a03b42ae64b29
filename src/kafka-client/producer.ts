import { randomInt } from 'node:crypto'
import { ErrorCode, isRetriable } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { incrementSequence } from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { allFinished } from '../base/concurrency.js'
import { sum } from '../base/lists.js'
import { checked, refusal } from './failure.js'
import { type PartitionBatch, produceToLeader } from './leader-requests.js'
import { byLeader, findTopics, nameOf, partitionOf, type Topic } from './partitions.js'
import { brokerTimeoutOf, type Transport } from './transport.js'

/** The uncompressed size limit of a batch: half of the default max.message.bytes. */
const BATCH_BYTES = 512 * 1024
const QUEUED_BYTES_MAX = 4 * 1024 * 1024
/** Added to the size of each record and header, so that empty records count towards the queue's limit. */
const OVERHEAD_BYTES = 64

interface BatchSettings {
  readonly producerId: number
  readonly producerEpoch: number
  readonly compression: CompressionType
}

export interface WrittenRecord {
  readonly partition: number
  readonly offset: number
}

interface Batch {
  readonly index: number
  readonly records: Buffer
  readonly count: number
  readonly bytes: number
}

/**
 * An idempotent producer for one topic, with acks=all. Each partition has at most one batch under way, and a retry
 * sends the same bytes. So records are written once and in order. Records that arrive meanwhile form the next batch.
 */
export class Producer {
  readonly #transport: Transport
  readonly #settings: BatchSettings
  readonly #queues = new Map<number, NewRecord[]>()
  readonly #sequences = new Map<number, number>()
  readonly #failure = new AbortController()
  readonly #topic: Topic
  /** The topic's latest metadata, for finding leaders. */
  #current: Topic
  #batchBytes = BATCH_BYTES
  #queuedBytes = 0
  #acknowledged = 0
  #lastWritten: WrittenRecord | null = null
  #refused: NewRecord | null = null
  #sending: Promise<void> | null = null

  private constructor(transport: Transport, topic: Topic, settings: BatchSettings) {
    this.#transport = transport
    this.#topic = topic
    this.#current = topic
    this.#settings = settings
  }

  static async open(transport: Transport, topic: Topic, compression: CompressionType): Promise<Producer> {
    const request = { transactionalId: null, transactionTimeoutMs: brokerTimeoutOf(transport) }
    const { producerId, producerEpoch } = await transport
      .retry()
      .run(async () => checked(await transport.toAny(InitProducerId, request), `writing to topic '${topic.name}'`))
    return new Producer(transport, topic, { producerId, producerEpoch, compression })
  }

  /** The number of records that brokers have confirmed. */
  get acknowledged(): number {
    return this.#acknowledged
  }

  /** The last acknowledged record. Its offset is -1 if the broker answered with a duplicate-sequence error. */
  get lastWritten(): WrittenRecord | null {
    return this.#lastWritten
  }

  /** The first unacknowledged record of each partition. */
  get unconfirmed(): NewRecord[] {
    return [...this.#queues.values()].map(queue => queue[0]!)
  }

  /** The record that a broker has refused as too large, or null. */
  get refused(): NewRecord | null {
    return this.#refused
  }

  /** A signal that aborts when a batch has failed permanently. */
  get failure(): AbortSignal {
    return this.#failure.signal
  }

  add(record: NewRecord, partition: number): void {
    const queue = this.#queues.get(partition)
    if (queue === undefined) this.#queues.set(partitionOf(this.#topic, partition).partition, [record])
    else queue.push(record)
    this.#queuedBytes += bytesOf(record)
  }

  /** Starts sending the queued records. Resolves when the queue has room for more. */
  async send(): Promise<void> {
    this.failure.throwIfAborted()
    if (this.#queues.size > 0) this.#sending ??= this.#sendAll()
    if (this.#queuedBytes > QUEUED_BYTES_MAX) await this.#sending
  }

  async flush(): Promise<void> {
    await this.send()
    await this.#sending
    this.failure.throwIfAborted()
  }

  async #sendAll(): Promise<void> {
    try {
      while (this.#queues.size > 0) await this.#sendBatches()
    } catch (error) {
      this.#failure.abort(error)
    }
    this.#sending = null
  }

  async #sendBatches(): Promise<void> {
    const pending = new Map([...this.#queues].map(([index, queue]) => [index, this.#nextBatch(index, queue)]))
    const { name: topic, id: topicId } = this.#topic
    await this.#transport.retry().run(async isRepeated => {
      if (isRepeated) this.#current = (await findTopics(this.#transport, [topic]))[0] ?? this.#current
      const batches = [...pending.values()].map(({ index: partition, records }) => {
        return { topic, topicId, partition, leader: partitionOf(this.#current, partition).leader, records }
      })
      await allFinished(byLeader(batches).map(led => this.#sendTo(led, pending)))
    })
  }

  /** Sends batches to one leader, and removes those that need no retry from `pending`. */
  async #sendTo(led: readonly PartitionBatch[], pending: Map<number, Batch>): Promise<void> {
    const produced = await produceToLeader(this.#transport, led, brokerTimeoutOf(this.#transport))
    const results = produced.map((result, at) => ({ ...result, index: led[at]!.partition }))
    for (const { index, errorCode, baseOffset } of results) {
      const batch = pending.get(index)!
      if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
        this.#acknowledge(batch)
        this.#lastWritten = { partition: index, offset: baseOffset < 0 ? -1 : baseOffset + batch.count - 1 }
        pending.delete(index)
      } else if (errorCode === ErrorCode.MESSAGE_TOO_LARGE && batch.count > 1) {
        this.#batchBytes = Math.min(this.#batchBytes, batch.bytes / 2)
        pending.delete(index)
      }
    }
    const failed = results.filter(({ index }) => pending.has(index))
    const worst = failed.find(({ errorCode }) => !isRetriable(errorCode)) ?? failed[0]
    if (worst === undefined) return
    // An oversized batch with several records was split above, so this error concerns a single record.
    if (worst.errorCode === ErrorCode.MESSAGE_TOO_LARGE) this.#refused ??= this.#queues.get(worst.index)![0]!
    throw refusal(worst, nameOf({ topic: this.#topic.name, partition: worst.index }))
  }

  #nextBatch(index: number, queue: readonly NewRecord[]): Batch {
    let count = 1
    let bytes = bytesOf(queue[0]!)
    while (count < queue.length && bytes + bytesOf(queue[count]!) <= this.#batchBytes) bytes += bytesOf(queue[count++]!)
    const baseSequence = this.#sequences.get(index) ?? 0
    return {
      index,
      count,
      bytes,
      records: buildBatch({ ...this.#settings, baseSequence, records: queue.slice(0, count) }),
    }
  }

  #acknowledge({ index, count, bytes }: Batch): void {
    const queue = this.#queues.get(index)!
    queue.splice(0, count)
    if (queue.length === 0) this.#queues.delete(index)
    this.#sequences.set(index, incrementSequence(this.#sequences.get(index) ?? 0, count))
    this.#queuedBytes -= bytes
    this.#acknowledged += count
  }
}

/** Chooses partitions for records without a key. They stick to one partition until they fill a batch. */
export function createKeylessChooser(partitionCount: number): (record: NewRecord) => number {
  let bytes = randomInt(partitionCount) * BATCH_BYTES
  return record => {
    bytes += bytesOf(record)
    return Math.floor(bytes / BATCH_BYTES) % partitionCount
  }
}

function bytesOf({ key, value, headers }: NewRecord): number {
  const ofHeaders = headers?.length
    ? sum(headers.map(one => OVERHEAD_BYTES + one.key.length + (one.value?.length ?? 0)))
    : 0
  return OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0) + ofHeaders
}
