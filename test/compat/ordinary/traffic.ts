/**
 * The applications that keep running through a story, and the account of what they saw.
 *
 * Traffic comes in phases, so that its outcome does not depend on the speed of the machine. A phase ends when each
 * record has its answer and each consumer has the acknowledged records, or when the patience is over.
 */
import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { Application, type InstalledLibraries, LIBRARIES, type Library, NO_ANSWER } from './clients/application.js'
import type { ClientSetup, Message } from './clients/commands.js'
import { type Counts, type Sent, type TrafficOutcome, tallyPhase } from './outcome.js'

/** The topic of the running applications. */
export const TOPIC = 'orders'

const PRODUCERS = LIBRARIES.flatMap(library => [
  { name: `${library} default`, library, isIdempotent: false },
  { name: `${library} idempotent`, library, isIdempotent: true },
])
type Producer = (typeof PRODUCERS)[number]
/** The turns of a phase's first round. If a partition has become empty, an idempotent producer finds it so. */
const IDEMPOTENT_FIRST = [true, false].map(first => PRODUCERS.filter(({ isIdempotent }) => isIdempotent === first))

/** The default number of partitions. A phase has at least as many rounds, so each producer writes to each. */
export const PARTITIONS = PRODUCERS.length

const BATCH_RECORDS = 5
/**
 * The first phase is larger than the later ones together. After a wipe, a consumer's position is therefore out of
 * range, whether it fetches before or after the producers write.
 */
const FIRST_BATCH_RECORDS = 25
const PAUSE_MS = 200

/** Errors that only say that a node or a topic is away. Whether a client's own retries hide them depends on timing. */
const OUTAGE_ERRORS = [
  /^KafkaJS(Connection|RequestTimeout|BrokerNotFound|GroupCoordinatorNotFound|LockTimeout|NoBrokerAvailable)/,
  /^(LEADER_NOT_AVAILABLE|NOT_LEADER_|NOT_ENOUGH_REPLICAS|REQUEST_TIMED_OUT|_?UNKNOWN_TOPIC|_UNKNOWN_PARTITION)/,
  /^(NOT_COORDINATOR|(GROUP_)?COORDINATOR_NOT_AVAILABLE|(GROUP|COORDINATOR)_LOAD_IN_PROGRESS|_TRANSPORT)/,
]
const isOutage = (error: string) => OUTAGE_ERRORS.some(pattern => pattern.test(error))

export interface TrafficPlan extends Omit<ClientSetup, 'topic'> {
  /** The start of the names of the log files. */
  readonly name: string
  readonly libraries: InstalledLibraries
  readonly partitions: number
  readonly patienceMs: number
  /** Kafka's outcome, if it is known. Nobody waits for what does not happen with Kafka either. */
  readonly kafka: TrafficOutcome | null
}

interface Phase {
  readonly name: string
  /** If true, the application sends a batch again after an error of an outage, and that error does not count. */
  readonly resends: boolean
  readonly batches: Sent[]
  /** The producers whose patience is over. Their remaining batches fail without being sent. */
  readonly stuck: Set<Producer>
  missed: Counts
}

export class Traffic {
  readonly applications: Readonly<Record<Library, Application>>
  readonly #plan: TrafficPlan
  readonly #phases: Phase[] = []
  readonly #errors = new Set<string>()
  #nextKey = 0

  constructor(plan: TrafficPlan) {
    const { name, libraries, bootstrap, ca } = plan
    const start = (library: Library) => new Application(name, library, libraries, { bootstrap, ca, topic: TOPIC })
    this.#plan = plan
    this.applications = { kafkajs: start('kafkajs'), librdkafka: start('librdkafka') }
  }

  /** A phase in which each producer sends a batch to each partition. Every error counts. */
  flow(name: string): Promise<void> {
    return this.#runPhase(name, false)
  }

  /** Like `flow`, for clients that may not have noticed yet that an outage is over. */
  resume(name: string): Promise<void> {
    return this.#runPhase(name, true)
  }

