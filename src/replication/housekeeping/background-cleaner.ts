import { CompactionAbortedError } from '#storage/compaction/compaction.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { LogCleaner, type UncleanableLog } from '#storage/directory/cleaner.js'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import { inSlices } from '../../base/slices.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { ReplicationConfig } from '../replication-config.js'
import type { HostedReplicas } from './hosted-replicas.js'

const SECOND_MS = 1000
/** How long retention runs before it yields to the event loop. */
const SLICE_MS = 5

/** The log cleaner of one log directory, and its schedule. */
interface DirectoryCleaner {
  readonly directory: LogDirectory
  readonly cleaner: LogCleaner
  timer: Timer | null
  /** When the current pause of `log.cleaner.backoff.ms` began; null if the cleaner is not pausing. */
  pausedAt: Millis | null
  /** Resolves when all work queued for this cleaner has finished. */
  idle: Promise<void>
}

/**
 * Runs the log cleaner: compacts one log per round and deletes old segments of compacted topics. The next round follows
 * at once after a compaction, otherwise after `log.cleaner.backoff.ms`.
 *
 * Each log directory has its own rounds, so that a stalled one does not stop the others. Like Kafka's cleaner threads,
 * they share `log.cleaner.dedupe.buffer.size` and `log.cleaner.io.max.bytes.per.second`.
 */
export class BackgroundCleaner {
  readonly #replicas: HostedReplicas
  readonly #config: ReplicationConfig
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #workers: readonly DirectoryCleaner[]
  #isClosed = false
  /** The start of the current one-second window of the rate limit, and the bytes compacted in it. */
  #second: Millis = 0
  #bytesInSecond = 0

