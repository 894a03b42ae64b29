import { sortedBy } from '../../base/lists.js'
import { shown } from '../../base/place.js'
import { now } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import type { CheckPlan } from './check-plan.js'
import { type CheckTarget, NotShown } from './check-target.js'
import type { ClientWatch, SeenRequest } from './client-watch.js'
import { type FinishedKeys, finishedKeysOf, topicReader } from './finished-keys.js'
import type { Commit, Ledger } from './ledger.js'
import type { Supply } from './supply.js'

/**
 * We do not run a done command all the time. The pause after it is a multiple of the time that it took, up to `msMax`.
 * A commit gets the shorter pause, so that most reads happen at a commit.
 */
const REST = { beforeCommit: 3, beforePoll: 5, msMax: 1000 }
/** The default interval of auto-commits. We assume it until we have seen a few commits. */
const AUTO_COMMIT_MS = 5000

/** A commit or a first fetch. It counts only when we have read the results that the consumer had before it. */
interface Unexamined extends Commit, Pick<SeenRequest, 'ranges' | 'allRanges' | 'starts'> {
  readonly wasAlive: boolean
}

/** Enters the consumer's results and commits into the ledger, so that no commit seems earlier than it was. */
export class Examiner {
  readonly finished: FinishedKeys
  /** The lines that the consumer had already reported as finished before the check began. */
  oldLines: ReadonlySet<string> = new Set()
  commitCount = 0
  /** The number of times that we paused the consumer at a commit, and found all that it had committed finished. */
  timelyCommits = 0
  /** When we examined the consumer's latest commit, or when a new consumer process began to fetch, if that is later. */
  committedAt = now()
  /** The shortest time within which two records of one partition were seen to finish. */
  closestMs = Infinity
  /**
   * The consumer last reported a finished record at some time between `reportedAfter` and `reportedAt`. We do not know
   * the exact time, because we poll for its reports.
   */
  reportedAfter = 0
  reportedAt = 0
  /** When the latest read of the results began. */
  readAt = 0
  /** When the latest commit or first fetch arrived. */
  arrivedAt = now()
  readonly #plan: CheckPlan
  readonly #ledger: Ledger
  readonly #supply: Supply
  readonly #watch: ClientWatch
  readonly #readTopics: ReturnType<typeof topicReader>
  readonly #unexamined: Unexamined[] = []
  #examinedAt = 0
  #longestGapMs = 0

  constructor(plan: CheckPlan, target: CheckTarget, ledger: Ledger, supply: Supply, watch: ClientWatch) {
    this.#plan = plan
    this.#ledger = ledger
    this.#supply = supply
    this.finished = finishedKeysOf(plan, target)
    this.#watch = watch
    this.#readTopics = topicReader(target, ledger.isKey)
  }

