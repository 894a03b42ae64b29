import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { TimedFlush } from '#storage/log/log-environment.js'
import { LogError } from '#storage/log-error.js'
import type { Logger } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicationConfig } from '../replication-config.js'
import type { HostedReplicas } from './hosted-replicas.js'
import type { Chore, Housekeeping } from './housekeeping.js'

/** The maximum interval between checks for files to remove, in case the wall clock jumps ahead. */
const SECOND_MS = 1000
/**
 * How often each log saves how far it is written (a ResumePoint). If the process is killed, log recovery checks only
 * the records after that point.
 */
const RESUME_POINT_MS = 1000
/** File removal may be delayed this long beyond `file.delete.delay.ms`, so that files are removed in batches. */
const REMOVAL_MS = 50
/** Refused removals within this time share one warning, because one program may hold thousands of files. */
const REFUSAL_WARNING_MS = 60_000
/** The shortest pause between two checks for `flush.ms`, so that one check serves all logs with similar deadlines. */
const FLUSH_PAUSE_MS_MIN = 10
/**
 * The longest pause between two checks for `flush.ms`. It limits how late a sync can be after the wall clock has jumped
 * ahead. It also limits how long a deleted log stays in the `waiting` set.
 */
const FLUSH_PAUSE_MS_MAX = 60_000

export interface ChoreOptions {
  readonly config: ReplicationConfig
  readonly logger: Logger
}

/** Adds the periodic tasks of Kafka's LogManager and ReplicaManager, each with Kafka's own initial delay and period. */
export function addChores(housekeeping: Housekeeping, replicas: HostedReplicas, options: ChoreOptions): void {
  for (const chore of createChores(replicas, options)) housekeeping.add(chore)
  addFlush(housekeeping, replicas, options.config)
  addRemoval(housekeeping, replicas, options.logger)
}

function createChores(replicas: HostedReplicas, { config }: ChoreOptions): readonly Chore[] {
  const { initialTaskDelayMs, producerExpirationCheckMs } = config
  return [
    {
      name: 'log retention',
      initialDelayMs: initialTaskDelayMs,
      intervalMs: () => config.retentionCheckMs,
      run: () => enforceRetention(replicas),
    },
    {
      name: 'the sync of deleted offsets',
      initialDelayMs: initialTaskDelayMs,
      intervalMs: () => config.logStartCheckpointMs,
      run: () => syncDeletions(replicas),
    },
    ...replicas.directories.flatMap(directory => createCheckpointChores(directory, replicas, config)),
    {
      name: 'ISR expiration',
      initialDelayMs: 0,
      intervalMs: () => config.replicaLagMsMax / 2,
      run: () => checkInSync(replicas),
    },
    {
      name: 'producer expiration',
      initialDelayMs: producerExpirationCheckMs,
      intervalMs: () => config.producerExpirationCheckMs,
      run: () => expireProducers(replicas, config),
    },
  ]
}

/** Creates one directory's checkpoint tasks. They are separate so that a stalled directory cannot delay the others. */
function createCheckpointChores(
  directory: LogDirectory,
  replicas: HostedReplicas,
  config: ReplicationConfig,
): readonly Chore[] {
  const ifOnline = (write: () => Promise<void>) => () => (directory.offline === null ? write() : undefined)
  return [
    {
      name: 'recovery point checkpoint',
      initialDelayMs: config.initialTaskDelayMs,
      intervalMs: () => config.recoveryPointCheckpointMs,
      run: ifOnline(() => {
        directory.tidyJournal()
        return directory.checkpointRecoveryPoints()
      }),
    },
    {
      name: 'resume point checkpoint',
      initialDelayMs: RESUME_POINT_MS,
      intervalMs: () => RESUME_POINT_MS,
      run: () => {
        // The journal shares this timer, so that an idle node wakes up no more often.
        if (directory.offline === null) directory.watchSpace()
        return directory.checkpointResumePoints()
      },
    },
    {
      name: 'log start offset checkpoint',
      initialDelayMs: config.initialTaskDelayMs,
      intervalMs: () => config.logStartCheckpointMs,
      run: ifOnline(() => directory.checkpointLogStartOffsets()),
    },
    {
      name: 'high watermark checkpoint',
      initialDelayMs: 0,
      intervalMs: () => config.highWatermarkCheckpointMs,
      run: () => replicas.checkpointHighWatermarks(directory),
    },
  ]
}

/**
 * Enforces `flush.ms`. If `log.flush.scheduler.interval.ms` is set, all logs are checked at that interval, as in Kafka.
 * Otherwise each log tells us when its next sync is due, so we never check a log that is idle or has no `flush.ms`.
 */
