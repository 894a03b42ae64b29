import { setTimeout as pause, setTimeout } from 'node:timers/promises'
import { PROCESSOR_GROUP } from '../sim/client/processor.js'
import { INPUT_TOPIC, OUTPUT_TOPIC } from '../sim/plan.js'
import type { SeededRandom } from '../support/random.js'
import { type ClientName, type ClientProgram, startClient } from './clients.js'
import type { ClusterClient } from './cluster-client.js'
import { committedReader } from './committed-reader.js'
import { Committer } from './committer.js'
import { ExactWriter } from './exact-writer.js'
import type { GapMeter } from './gaps.js'
import type { ChaosEvent } from './history.js'
import { INPUT_PARTITIONS, OUTPUT_PARTITIONS, Pipeline } from './pipeline.js'
import { type Reader, tailReader } from './readers.js'
import { createTopic, EXACT_PARTITIONS, EXACT_TOPIC, reassign } from './scene.js'

const MOVING_TOPIC = 'moving'
export const CLIENTS: readonly ClientName[] = ['kafkajs', 'librdkafka']
const COMMITTED_GROUP = 'exact-group'
const CLIENT_PARTITIONS = 3
const MOVE_INTERVAL_MS = 3000
/** Each input record is processed several times, so there are fewer of them. */
const INPUT_INTERVAL_MS = 100
const SETTLE_MS_MAX = 60_000

/** Topics with records and their number of partitions. */
export const TOPICS: readonly (readonly [string, number])[] = [
  [EXACT_TOPIC, EXACT_PARTITIONS],
  [MOVING_TOPIC, 1],
  [INPUT_TOPIC, INPUT_PARTITIONS],
  ...CLIENTS.map(name => [name, CLIENT_PARTITIONS] as const),
]

/** Groups with their topics and the number of partitions that they read. */
export const GROUPS: readonly (readonly [string, string, number])[] = [
  [COMMITTED_GROUP, EXACT_TOPIC, 1],
  ...CLIENTS.map(name => [`${name}-group`, name, CLIENT_PARTITIONS] as const),
]

/** Groups that process the input topic in transactions, with their output topics and the partitions of those. */
export const PROCESSING: readonly (readonly [string, string, number])[] = [
  [PROCESSOR_GROUP, OUTPUT_TOPIC, OUTPUT_PARTITIONS],
  ['librdkafka-processing', 'librdkafka-output', 2],
]

export interface WorkloadOptions {
  readonly client: ClusterClient
  /** The nodes between which a partition is moved again and again. Empty: it stays where it is. */
  readonly movesBetween: readonly number[]
  /** Whether the real clients keep creating, changing and deleting topics. */
  readonly changesTopics: boolean
  /** The time between the batches of a writer, if not the usual one. */
  readonly intervalMs?: number
  readonly isKafka?: boolean
}

/** All clients of a run. */
export class Workload {
  readonly writers: readonly ExactWriter[]
  readonly #options: WorkloadOptions
  readonly #say: (event: ChaosEvent) => void
  readonly #readers: readonly Reader[]
  readonly #pipeline: Pipeline
  readonly #committer: Committer
  readonly #random: SeededRandom
  readonly #running: Promise<void>[] = []
  #clients: readonly ClientProgram[] = []
  #isOver = false

  constructor(options: WorkloadOptions, random: SeededRandom, meter: GapMeter, say: (event: ChaosEvent) => void) {
    this.#options = options
    this.#random = random
    this.#say = say
    const { addresses } = options.client
    const writer = (name: string, topic: string, partition: number, intervalMs = options.intervalMs) => {
      const onAcknowledged = (at: number) => meter.acknowledged(name, at)
      return new ExactWriter(name, topic, partition, addresses, random, say, onAcknowledged, intervalMs)
    }
    const exact = Array.from({ length: EXACT_PARTITIONS }, (_, p) => writer(`exact-${p}`, EXACT_TOPIC, p))
    const input = Array.from({ length: INPUT_PARTITIONS }, (_, p) => {
      return writer(`input-${p}`, INPUT_TOPIC, p, INPUT_INTERVAL_MS)
    })
    this.writers = [...exact, writer('moving', MOVING_TOPIC, 0), ...input]
    const tails = TOPICS.flatMap(([topic, partitions]) => {
      return Array.from({ length: partitions }, (_, p) => tailReader(topic, p, addresses, say))
    })
    const committed = PROCESSING.flatMap(([group, topic, partitions]) => {
      return Array.from({ length: partitions }, (_, p) => committedReader(group, topic, p, addresses, say))
    })
    this.#readers = [...tails, ...committed]
    this.#pipeline = new Pipeline(addresses, random, say, options.isKafka)
    this.#committer = new Committer(COMMITTED_GROUP, EXACT_TOPIC, addresses, random, say)
  }

  /** Creates the topics and starts the clients. `folder` gets the logs of client programs. */
  async start(folder: string, clients: readonly ClientName[]): Promise<void> {
    for (const [name, partitions] of TOPICS) await createTopic(this.#options, name, partitions)
    for (const [, name, partitions] of PROCESSING) await createTopic(this.#options, name, partitions)
    const { client, changesTopics, movesBetween, intervalMs, isKafka } = this.#options
    const setting = { bootstrap: client.addresses.join(','), folder, changesTopics, pauseMs: intervalMs, isKafka }
    this.#clients = await Promise.all(clients.map(name => startClient(name, setting, this.#say)))
    for (const one of [...this.writers, ...this.#readers, this.#committer, this.#pipeline])
      this.#running.push(one.run())
    if (movesBetween.length > 0) this.#running.push(this.#move(movesBetween))
  }

  /** Rejects if a part fails unexpectedly. Does not resolve before the end. */
  get broken(): Promise<unknown> {
    return Promise.all(this.#running)
  }

  /** Stops the writers first and waits for their pending records, then stops the readers. */
  async stop(): Promise<void> {
    this.#isOver = true
    for (const writer of this.writers) writer.stop()
    this.#committer.stop()
    this.#pipeline.stop()
    await Promise.all(this.#clients.map(client => client.stop()))
    for (const reader of this.#readers) reader.stop()
    const settled = Promise.all(this.#running).then(() => true)
    const timer = new AbortController()
    const late = setTimeout(SETTLE_MS_MAX, false, { signal: timer.signal, ref: false }).catch(() => false)
    const isSettled = await Promise.race([settled, late])
    timer.abort()
    if (isSettled) return
    for (const { state } of this.writers) this.#say({ e: 'wrong', what: `unacknowledged records at the end: ${state}` })
  }

  kill(): void {
    for (const client of this.#clients) client.kill()
  }

  /** Moves a partition between nodes. */
  async #move(ids: readonly number[]): Promise<void> {
    const random = this.#random
    while (!this.#isOver) {
      await pause(MOVE_INTERVAL_MS)
      if (this.#isOver) break
      const shuffled = [...ids].sort(() => random.next() - 0.5)
      // If a reassignment does not complete, the next one replaces it.
      await reassign(this.#options, MOVING_TOPIC, new Map([[0, shuffled.slice(random.below(2))]])).catch(() => {})
    }
    await reassign(this.#options, MOVING_TOPIC, new Map([[0, ids]]))
  }
}
