import { ErrorCode } from '#protocol/errors.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { PeerError } from '#src/peers/peer.js'
import type { Millis } from '#src/runtime/ports.js'
import type { PartitionHistory, SentRecord } from '../checkers/history.js'
import type { World } from '../world.js'
import type { ClusterClient } from './cluster-client.js'
import { isPassing, unexpected } from './errors.js'

export interface ProducerOptions {
  readonly topic: string
  readonly partition: number
  readonly isIdempotent: boolean
  readonly acks: -1 | 0 | 1
  readonly inFlightMax: number
  readonly recordsMax: number
  readonly valueBytes: number
  readonly pauseMs: Millis
  readonly compression: CompressionType
  readonly version: number
}

interface Batch {
  readonly records: readonly SentRecord[]
  readonly sequence: number
  readonly bytes: Buffer
  /** The number of broker starts when the batch was first sent. */
  readonly starts: number
  /** The batch was sent before, and its result is unknown. */
  isInDoubt: boolean
}

type Outcome =
  | {
      readonly code: number
      readonly baseOffset: number
      readonly disasters: number
      /** The leader epoch that the producer knew. */
      readonly leaderEpoch: number
    }
  | 'no answer'

const PRODUCE_TIMEOUT_MS = 10_000

/**
 * A producer for one partition. An idempotent one resends unacknowledged batches in order, with the same producer id
 * and sequence numbers. Other producers send each batch once.
 */
export class SimProducer {
  readonly #world: World
  readonly #client: ClusterClient
  readonly #options: ProducerOptions
  readonly #history: PartitionHistory
  #writer = ''
  #incarnation = 0
  #producerId = -1
  #producerEpoch = -1
  #number = 0
  #sequence = 0
  /** The lowest acknowledged sequence number; Infinity if there is none. */
  #leastAcknowledged = Infinity
  #unacknowledged: Batch[] = []
  /** Number of acknowledged batches. */
  acknowledged = 0

  constructor(world: World, client: ClusterClient, options: ProducerOptions) {
    this.#world = world
    this.#client = client
    this.#options = options
    this.#history = world.history.partition(options.topic, options.partition)
    this.#newWriter()
  }

  get name(): string {
    return this.#client.process.name
  }

