import assert from 'node:assert/strict'
import { HistoryChecker } from '../../chaos/checker.js'
import { readAll } from '../../chaos/finish.js'
import { GapMeter } from '../../chaos/gaps.js'
import type { ChaosEvent } from '../../chaos/history.js'
import { PROCESSING, Workload } from '../../chaos/workload.js'
import { describeError } from '../../harness/checks.js'
import { SeededRandom } from '../../support/random.js'
import { until } from '../../support/wait.js'
import { ACTIVITIES } from './activities.js'
import { SETTLE_MS, type Site } from './site.js'

/** The cuts are what matters, so the writers leave most of the CPU to the starting nodes. */
const INTERVAL_MS = 50
const LIBRDKAFKA_WRITER = 'librdkafka-idempotent'
const COMMITS = 'offset commits'

/** All clients of a site, which keep running through the cuts, and the checker of what they are told. */
export class Load {
  readonly #site: Site
  readonly #random: SeededRandom
  readonly #losesPageCache: boolean
  readonly #checker = new HistoryChecker()
  readonly #meter = new GapMeter()
  readonly #workload: Workload
  readonly #ending = new AbortController()
  /** Each resolves with the final check of an activity. */
  #activities: Promise<() => Promise<string>>[] = []

  readonly #say = (event: ChaosEvent): void => {
    // librdkafka can hang when all brokers are gone, with Kafka too (see librdkafka.py). A fatal error still counts.
    if (event.e === 'replaced') return
    this.#checker.add(event)
    if (event.e === 'ack' && event.w === LIBRDKAFKA_WRITER) this.#progress(event.w)
    if (event.e === 'committed') this.#progress(COMMITS)
    if (event.e === 'processing' && event.event.e === 'transactionCommitted') this.#progress(event.group)
  }

  constructor(site: Site, seed: number, losesPageCache: boolean) {
    this.#losesPageCache = losesPageCache
    this.#site = site
    this.#random = new SeededRandom(seed)
    const options = { client: site.client, movesBetween: [], changesTopics: false, intervalMs: INTERVAL_MS }
    this.#workload = new Workload(options, this.#random, this.#meter, this.#say)
  }

  /** Resolves when all clients work. `folder` gets the log of librdkafka. */
  async start(folder: string): Promise<void> {
    const onError = (error: unknown) => this.#say({ e: 'wrong', what: describeError(error) })
    await this.#workload.start(folder, ['librdkafka'])
    this.#workload.broken.catch(onError)
    const stage = { site: this.#site, random: this.#random, say: this.#say, signal: this.#ending.signal }
    this.#activities = Object.entries(ACTIVITIES).map(([name, run]) =>
      run({ ...stage, losesPageCache: this.#losesPageCache, progress: () => this.#progress(name) }),
    )
    for (const activity of this.#activities) activity.catch(onError)
    await this.untilProgress(PROCESSING.map(([group]) => group))
  }

  /** Waits until each writer and activity has had an acknowledgement after this call. Throws at a broken promise. */
  async untilProgress(others: readonly string[] = []): Promise<void> {
    const since = performance.now()
    const writers = this.#workload.writers.map(({ name }) => name)
    const names = [...writers, LIBRDKAFKA_WRITER, COMMITS, ...Object.keys(ACTIVITIES), ...others]
    const findStuck = () => {
      this.#expectNoViolation()
      for (const node of this.#site.nodes) node.assertAlive()
      return names.filter(name => this.#meter.lastOf(name) < since)
    }
    await until(findStuck, stuck => stuck.length === 0, { what: 'the progress of', timeoutMs: SETTLE_MS, pause: 20 })
  }

  /** Stops the clients, and reads everything from all replicas. Throws if a promise was broken, or returns a summary. */
  async verify(): Promise<string> {
    const { client, nodes } = this.#site
    await this.untilProgress(PROCESSING.map(([group]) => group))
    this.#ending.abort()
    const [checks] = await Promise.all([Promise.all(this.#activities), this.#workload.stop()])

    const remarks: string[] = []
    for (const check of checks) remarks.push(await check())
    await readAll({ client, holders: () => nodes }, this.#say)
    this.#checker.finish()
    this.#expectNoViolation()

    const { acknowledged, commits } = this.#checker.totals
    const transactions = [...this.#checker.transactionsBy.values()].reduce((sum, count) => sum + count, 0)
    return [`${acknowledged} records, ${commits} offset commits, ${transactions} transactions`, ...remarks].join(', ')
  }

  kill(): void {
    this.#ending.abort()
    this.#workload.kill()
    void this.#workload.stop().catch(() => {})
  }

  #progress(name: string): void {
    this.#meter.acknowledged(name, performance.now())
  }

  #expectNoViolation(): void {
    const { violations } = this.#checker
    if (violations.length > 0) assert.fail(violations.map(({ kind, text }) => `${kind}: ${text}`).join('\n'))
  }
}
