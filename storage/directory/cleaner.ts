import type { RunBatchJob } from '#protocol/records/jobs.js'
import {
  CompactionAbortedError,
  type CompactionOptions,
  type CompactionResult,
  compact,
  findFirstHorizon,
  UncleanableError,
} from '../compaction/compaction.js'
import { type CompactionPlan, hasCompactionDeadline, planCompaction } from '../compaction/compaction-plan.js'
import type { OffsetMap } from '../compaction/offset-map.js'
import { folderName } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import type { LogConfig } from '../log/log-config.js'
import { LogError } from '../log-error.js'
import type { Segment } from '../segment/segment.js'
import type { LogDirectory } from './log-directory.js'

export interface LogCleanerOptions {
  readonly directory: LogDirectory
  /** Returns a log's last stable offset. Compaction does not go beyond it. */
  readonly lastStableOffsetOf: (log: PartitionLog) => number
  /** Returns for how long a log keeps tombstones and markers beyond their delete horizon. */
  readonly holdMsOf?: (log: PartitionLog) => number
  /** Whether a log's damage stays until an operator acts. Compaction then passes it, so that the log does not grow. */
  readonly isLeftDamaged?: (log: PartitionLog) => boolean
  /** Creates the map for the keys of one round. */
  readonly createMap: () => OffsetMap
  /** Throttles compaction and yields to the event loop. See CompactionOptions. */
  readonly pace?: (bytes: number) => Promise<void>
  readonly runJob?: RunBatchJob
}

/** The cleaner yields to the event loop after it has planned this many logs. */
const PLANS_PER_SLICE = 200
/** The result of planning all logs orders the rounds for this long per log, so planning takes a fixed share of time. */
const AGENDA_MS_PER_LOG = 10
/**
 * The first pause before an uncleanable log is tried again. The pause doubles after each failure, because each attempt
 * may read the whole log.
 */
const RETRY_MS_MIN = 60_000
const RETRY_MS_MAX = 3_600_000

/** A log whose last compaction has failed because of one of its batches. */
export interface UncleanableLog {
  readonly log: PartitionLog
  readonly reason: string
  /** The number of bytes that were ready for compaction when it last failed. */
  readonly bytes: number
}

/**
 * A failed compaction. It is retried after `pauseMs`, or earlier if the log is truncated, gets a new config or gets a
 * new start offset.
 */
interface Failure extends UncleanableLog {
  readonly failedAtMs: number
  readonly pauseMs: number
  readonly config: LogConfig
  readonly logStartOffset: number
  readonly truncations: number
  /** How many damaged segments the round has passed. If it has found another, the next one can pass that too. */
  readonly passedCount: number
}

/** The result of one round of compaction. */
export interface CleaningReport {
  readonly log: PartitionLog
  readonly plan: CompactionPlan
  readonly result: CompactionResult | null
  /** The reason why this round marked the log as uncleanable, or null. */
  readonly uncleanable: string | null
  /** The reason why the log was uncleanable before this round, or null. */
  readonly uncleanableBefore: string | null
}

/**
 * Compacts one directory's logs, one at a time, highest dirty ratio first. Call `clean` in a loop, and wait
 * `log.cleaner.backoff.ms` whenever it finds nothing to compact.
 *
 * A log with `max.compaction.lag.ms` has deadlines, which hold without new writes. When its oldest uncompacted record
 * reaches that age, the cleaner rolls the active segment and compacts the log. When a tombstone's `delete.retention.ms`
 * has passed, it compacts the log again. Kafka does neither before the next write.
 *
 * A log with a damaged or oversized batch is uncleanable. Kafka skips such a log until the broker restarts. We retry
 * it, because the cause may go away: a size limit is raised, the batch is deleted, or the disk reads it correctly.
 */
export class LogCleaner {
  readonly #options: LogCleanerOptions
  readonly #failures = new WeakMap<PartitionLog, Failure>()
  /** When the cleaner last rolled each log. */
  readonly #rolledMs = new WeakMap<PartitionLog, number>()
  /** The earliest delete horizon of each log's tombstones. It is valid while the log's `rewrites` stay the same. */
  readonly #horizons = new WeakMap<PartitionLog, { readonly firstMs: number; readonly rewrites: number }>()
  /** Whether the next round is for the log that is most overdue, instead of the dirtiest one. */
  #isOverdueTurn = false
  /** The logs that needed a round when all were last planned, and have not had it yet. */
  #agenda: Choice[] = []
  #planned = { atMs: -Infinity, logs: 0 }
  #isRunning = false

  constructor(options: LogCleanerOptions) {
    this.#options = options
  }

  /** Lists the uncleanable logs. A log stays in the list while its compaction is being retried. */
  uncleanableLogs(): UncleanableLog[] {
    return this.#compactedLogs().flatMap(log => this.#failures.get(log) ?? [])
  }