  async run(isOver: () => boolean): Promise<void> {
    const { isIdempotent, pauseMs } = this.#options
    while (!isOver()) {
      if (isIdempotent && this.#producerId < 0 && !(await this.#initialize())) continue
      await this.#sendWindow(isOver)
      if (pauseMs > 0) await this.#client.pause(pauseMs)
      // Repairs take many seconds, in which a few records show as much as many.
      if (pauseMs > 0 && this.#world.isOperatorAtWork) await this.#client.pause(400)
    }
    // An idempotent producer completes its pending batches, so that their results are known.
    const { process } = this.#client
    for (let tries = 0; tries < 20 && this.#unacknowledged.length > 0 && !process.isDead; tries++) {
      await this.#sendWindow(() => false, false)
    }
  }

  #newWriter(): void {
    this.#writer = `${this.#client.process.name}.${this.#incarnation++}`
    this.#number = 0
    this.#sequence = 0
    this.#leastAcknowledged = Infinity
    this.#unacknowledged = []
  }

  async #initialize(): Promise<boolean> {
    const client = this.#client
    try {
      if (client.brokerIds.length === 0) await client.refresh([this.#options.topic])
      const broker = client.random.pick([-1, ...client.brokerIds])
      const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
      const answer = await client.ask(broker, InitProducerId, 4, request)
      if (answer.errorCode === ErrorCode.NONE) {
        this.#world.checkProducerId(answer.producerId)
        this.#producerId = answer.producerId
        this.#producerEpoch = answer.producerEpoch
        return true
      }
      if (!isPassing(answer.errorCode)) throw unexpected('InitProducerId', answer.errorCode)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
    }
    await client.refreshQuietly([this.#options.topic])
    await client.pause(100)
    return false
  }

  /** Sends several batches without waiting, then waits for all responses. */
  async #sendWindow(isOver: () => boolean, fills = true): Promise<void> {
    const { topic, partition, acks, inFlightMax, isIdempotent } = this.#options
    const client = this.#client
    const leader = await client.leaderOf(topic, partition, isOver)
    if (leader === null) return
    if (!isIdempotent) this.#unacknowledged = []
    const window = 1 + client.random.below(inFlightMax)
    while (fills && this.#unacknowledged.length < window) this.#unacknowledged.push(this.#makeBatch())
    const batches = this.#unacknowledged.slice(0, Math.max(1, window))
    if (acks === 0) {
      for (const batch of batches) await this.#sendUnheard(leader, batch)
      return
    }
    this.#world.coverage.count('batch retried', batches.filter(({ isInDoubt }) => isInDoubt).length)
    const outcomes = await Promise.all(batches.map(batch => this.#send(leader, batch)))
    let failed = false
    for (const [index, outcome] of outcomes.entries()) {
      if (!this.#settle(batches[index]!, outcome, index === 0 || !failed)) failed = true
    }
    if (!failed) return
    await client.pause(50)
    await client.refreshQuietly([topic])
  }

  #makeBatch(): Batch {
    const { isIdempotent, recordsMax, valueBytes, compression } = this.#options
    const { clock, random } = this.#client
    const count = 1 + random.below(recordsMax)
    const records: SentRecord[] = []
    for (let i = 0; i < count; i++) {
      const number = this.#number++
      const value = `${this.#writer}-${number}`
      const isSentOnce = !isIdempotent
      records.push({ value, writer: this.#writer, number, isIdempotent, isSentOnce, isAcknowledged: false })
    }
    const sequence = this.#sequence
    this.#sequence += count
    for (const record of records) this.#history.willSend(record)
    const timestamp = clock.wallTime()
    const padding = ' '.repeat(random.below(valueBytes + 1))
    const producer = isIdempotent
      ? { producerId: this.#producerId, producerEpoch: this.#producerEpoch, baseSequence: sequence }
      : {}
    const bytes = buildBatch({
      baseOffset: 0,
      compression,
      ...producer,
      records: records.map(({ value, writer }) => ({
        timestamp,
        key: Buffer.from(writer),
        value: Buffer.from(value + padding),
      })),
    })
    return { records, sequence, bytes, starts: this.#world.starts, isInDoubt: false }
  }

  #request(batch: Batch) {
    const { topic, partition, acks } = this.#options
    const partitionData = [{ index: partition, records: batch.bytes }]
    return { acks, timeoutMs: PRODUCE_TIMEOUT_MS, topicData: [{ name: topic, partitionData }] }
  }

  async #sendUnheard(leader: number, batch: Batch): Promise<void> {
    try {
      await this.#client.tell(leader, Produce, this.#options.version, this.#request(batch))
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      await this.#client.refreshQuietly([this.#options.topic])
    }
  }

  async #send(leader: number, batch: Batch): Promise<Outcome> {
    const outcome = await this.#ask(leader, batch)
    if (this.#world.logsDebug) {
      this.#world.note(this.name, `${this.#history.name} ${this.#writer} ${batch.sequence}: ${JSON.stringify(outcome)}`)
    }
    return outcome
  }

  async #ask(leader: number, batch: Batch): Promise<Outcome> {
    const { disasters } = this.#history
    const { leaderEpoch } = this.#client.place(this.#options.topic, this.#options.partition)!
    try {
      const answer = await this.#client.ask(leader, Produce, this.#options.version, this.#request(batch))
      const partition = answer.responses[0]?.partitionResponses[0]
      if (partition === undefined) throw unexpected('Produce', -1)
      return { code: partition.errorCode, baseOffset: partition.baseOffset, disasters, leaderEpoch }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return 'no answer'
    }
  }

  /** Handles a response and returns whether the batch is acknowledged. `isFirst`: all earlier batches are. */
  #settle(batch: Batch, outcome: Outcome, isFirst: boolean): boolean {
    const wasInDoubt = batch.isInDoubt
    batch.isInDoubt = true
    if (outcome === 'no answer') return false
    const { code, baseOffset, disasters, leaderEpoch } = outcome
    const { isIdempotent, acks } = this.#options
    const isThere = code === ErrorCode.NONE || (isIdempotent && code === ErrorCode.DUPLICATE_SEQUENCE_NUMBER)
    if (isThere) {
      const index = this.#unacknowledged.indexOf(batch)
      if (index >= 0) this.#unacknowledged.splice(index, 1)
      if (wasInDoubt) this.#world.coverage.count('retried batch acknowledged')
      this.acknowledged++
      this.#leastAcknowledged = Math.min(this.#leastAcknowledged, batch.sequence)
      const isSound = disasters === this.#history.disasters && !this.#history.isOutdated(leaderEpoch)
      const isFirm = isSound && (acks === -1 || this.#world.isAcksOneFirm)
      batch.records.forEach((record, at) => {
        this.#world.history.acknowledged++
        this.#history.acknowledged(record, baseOffset < 0 ? -1 : baseOffset + at, isFirm, disasters)
      })
      if (acks === -1 && baseOffset >= 0 && isSound) {
        this.#world.committed(this.#history, baseOffset + batch.records.length)
      }
      return true
    }
    if (isPassing(code)) return false
    if (isIdempotent && code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && !isFirst) return false
    const isLost = code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER || code === ErrorCode.UNKNOWN_PRODUCER_ID
    // After a restart, a broker knows only the last batch of each producer in its snapshot, and later ones: Kafka's
    // format has no room for more. It may have forgotten an older batch.
    const isForgotten = wasInDoubt && batch.starts !== this.#world.starts
    if (isForgotten) this.#world.coverage.count('producer state forgotten at a restart')
    // Like Kafka, a leader accepts any first sequence number of an unknown producer. If another broker has refused the
    // first batch, a later one can overtake it. Then the client must start again.
    const isOvertaken = batch.sequence < this.#leastAcknowledged && this.#leastAcknowledged !== Infinity
    if (isOvertaken) this.#world.coverage.count('first batch of a producer overtaken')
    if (!isIdempotent || !isLost || (this.#history.disasters === 0 && !isForgotten && !isOvertaken)) {
      throw unexpected(`Produce of ${batch.records[0]!.value} to ${this.#history.name}`, code)
    }
    // Start again as a new producer, without the pending batches.
    this.#producerId = -1
    this.#newWriter()
    return false
  }
}
