import type { LogDirectory } from '#storage/directory/log-directory.js'
import { ColdRead } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import { readInSteps } from '#storage/log/reading/unblocked-read.js'
import { type RetentionPlan, releasedOffset } from '#storage/log/retention.js'
import { LogError } from '#storage/log-error.js'
import { StoreFailure } from '../../object-store/object-store.js'
import type { Logger } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { HostedReplicas } from './hosted-replicas.js'

/**
 * How many logs of a directory are handled in the background at once. Each takes a dozen disk operations, one after the
 * other, and on a busy node each of them lasts a round of the event loop. One at a time would fall behind producers.
 */
const LOGS_AT_ONCE_MAX = 32
/** A short backlog is handled one by one, because removing several large files together slows down appends. */
const WAITING_PER_RUNNING = 16

/** The postponed logs of a directory, in the order of their turns, and those that are being handled. */
interface Backlog {
  readonly waiting: Set<Partition>
  readonly running: Set<Partition>
  /** The most logs that have waited at once. It sets the pace, so that a long backlog does not slow down as it ends. */
  peak: number
}

/**
 * Deletes segments that exceed `retention.ms` or `retention.bytes`, or lie below the log start offset. As in Kafka, two
 * tasks call this, so that a log is never compacted and shortened at the same time:
 *
 *   cleanup.policy without compact    the retention chore, every log.retention.check.interval.ms
 *   cleanup.policy with compact       the log cleaner, every log.cleaner.backoff.ms
 *
 * A tiered log follows `local.retention.*`, and is also checked whenever one of its segments has been copied.
 *
 * Neither task waits for a disk. If a log's timestamps are not in memory, or its write queue is full, the log is
 * handled in the background.
 */
export class LogRetention {
  readonly #replicas: HostedReplicas
  readonly #logger: Logger
  readonly #backlogs = new Map<LogDirectory, Backlog>()
  #isClosed = false

  constructor(replicas: HostedReplicas, logger: Logger) {
    this.#replicas = replicas
    this.#logger = logger
  }

  /** Deletes the expired segments of a replica, in the background if that needs the disk. Throws LogError. */
  enforce(partition: Partition): void {
    const { log, directory } = partition
    let plan: RetentionPlan
    try {
      plan = log.io.withoutWaiting(() => this.#plan(partition, log))
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error
      this.#postpone(partition, directory)
      return
    }
    if (isIdle(plan)) return
    // If the active segment has to be rolled, load the producer state first, because the roll needs it.
    const preparing = plan.rolls ? log.prepare() : null
    // Ignore a failure here. `#enforceCold` prepares the log again and gets the same error.
    preparing?.catch(() => {})
    const mustWait = log.io.isFull || preparing !== null || plan.needsSync || releasedOffset(log, plan) > 0
    if (mustWait) this.#postpone(partition, directory)
    else this.#delete(partition)
  }

  close(): void {
    this.#isClosed = true
  }

  #plan({ highWatermark }: Partition, log: PartitionLog): RetentionPlan {
    return log.planRetention(this.#replicas.expiryTime(), highWatermark)
  }

  #delete(partition: Partition, endOffset = Infinity): void {
    const { log, name } = partition
    const deleted = log.deleteOldSegments(
      this.#replicas.wallTime(),
      Math.min(partition.highWatermark, endOffset),
      this.#replicas.expiryTime(),
    )
    if (deleted.length === 0) return
    this.#replicas.onLogStartMoved(partition)
    const bytes = deleted.reduce((sum, segment) => sum + segment.bytes, 0)
    const { logStartOffset } = log
    this.#logger.debug({ partition: name, segments: deleted.length, bytes, logStartOffset }, 'deleted old segments')
  }

