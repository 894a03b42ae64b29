/*
 * Any node can write. It plans the write against the state at the log end offset, and sends a batch that the leader
 * appends only at that offset (replication/partition/conditional-append.ts). The writer then reads the outcome from the
 * log, because a response can be lost, and Apache Kafka acknowledges the loser of a race as a duplicate:
 *
 *   committed at the offset     the writer
 *   its own batch               returns the result
 *   another batch               plans again; its batch can no longer be appended, however late it arrives
 *   nothing yet                 sends its batch again
 */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { LATE } from '../../../base/waits.js'
import { encodeCondition, WAITED_HEADER } from '../../../replication/partition/conditional-append.js'
import type { Clock, Millis, Random } from '../../../runtime/ports.js'
import type { EncodedRecord } from '../../../serde/registry/stored/encode.js'
import { type ReplayedLog, type ReplayedState, WRITE_HEADER } from '../../../serde/registry/stored/replayed-log.js'
import { Attempts } from './attempts.js'
import { type Decide, StoreError } from './log.js'
import type { ReaderOptions, TopicReader } from './topic-reader.js'

const WAITING_WRITES_MAX = 10_000
const RECORD_FRAME_BYTES_MAX = 100

const TOO_LARGE: readonly number[] = [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE]
const REFUSED: readonly number[] = [
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

export interface WriterOptions<S> extends ReaderOptions<S> {
  /** The clock for the timestamps of records. */
  readonly dataClock: Clock
  readonly random: Random
  readonly timeoutMs: Millis
}

interface Proposal<S extends ReplayedState> {
  readonly log: ReplayedLog<S>
  readonly watched: NonNullable<ReplayedLog<S>['watched']>
  readonly condition: ReturnType<typeof encodeCondition>
  readonly records: readonly EncodedRecord[]
  readonly write: string
}

/** Performs the writes of one node, one at a time. */
export class TopicWriter<S extends ReplayedState> {
  readonly #options: WriterOptions<S>
  readonly #reader: TopicReader<S>
  #last: Promise<unknown> = Promise.resolve()
  #waiting = 0

  constructor(options: WriterOptions<S>, reader: TopicReader<S>) {
    this.#options = options
    this.#reader = reader
  }

  async write<T>(decide: Decide<S, T>): Promise<T> {
    if (this.#waiting >= WAITING_WRITES_MAX) throw new StoreError('unavailable', 'Too many writes are waiting.')
    const { clock, timeoutMs } = this.#options
    const attempts = new Attempts(clock, timeoutMs)
    this.#waiting++
    const written = this.#last.then(() => this.#write(decide, attempts))
    // Yield between writes. Empty writes do no I/O, so a long series of them would block the event loop.
    const next = (): Promise<void> | null => (--this.#waiting > 0 ? new Promise(resolve => clock.soon(resolve)) : null)
    this.#last = written.then(next, next)
    return written
  }

  async #write<T>(decide: Decide<S, T>, attempts: Attempts): Promise<T> {
    await attempts.repeat(() => this.#catchUp())
    const since = this.#options.clock.now()
    for (;;) {
      const { proposal, result } = await this.#reader.exclusively(() => this.#propose(decide))
      if (proposal === null || (await this.#append(proposal, attempts, since))) return result
      attempts.reason = 'other writers keep changing it'
      await attempts.repeat(() => this.#catchUp())
    }
  }

  async #catchUp(): Promise<void> {
    const { topic } = this.#options
    if (!this.#reader.isClosed) await (topic.leader === null ? topic.create() : topic.confirmLeader())
    await this.#reader.read()
    if (this.#reader.leader === null) throw new Error('it does not exist')
  }

  async #propose<T>(decide: Decide<S, T>): Promise<{ proposal: Proposal<S> | null; result: T }> {
    const { topic, bytesMax, random } = this.#options
    const { log } = this.#reader
    const { records, result } = await decide(log.content)
    if (records.length === 0) return { proposal: null, result }
    topic.expectNoRetention()
    const { encoded, addedBytes } = log.inventory.prepare(records)
    if (addedBytes > 0 && log.inventory.bytes + addedBytes > bytesMax) {
      throw new StoreError('full', 'The registry is full. Delete schemas permanently, or raise registry.max.bytes.')
    }
    const bytes = encoded.reduce(
      (sum, { key, value }) => sum + key.length + (value?.length ?? 0) + RECORD_FRAME_BYTES_MAX,
      0,
    )
    if (bytes > INFLATED_AT_ONCE_BYTES_MAX)
      throw new StoreError('too-large', `The change exceeds ${INFLATED_AT_ONCE_BYTES_MAX} bytes.`)
    log.watched = { offset: log.offset }
    const condition = encodeCondition(log.offset, log.lastProducerId)
    return { proposal: { log, watched: log.watched, condition, records: encoded, write: random.uuid() }, result }
  }

  /** Sends the batch, retrying until the log shows the outcome. Returns false if another batch took the offset. */
  async #append(proposal: Proposal<S>, attempts: Attempts, since: Millis): Promise<boolean> {
    const { topic, clock } = this.#options
    const { log, watched } = proposal
    const reader = this.#reader
    const isOpen = (): boolean => reader.log === log && reader.leader !== null && log.offset === watched.offset
    let mayBeAppended = false
    try {
      while (isOpen()) {
        const leader = reader.leader!
        const batch = this.#batchOf(proposal, leader.epoch, clock.now() - since)
        const code = await attempts.once(() => topic.append(leader, batch))
        if (code !== LATE) this.#expectRetriable(code, attempts)
        mayBeAppended ||= code !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && code !== ErrorCode.NOT_ENOUGH_REPLICAS
        await attempts.repeat(reader.read)
        if (!isOpen()) break
        await attempts.pause()
        await attempts.repeat(reader.read)
      }
      if (reader.log === log && watched.write !== undefined) return watched.write === proposal.write
      if (!mayBeAppended) return false
      throw new StoreError(
        'unavailable',
        `The topic ${topic.name} was deleted, truncated or compacted during the write.`,
      )
    } catch (error) {
      if (!mayBeAppended || !(error instanceof StoreError)) throw error
      throw new StoreError('timeout', `${error.message} The change may still take effect.`)
    }
  }

  #expectRetriable(code: number, attempts: Attempts): void {
    const { name } = this.#options.topic
    if (TOO_LARGE.includes(code)) throw new StoreError('too-large', `The change exceeds max.message.bytes of ${name}.`)
    if (REFUSED.includes(code))
      throw new StoreError('unavailable', `The topic ${name} refuses the change: ${errorName(code)}.`)
    if (code !== ErrorCode.NONE && code !== ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
      attempts.reason = `its leader responds with ${errorName(code)}`
    }
  }

  #batchOf({ records, condition, write }: Proposal<S>, partitionLeaderEpoch: number, waitedMs: Millis): Buffer {
    const timestamp = this.#options.dataClock.wallTime()
    const headers = [
      { key: WRITE_HEADER, value: Buffer.from(write) },
      { key: WAITED_HEADER, value: Buffer.from(waitedMs.toFixed(0)) },
    ]
    return buildBatch({
      ...condition,
      partitionLeaderEpoch,
      records: records.map(({ key, value }, index) => ({ timestamp, key, value, headers: index === 0 ? headers : [] })),
    })
  }
}
