import type { LogDirectory } from '#storage/directory/log-directory.js'
import { readChecked } from '#storage/integrity/checked-batches.js'
import { CopyCheck } from '#storage/integrity/copy-check.js'
import type { PartitionLog } from '#storage/log/log.js'
import { readGeneration, writeGeneration } from '#storage/log/log-generation.js'
import type { ReadResult } from '#storage/log/log-types.js'
import { NOWHERE, readMoveTarget, writeMoveTarget } from '#storage/log/move-target.js'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import { LogError } from '#storage/log-error.js'
import { wholeBytesOf } from '#storage/segment/any-batch.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { backOffMs, doubling } from '../../base/back-off.js'
import { entryOf } from '../../base/lists.js'
import { DirectoryId } from '../../metadata/directory-id.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { alignFutureLog, alignLeftFutureLog, hasOtherRecords, missesRemotePart } from '../partition/future-log.js'
import { expectCompleteFutureLog, expectSpareLog } from '../partition/move-invariants.js'
import type { Partition } from '../partition/partition.js'
import { ignoreLogError } from '../replication-error.js'

/** The number of bytes copied per step. The copy yields to the event loop between steps. */
const CHUNK_BYTES = 1024 * 1024
const SECOND_MS = 1000
/** The backoff before a failed copy is retried. It doubles with each failure, up to the maximum. */
const BACK_OFF = doubling(1000, 60_000)
const TARGET_FAILED = 'cancelling the move of a replica: the target log directory failed'

export interface FutureReplicasOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** `replica.alter.log.dirs.io.max.bytes.per.second`; Infinity for no limit. */
  readonly bytesPerSecondMax: () => number
  /** Called when the copy has replaced the log. `from` is the old directory. */
  readonly onPromoted: (partition: Partition, from: LogDirectory) => void
  /**
   * Reports a replica's current or future log directory to the controller, and calls `done` on confirmation. The
   * controller needs this to elect new leaders when a directory fails (KIP-858).
   */
  readonly announce: (partition: Partition, directory: LogDirectory, done: () => void) => void
}

/**
 * Moves replicas between log directories (AlterReplicaLogDirs). The broker writes a copy, `topic-0.<uuid>-future`, in
 * the other directory, while the log still gets new records. The copy replaces the log once it has the same records.
 * A move resumes after an error or a restart, unless it was cancelled or its target failed.
 *
 *   log     |============>            gets new records
 *   future  |======>                  catches up in steps, then replaces the log
 *
 * While one move waits for a disk read or write, moves between other directories continue.
 * The two directories have independent queues, so the old log is deleted only after the copy's rename is synced:
 *
 *   target   write records -> rename the copy -> sync the rename -> write new records
 *   source                                                       -> delete the old log -> sync the deletion
 *
 * The replica's next move waits for that last sync, because until then a crash can bring the old log back. The
 * directory assignment in the metadata shows which log is current, and the next move would overwrite that assignment.
 */
export class FutureReplicas {
  readonly #options: FutureReplicasOptions
  #queue: Partition[] = []
  /** The moves whose target directory was reported to the controller: 'asked' when sent, 'known' when confirmed. */
  readonly #announced = new WeakMap<Future, 'asked' | 'known'>()
  /** Future replicas that have caught up with their source log and have been synced to disk at least once. */
  readonly #isSynced = new WeakSet<Future>()
  /** The number of failed attempts for each move. */
  readonly #failures = new WeakMap<Future, number>()
  readonly #checks = new WeakMap<Future, CopyCheck>()
  /** The (source, target) directory pairs that are waiting for I/O. All moves between such a pair are paused. */
  readonly #waitingRoutes = new Set<string>()
  /** The source logs of finished moves, kept until it is safe to delete them. */
  readonly #replaced = new Map<Partition, Future>()
  /** Replicas whose old log has been deleted, but whose deletion is not synced to disk yet. */
  readonly #deleting = new Set<Partition>()
  #isRunning = false
  #isClosed = false
  /** The number of bytes copied in excess of the rate limit, last updated at `#excessAt`. */
  #excessBytes = 0
  #excessAt: Millis = 0

