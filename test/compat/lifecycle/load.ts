import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { checkHistory, HistoryChecker } from '../../chaos/checker.js'
import { ClusterClient, RefusedError } from '../../chaos/cluster-client.js'
import { type Replicas, readAll, readTopic } from '../../chaos/finish.js'
import { GapMeter } from '../../chaos/gaps.js'
import { type ChaosEvent, valueText } from '../../chaos/history.js'
import { createTopic } from '../../chaos/scene.js'
import { PROCESSING, TOPICS, Workload } from '../../chaos/workload.js'
import { SeededRandom } from '../../support/random.js'
import { eventually } from '../../support/wait.js'

/** A topic that is written once, so that moves have something to copy and its sizes are known. */
export const BULK_TOPIC = 'bulk'
export const BULK_PARTITIONS = 30
/** The limit for all that must happen by itself. It is generous, because only a failure reaches it. */
export const SETTLE_MS = 240_000
const RECORD_BYTES = 16 * 1024
const BATCH_RECORDS = 8
const REQUEST_TIMEOUT_MS = 30_000
const LIBRDKAFKA_WRITER = 'librdkafka-idempotent'

export function bulkRecords(partition: number): number {
  return BATCH_RECORDS * (4 + 2 * ((partition * partition) % 10))
}

/** Partitions have at least these 0.5 to 2.75 MiB, so that even counts do not make the bytes even. */
export function bulkBytes(partition: number): number {
  return bulkRecords(partition) * RECORD_BYTES
}

/** The clients of the chaos suite, and all that they were told. */
export class Load {
  readonly client: ClusterClient
  readonly #isKafka: boolean
  readonly #events: ChaosEvent[] = []
  readonly #meter = new GapMeter()
  readonly #workload: Workload
  readonly #say = (event: ChaosEvent): void => {
    // librdkafka may wait for a stopped coordinator to return. Kafka takes long enough for that to look like a hang.
    if (event.e === 'replaced' && this.#isKafka) return
    this.#events.push(event)
    if (event.e === 'ack' && event.w === LIBRDKAFKA_WRITER) this.#meter.acknowledged(event.w, performance.now())
    if (event.e === 'processing' && event.event.e === 'transactionCommitted') {
      this.#meter.acknowledged(event.group, performance.now())
    }
  }

  /** `intervalMs`: the time between the batches of each writer. */
  constructor(addresses: readonly string[], intervalMs: number, isKafka: boolean) {
    this.#isKafka = isKafka
    this.client = new ClusterClient({ name: 'lifecycle', addresses, requestTimeoutMs: REQUEST_TIMEOUT_MS })
    const options = { client: this.client, movesBetween: [], changesTopics: false, intervalMs, isKafka }
    this.#workload = new Workload(options, new SeededRandom(1), this.#meter, this.#say)
  }