function addFlush(housekeeping: Housekeeping, replicas: HostedReplicas, config: ReplicationConfig): void {
  if (config.flushCheckMs !== Infinity) {
    housekeeping.add({
      name: 'log flush',
      initialDelayMs: config.initialTaskDelayMs,
      intervalMs: () => config.flushCheckMs,
      run: () => flushDue(replicas),
    })
    return
  }

  const waiting = new Set<TimedFlush>()
  const delayUntil = (dueMs: number) =>
    Math.min(Math.max(dueMs - replicas.wallTime(), FLUSH_PAUSE_MS_MIN), FLUSH_PAUSE_MS_MAX)
  const flush: Chore = {
    name: 'timed log flush',
    initialDelayMs: FLUSH_PAUSE_MS_MAX,
    intervalMs: () => delayUntil([...waiting].reduce((first, log) => Math.min(first, log.nextFlushDueMs), Infinity)),
    run: () => {
      const now = replicas.wallTime()
      for (const log of waiting) {
        if (log.isClosed || log.nextFlushDueMs === Infinity) waiting.delete(log)
        else if (log.nextFlushDueMs <= now) {
          // If records are still unsynced after this sync, the log calls `watch`, which adds it to `waiting` again.
          waiting.delete(log)
          log.syncInBackground()
        }
      }
    },
  }
  const watch = (log: TimedFlush): void => {
    waiting.add(log)
    housekeeping.hurry(flush, delayUntil(log.nextFlushDueMs))
  }
  housekeeping.add(flush)
  for (const directory of replicas.directories) directory.watchFlushes(watch)
  for (const { log } of replicas.onlinePartitions()) if (log.nextFlushDueMs !== Infinity) watch(log)
}

/** Removes deleted files as soon as their delay is over, because they hold disk space and memory. */
function addRemoval(housekeeping: Housekeeping, replicas: HostedReplicas, logger: Logger): void {
  const { directories } = replicas
  const delayUntil = (dueMs: number) => Math.min(Math.max(dueMs - replicas.wallTime(), REMOVAL_MS), SECOND_MS)
  const nextDelay = () =>
    delayUntil(
      Math.min(...directories.map(({ offline, removals }) => (offline === null ? removals.nextDueMs : Infinity))),
    )
  const removal: Chore = {
    name: 'removal of deleted files',
    initialDelayMs: nextDelay(),
    intervalMs: nextDelay,
    run: () => {
      const now = replicas.wallTime()
      for (const directory of directories) {
        if (directory.offline !== null || directory.removals.nextDueMs > now) continue
        directory.removals.removeDue(now).catch(error => {
          // A failed directory was already logged when it went offline.
          if (error instanceof LogError && error.code === 'KAFKA_STORAGE_ERROR') return
          logger.error({ err: error, directory: directory.path }, 'deleted files could not be removed')
        })
      }
    },
  }
  housekeeping.add(removal)
  let warnedAt = -Infinity
  for (const { removals, path: directory } of directories) {
    removals.onAdded = dueMs => housekeeping.hurry(removal, delayUntil(dueMs))
    removals.onRefused = (path, error) => {
      if (replicas.wallTime() - warnedAt < REFUSAL_WARNING_MS) return
      warnedAt = replicas.wallTime()
      const cause = `deleted files cannot be removed yet (${error.message}), perhaps because another program uses them`
      logger.warn({ directory, path }, `${cause}. They take space until a later attempt succeeds`)
    }
  }
}

/** Applies retention to all logs that are not compacted. The log cleaner does that for compacted logs. */
function* enforceRetention(replicas: HostedReplicas): Generator<void, void, void> {
  for (const partition of replicas.onlinePartitions()) {
    if (!partition.config.cleanupPolicy.compact) replicas.retention.enforce(partition)
    yield
  }
}

/** Removes followers from the ISR that have not caught up within `replica.lag.time.max.ms`. */
export function* checkInSync(replicas: HostedReplicas): Generator<void, void, void> {
  const isrs = replicas.cluster?.isrManager
  if (isrs === undefined) return
  for (const partition of [...replicas.partitions()]) {
    if (!partition.isLeader) continue
    isrs.maybeShrink(partition)
    // Recompute the high watermark, because a follower outside the ISR stops holding it back once it lags too long.
    partition.advanceHighWatermark()
    yield
  }
}

function* expireProducers(replicas: HostedReplicas, config: ReplicationConfig): Generator<void, void, void> {
  for (const partition of replicas.onlinePartitions()) {
    partition.log.expireProducers(replicas.expiryTime(), config.producerExpirationMs)
    yield
  }
}

/** Flushes logs whose oldest unflushed record has waited for `flush.ms`. */
function* flushDue(replicas: HostedReplicas): Generator<void, void, void> {
  const timed: Partition[] = []
  for (const partition of replicas.partitions()) {
    if (partition.config.flushMs !== Infinity) timed.push(partition)
  }
  for (const partition of timed) {
    if (partition.isRemoved || partition.isOffline) continue
    const { log } = partition
    if (log.nextFlushDueMs <= replicas.wallTime()) log.syncInBackground()
    yield
  }
}

/**
 * Stores why log start offsets have moved, as often as the offsets themselves. After a crash, a replica that knew only
 * the offset would set the deleted records aside.
 */
function* syncDeletions(replicas: HostedReplicas): Generator<void, void, void> {
  for (const { log } of replicas.onlinePartitions()) {
    log.syncDeletion()
    yield
  }
}