  constructor(options: FutureReplicasOptions) {
    this.#options = options
  }

  /** Starts to move a replica, or changes the target of a move. Throws LogError if the copy cannot be created. */
  move(partition: Partition, directory: LogDirectory): void {
    if (partition.future?.directory === directory) return
    if (partition.future !== null) this.cancel(partition)
    if (partition.directory === directory) return
    const { topic, index, config } = partition
    const nowMs = this.#options.clock.wallTime()
    const log = directory.create({
      topic: topic.name,
      partition: index,
      topicId: topic.id,
      config,
      nowMs,
      isFuture: true,
    })
    this.resume(partition, directory, log)
  }

  /**
   * Starts or resumes copying records into the future replica `log`. First removes any records that the source log no
   * longer has, because of a crash or of a truncation while the target directory was offline. Throws LogError.
   */
  resume(partition: Partition, directory: LogDirectory, log: PartitionLog): void {
    alignLeftFutureLog(log, partition.log, this.#leftCopyCause())
    writeGeneration(log, { number: readGeneration(partition.log).number + 1, isCopy: true })
    // The copy takes its own file along when it replaces the log, so that copies of earlier moves stay cancelled.
    writeMoveTarget(log, NOWHERE)
    writeMoveTarget(partition.log, toTarget(directory))
    partition.beginMove({ log, directory })
    this.#queue.push(partition)
    this.#run()
  }

  /**
   * Resumes a move that a restart interrupted, or cancels it if its target is offline. Deletes the copies of cancelled
   * moves. Such copies remain if their directory was offline, or if a crash undid their deletion. Throws LogError.
   */
  resumeIn(directories: readonly LogDirectory[], partition: Partition, isAnyOffline: boolean): void {
    for (const directory of directories) {
      const log = directory.getFuture(partition.topic.name, partition.index)
      if (log === undefined) continue
      const isPossible = directory !== partition.directory && log.topicId === partition.topic.id
      const isWanted = [null, toTarget(directory)].includes(readMoveTarget(partition.log))
      if (isPossible && isWanted && partition.future === null) {
        ignoreLogError(() => this.resume(partition, directory, log))
        continue
      }
      this.#options.logger.info({ folder: log.directoryPath }, 'removing the copy of a cancelled move')
      const cause = hasOtherRecords(log, partition.log) ? this.#leftCopyCause() : null
      ignoreLogError(() => this.#delete(partition, { log, directory }, cause))
    }
    if (!isAnyOffline || partition.future !== null || (readMoveTarget(partition.log) ?? NOWHERE) === NOWHERE) return
    this.#options.logger.error({ partition: partition.name }, TARGET_FAILED)
    this.#noteCancelled(partition)
  }

  #noteCancelled({ log, directory }: Partition): void {
    if (directory.offline !== null || directory.isClosed) return
    ignoreLogError(() => {
      writeMoveTarget(log, NOWHERE)
      log.syncInBackground()
    })
  }

  #leftCopyCause(): SetAsideCause {
    const reason = 'the copy of an interrupted move had records that the log lacks'
    return { kind: 'precaution', reason, timeMs: this.#options.clock.wallTime() }
  }

  #delete(partition: Partition, { log, directory }: Future, cause: SetAsideCause | null = null): void {
    if (directory.offline !== null || directory.isClosed) return
    expectSpareLog(partition, log)
    directory.deleteLog(log, this.#options.clock.wallTime(), cause)
  }

  /** Cancels a move and deletes the copy. */
  cancel(partition: Partition): void {
    const { future } = partition
    if (future === null) return
    partition.cancelMove()
    // If the controller was already told about the target directory, report the original directory again.
    if (this.#announced.has(future)) this.#options.announce(partition, partition.directory, () => {})
    this.#noteCancelled(partition)
    this.#delete(partition, future)
  }

  /**
   * Handles a directory failure while a replica moves between log directories. If the target fails, the move is
   * cancelled, as in Kafka. If the source fails, the future replica is kept. After a restart, the directory assignment
   * in the metadata decides which of the two logs is used.
   */
  onDirectoryFailure(partition: Partition, failed: LogDirectory): void {
    const { future, directory } = partition
    if (future === null || (future.directory !== failed && directory !== failed)) return
    const fields = { partition: partition.name, from: directory.path, to: future.directory.path, failed: failed.path }
    if (future.directory === failed) {
      this.#options.logger.error(fields, TARGET_FAILED)
      this.cancel(partition)
      return
    }
    this.#options.logger.error(fields, 'stopping the move of a replica: its log directory failed')
    // Report the original directory again. Otherwise the controller would keep the offline replica in the ISR.
    if (this.#announced.has(future)) this.#options.announce(partition, directory, () => {})
  }

  /** Deletes a moved replica's old log, if it still exists. Also call this when the replica is removed. */
  deleteReplaced(partition: Partition): void {
    const old = this.#replaced.get(partition)
    if (old === undefined) return
    this.#replaced.delete(partition)
    // The move is complete, even if the old log cannot be deleted.
    ignoreLogError(() => this.#delete(partition, old))
    if (old.directory.offline === null) void this.#syncDeletion(partition, old.log)
    else this.#run()
  }

  async #syncDeletion(partition: Partition, old: PartitionLog): Promise<void> {
    this.#deleting.add(partition)
    try {
      await old.state.folder.syncFolder()
    } catch (error) {
      // After a LogError, the directory is offline, and its failure is logged already.
      if (!(error instanceof LogError)) throw error
    }
    this.#deleting.delete(partition)
    this.#run()
  }

  close(): void {
    this.#isClosed = true
  }

  #run(): void {
    if (this.#isRunning || this.#isClosed) return
    this.#isRunning = true
    this.#options.clock.soon(() => this.#step())
  }

  /** Copies one chunk for the first queued replica that is ready. */
  #step(): void {
    if (this.#isClosed) return
    const at = this.#queue.findIndex(partition => this.#mayAdvance(partition))
    const partition = this.#queue[at]
    if (partition === undefined) {
      this.#isRunning = false
      return
    }
    const { clock } = this.#options
    const pauseMs = this.#pauseMs()
    if (pauseMs > 0) {
      clock.at(clock.now() + pauseMs, () => this.#step())
      return
    }
    const { future } = partition
    let isDone = true
    try {
      isDone = this.#advance(partition)
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      this.#onFailure(partition, future, error)
    }
    if (isDone) this.#queue.splice(at, 1)
    clock.soon(() => this.#step())
  }

  #mayAdvance(partition: Partition): boolean {
    const { future } = partition
    if (future === null || partition.isRemoved || partition.isOffline) return true
    if (this.#replaced.has(partition) || this.#deleting.has(partition)) return false
    return !this.#waitingRoutes.has(routeOf(partition, future))
  }

  /** Pauses all moves between the same two directories until `work` has finished. */
  #wait(partition: Partition, future: Future, work: Promise<void>): void {
    const route = routeOf(partition, future)
    this.#waitingRoutes.add(route)
    const failed = (error: unknown): void => {
      if (!(error instanceof LogError)) throw error
      // Retention may delete a segment while it is read. The next step continues at the new log start offset.
      if (error.code === 'OFFSET_OUT_OF_RANGE' || partition.future !== future) return
      this.#queue = this.#queue.filter(queued => queued !== partition)
      this.#onFailure(partition, future, error)
    }
    void work.catch(failed).then(() => {
      this.#waitingRoutes.delete(route)
      this.#run()
    })
  }

  /**
   * Logs a failed copy step and retries it after a backoff. As in Kafka, retries are unlimited. Does nothing if the
   * move has ended or a log directory has failed.
   */
  #onFailure(partition: Partition, future: Future | null, error: unknown): void {
    if (future === null || partition.future !== future || partition.isRemoved || partition.isOffline) return
    if (this.#isClosed) return
    const { logger, clock } = this.#options
    const failures = this.#failures.get(future) ?? 0
    this.#failures.set(future, failures + 1)
    const retryMs = backOffMs(BACK_OFF, failures)
    const { name, directory } = partition
    const fields = { err: error, partition: name, from: directory.path, to: future.directory.path, retryMs }
    logger.error(fields, 'moving a replica to another log directory failed; retrying')
    clock.at(clock.now() + retryMs, () => {
      if (partition.future === future && !this.#isClosed) this.#again(partition)
    })
  }

  /**
   * Computes the pause that the rate limit requires before the next chunk. A burst of one second's worth of bytes is
   * allowed. A pause lasts at most one second, so that a changed limit takes effect soon.
   */
  #pauseMs(): Millis {
    const { clock, bytesPerSecondMax } = this.#options
    const [now, rate] = [clock.now(), bytesPerSecondMax()]
    const allowed = rate === Infinity ? rate : (rate * (now - this.#excessAt)) / SECOND_MS
    this.#excessBytes = Math.max(this.#excessBytes - allowed, 0)
    this.#excessAt = now
    if (this.#excessBytes <= rate) return 0
    return Math.min(Math.ceil((this.#excessBytes / rate - 1) * SECOND_MS), SECOND_MS)
  }

  /** Copies one chunk. Returns true if no chunk is left, or the move was cancelled. */
  #advance(partition: Partition): boolean {
    const { future } = partition
    if (future === null || partition.isRemoved || partition.isOffline || future.directory.offline !== null) return true
    const { log } = partition
    const waiting = future.log.prepare() ?? whenReadyToTake(future.log)
    if (waiting !== null) {
      this.#wait(partition, future, waiting)
      return false
    }
    // Do not copy from a damaged log. The move to the other directory starts again when the repair is done.
    log.requireUndamaged()
    log.writeGathered()
    alignFutureLog(future.log, log)
    if (missesRemotePart(future.log, log)) {
      this.#skipRemotePart(partition, future)
      return false
    }
    if (future.log.logEndOffset < log.logEndOffset) this.#copy(partition, future)
    if (future.log.logEndOffset < log.logEndOffset) return false
    if (this.#isSynced.has(future)) this.#settle(partition, future)
    else this.#sync(partition, future)
    return true
  }

  /** Restarts the copy of a tiered log at the first local segment. This needs no access to the object store. */
  #skipRemotePart(partition: Partition, future: Future): void {
    const { log } = partition
    const { truncations } = log
    const restartIfCurrent = (beginning: LocalBeginning): void => {
      const isOver = this.#isClosed || partition.future !== future || partition.isRemoved
      if (isOver || log.truncations !== truncations || !missesRemotePart(future.log, log)) return
      this.#isSynced.delete(future)
      future.log.restartAt(beginning)
    }
    this.#wait(partition, future, log.localBeginning().then(restartIfCurrent))
  }

  #copy(partition: Partition, future: Future): void {
    const { log: from } = partition
    const { log: to } = future
    const offset = to.logEndOffset
    const read = readChecked(from, offset, CHUNK_BYTES)
    if (!(read instanceof Promise)) {
      this.#append(from, future, read)
      return
    }
    const { truncations } = from.state
    const appendIfCurrent = (loaded: ReadResult | null): void => {
      const isOver = this.#isClosed || partition.future !== future || partition.isRemoved
      // Discard the chunk if the log was truncated during the read: these offsets may hold other records now.
      if (!isOver && from.state.truncations === truncations && to.logEndOffset === offset)
        this.#append(from, future, loaded)
    }
    this.#wait(partition, future, read.then(appendIfCurrent))
  }

  #append(from: PartitionLog, future: Future, read: ReadResult | null): void {
    const { log: to } = future
    if (read === null) throw new LogError('CORRUPT_MESSAGE', `${from.directoryPath} has no batch at ${to.logEndOffset}`)
    const damagedFrom = entryOf(this.#checks, future, () => new CopyCheck()).add(from, read)
    if (damagedFrom !== null) {
      to.truncateTo(Math.max(damagedFrom, to.logStartOffset))
      throw new LogError('CORRUPT_MESSAGE', `segment ${damagedFrom} of ${from.directoryPath} is damaged`)
    }
    // The log may start within a batch. An empty copy starts at the beginning of that batch.
    if (read.firstBatchOffset < to.logEndOffset) to.truncateFullyAndStartAt(read.firstBatchOffset)
    const end = wholeBytesOf(read.buffer)
    const options = { leaderEpoch: EVERY_EPOCH, nowMs: this.#options.clock.wallTime(), origin: 'replication' } as const
    to.append(read.buffer, 0, end, options)
    this.#excessBytes += end
  }

  /**
   * Syncs a future replica that has caught up, which must happen before it replaces the log. Records that arrive during
   * the sync need no second sync, or the move of a busy log would never finish. The exception is `flush.messages`: if
   * it requires a sync, those records are synced just before the switch.
   */
  #sync(partition: Partition, future: Future): void {
    future.log.sync().then(
      () => {
        if (partition.future !== future || this.#isClosed) return
        this.#isSynced.add(future)
        try {
          if (!this.#mayAdvance(partition) || !this.#advance(partition)) this.#again(partition)
        } catch (error) {
          if (!(error instanceof LogError)) throw error
          this.#onFailure(partition, future, error)
        }
      },
      error => this.#onFailure(partition, future, error),
    )
  }

  /** Finishes a move that has caught up: reports the new directory, and switches logs once the controller confirms. */
  #settle(partition: Partition, future: Future): void {
    const state = this.#announced.get(future)
    if (state === 'known') {
      // Sync the copy before the switch if required, because producers were told that these records are synced.
      if (future.log.needsSync && !future.log.syncRest()) this.#sync(partition, future)
      else this.#promote(partition, future)
    }
    if (state !== undefined) return
    this.#announced.set(future, 'asked')
    this.#options.announce(partition, future.directory, () => {
      this.#announced.set(future, 'known')
      if (partition.future === future && !this.#isClosed) this.#again(partition)
    })
  }

  #again(partition: Partition): void {
    this.#queue.push(partition)
    this.#run()
  }

  #promote(partition: Partition, future: Future): void {
    const { log: old, directory: from } = partition
    const nowMs = this.#options.clock.wallTime()
    expectCompleteFutureLog(future.log, old)
    if (future.log.logStartOffset < old.logStartOffset) future.log.advanceStart(old.logStartOffset)
    future.directory.promoteFuture(future.log, nowMs)
    partition.replaceLog(future.log, future.directory)
    this.#options.onPromoted(partition, from)
    const { io, path, offline } = future.directory
    // If the target directory has just failed, the rename may be lost. Keep the old log with its acknowledged records.
    if (offline !== null) return
    this.#replaced.set(partition, { log: old, directory: from })
    if (io.isWritten(path)) this.deleteReplaced(partition)
    else
      io.whenWritten(path).then(
        () => (this.#isClosed ? undefined : this.deleteReplaced(partition)),
        () => {},
      )
  }
}

function toTarget({ metaProperties }: LogDirectory): string {
  return metaProperties?.directoryId ?? DirectoryId.UNASSIGNED
}

function routeOf(partition: Partition, future: Future): string {
  return `${partition.directory.path}\0${future.directory.path}`
}

/** Returns a promise if the last chunk is unwritten or the write queue is full, so copying must wait; else null. */
function whenReadyToTake(copy: PartitionLog): Promise<void> | null {
  if (!copy.isWritten) return copy.whenWritten()
  return copy.io.isFull ? copy.io.whenRoom() : null
}

type Future = NonNullable<Partition['future']>

/** The maximum leader epoch. Passing it to an append makes the log accept batches of any epoch. */
const EVERY_EPOCH = 0x7fffffff
