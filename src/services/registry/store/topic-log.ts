import { BackOff, doubling } from '../../../base/back-off.js'
import { LATE } from '../../../base/waits.js'
import type { Millis, Timer } from '../../../runtime/ports.js'
import type { ReplayedState } from '../../../serde/registry/stored/replayed-log.js'
import { Attempts } from './attempts.js'
import { type Decide, type RegistryLog, StoreError } from './log.js'
import { type RegistryBroker, SchemasTopic } from './schemas-topic.js'
import { TopicReader } from './topic-reader.js'
import { TopicWriter, type WriterOptions } from './topic-writer.js'

/** The poll interval. Polling keeps the state recent, in case reads must later be served without a leader. */
const POLL_PAUSES = doubling(10, 250)
/** How long a read waits for the leader. REPEATED_READ_WAIT_MS applies if the previous read timed out. */
const READ_WAIT_MS: Millis = 2000
const REPEATED_READ_WAIT_MS: Millis = 100
/** How long `confirm` waits for a reachable leader before it rejects. */
const CONFIRM_WAIT_MS: Millis = 5000
/** A problem that lasts this long is logged. */
const WARN_AFTER_MS: Millis = 30_000

/** The registry's log, stored in the schemas topic. It keeps consuming the topic until `close` is called. */
export class TopicLog<S extends ReplayedState> implements RegistryLog<S> {
  readonly #readiness = Promise.withResolvers<void>()
  /** Resolves when the topic has been loaded or found unusable, or when the log is closed. */
  readonly ready = this.#readiness.promise
  /** The number of times that `catchUp` has resolved without reaching the leader. */
  staleReads = 0
  readonly #options: WriterOptions<S>
  readonly #reader: TopicReader<S>
  readonly #writer: TopicWriter<S>
  #timer: Timer | null = null
  #isCutOff = false
  #hadTopic = false
  #workedAt: Millis
  #loggedProblem = ''

  constructor(broker: RegistryBroker, createState: () => S) {
    const { ports, config } = broker.parts!
    const topic = new SchemasTopic(broker)
    this.#options = {
      topic,
      createState,
      clock: ports.clock,
      dataClock: ports.dataClock ?? ports.clock,
      random: ports.random,
      logger: ports.logger.child({ component: 'registry', topic: topic.name }),
      bytesMax: config().get('registry.max.bytes'),
      timeoutMs: config().get('registry.timeout.ms'),
    }
    this.#reader = new TopicReader(this.#options)
    this.#writer = new TopicWriter(this.#options, this.#reader)
    this.#workedAt = ports.clock.now()
    void this.#poll(new BackOff(POLL_PAUSES))
  }

  get content(): S {
    return this.#reader.log.content
  }

  write<T>(decide: Decide<S, T>): Promise<T> {
    return this.#writer.write(decide)
  }

  async catchUp(): Promise<void> {
    const { clock, timeoutMs } = this.#options
    if (!this.#reader.isLoaded) await new Attempts(clock, timeoutMs).repeat(this.#reader.read)
    const deadline = clock.now() + timeoutMs
    let isCurrent = false
    do {
      const attempts = new Attempts(clock, Math.min(timeoutMs, this.#isCutOff ? REPEATED_READ_WAIT_MS : READ_WAIT_MS))
      const read = this.#isCutOff ? attempts.once(this.#readCurrent) : attempts.repeat(this.#readCurrent)
      isCurrent = (await read.catch(() => LATE)) !== LATE
    } while (!isCurrent && this.#reader.isReplaying && !this.#reader.isClosed && clock.now() < deadline)
    this.#isCutOff = !isCurrent
    if (!isCurrent) this.staleReads++
  }

  /** Like `catchUp`, but rejects with StoreError if no leader is reachable. Call it before answering "not found". */
  confirm(): Promise<void> {
    const { clock, timeoutMs } = this.#options
    return new Attempts(clock, Math.min(timeoutMs, CONFIRM_WAIT_MS)).repeat(this.#readCurrent)
  }

  close(): void {
    this.#reader.isClosed = true
    this.#timer?.cancel()
    this.#readiness.resolve()
  }

  readonly #readCurrent = async (): Promise<void> => {
    const isConfirmed = !this.#reader.isClosed && (await this.#options.topic.confirmLeader())
    await this.#reader.read()
    if (!isConfirmed) throw new Error('this node cannot confirm who leads it')
    this.#isCutOff = false
  }

  async #poll(pauses: BackOff): Promise<void> {
    const { clock } = this.#options
    try {
      await this.#follow()
      this.#workedAt = clock.now()
      this.#loggedProblem = ''
    } catch (error) {
      if (error instanceof StoreError) this.#readiness.resolve()
      if (error instanceof StoreError || clock.now() - this.#workedAt > WARN_AFTER_MS) this.#report(error as Error)
    }
    if (this.#reader.isClosed) return
    this.#timer = clock.at(clock.now() + pauses.next(), () => void this.#poll(pauses))
  }

  async #follow(): Promise<void> {
    const { topic } = this.#options
    this.#hadTopic ||= topic.leader !== null
    try {
      // Do not recreate a deleted topic until the next write, so that an operator can recreate it with other configs.
      if (!this.#hadTopic) await topic.create()
      this.#hadTopic = true
    } finally {
      await (this.#isCutOff ? this.#readCurrent() : this.#reader.read())
      this.#readiness.resolve()
    }
    topic.expectNoRetention()
  }

  #report({ message: reason }: Error): void {
    if (reason === this.#loggedProblem || this.#reader.isClosed) return
    this.#loggedProblem = reason
    this.#options.logger.warn({ reason }, 'the registry cannot use the schemas topic')
  }
}
