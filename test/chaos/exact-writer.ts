import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { PeerError } from '#src/peers/peer.js'
import { produceBatch } from '../support/clients/partition-requests.js'
import type { SeededRandom } from '../support/random.js'
import { ClusterClient } from './cluster-client.js'
import type { ChaosEvent } from './history.js'
import { type Batch, NumberedBatches } from './numbered-batches.js'

const RECORDS_A_BATCH_MAX = 4
/** Time between batches, and the pause after a failure, ms. */
const INTERVAL_MS = 15
const BACKOFF_MS = 10
/** Time limit for a response, ms. Shorter than the broker session, so that gaps show the behaviour of the cluster. */
const REQUEST_TIMEOUT_MS = 1000
/** Allowed sequence errors for the oldest unacknowledged batch. The first may be caused by a lost response. */
const SEQUENCE_ERRORS_MAX = 20

/** Errors that can follow a change of leaders. The writer retries them. */
const RETRIABLE = new Set<number>([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.BROKER_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
])

/**
 * An idempotent producer with acks=all for one partition and up to five batches in flight. After an error it waits for
 * all responses, finds the leader, and resends all unacknowledged batches in order.
 */
export class ExactWriter {
  readonly name: string
  readonly topic: string
  readonly partition: number
  /** Returns the key of the record with this number. A test may replace it, for compaction or for large batches. */
  keyOf = (_number: number): Buffer => Buffer.from(this.name)
  readonly #client: ClusterClient
  readonly #batches: NumberedBatches
  readonly #say: (event: ChaosEvent) => void
  readonly #onAcknowledged: (at: number) => void
  /** The number of records of which the history knows. */
  #announced = 0
  #sequenceErrors = 0
  #isOver = false
  #lastProblem = 'none'

  constructor(
    name: string,
    topic: string,
    partition: number,
    addresses: readonly string[],
    random: SeededRandom,
    say: (event: ChaosEvent) => void,
    onAcknowledged: (at: number) => void,
    intervalMs = INTERVAL_MS,
  ) {
    this.name = name
    this.topic = topic
    this.partition = partition
    this.#client = new ClusterClient({ name: `chaos-${name}`, addresses, requestTimeoutMs: REQUEST_TIMEOUT_MS })
    const keyOf = (number: number) => this.keyOf(number)
    this.#batches = new NumberedBatches({ name, random, recordsMax: RECORDS_A_BATCH_MAX, intervalMs, keyOf })
    this.#say = say
    this.#onAcknowledged = onAcknowledged
    say({ e: 'writer', w: name, topic, p: partition, idempotent: true, acks: -1, once: false })
  }

  /** The last problem, and the number of waiting batches. */
  get state(): string {
    return `${this.name}: ${this.#batches.waiting.length} unacknowledged batches, last error: ${this.#lastProblem}`
  }

  /** Writes until it is stopped and all its records are acknowledged. */
  async run(): Promise<void> {
    await this.#client.until('a producer id', 60_000, () => this.#initialize())
    while (!this.#isOver || this.#batches.waiting.length > 0) {
      try {
        await this.#batches.stream(
          batch => this.#send(batch),
          () => this.#isOver,
        )
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
        this.#lastProblem = error.message
        await pause(BACKOFF_MS)
        await this.#client.refresh([this.topic]).catch(() => this.#client.forget())
      }
    }
    this.#client.close()
  }

  stop(): void {
    this.#isOver = true
  }

  async #initialize(): Promise<true | null> {
    const answer = await this.#client.ask(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 60_000 })
    if (answer.errorCode !== 0) return null
    this.#batches.producerId = answer.producerId
    return true
  }

  /** Throws PeerError unless the batch is acknowledged. */
  async #send(batch: Batch): Promise<void> {
    if (this.#announced < this.#batches.sent) {
      this.#announced = this.#batches.sent
      this.#say({ e: 'send', w: this.name, n: this.#announced - 1, at: Math.round(performance.now()) })
    }
    const peer = await this.#client.leader(this.topic, this.partition)
    const place = [this.topic, this.partition] as const
    const { errorCode: code, baseOffset } = await produceBatch(peer, place, batch.bytes, {
      timeoutMs: REQUEST_TIMEOUT_MS,
    })
    if (code === 0 || code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#acknowledged(batch, code === 0 ? baseOffset : -1)
      return
    }
    const isOldest = batch === this.#batches.waiting[0]
    if (!RETRIABLE.has(code)) this.#judge(batch, code, isOldest)
    throw new PeerError(`Produce failed with ${errorName(code)}`)
  }

  /**
   * Batches after a failed one are out of order. The oldest one never is: all earlier batches are acknowledged, so the
   * leader must know them.
   */
  #judge(batch: Batch, code: number, isOldest: boolean): void {
    const isSequence = code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || code === ErrorCode.UNKNOWN_PRODUCER_ID
    if (isSequence && !isOldest) return
    this.#sequenceErrors++
    if (isSequence && this.#sequenceErrors < SEQUENCE_ERRORS_MAX) return
    const times = this.#sequenceErrors
    if (times === 1 || times === SEQUENCE_ERRORS_MAX) {
      const what = `Produce failed with ${errorName(code)} for record ${batch.from} of ${this.name}, the oldest unacknowledged one`
      this.#say({ e: 'wrong', what })
    }
  }

  #acknowledged(batch: Batch, offset: number): void {
    const at = performance.now()
    this.#batches.remove(batch)
    this.#sequenceErrors = 0
    const { from, count } = batch
    this.#say({ e: 'ack', w: this.name, from, count, offset, at: Math.round(at) })
    this.#onAcknowledged(at)
  }
}
