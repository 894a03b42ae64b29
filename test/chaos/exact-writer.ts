import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { buildBatch } from '#protocol/records/build.js'
import { PeerError } from '#src/peers/peer.js'
import { produceBatch } from '../support/clients/partition-requests.js'
import type { SeededRandom } from '../support/random.js'
import { ClusterClient } from './cluster-client.js'
import { type ChaosEvent, valueText } from './history.js'

/** A broker remembers the last five batches of a producer, so no more may be in flight. */
const IN_FLIGHT_MAX = 5
const RECORDS_A_BATCH_MAX = 4
/** Time between batches, and the pause after a failure, ms. */
const INTERVAL_MS = 15
const BACKOFF_MS = 10
/** Time limit for a response, ms. Shorter than the broker session, so that gaps show the behaviour of the cluster. */
const REQUEST_TIMEOUT_MS = 1000
/** Allowed sequence errors for the oldest unacknowledged batch. The first may be caused by a lost response. */
const SEQUENCE_ERRORS_MAX = 20

interface Batch {
  /** The batch's number in its writer. */
  readonly index: number
  readonly from: number
  readonly count: number
  readonly bytes: Buffer
}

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
  readonly #random: SeededRandom
  readonly #say: (event: ChaosEvent) => void
  readonly #onAcknowledged: (at: number) => void
  readonly #intervalMs: number
  #producerId = -1
  #next = 0
  #sequence = 0
  #batches = 0
  #waiting: Batch[] = []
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
    this.#random = random
    this.#say = say
    this.#onAcknowledged = onAcknowledged
    this.#intervalMs = intervalMs
    say({ e: 'writer', w: name, topic, p: partition, idempotent: true, acks: -1, once: false })
  }

  /** The last problem, and the number of waiting batches. */
  get state(): string {
    return `${this.name}: ${this.#waiting.length} unacknowledged batches, last error: ${this.#lastProblem}`
  }

  /** Writes until it is stopped and all its records are acknowledged. */
  async run(): Promise<void> {
    await this.#client.until('a producer id', 60_000, () => this.#initialize())
    while (!this.#isOver || this.#waiting.length > 0) {
      try {
        await this.#stream()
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
    this.#producerId = answer.producerId
    return true
  }

  /** Sends waiting batches, then new ones, until it is stopped or an error occurs (throws PeerError). */
  async #stream(): Promise<void> {
    const inFlight = new Set<Promise<void>>()
    let broken: Error | null = null
    const send = (batch: Batch) => {
      const sending: Promise<void> = this.#send(batch).then(
        () => void inFlight.delete(sending),
        error => {
          inFlight.delete(sending)
          broken ??= error
        },
      )
      inFlight.add(sending)
    }
    const again = [...this.#waiting]
    for (;;) {
      if (broken !== null) break
      const next = again.shift() ?? (this.#isOver ? null : this.#makeBatch())
      if (next === null) break
      send(next)
      if (again.length > 0) continue
      await pause(this.#intervalMs)
      while (broken === null && this.#isFull()) await Promise.race(inFlight)
    }
    await Promise.all(inFlight)
    if (broken !== null) throw broken
  }

  #isFull(): boolean {
    const oldest = this.#waiting[0]
    return oldest !== undefined && this.#batches - oldest.index >= IN_FLIGHT_MAX
  }

  #makeBatch(): Batch {
    const count = 1 + this.#random.below(RECORDS_A_BATCH_MAX)
    const timestamp = Date.now()
    const records = Array.from({ length: count }, (_, i) => ({
      key: this.keyOf(this.#next + i),
      value: Buffer.from(valueText(this.name, this.#next + i)),
      timestamp,
    }))
    const producer = { producerId: this.#producerId, producerEpoch: 0, baseSequence: this.#sequence }
    const index = this.#batches++
    const batch = { index, from: this.#next, count, bytes: buildBatch({ baseOffset: 0, records, ...producer }) }
    this.#next += count
    this.#sequence += count
    this.#waiting.push(batch)
    this.#say({ e: 'send', w: this.name, n: this.#next - 1, at: Math.round(performance.now()) })
    return batch
  }

  async #send(batch: Batch): Promise<void> {
    const peer = await this.#client.leader(this.topic, this.partition)
    const place = [this.topic, this.partition] as const
    const { errorCode: code, baseOffset } = await produceBatch(peer, place, batch.bytes, {
      timeoutMs: REQUEST_TIMEOUT_MS,
    })
    if (code === 0 || code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#acknowledged(batch, code === 0 ? baseOffset : -1)
      return
    }
    const isOldest = batch === this.#waiting[0]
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
    this.#waiting = this.#waiting.filter(waiting => waiting !== batch)
    this.#sequenceErrors = 0
    const { from, count } = batch
    this.#say({ e: 'ack', w: this.name, from, count, offset, at: Math.round(at) })
    this.#onAcknowledged(at)
  }
}