  /** `folder` gets the log of librdkafka. */
  async start(folder: string): Promise<void> {
    await createTopic(this, BULK_TOPIC, BULK_PARTITIONS)
    await Promise.all(Array.from({ length: BULK_PARTITIONS }, (_, partition) => this.#fill(partition)))
    await this.#workload.start(folder, ['librdkafka'])
    this.#workload.broken.catch((error: Error) => this.#say({ e: 'wrong', what: `a client broke: ${error.stack}` }))
  }

  /** Resolves when each writer has had an acknowledgement, and each pipeline a commit, after this call. */
  untilProgress(): Promise<void> {
    return this.#untilAcknowledged([...this.#writers, ...PROCESSING.map(([group]) => group)])
  }

  /** Waits only for the writers, because a pipeline of librdkafka may wait for a stopped coordinator to return. */
  untilWrites(): Promise<void> {
    return this.#untilAcknowledged(this.#writers)
  }

  async #untilAcknowledged(names: readonly string[]): Promise<void> {
    const since = performance.now()
    await eventually(async () => {
      const wrong = this.#events.flatMap(event => (event.e === 'wrong' ? [event.what] : []))
      const stuck = names.filter(name => this.#meter.lastOf(name) < since)
      const states = this.#workload.writers.filter(({ name }) => stuck.includes(name)).map(({ state }) => state)
      assert.ok(stuck.length === 0, [`${stuck.join(', ')} make no progress`, ...states, ...wrong].join('\n'))
    }, SETTLE_MS)
  }

  /** The longest time without an acknowledgement that a writer had since then, ms. */
  longestPause(since: number): number {
    return Math.round(this.#meter.longest(this.#writers, since, performance.now()))
  }

  /** Resolves when all pending records are acknowledged. */
  async stop(): Promise<void> {
    await eventually(async () => assert.ok(this.#aborts > 0, 'no transaction was aborted'), SETTLE_MS)
    await this.#workload.stop()
  }

  /** Reads everything from all replicas, and throws if a promise was broken. Returns a summary. */
  async verify(holders: Replicas['holders']): Promise<string> {
    const replicas = { client: this.client, holders }
    await readTopic(replicas, BULK_TOPIC, BULK_PARTITIONS, this.#say)
    await readAll(replicas, this.#say)
    const checker = new HistoryChecker()
    for (const event of this.#events) checker.add(event)
    assert.deepEqual(checker.finish(), [])
    const commits = [...checker.transactionsBy.values()].reduce((sum, count) => sum + count, 0)
    return `${checker.totals.acknowledged} records, ${commits} committed and ${this.#aborts} aborted transactions`
  }

  /** Reads all replicas while the clients go on. Throws unless each has every record that is acknowledged now, once. */
  async expectAcknowledged(holders: Replicas['holders']): Promise<void> {
    const before = [...this.#events]
    const reads: ChaosEvent[] = []
    for (const [topic, partitions] of [[BULK_TOPIC, BULK_PARTITIONS] as const, ...TOPICS]) {
      await readTopic({ client: this.client, holders }, topic, partitions, event => reads.push(event))
    }

    // The logs grow meanwhile. So each node is judged alone, and later events only say which records it may have.
    const sends = this.#events.slice(before.length).filter(({ e }) => e === 'writer' || e === 'send')
    for (const ofNode of Map.groupBy(reads, event => ('r' in event ? event.r : '')).values()) {
      const violations = checkHistory([...before, ...sends, ...ofNode])
      assert.deepEqual(
        violations.filter(({ kind }) => ['lost', 'changed', 'duplicated'].includes(kind)),
        [],
      )
    }
  }

  /** The kinds of violations that the checker finds in a changed history. */
  violationsAfter(change: (events: readonly ChaosEvent[]) => readonly ChaosEvent[]): string[] {
    return [...new Set(checkHistory(change(this.#events)).map(({ kind }) => kind))]
  }

  kill(): void {
    this.#workload.kill()
    this.client.close()
  }

  get #aborts(): number {
    return this.#events.filter(one => one.e === 'processing' && one.event.e === 'transactionAborted').length
  }

  get #writers(): string[] {
    return [...this.#workload.writers.map(({ name }) => name), LIBRDKAFKA_WRITER]
  }

  async #fill(p: number): Promise<void> {
    const [w, topic, client] = [`${BULK_TOPIC}-${p}`, BULK_TOPIC, this.client]
    const key = randomBytes(RECORD_BYTES)
    this.#say({ e: 'writer', w, topic, p, idempotent: false, acks: -1, once: false })
    for (let from = 0; from < bulkRecords(p); from += BATCH_RECORDS) {
      const values = Array.from({ length: BATCH_RECORDS }, (_, i) => Buffer.from(valueText(w, from + i)))
      const records = buildBatch({
        baseOffset: 0,
        records: values.map(value => ({ key, value, timestamp: Date.now() })),
      })
      const topicData = [{ name: topic, partitionData: [{ index: p, records }] }]
      this.#say({ e: 'send', w, n: from + BATCH_RECORDS - 1, at: 0 })
      const offset = await client.until(`a write to ${w}`, SETTLE_MS, async () => {
        const leader = await client.leader(topic, p)
        const request = { transactionalId: null, acks: -1, timeoutMs: REQUEST_TIMEOUT_MS, topicData }
        const { errorCode, baseOffset } = (await leader.send(Produce, 9, request)).responses[0]!.partitionResponses[0]!
        if (errorCode === 0) return baseOffset
        client.forget()
        throw new RefusedError('Produce', errorCode)
      })
      this.#say({ e: 'ack', w, from, count: BATCH_RECORDS, offset, at: 0 })
    }
  }
}