  constructor(replicas: HostedReplicas, options: BackgroundCleanerOptions) {
    this.#replicas = replicas
    this.#config = options.config
    this.#clock = options.clock
    this.#logger = options.logger
    const { config, budget } = options
    // A growing map needs up to twice its size. A smaller map only takes more rounds.
    const mapsBytes = () => Math.min(config.cleanerDedupeBytesMax, budget.bytesMax / 2)
    this.#workers = replicas.directories.map(directory => {
      const cleaner = new LogCleaner({
        directory,
        lastStableOffsetOf: log => this.#compactionEndOf(log),
        holdMsOf: log => this.#holdMsOf(log),
        isLeftDamaged: log => replicas.topics.byName(log.topic)?.hosted[log.partition]?.isLeftDamaged === true,
        createMap: () => new OffsetMap(mapsBytes() / replicas.directories.length, config.cleanerLoadFactor),
        pace: bytes => this.#pace(bytes),
        runJob: replicas.runJob,
      })
      return { directory, cleaner, timer: null, pausedAt: null, idle: Promise.resolve() }
    })
  }

  start(): void {
    if (this.#config.cleanerEnabled) for (const worker of this.#workers) this.#pause(worker, this.#clock.now())
  }

  /** Applies a change of `log.cleaner.backoff.ms` to the cleaners that are pausing now. */
  optionsChanged(): void {
    for (const worker of this.#workers) if (worker.pausedAt !== null) this.#pause(worker, worker.pausedAt)
  }

  /** Lists the logs in `directory` that the cleaner cannot compact. */
  uncleanableIn(directory: LogDirectory): UncleanableLog[] {
    return this.#workers.find(worker => worker.directory === directory)?.cleaner.uncleanableLogs() ?? []
  }

  /** Stops the cleaner. A running compaction is aborted at its next step. */
  close(): void {
    this.#isClosed = true
    for (const { timer } of this.#workers) timer?.cancel()
  }

  /** Runs `work` while the cleaner is idle, so that `work` can safely compact or trim logs. */
  exclusively(work: () => Promise<void>): Promise<void> {
    return this.#enqueue(this.#workers, work)
  }

  #enqueue(workers: readonly DirectoryCleaner[], work: () => Promise<void>): Promise<void> {
    const done = Promise.all(workers.map(({ idle }) => idle)).then(() => (this.#isClosed ? undefined : work()))
    for (const worker of workers) worker.idle = done.catch(() => {})
    return done
  }

  #pause(worker: DirectoryCleaner, since: Millis): void {
    worker.pausedAt = since
    this.#schedule(worker, since + this.#config.cleanerBackoffMs)
  }

  #schedule(worker: DirectoryCleaner, deadline: Millis): void {
    if (this.#isClosed) return
    worker.timer?.cancel()
    worker.timer = this.#clock.at(deadline, () => {
      worker.timer = null
      worker.pausedAt = null
      void this.#enqueue([worker], () => this.#round(worker))
    })
  }

  /** Compacts one log of a directory. Before all its logs are planned again, enforces their retention. */
  async #round(worker: DirectoryCleaner): Promise<void> {
    let isCompacted = false
    try {
      isCompacted = await this.#compactDirtiest(worker)
      if (!worker.cleaner.hasAgenda(this.#clock.wallTime())) await this.#enforceRetention(worker)
    } catch (error) {
      // A failed log directory was already logged when it went offline.
      const isExpected = error instanceof LogError || error instanceof CompactionAbortedError
      if (!isExpected) this.#logger.error({ err: error }, 'log cleaning failed')
    }
    if (isCompacted) this.#schedule(worker, this.#clock.now())
    else this.#pause(worker, this.#clock.now())
  }

  async #compactDirtiest({ cleaner }: DirectoryCleaner): Promise<boolean> {
    const expiryMs = this.#replicas.expiryTime()
    // Just after a start, our clock may be behind, and would give tombstones a delete horizon that has already passed.
    if (expiryMs === -Infinity) return false
    const report = await cleaner.clean(this.#clock.wallTime(), expiryMs)
    if (report === null) return false
    const { log, plan, result, uncleanable, uncleanableBefore } = report
    const partition = `${log.topic}-${log.partition}`
    if (uncleanable !== null && uncleanable !== uncleanableBefore) {
      this.#logger.error({ partition, reason: uncleanable }, 'marking a log as uncleanable: it will be tried again')
    }
    if (result === null) return false
    if (uncleanableBefore !== null) this.#logger.info({ partition }, 'an uncleanable log is compacted again')
    this.#logger.debug({ partition, ...plan, ...result }, 'compacted a log')
    return true
  }

  async #enforceRetention(worker: DirectoryCleaner): Promise<void> {
    const isOver = (): boolean => this.#isClosed
    await inSlices(this.#retentionSteps(worker), { clock: this.#clock, sliceMs: SLICE_MS, isOver })
  }

  *#retentionSteps({ directory }: DirectoryCleaner): Generator<void, void, void> {
    for (const partition of this.#replicas.onlinePartitions()) {
      if (partition.directory !== directory || !partition.config.cleanupPolicy.compact) continue
      this.#replicas.retention.enforce(partition)
      yield
    }
  }

  /** Returns the offset up to which a log may be compacted. Nothing is compacted during a directory move. */
  #compactionEndOf(log: PartitionLog): number {
    const partition = this.#replicas.topics.byName(log.topic)?.hosted[log.partition]
    return partition?.log === log && partition.future === null ? partition.lastStableOffset : log.logStartOffset
  }

  #holdMsOf(log: PartitionLog): Millis {
    const partition = this.#replicas.topics.byName(log.topic)?.hosted[log.partition]
    return partition === undefined ? 0 : this.#replicas.hooks.repair.tombstoneHoldMs(partition)
  }

  /** Yields to the event loop. At the `log.cleaner.io.max.bytes.per.second` limit, sleeps until the next second. */
  #pace(bytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const proceed = (): void => {
        if (this.#isClosed) reject(new CompactionAbortedError('the broker is shutting down'))
        else resolve()
      }
      const now = this.#clock.now()
      if (now - this.#second >= SECOND_MS) {
        this.#second = now
        this.#bytesInSecond = 0
      }
      this.#bytesInSecond += bytes
      if (this.#bytesInSecond < this.#config.cleanerBytesPerSecondMax) this.#clock.soon(proceed)
      else this.#clock.at(this.#second + SECOND_MS, proceed)
    })
  }
}

export interface BackgroundCleanerOptions {
  readonly budget: MemoryBudget
  readonly config: ReplicationConfig
  readonly clock: Clock
  readonly logger: Logger
}