  #postpone(partition: Partition, directory: LogDirectory): void {
    const backlog = this.#backlogs.get(directory) ?? { waiting: new Set(), running: new Set(), peak: 0 }
    this.#backlogs.set(directory, backlog)
    backlog.waiting.add(partition)
    backlog.peak = Math.max(backlog.peak, backlog.waiting.size)
    this.#startPostponed(directory, backlog)
  }

  #startPostponed(directory: LogDirectory, backlog: Backlog): void {
    const { waiting, running } = backlog
    for (const partition of waiting) {
      if (running.size >= Math.min(LOGS_AT_ONCE_MAX, backlog.peak / WAITING_PER_RUNNING)) return
      // A log that was postponed again while it is being handled gets another turn afterwards.
      if (running.has(partition)) continue
      waiting.delete(partition)
      running.add(partition)
      void this.#enforceCold(partition)
        .catch(error => {
          // A failed log directory was already logged when it went offline.
          if (!(error instanceof LogError)) this.#logger.error({ err: error }, 'log retention failed')
        })
        .then(() => {
          running.delete(partition)
          this.#startPostponed(directory, backlog)
        })
    }
    if (running.size === 0) this.#backlogs.delete(directory)
  }

  async #enforceCold(partition: Partition): Promise<void> {
    const { log } = partition
    const isGone = (): boolean => this.#isClosed || partition.log !== log || log.isClosed || partition.isOffline
    const planNow = () => readInSteps(log, () => (isGone() ? null : this.#plan(partition, log)))
    let plan = await planNow()
    if (plan?.needsSync === true) {
      const isFirstBack = await log.repairSnapshots(offset => this.#readUploadedSnapshot(partition, offset, isGone))
      // A repair may be waiting for the first snapshot.
      if (isFirstBack) this.#replicas.hooks.repair.retry()
      plan = await log.sync().then(planNow)
    }
    if (plan === null || isIdle(plan)) return
    const released = releasedOffset(log, plan)
    try {
      // The next start deletes a tiered log's released segments. It must then know why it does not have them.
      if (released > 0 && log.isTiered && log.segments[0]!.baseOffset < log.logStartOffset)
        await partition.directory.checkpointLogStartOffsets()
      if (released > 0 && !isGone()) await log.recordIntegrity(released)
      await log.io.whenRoom()

      // Load the producer state if the plan rolls the active segment, because a roll needs that state. Make a new
      // retention plan after each wait, because the active segment may have expired in the meantime.
      for (plan = await planNow(); plan?.rolls === true; plan = await planNow()) {
        const preparing = log.prepare()
        if (preparing === null) break
        await preparing
      }
      // Segments that have expired meanwhile stay until the next check. Releasing them now would make appends wait.
      const hasGrown = released > 0 && plan !== null && releasedOffset(log, plan) > 0
      // Leave a compacted log to the log cleaner, so that deletion cannot overlap a compaction. Its next round will
      // find the data that was just loaded in memory.
      if (!isGone() && !partition.config.cleanupPolicy.compact) this.#delete(partition, hasGrown ? released : Infinity)
    } finally {
      // The retention may have been raised meanwhile.
      log.relistKept()
    }
  }

  async #readUploadedSnapshot(partition: Partition, offset: number, isGone: () => boolean) {
    const { log, name } = partition
    await log.prepareEpochs()
    const epoch = log.epochOf(offset - 1)
    // We need the producer state at exactly `offset`, which may lie inside a remote segment. `findBeginning` never
    // reads past the end of the leader epoch, so we tell it that the epoch ends at `offset`.
    const target = { offset, epoch, epochEndOffset: offset, logStartOffset: log.logStartOffset }
    try {
      return (await this.#replicas.hooks.tier?.findBeginning(partition, target, isGone))?.producerSnapshot ?? null
    } catch (error) {
      const reason = (error as Error).message
      this.#logger.warn({ partition: name, reason }, 'cannot read the producer state from tiered storage')
      return error instanceof StoreFailure && ['missing', 'damaged'].includes(error.kind) ? ('lost' as const) : null
    }
  }
}

function isIdle({ count, rolls, needsSync }: RetentionPlan): boolean {
  return count === 0 && !rolls && !needsSync
}
