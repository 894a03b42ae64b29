import { OperationError, TimeoutError } from '../../base/errors.js'
import { listed, shown } from '../../base/place.js'
import { now, pause } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { counted } from '../../runtime/text.js'
import type { RequestWatcher } from '../controls/faults/tapped-connection.js'
import type { CheckPlan } from './check-plan.js'
import { type CheckTarget, NotShown } from './check-target.js'
import { ClientWatch, type SeenRequest } from './client-watch.js'
import { Examiner } from './examiner.js'
import { Instances } from './instances.js'
import { type Entry, type FaultKind, Ledger } from './ledger.js'
import { Relay } from './relay.js'
import { outputSink, type Sink, type SinkFault, type SinkFaultOptions } from './sink.js'
import { BACKLOG, Supply } from './supply.js'
import { type WorkRecord, workloadOf } from './workload.js'

const TICK_MS = 10
/** After the last record is finished, we wait for duplicates until the consumer has been quiet for this long. */
const QUIET_MS = 500
/** The delay that a relay adds to each request, so that real work is slow enough to be interrupted. */
const LATENCY_MS = 30
/** The delay that we add to the consumer's writes. A write to a replicated topic can really take this long. */
const WRITE_MS = 50
const RECORDS_MAX = 1_000_000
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
  readonly examiner: Examiner
  readonly supply: Supply
  readonly relays: readonly Relay[]
  readonly warnings = new Set<string>()
  readonly untried = new Set<string>()
  /** The moves of a record to a dead letter topic whose write we have refused. */
  readonly refusedMoves: { readonly from: string; readonly to: string }[] = []
  /** The total time spent waiting, keyed by the description that was passed to `until`. */
  readonly waits = new Map<string, Millis>()
  /** Chooses the fault for each request, before the broker processes the request. The running scenario sets it. */
  strike: (request: SeenRequest) => Blow = () => null
  isFeeding = false
  isSupervising = true
  /** Whether we kill the consumer when it commits an unfinished record. */
  isTrapSet = false
  /** The number of group members in one instance. */
  members = 0
  /** True if the consumer has committed unfinished records, and yet finished them after a crash. */
  savesRecords = false
  /** True if records overtake each other, and we saw too few commits to tell whether one passes a slow record. */
  hasFewCommits = false
  /** When the consumer first fetched all partitions; 0 before that. */
  startedAt = 0
  readonly #recordAt: (index: number) => WorkRecord
  readonly #faults: SinkFault[] = []
  /** The tail of the queue of tasks that use the ledger. They run one at a time. */
  #queue: Promise<unknown> = Promise.resolve()
  #failure: unknown = null
  #earlyCrashes = 0
  #lag = { totalMs: 0, count: 0 }
  #exits = { count: 0, finishedCount: 0 }

  constructor(plan: CheckPlan, target: CheckTarget) {
    this.plan = plan
    this.target = target
    this.watch = new ClientWatch(plan, target)
    this.ledger = new Ledger(plan.scenarios[0]!, plan.topic)
    this.supply = new Supply(this.ledger, plan.timeoutMs)
    this.relays = plan.relayed.map(
      each => new Relay(each, (status, request) => this.ledger.onErrorStatus(status, request)),
    )
    this.instances = new Instances(plan, target, this.watch, this.relays)
    this.examiner = new Examiner(plan, target, this.ledger, this.supply, this.watch)
    this.#recordAt = workloadOf(plan)
  }

  /** The average delay of this process's timers. It grows when the machine is busy. */
  get lagMs(): Millis {
    return this.#lag.totalMs / Math.max(1, this.#lag.count)
  }

  /** The dependencies that the consumer has used, and the output topic. */
  get sinks(): Sink[] {
    const { output } = this.plan
    const used = this.relays.filter(({ isUsed }) => isUsed)
    return output === undefined ? used : [...used, outputSink(output, this.target)]
  }

  get needsBatches(): boolean {
    return this.supply.needed > BACKLOG.min && !this.ledger.filters
  }

  /** Returns the number of members in the group, or 0 while it rebalances. */
  countMembers(): Promise<number> {
    return this.target.kafka.groupStable(this.plan.group, { timeout: 0 }).then(
      ({ members }) => members.length,
      () => 0,
    )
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
    const { reportedAt } = this.examiner
    if (!(await this.until('the consumer to start', () => this.examiner.reportedAt > reportedAt))) throw this.#stall()
  }

  /** Stops writing records, and waits until the consumer is quiet: briefly if `isDone`, else for the grace period. */
  async untilQuiet(isDone: () => boolean): Promise<void> {
    const { plan, ledger } = this
    this.isFeeding = false
    const startedAt = now()
    // A consumer with its own durable queue may poll it only now and then, so wait longer for it.
    const savedMs = this.savesRecords ? plan.timeoutMs / 2 : 0
    const graceMs = Math.max(plan.graceMs, 3 * ledger.seen.fastestMs, 2 * (ledger.seen.lateRetryMs ?? 0), savedMs)
    const isQuiet = () =>
      this.examiner.readAt - Math.max(this.examiner.reportedAt, startedAt) > (isDone() ? QUIET_MS : graceMs)
    for (let count = -1; count < ledger.seen.finishedCount;) {
      count = ledger.seen.finishedCount
      if (await this.until('the last records', isQuiet, { timeoutMs: plan.timeoutMs + graceMs })) break
    }
  }

  /** Reads the consumer's results now. */
  async refresh(): Promise<void> {
    await this.#inTurn(() => this.examiner.examine())
  }

  /** Kills the consumer, and drops the writes that the broker has not acknowledged, as a failing machine could. */
  failMachine(): void {
    this.instances.kill()
    for (const connection of this.watch.writers) connection.close()
  }

  /** Kills all instances, and starts a new one. */
  async restart(cause: string): Promise<void> {
    this.instances.kill()
    this.strike = () => null
    await this.#inTurn(() => this.#replace(cause))
  }

  /**
   * Waits until each record in `backlog` is finished or no longer `isAwaited`, and one more record is finished. Throws
   * Interrupted if the consumer stops making progress.
   */
  async recover(
    backlog: readonly Entry[] = this.ledger.backlog,
    isAwaited = (entry: Entry) => this.#isAwaited(entry),
  ): Promise<void> {
    const { ledger } = this
    const { finishedCount } = ledger.seen
    let awaited = backlog
    // The commit of an awaited record is progress too.
    const weigh = () => awaited.length + awaited.filter(entry => entry.passed === undefined).length
    while (awaited.length > 0 || ledger.seen.finishedCount === finishedCount) {
      const [count, before] = [weigh(), ledger.seen.finishedCount]
      const hasProgressed = await this.until('the consumer to catch up', () => {
        awaited = awaited.filter(entry => ledger.open.has(entry) && isAwaited(entry))
        return count === 0 ? ledger.seen.finishedCount > before : weigh() < count
      })
      if (!hasProgressed) throw this.#stall()
    }
  }

  #isAwaited(entry: Entry): boolean {
    return this.ledger.isInBacklog(entry) && !(this.ledger.filters && this.ledger.isBehind(entry))
  }

  #stall(): Interrupted {
    return new Interrupted(`no progress for ${this.plan.timeoutMs / 1000} s`, true)
  }

  /** Writes `count` extra records to the consumer's topic, in addition to the regular supply. */
  async write(count: number): Promise<Entry[]> {
    return await this.#inTurn(() => this.#write(this.#nextRecords(count)))
  }

  writeProbes(work: readonly WorkRecord[]): Promise<Entry[]> {
    return this.#inTurn(() => this.#write(work, true))
  }

  /** Makes requests to a sink fail or wait, until `removeFaults` or the next restart. */
  addFault(sink: Sink, options: SinkFaultOptions, cause?: string, kind?: FaultKind): SinkFault {
    const { ledger } = this
    kind ??= kindOf(options)
    ledger.onLastingFault(cause ?? `a ${kind === 'hold' ? 'slow' : 'failed'} request to ${sink.name}`, now(), kind)
    this.#faults.push(sink.fault({ ...options, onAbandoned: () => ledger.onAbandoned() }))
    return this.#faults.at(-1)!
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
    this.ledger.onFaultsRemoved()
    for (const fault of this.#faults.splice(0)) fault.remove()
  }

  /** Kills the consumer, and waits until nothing uses the broker or the user's function any more. */
  async close(): Promise<void> {
    this.instances.kill()
    this.removeFaults()
    for (const relay of this.relays) relay.close()
    await this.#queue
  }

  readonly onRequest: RequestWatcher = (request, frame, connection) => {
    const seen = this.watch.read(request, frame, connection)
    const isAlive = this.instances.running.length > 0
    const blow = isAlive ? this.strike(seen) : null
    // Pause the consumer before we examine its commit. Otherwise it could finish a committed record a millisecond
    // later, and we would not notice that the commit came too early.
    const isCrash = blow === 'crash' || blow === 'crash before'
    const isDue = isCrash || this.examiner.isReadyForCommit
    const thaw = isAlive && isDue && (seen.allRanges.length > 0 || isCrash) ? this.instances.freeze() : null
    if (isCrash) this.instances.kill()
    if (blow === 'crash before' || blow === 'lose response') {
      const effect = blow === 'crash before' ? { noResponse: true } : { loseResponse: true }
      this.#faults.push(this.target.kafka.fault({ api: request.api.name, nodeId: request.nodeId, times: 1, ...effect }))
    }
    if (seen.allRanges.length === 0 && seen.starts.length === 0) return thaw?.()

    if (seen.starts.length > 0) {
      this.#updateLatency()
      for (const tree of this.instances.running) tree.survey()
    }
    this.examiner.note(blow === 'crash before' ? { ...seen, ranges: [], allRanges: [] } : seen, isAlive)
    if (!isDue) return
    const examine = async () => this.#springTrap(await this.examiner.examineAtCommit())
    this.#inTurn(() => examine().finally(thaw)).catch(error => {
      // The output or dead letter topics cannot be read during a broker restart. The next read examines the commit.
      if (!(error instanceof OperationError || error instanceof TimeoutError)) this.#failure ??= error
    })
  }

  /**
   * Sets the latency of the relays. There is none while an instance starts, which may take thousands of requests. A
   * consumer that needs large batches gets less, because it may send a request for each record.
   */
  #updateLatency(): void {
    const { joining, running } = this.instances
    const isStarting = this.watch.fetched.size === 0 || running.some(tree => tree === joining)
    const latencyMs = isStarting ? 0 : LATENCY_MS * Math.min(1, BACKLOG.max / this.supply.needed)
    for (const relay of this.relays) relay.latencyMs = latencyMs
  }

  /** Kills the consumer and throws Interrupted, if the trap is set and `early` records were committed unfinished. */
  #springTrap(early: number): void {
    const { ledger } = this
    // A record without a result may be filtered, unless the run without faults has shown that there is no filter.
    const hasNoFilter = this.plan.done !== undefined || (ledger.seen.firstFaultAt < Infinity && !ledger.filters)
    const isSuspect = early > 0 && (hasNoFilter || ledger.seen.hasFinishedLate || ledger.seen.lateRetryMs !== null)
    if (!isSuspect || !this.isTrapSet || this.#earlyCrashes >= EARLY_CRASHES_MAX) return
    this.#earlyCrashes++
    this.isTrapSet = false
    this.failMachine()
    throw new Interrupted(`killed at a commit that covered ${counted(early, 'unfinished record')}`, false)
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
    const { examiner, ledger, watch } = this
    if (examiner.isPollDue(watch.fetched.size === 0)) this.#springTrap(await examiner.examine())
    if (ledger.seen.finishedCount === 0 && this.startedAt > 0) examiner.expectKeys(this.startedAt)
    if (this.isSupervising) await this.#supervise()
    await this.#feed()
  }

  async #feed(): Promise<void> {
    const { supply, ledger, watch } = this
    const { needed } = supply
    const isHit = ledger.seen.lastingFault !== null && this.#faults.some(({ hits }) => hits > 0)
    if (watch.fetched.size === 0 || !this.isFeeding || isHit) supply.excuse(now())
    const count = this.isFeeding ? supply.due(now(), watch.fetchedAt) : 0
    // The time for which the consumer has starved is not its commit interval.
    if (supply.needed > needed) this.examiner.arrivedAt = now()
    this.#updateLatency()
    if (count > 0) await this.#write(this.#nextRecords(count))
  }

  #nextRecords(length: number): WorkRecord[] {
    const { written } = this.ledger.counts
    if (written >= RECORDS_MAX) throw new NotShown(`the check has written ${RECORDS_MAX} records`)
    return Array.from({ length }, (_, index) => this.#recordAt(written + index))
  }

  async #write(work: readonly WorkRecord[], isProbe = false): Promise<Entry[]> {
    const writtenAt = now()
    const positions = await this.target.kafka.produce(
      this.plan.topic,
      work.map(({ record }) => record),
    )
    const entries = work.map(({ key, record, isCopy, keepsNumericIds = false }, index) => ({
      key,
      record,
      isCopy,
      keepsNumericIds,
      isProbe,
      writtenAt,
      ...positions[index]!,
    }))
    for (const entry of entries) this.ledger.add(entry)
    return entries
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
    const count = ledger.seen.finishedCount === this.#exits.finishedCount ? this.#exits.count + 1 : 1
    this.#exits = { count, finishedCount: ledger.seen.finishedCount }
    if (count > EXITS_MAX) throw new Interrupted(`${exit}, ${count} times in a row`, true)
    if (instances.running.length > 0) {
      if (ledger.scenario !== 'rebalance')
        this.warnings.add(`In ${ledger.scenario}, one of two instances ended with ${ended.outcome}.`)
      return await instances.expire()
    }
    this.warnings.add(`In ${ledger.scenario}, ${exit}. The check restarted it; in production, a supervisor must.`)
    await this.#replace('the consumer had exited')
  }

  async #replace(cause: string): Promise<void> {
    this.removeFaults()
    await this.instances.expire()
    await this.examiner.examine()
    if (this.plan.done === undefined) this.ledger.learn(this.plan.mayFilter)
    this.ledger.onFault(cause, now())
    this.ledger.onCrash()
    this.watch.fetched.clear()
    await this.instances.launch()
  }
}

function kindOf({ holdMs, isOutage, isStatus }: SinkFaultOptions): FaultKind {
  if (holdMs !== undefined) return 'hold'
  if (isStatus) return isOutage ? 'statusOutage' : 'status'
  return isOutage ? 'outage' : 'error'
}