  /** Like `resume`, but the producers keep sending until `action` has ended. */
  async during(name: string, action: () => Promise<unknown>): Promise<void> {
    let isActing = true
    await Promise.all([this.#runPhase(name, true, () => isActing), action().finally(() => (isActing = false))])
  }

  /** Sends records to any topic with a running idempotent producer. An error becomes part of the outcome. */
  async write(topic: string, messages: readonly Message[], library: Library = 'librdkafka'): Promise<void> {
    const command = { do: 'send', topic, isIdempotent: true, messages } as const
    const { error } = await this.applications[library].ask(command, this.#plan.patienceMs)
    this.noteError(`${library} writing ${topic}`, error)
  }

  /** Connects the producer for the next `sendAndExit`, which sends its first records with `acks=0`. */
  async startJob(library: Library, topic: string, messages: readonly Message[]): Promise<void> {
    const command = { do: 'start-job', topic, messages } as const
    this.noteError(`${library} job`, (await this.applications[library].ask(command, this.#plan.patienceMs)).error)
  }

  /** A short-lived producer sends each list of records with `acks=0`, and disconnects normally. */
  async sendAndExit(library: Library, topic: string, requests: readonly (readonly Message[])[]): Promise<void> {
    const command = { do: 'send-and-exit', topic, requests } as const
    this.noteError(`${library} job`, (await this.applications[library].ask(command, this.#plan.patienceMs)).error)
  }

  /** Returns the keys that a new `read_committed` consumer finds in a topic. */
  async read(topic: string): Promise<readonly string[]> {
    const { error, keys = [] } = await this.applications.librdkafka.ask({ do: 'read', topic }, this.#plan.patienceMs)
    this.noteError(`reading ${topic}`, error)
    return keys
  }

  noteError(who: string, error: string | undefined): void {
    if (error !== undefined) this.#errors.add(`${who}: ${error}`)
  }

  signal(signal: NodeJS.Signals): void {
    for (const library of LIBRARIES) this.applications[library].program.signal(signal)
  }

  /** Runs a last phase and returns the outcome. A client that does not work in that phase needs a person. */
  async finish(): Promise<TrafficOutcome> {
    await this.flow('end')
    const stored = await this.read(TOPIC)
    const phases = Object.fromEntries(this.#phases.map(one => [one.name, tallyPhase(one.batches, one.missed, stored)]))
    for (const library of LIBRARIES) {
      const errors = [...this.applications[library].consumerErrors].filter(error => !isOutage(error))
      for (const error of errors) this.noteError(`${library} consumer`, error)
    }

    const interventions = [
      ...Object.keys(phases.end!.failed).map(name => `restart the ${name} producer`),
      ...Object.keys(phases.end!.missed).map(name => `restart the ${name} consumer`),
    ]
    return { phases, errors: [...this.#errors].sort(), interventions }
  }

  async #runPhase(name: string, resends: boolean, goesOn = () => false): Promise<void> {
    assert.ok(!this.#phases.some(phase => phase.name === name), `there are two phases named ${name}`)
    const phase: Phase = { name, resends, batches: [], stuck: new Set(), missed: {} }
    this.#phases.push(phase)
    for (let round = 0; round < PARTITIONS || goesOn(); round++) {
      const partitionOf = (producer: Producer) => (PRODUCERS.indexOf(producer) + round) % this.#plan.partitions
      for (const turn of round === 0 ? IDEMPOTENT_FIRST : [PRODUCERS]) {
        await Promise.all(turn.map(producer => this.#send(phase, producer, partitionOf(producer))))
      }
      if (goesOn()) await pause(PAUSE_MS)
    }

    const keys = phase.batches.flatMap(batch => (batch.isAcknowledged ? batch.keys : []))
    const missedBy = (library: Library) => keys.filter(key => !this.applications[library].delivered.has(key)).length
    const allowed = this.#plan.kafka?.phases[name]?.missed ?? {}
    await holdsWithin(this.#plan.patienceMs, () => LIBRARIES.every(one => missedBy(one) <= (allowed[one] ?? 0)))
    phase.missed = Object.fromEntries(LIBRARIES.map(library => [library, missedBy(library)]))
  }

  async #send(phase: Phase, producer: Producer, partition: number): Promise<void> {
    const { name, library, isIdempotent } = producer
    const length = phase === this.#phases[0] ? FIRST_BATCH_RECORDS : BATCH_RECORDS
    const keys = Array.from({ length }, () => String(this.#nextKey++))
    const messages = keys.map(key => ({ partition, key, value: 'order' }))
    const deadline = Date.now() + this.#plan.patienceMs

    let attempts = 0
    let isAcknowledged = false
    while (!phase.stuck.has(producer)) {
      attempts++
      const command = { do: 'send', topic: TOPIC, isIdempotent, messages } as const
      const { error } = await this.applications[library].ask(command, this.#plan.patienceMs)
      isAcknowledged = error === undefined
      if (error === undefined) break
      if (error === NO_ANSWER || Date.now() > deadline) phase.stuck.add(producer)
      if (!phase.resends || !isOutage(error) || phase.stuck.has(producer)) {
        this.noteError(name, error)
        break
      }
      await pause(PAUSE_MS)
    }
    phase.batches.push({ producer: name, keys, isAcknowledged, mayRepeat: !isIdempotent || attempts > 1 })
  }
}

/** Waits for a condition, and returns whether it came true in time. */
export async function holdsWithin(timeoutMs: number, isTrue: () => boolean | Promise<boolean>): Promise<boolean> {
  const startedAt = Date.now()
  while (!(await isTrue())) {
    const waitedMs = Date.now() - startedAt
    if (waitedMs > timeoutMs) return false
    await pause(Math.min(2000, 50 + waitedMs / 10))
  }
  return true
}
