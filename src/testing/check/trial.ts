import { OperationError, TimeoutError } from '../../base/errors.js'
import { listed, shown } from '../../base/place.js'
import { now, pause, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { counted } from '../../runtime/text.js'
import type { Fault } from '../controls/faults/fault-types.js'
import type { RequestWatcher } from '../controls/faults/tapped-connection.js'
import type { CheckPlan } from './check-plan.js'
import { type CheckTarget, NotShown } from './check-target.js'
import { ClientWatch, type SeenRequest } from './client-watch.js'
import { type FinishedKeys, finishedKeysOf, fromTopics } from './finished-keys.js'
import { Instances } from './instances.js'
import { Ledger } from './ledger.js'
import { type WorkRecord, workloadOf } from './workload.js'

const TICK_MS = 10
/**
 * The limits on the number of records that wait for the consumer. Within these limits, we keep as many records waiting
 * as the consumer processes in one second. We write more at most once per `FEED_MS`.
 */
const BACKLOG = { min: 8, max: 60 }
const FEED_MS = 100
/** The delay that we add to the consumer's writes. A write to a replicated topic can really take this long. */
const WRITE_MS = 50
const RECORDS_MAX = 1_000_000
/**
 * The longest time for which we pause the consumer. The user's `finished()` may be waiting for a lock that the paused
 * consumer holds.
 */
const FROZEN_MS_MAX = 2000
/**
 * The maximum number of times that we crash the consumer because it has committed a record before processing it. A
 * consumer with its own durable queue may always commit like that and lose no records, so we must stop crashing it.
 */
const EARLY_CRASHES_MAX = 2
/** The consumer counts as stalled if it exits more than this many times in a row without finishing a record. */
const EXITS_MAX = 3

/** Ends a scenario early, because the consumer has stalled, or was killed for committing an unfinished record. */
export class Interrupted extends Error {
  readonly isStall: boolean

  constructor(message: string, isStall: boolean) {
    super(message)
    this.isStall = isStall
  }
}

interface UntilOptions {
  readonly timeoutMs?: Millis
  readonly tickMs?: Millis
}

/**
 * The fault that a scenario injects at a request. 'crash' kills the consumer, and the broker still processes the
 * request. 'crash before' kills the consumer, and the broker drops the request.
 */
export type Blow = 'crash' | 'crash before' | 'lose response' | null

/**
 * Keeps the consumer running and supplied with records. Scenarios use it to wait, to crash the consumer, and to let it
 * recover.
 */
export class Trial {
  readonly plan: CheckPlan
  readonly target: CheckTarget
  readonly watch: ClientWatch
  readonly ledger: Ledger
  readonly instances: Instances
  readonly finished: FinishedKeys
  readonly warnings = new Set<string>()
  /** The total time spent waiting, keyed by the description that was passed to `until`. */
  readonly waits = new Map<string, Millis>()
  /** Chooses the fault for each request, before the broker processes the request. The running scenario sets it. */
  strike: (request: SeenRequest) => Blow = () => null
  isFeeding = false
  isSupervising = true
  /** Whether we kill the consumer when it commits an unfinished record. */
  isTrapSet = false
  commitCount = 0
  /** When we examined the consumer's latest commit, or when a new consumer process began to fetch, if that is later. */
  committedAt = now()
  /**
   * The latest commit that covered unfinished records. `count` is the number of those records. `gapMs` is the time
   * since the previous commit, or since the process began to fetch.
   */
  earlyCommit: { readonly count: number; readonly gapMs: Millis } | null = null
  /**
   * The consumer last reported a finished record at some time between `reportedAfter` and `reportedAt`. We do not know
   * the exact time, because we poll for its reports.
   */
  reportedAfter = 0
  reportedAt = 0
  /** When the consumer first fetched all partitions; 0 before that. */
  startedAt = 0
  readonly #deadLetters: FinishedKeys
  readonly #recordAt: (index: number) => WorkRecord
  readonly #faults: Fault[] = []
  /** The tail of the queue of tasks that use the ledger. They run one at a time. */
  #queue: Promise<unknown> = Promise.resolve()
  #failure: unknown = null
  #freezes = 0
  #earlyCrashes = 0
  #lag = { totalMs: 0, count: 0 }
  #exits = { count: 0, finishedCount: 0 }
  #collectedAt = 0
  #fedAt = 0
  /** The number of records that were committed but unfinished at the last restart. They may be lost. */
  #openAtRestart = 0
  /** The times at which records were finished during the last second. */
  #finishTimes: Millis[] = []

  constructor(plan: CheckPlan, target: CheckTarget) {
    this.plan = plan
    this.target = target
    this.watch = new ClientWatch(plan.group, { name: plan.topic, id: target.inside.topic(plan.topic)!.id })
    this.ledger = new Ledger(plan.scenarios[0]!)
    this.instances = new Instances(plan, target, this.watch)
    this.finished = finishedKeysOf(plan, target)
    this.#deadLetters = fromTopics(plan.deadLetters ?? [], target)
    this.#recordAt = workloadOf(plan)
  }

  /** The average delay of this process's timers. It grows when the machine is busy. */
  get lagMs(): Millis {
    return this.#lag.totalMs / Math.max(1, this.#lag.count)
  }

  /** Keeps the consumer busy until `isDone` returns true. Resolves with false if that takes longer than `timeoutMs`. */
  async until(what: string, isDone: () => boolean | Promise<boolean>, options: UntilOptions = {}): Promise<boolean> {
    const { timeoutMs = this.plan.timeoutMs, tickMs = TICK_MS } = options
    const startedAt = now()
    try {
      for (;;) {
        await this.#inTurn(() => this.#tick())
        if (await isDone()) return true
        if (now() - startedAt >= timeoutMs) return false
        const wakeAt = now() + tickMs
        await pause(tickMs)
        this.#lag = { totalMs: this.#lag.totalMs + Math.max(0, now() - wakeAt), count: this.#lag.count + 1 }
      }
    } finally {
      this.waits.set(what, (this.waits.get(what) ?? 0) + now() - startedAt)
    }
  }

  /** Waits until the consumer reports a finished record. Throws Interrupted if the consumer stalls. */
  async nextReport(): Promise<void> {
    const { reportedAt } = this
    if (!(await this.until('the consumer to start', () => this.reportedAt > reportedAt))) throw this.#stall()
  }

  /** Kills all instances, and starts a new one. */
  async restart(cause: string): Promise<void> {
    this.instances.kill()
    this.strike = () => null
    this.removeFaults()
    await this.#inTurn(() => this.#replace(cause))
  }

  /**
   * Waits until the consumer has processed the records in `backlog`, and one more record. Throws Interrupted if the
   * consumer stops making progress.
   */
  async recover(backlog = this.ledger.backlog): Promise<void> {
    const { ledger } = this
    const { finishedCount } = ledger
    let awaited = backlog
    while (awaited.length > 0 || ledger.finishedCount === finishedCount) {
      const [count, before] = [awaited.length, ledger.finishedCount]
      const hasProgressed = await this.until('the consumer to catch up', () => {
        awaited = awaited.filter(entry => ledger.open.has(entry) && entry.passed === undefined)
        return count === 0 ? ledger.finishedCount > before : awaited.length < count
      })
      if (!hasProgressed) throw this.#stall()
    }
  }

  #stall(): Interrupted {
    return new Interrupted(`no progress for ${this.plan.timeoutMs / 1000} s`, true)
  }

  /** Writes `count` extra records to the consumer's topic, in addition to the regular supply. */
  write(count: number): Promise<void> {
    return this.#inTurn(() => this.#write(count))
  }

  /**
   * Delays writes to the output topic until the next restart. If the consumer commits without awaiting its writes, the
   * commit then arrives before the output, and the check detects it.
   */
  slowDownOutput(): void {
    const { output: topic } = this.plan
    if (topic !== undefined) this.#faults.push(this.target.kafka.fault({ api: 'Produce', topic, delay: WRITE_MS }))
  }

  removeFaults(): void {
    for (const fault of this.#faults.splice(0)) fault.remove()
  }

  /** Kills the consumer, and waits until nothing uses the broker or the user's function any more. */
  async close(): Promise<void> {
    this.instances.kill()
    this.removeFaults()
    await this.#queue
  }

  readonly onRequest: RequestWatcher = (request, frame, connection) => {
    const seen = this.watch.read(request, frame, connection)
    const isAlive = this.instances.running.length > 0
    const blow = isAlive ? this.strike(seen) : null
    // Pause the consumer before we examine its commit. Otherwise it could finish a committed record a millisecond
    // later, and we would not notice that the commit came too early.
    const mustFreeze = isAlive && (seen.ranges.length > 0 || blow === 'crash' || blow === 'crash before')
    const thaw = mustFreeze ? this.#freeze() : null
    if (blow === 'crash' || blow === 'crash before') this.instances.kill()
    if (blow === 'crash before' || blow === 'lose response') {
      const effect = blow === 'crash before' ? { noResponse: true } : { loseResponse: true }
      this.#faults.push(this.target.kafka.fault({ api: request.api.name, nodeId: request.nodeId, times: 1, ...effect }))
    }
    if (seen.ranges.length === 0 && seen.starts.length === 0) return
    const applied = blow === 'crash before' ? { ...seen, ranges: [] } : seen
    this.#inTurn(() => this.#examine(applied, isAlive).finally(thaw)).catch(error => {
      this.#failure ??= error
    })
  }

  /** Pauses the consumer's processes with SIGSTOP. Returns a function that resumes them. */
  #freeze(): () => void {
    if (this.#freezes++ === 0) this.instances.signal('SIGSTOP')
    let isFrozen = true
    const thaw = (): void => {
      cancel()
      if (isFrozen && --this.#freezes === 0) this.instances.signal('SIGCONT')
      isFrozen = false
    }
    const cancel = startTimer(FROZEN_MS_MAX, thaw)
    return thaw
  }

  /**
   * Tells the ledger which offsets a request commits, and at which offsets a new consumer process starts to fetch. If
   * the request commits unprocessed records and `isTrapSet` is true, kills the consumer and throws Interrupted.
   */
  async #examine({ ranges, starts }: SeenRequest, wasAlive: boolean): Promise<void> {
    const { ledger } = this
    if (starts.length > 0) for (const tree of this.instances.running) tree.survey()
    let pending: string[]
    try {
      await this.#collect()
      pending = [...((await this.finished.pending?.()) ?? []), ...(await this.#deadLetters.pending!())]
    } catch (error) {
      // Ignore this commit if we cannot read the output or dead letter topics, for example during a broker restart. We
      // will check the same records at a later commit.
      if (error instanceof OperationError || error instanceof TimeoutError) return
      throw error
    }
    for (const [partition, offset] of starts) ledger.resume(partition, offset)
    if (starts.length > 0) this.committedAt = now()
    if (ranges.length === 0) return

    this.commitCount++
    const gapMs = now() - this.committedAt
    this.committedAt = now()
    const inTransactions = new Set(pending.map(line => ledger.entryOf(line)))
    const early = ledger.commit(ranges).filter(entry => !inTransactions.has(entry))
    if (early.length > 0 && this.isTrapSet) this.earlyCommit = { count: early.length, gapMs }
    if (early.length === 0 || !wasAlive || !this.isTrapSet || this.#earlyCrashes >= EARLY_CRASHES_MAX) return
    this.#earlyCrashes++
    this.isTrapSet = false
    this.instances.kill()
    // Drop the writes that the broker has not acknowledged yet, as a failure of the consumer's machine could.
    for (const connection of this.watch.writers) connection.close()
    throw new Interrupted(`killed at a commit that covered ${counted(early.length, 'unfinished record')}`, false)
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task)
    this.#queue = result.catch(() => {})
    return result
  }

  async #tick(): Promise<void> {
    const { signal } = this.plan
    if (signal?.aborted) throw signal.reason ?? new Error('check: aborted')
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw failure
    await this.#collect()
    if (this.isSupervising) await this.#supervise()
    if (this.isFeeding && now() - this.#fedAt >= FEED_MS) await this.#feed()
  }

  async #collect(): Promise<void> {
    const previous = this.#collectedAt
    this.#collectedAt = now()
    for (const line of await this.finished.next()) {
      this.reportedAfter = previous
      const before = this.ledger.finishedCount
      this.reportedAt = now()
      this.ledger.finish(line, this.reportedAt)
      if (this.ledger.finishedCount > before) this.#finishTimes.push(this.reportedAt)
    }
    for (const line of await this.#deadLetters.next()) this.ledger.handOver(line)
  }

  async #feed(): Promise<void> {
    const { ledger } = this
    this.#finishTimes = this.#finishTimes.filter(time => time > now() - 1000)
    const wanted = Math.min(Math.max(this.#finishTimes.length, BACKLOG.min), BACKLOG.max)
    const length = wanted - ledger.backlog.length
    if (length < wanted / 2) return
    // Also limit the number of unprocessed records. `backlog` omits committed records, so a consumer that commits
    // before processing would otherwise get new records faster than it can process them.
    if (ledger.open.size - this.#openAtRestart < BACKLOG.max) await this.#write(length)
  }

  async #write(length: number): Promise<void> {
    const { ledger, plan } = this
    const writtenAt = now()
    if (ledger.counts.written >= RECORDS_MAX) throw new NotShown(`the check has written ${RECORDS_MAX} records`)
    this.#fedAt = writtenAt
    const work = Array.from({ length }, (_, index) => this.#recordAt(ledger.counts.written + index))
    const positions = await this.target.kafka.produce(
      plan.topic,
      work.map(({ record }) => record),
    )
    for (const [index, { key, isCopy }] of work.entries()) ledger.add({ key, isCopy, writtenAt, ...positions[index]! })
  }

  /** Restarts a consumer that has exited by itself, as systemd or Kubernetes would. */
  async #supervise(): Promise<void> {
    const { instances, ledger, watch } = this
    const ended = instances.running.find(({ outcome }) => outcome !== null)
    if (ended === undefined) return
    instances.kill([ended])
    const exit = `the command ended with ${ended.outcome}`
    if (this.startedAt === 0) {
      const others = watch.topics.size > 0 ? `. It has fetched ${listed([...watch.topics])}` : ''
      throw new NotShown(`${exit} before it began to consume ${shown(this.plan.topic)}${others}`)
    }
    const count = ledger.finishedCount === this.#exits.finishedCount ? this.#exits.count + 1 : 1
    this.#exits = { count, finishedCount: ledger.finishedCount }
    if (count > EXITS_MAX) throw new Interrupted(`${exit}, ${count} times in a row`, true)
    if (instances.running.length > 0) return await instances.expire()
    this.warnings.add(`In ${ledger.scenario}, ${exit}. The check restarted it; in production, a supervisor must.`)
    await this.#replace('the consumer had exited')
  }

  async #replace(cause: string): Promise<void> {
    await this.instances.expire()
    await this.#collect()
    this.ledger.onFault(cause)
    this.ledger.onCrash()
    this.#openAtRestart = this.ledger.open.size - this.ledger.backlog.length
    this.watch.fetched.clear()
    await this.instances.launch()
  }
}
