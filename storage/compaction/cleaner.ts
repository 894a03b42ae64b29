import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { LogDirectory } from '../directory/log-directory.js'
import { folderName } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import {
  CompactionAbortedError,
  type CompactionPlan,
  type CompactionResult,
  compact,
  planCompaction,
  UncleanableError,
} from './compaction.js'
import { OffsetMap } from './offset-map.js'

export interface LogCleanerOptions {
  readonly directory: LogDirectory
  /** Returns a log's last stable offset. Compaction does not go beyond it. */
  readonly lastStableOffsetOf: (log: PartitionLog) => number
  /** Bytes of memory for the keys of one round: `log.cleaner.dedupe.buffer.size`. */
  readonly dedupeBytesMax: number
  /** `log.cleaner.io.buffer.load.factor` */
  readonly loadFactor: number
  /** Throttles compaction and yields to the event loop. See CompactionOptions. */
  readonly pace?: (bytes: number) => Promise<void>
  readonly runJob?: RunBatchJob
}

/** The cleaner yields to the event loop after it has planned this many logs. */
const PLANS_PER_SLICE = 200

/** The result of one round of compaction. */
export interface CleaningReport {
  readonly log: PartitionLog
  readonly plan: CompactionPlan
  readonly result: CompactionResult | null
  /** The reason why this round marked the log as uncleanable, or null. */
  readonly uncleanable: string | null
}

/**
 * Compacts one directory's logs, one at a time, highest dirty ratio first. Call `clean` in a loop, and wait
 * `log.cleaner.backoff.ms` whenever it finds nothing to compact.
 */
export class LogCleaner {
  readonly #options: LogCleanerOptions
  readonly #uncleanable = new WeakMap<PartitionLog, string>()
  #isRunning = false

  constructor(options: LogCleanerOptions) {
    this.#options = options
  }

  /** Returns the reason why a log was marked as uncleanable, or null if it can be compacted. */
  uncleanableReason(log: PartitionLog): string | null {
    return this.#uncleanable.get(log) ?? null
  }

  /**
   * Compacts the log that needs it most. Returns null if none does, or if a round is running. Rejects with LogError
   * KAFKA_STORAGE_ERROR if the directory goes offline.
   */
  async clean(nowMs: number): Promise<CleaningReport | null> {
    if (this.#isRunning) return null
    this.#isRunning = true
    try {
      const choice = await this.#choose(nowMs)
      return choice === null ? null : await this.#cleanOne(choice, nowMs)
    } finally {
      this.#isRunning = false
    }
  }

  async #choose(nowMs: number): Promise<Choice | null> {
    const { directory, pace } = this.#options
    if (directory.offline !== null) return null
    const logs = [...directory.logs()].filter(
      log => log.config.cleanupPolicy.compact && log.segmentCount > 1 && !this.#uncleanable.has(log),
    )
    let best: Choice | null = null
    for (const [index, log] of logs.entries()) {
      if (index % PLANS_PER_SLICE === PLANS_PER_SLICE - 1) await pace?.(0)
      const plan = await this.#plan(log, nowMs)
      if (plan === null || plan.cleanableBytes === 0) continue
      const isWanted = plan.dirtyRatio > log.config.minCleanableDirtyRatio || plan.isOverdue
      if (isWanted && (best === null || plan.dirtyRatio > best.plan.dirtyRatio)) best = { log, plan }
    }
    return best
  }

  /** Plans the compaction of a log. Returns null if the log was closed or moved in the meantime. */
  async #plan(log: PartitionLog, nowMs: number): Promise<CompactionPlan | null> {
    const { directory, lastStableOffsetOf } = this.#options
    const isHere = (): boolean => !log.isClosed && directory.get(log.topic, log.partition) === log
    try {
      if (isHere()) await log.prepare()
      return await log.readWithoutBlocking(() => {
        if (!isHere()) return null
        const checkpoint = directory.cleanerOffsets.get(folderName(log.topic, log.partition))
        return planCompaction(log.state, checkpoint, lastStableOffsetOf(log), nowMs)
      })
    } catch (error) {
      if (isHere()) throw error
      return null
    }
  }

  async #cleanOne({ log, plan }: Choice, nowMs: number): Promise<CleaningReport> {
    const { directory, dedupeBytesMax, loadFactor, pace, runJob } = this.#options
    const map = new OffsetMap(dedupeBytesMax, loadFactor)
    try {
      const result = await compact(log.state, plan, { nowMs, map, pace, runJob })
      if (directory.get(log.topic, log.partition) === log) directory.checkpointCleanerOffset(log, result.endOffset)
      return { log, plan, result, uncleanable: null }
    } catch (error) {
      if (error instanceof CompactionAbortedError) return { log, plan, result: null, uncleanable: null }
      if (!(error instanceof UncleanableError)) throw error
      this.#uncleanable.set(log, error.message)
      return { log, plan, result: null, uncleanable: error.message }
    }
  }
}

interface Choice {
  readonly log: PartitionLog
  readonly plan: CompactionPlan
}