  /** The longest time between two commits before the first fault. */
  get commitIntervalMs(): Millis {
    return Math.max(this.#longestGapMs, this.commitCount < 3 ? AUTO_COMMIT_MS : 0)
  }

  get isReadyForCommit(): boolean {
    return this.#hasRested(this.#examinedAt, REST.beforeCommit)
  }

  isPollDue(isStarting: boolean): boolean {
    const { costMs } = this.finished
    return costMs === undefined || (!isStarting && this.#hasRested(this.readAt + costMs, REST.beforePoll))
  }

  #hasRested(since: Millis, factor: number): boolean {
    return now() - since >= Math.min(factor * (this.finished.costMs ?? 0), REST.msMax)
  }

  /** Keeps a commit or a first fetch for the next call of `examine`. */
  note({ ranges, allRanges, starts }: SeenRequest, wasAlive: boolean): void {
    const [at, gapMs] = [now(), now() - this.arrivedAt]
    this.#unexamined.push({ ranges, allRanges, starts, at, gapMs, wasAlive })
    if (ranges.length + starts.length === 0 && allRanges.length > 0) return
    this.arrivedAt = at
    if (starts.length === 0 && at < this.#ledger.seen.firstFaultAt)
      this.#longestGapMs = Math.max(this.#longestGapMs, gapMs)
  }

  async examineAtCommit(): Promise<number> {
    const { commitCount } = this
    const early = this.#unexamined.length > 0 ? await this.examine() : 0
    if (early === 0 && this.commitCount > commitCount) this.timelyCommits++
    this.#examinedAt = now()
    return early
  }

  /**
   * Reads the results, and then enters the commits and first fetches that came before. Returns the number of unfinished
   * records that a running consumer has committed.
   */
  async examine(): Promise<number> {
    const ledger = this.#ledger
    const count = this.#unexamined.length
    const wasLate = ledger.seen.lateRetryMs !== null
    await this.#readResults()
    // The consumer may only log a topic. So the commits of retries count as early once a retry has had a late result.
    const isLate = ledger.seen.lateRetryMs !== null
    let early = isLate && !wasLate ? ledger.retries.filter(({ passed }) => passed !== undefined).length : 0
    if (count === 0) return early
    const moving = (await this.#readMoved(true)).map(({ line }) => line)
    const pending = [...((await this.finished.pending?.()) ?? []), ...moving]
    const inTransaction = new Set(pending.map(line => ledger.entryOf(line)))

    for (const { ranges, allRanges, starts, at, gapMs, wasAlive } of this.#unexamined.splice(0, count)) {
      if (ranges.length + starts.length > 0) this.committedAt = now()
      for (const [partition, offset] of starts) ledger.resume(partition, offset, at)
      const retries = ledger.commitRetries(allRanges, { at, gapMs, inTransaction })
      if (wasAlive && isLate) early += retries.length
      if (ranges.length === 0) continue
      this.commitCount++
      const { length } = ledger.commit(ranges, { at, gapMs, inTransaction })
      if (wasAlive) early += length
    }
    return early
  }

  /** Ends the check if the consumer has dealt with our records, but has reported something other than their keys. */
  expectKeys(startedAt: Millis): void {
    const { seen, open } = this.#ledger
    const hasProblem = seen.strangeLine || this.finished.rest || this.finished.error
    if (!hasProblem || now() - Math.max(this.reportedAt, startedAt) < this.#plan.graceMs) return
    if ([...open].some(({ passed }) => passed !== undefined)) throw this.noKeysError()
  }

  async #readResults(): Promise<void> {
    const ledger = this.#ledger
    const previous = this.readAt
    this.readAt = now()
    const lines = await this.finished.next()
    // A record is moved before its retry is finished, so the moves are read after the results, but entered first.
    const moved = await this.#readMoved(false).catch(error => {
      this.#enterResults(lines, previous)
      throw error
    })
    for (const topic of this.#watch.followedTopics) ledger.follow(topic)
    for (const { line, ...position } of moved) ledger.handOver(line, position)
    this.#enterResults(lines, previous)
  }

  /** Reads the new records of the dead letter topics, and of the checked topic if retries go back to it. */
  #readMoved(uncommitted: boolean) {
    const { topic, deadLetters = [] } = this.#plan
    return this.#readTopics(this.#watch.writesBack ? [topic, ...deadLetters] : deadLetters, uncommitted)
  }

  #enterResults(lines: readonly string[], previous: Millis): void {
    const [ledger, plan] = [this.#ledger, this.#plan]
    // A query returns its rows in any order, unless the user wants the order checked.
    const isUnordered = plan.doneCommand !== undefined && plan.keys === undefined
    const partitions = new Set<number>()
    for (const line of isUnordered ? sortedBy(lines, each => ledger.entryOf(each)?.offset ?? 0) : lines) {
      this.reportedAfter = previous
      this.reportedAt = now()
      const entry = ledger.finish(line, this.reportedAt)
      if (entry === undefined || entry.stops !== undefined) continue
      this.#supply.onFinish(this.reportedAt)
      if (partitions.has(entry.partition)) this.closestMs = Math.min(this.closestMs, this.reportedAt - previous)
      partitions.add(entry.partition)
    }
    if (lines.length > 0) this.#supply.excuse(now())
  }

  /** The error for a consumer that reports nothing, or something other than keys. */
  noKeysError(): unknown {
    if (this.finished.error !== undefined) return this.finished.error
    const [ledger, finished, plan] = [this.#ledger, this.finished, this.#plan]
    const [first] = ledger.open
    const line = ledger.seen.strangeLine ?? finished.rest
    const lines =
      plan.done !== undefined && ledger.seen.strangeLine === null ? '. Write whole lines, and flush each' : ''
    const input = line || plan.records ? '' : '. If the consumer rejects the generated records, pass yours with --input'
    const rekeyed = line && plan.output !== undefined ? ". A result must have its record's key" : ''
    const expected = `expected keys such as '${shown(first!.key)}' in ${finished.name}`
    const found = line ? `'${shown(line)}'` : 'nothing new'
    return new NotShown(`no record was finished: ${expected}, and found ${found}${lines || rekeyed}${input}`)
  }
}