  /** Whether the next round can be chosen without looking at all logs. */
  hasAgenda(nowMs: number): boolean {
    const { atMs, logs } = this.#planned
    return this.#agenda.length > 0 && Math.abs(nowMs - atMs) < logs * AGENDA_MS_PER_LOG
  }

  #compactedLogs(): PartitionLog[] {
    return [...this.#options.directory.logs()].filter(
      ({ config, segmentCount, size }) =>
        config.cleanupPolicy.compact && (segmentCount > 1 || (size > 0 && hasCompactionDeadline(config))),
    )
  }

  /**
   * Compacts the log that needs it most. Returns null if none does, or if a round is running. Rejects with LogError
   * KAFKA_STORAGE_ERROR if the directory goes offline. New delete horizons count from `nowMs`. Whether a horizon or a
   * compaction lag has passed is judged by `expiryMs`.
   */
  async clean(nowMs: number, expiryMs = nowMs): Promise<CleaningReport | null> {
    if (this.#isRunning) return null
    this.#isRunning = true
    try {
      const choice = await this.#choose(nowMs, expiryMs)
      return choice === null ? null : await this.#cleanOne(choice, nowMs, expiryMs)
    } finally {
      this.#isRunning = false
    }
  }

  async #choose(nowMs: number, expiryMs: number): Promise<Choice | null> {
    const { directory, pace } = this.#options
    if (directory.offline !== null) return null
    const next = this.hasAgenda(nowMs) ? await this.#takeNext(nowMs, expiryMs) : null
    if (next !== null) return next

    const logs = this.#compactedLogs()
    this.#agenda = []
    this.#planned = { atMs: nowMs, logs: logs.length }
    for (const [index, log] of logs.entries()) {
      if (index % PLANS_PER_SLICE === PLANS_PER_SLICE - 1) await pace?.(0)
      const choice = await this.#consider(log, nowMs, expiryMs)
      if (choice !== null) this.#agenda.push(choice)
    }
    return this.#takeNext(nowMs, expiryMs)
  }

  /** Takes the most urgent log from the agenda, and plans it again, because it may have changed meanwhile. */
  async #takeNext(nowMs: number, expiryMs: number): Promise<Choice | null> {
    while (this.#agenda.length > 0) {
      const dirtiest = this.#agenda.reduce((best, one) => (one.plan.dirtyRatio > best.plan.dirtyRatio ? one : best))
      const earliest = this.#agenda.reduce((best, one) => (one.dueMs < best.dueMs ? one : best))
      // Take turns, so that busy logs cannot keep an idle one from its deadline, nor short deadlines starve other logs.
      this.#isOverdueTurn = !this.#isOverdueTurn
      const taken = this.#isOverdueTurn && earliest.dueMs <= expiryMs ? earliest : dirtiest
      this.#agenda.splice(this.#agenda.indexOf(taken), 1)
      const choice = await this.#consider(taken.log, nowMs, expiryMs)
      if (choice !== null) return choice
    }
    return null
  }

  /** Returns the round that a log needs now, or null. Rolls the log's active segment if that is due. */
  async #consider(log: PartitionLog, nowMs: number, expiryMs: number): Promise<Choice | null> {
    const { damagedSegments: passed, integrity, isCompacting } = log.state
    const failure = this.#failures.get(log)
    if (failure !== undefined && passed.length <= failure.passedCount && !isRetryDue(failure, nowMs)) return null
    // Skip a log that has damaged batches or may have lost some. Compaction needs all batches to find each key's latest
    // record and each transaction's outcome.
    if (!passed.every(one => this.#mayPass(log, one)) || integrity.isDoubted || isCompacting) return null
    if (!log.config.cleanupPolicy.compact) return null

    let plan = await this.#plan(log, expiryMs)
    if (plan !== null && this.#rollIfDue(log, plan, nowMs, expiryMs)) plan = await this.#plan(log, expiryMs)
    if (plan === null) return null

    // All tombstones stay while compaction passes damage.
    const purgeMs = plan.mayPurge && passed.length === 0 ? await this.#findPurgeMs(log, plan, nowMs) : Infinity
    const dueMs = Math.min(plan.dueMs, purgeMs)
    if (plan.cleanableBytes === 0 && dueMs > expiryMs) this.#failures.delete(log)
    // Retry an uncleanable log even if its dirty ratio is low. Otherwise the log would still be reported as
    // uncleanable after its problem is gone.
    const isWanted = plan.dirtyRatio > log.config.minCleanableDirtyRatio || dueMs <= expiryMs || this.#failures.has(log)
    return isWanted ? { log, plan, passed, dueMs } : null
  }

  #rollIfDue(log: PartitionLog, { rollDueMs }: CompactionPlan, nowMs: number, expiryMs: number): boolean {
    if (rollDueMs > expiryMs) return false
    // Records with old timestamps are overdue when they arrive. They must not cause one round after the other.
    if (Math.abs(nowMs - (this.#rolledMs.get(log) ?? -Infinity)) < log.config.maxCompactionLagMs) return false
    // A roll needs the producer state, and must not wait for the disk.
    if (!this.#isHere(log) || !log.state.areProducersLoaded || log.io.isFull) return false
    log.roll(nowMs)
    this.#rolledMs.set(log, nowMs)
    return true
  }

  /** Returns when a round would remove the first tombstone. To learn that after a start, reads the log once. */
  async #findPurgeMs(log: PartitionLog, plan: CompactionPlan, nowMs: number): Promise<number> {
    const { rewrites } = log.state
    if (this.#horizons.get(log)?.rewrites !== rewrites) {
      try {
        this.#horizons.set(log, { firstMs: await findFirstHorizon(log, plan, this.#roundOptions(nowMs)), rewrites })
      } catch (error) {
        if (error instanceof CompactionAbortedError) return Infinity
        if (!(error instanceof UncleanableError)) throw error
        // Start a round, which fails in the same way and reports the log.
        return -Infinity
      }
    }
    return this.#horizons.get(log)!.firstMs + (this.#options.holdMsOf?.(log) ?? 0)
  }

  #roundOptions(nowMs: number): CompactionOptions {
    const { createMap, pace, runJob } = this.#options
    return { nowMs, map: createMap(), pace, runJob }
  }

  #isHere(log: PartitionLog): boolean {
    return !log.isClosed && this.#options.directory.get(log.topic, log.partition) === log
  }

  #mayPass(log: PartitionLog, { damage, areAbortsKnown }: Segment): boolean {
    const hidesNoAbort = areAbortsKnown || !log.state.abortedCheckpoint.hasAborted
    return damage[0]!.kind === 'batches' && hidesNoAbort && this.#options.isLeftDamaged?.(log) === true
  }

  /** Plans the compaction of a log. Returns null if the log was closed or moved in the meantime. */
  async #plan(log: PartitionLog, nowMs: number): Promise<CompactionPlan | null> {
    const { directory, lastStableOffsetOf } = this.#options
    try {
      if (this.#isHere(log)) await log.prepare()
      return await log.readWithoutBlocking(() => {
        if (!this.#isHere(log)) return null
        const checkpoint = directory.cleanerOffsets.get(folderName(log.topic, log.partition))
        return planCompaction(log, checkpoint, lastStableOffsetOf(log), nowMs)
      })
    } catch (error) {
      if (this.#isHere(log) && !(error instanceof LogError && error.code === 'CORRUPT_MESSAGE')) throw error
      return null
    }
  }

  async #cleanOne({ log, plan, passed }: Choice, nowMs: number, expiryMs: number): Promise<CleaningReport> {
    const { directory, holdMsOf } = this.#options
    const { config, logStartOffset } = log
    const { rewrites } = log.state
    const earlier = this.#failures.get(log)
    const report = { log, plan, result: null, uncleanable: null, uncleanableBefore: earlier?.reason ?? null }
    try {
      // Sync the log first. Compaction removes an old value because a later record, and perhaps its COMMIT marker,
      // replaces it. If a power failure then lost the unsynced later record, the key would have no value at all.
      await log.sync().catch(error => {
        throw log.isClosed && directory.offline === null ? new CompactionAbortedError('the log was closed') : error
      })
      const holdMs = holdMsOf?.(log)
      const result = await compact(log, plan, { ...this.#roundOptions(nowMs), expiryMs, holdMs, passed })
      this.#horizons.set(log, { firstMs: result.firstHorizonMs, rewrites })
      this.#failures.delete(log)
      if (log.state.integrity.isDirty) log.syncInBackground()
      if (directory.get(log.topic, log.partition) === log)
        await directory.checkpointCleanerOffsetAsync(log, result.endOffset)
      return { ...report, result }
    } catch (error) {
      if (error instanceof CompactionAbortedError) return report
      if (!(error instanceof UncleanableError)) throw error
      const pauseMs = earlier === undefined ? RETRY_MS_MIN : Math.min(2 * earlier.pauseMs, RETRY_MS_MAX)
      const { cleanableBytes: bytes, truncations } = plan
      const reason = error.message
      const situation = { config, logStartOffset, truncations, passedCount: passed.length }
      this.#failures.set(log, { log, reason, bytes, failedAtMs: nowMs, pauseMs, ...situation })
      return { ...report, uncleanable: reason }
    }
  }
}

function isRetryDue({ log, failedAtMs, pauseMs, config, logStartOffset, truncations }: Failure, nowMs: number) {
  if (log.config !== config || log.logStartOffset !== logStartOffset) return true
  // Compare the absolute difference, because the wall clock may have been set back.
  return log.state.truncations !== truncations || Math.abs(nowMs - failedAtMs) >= pauseMs
}

interface Choice {
  readonly log: PartitionLog
  readonly plan: CompactionPlan
  readonly passed: readonly Segment[]
  /** The log's next deadline; Infinity if it has none. */
  readonly dueMs: number
}
