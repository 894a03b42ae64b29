import type { AppendInfo } from '#storage/log/log-types.js'
import type { Partition, PartitionHost } from './partition.js'

/**
 * Tracks up to which offset a log is written, or is synced. Only records before `requiredEnd` have to wait for this
 * step before they are acknowledged.
 *
 *   |---- done ----|-- must wait for the step --|-- need not wait --|
 *               done end                   required end          log end
 */
class StoreProgress {
  /** The offset that this write or sync must reach; 0 on a follower, or if no append has needed it. */
  requiredEnd = 0
  /** The offset up to which this write or sync has completed. Only a truncation lowers it. */
  doneEnd = 0
  /** True if a staged batch needs this write or sync, and the step has not been started yet. */
  isWanted = false

  get isComplete(): boolean {
    return this.requiredEnd <= this.doneEnd
  }

  covers(endOffset: number): boolean {
    return this.requiredEnd <= this.doneEnd || endOffset <= this.doneEnd
  }

  /** Caps `endOffset` at the first record still waiting for this write or sync. The cap is at least `lowest`. */
  limit(endOffset: number, lowest: number): number {
    return this.isComplete ? endOffset : Math.min(endOffset, Math.max(this.doneEnd, lowest))
  }

  advance(endOffset: number): void {
    this.doneEnd = Math.max(this.doneEnd, endOffset)
  }
}

/**
 * Tracks which records of a partition are stored, so that its leader may acknowledge and commit them. A record is
 * stored when it has left the write queue of the log directory, and is also synced if `flush.messages` requires that.
 */
export class Durability {
  readonly written = new StoreProgress()
  readonly synced = new StoreProgress()
  /** The number of truncations so far. A write or sync result is ignored if the log was truncated while it ran. */
  truncations = 0
  /** True while a follower is copying records that are already committed. They may not be on its own disk yet. */
  isCatchingUp = false
  /** While this write or sync is pending, a new leader does not serve: its committed records may not be on disk. */
  #storing: Promise<void> | null = null
  readonly #partition: Partition
  readonly #host: PartitionHost

  constructor(partition: Partition, host: PartitionHost) {
    this.#partition = partition
    this.#host = host
  }

  get blocksServing(): boolean {
    return this.#storing !== null
  }

  /** Whether the records before `endOffset` can be acknowledged without waiting for a queued write or a sync. */
  isStored(endOffset: number): boolean {
    return this.synced.covers(endOffset) && this.written.covers(endOffset)
  }

  /** Whether the next record to commit waits for this node's disk, which is slow but has not stalled. */
  get awaitsOwnDisk(): boolean {
    const { highWatermark, directory } = this.#partition
    return !this.isStored(highWatermark + 1) && !this.#host.hooks.health.isStalled(directory)
  }

  /** Returns the offset up to which no record waits for a write or sync. Records before `lowest` count as stored. */
  storedEnd(lowest: number): number {
    return this.written.limit(this.synced.limit(this.#partition.log.logEndOffset, lowest), lowest)
  }

  /** On becoming leader, starts persisting records that are still unwritten or unsynced, such as after a crash. */
  onLeading(): void {
    const { log } = this.#partition
    if (this.isCatchingUp) this.#storeBeforeServing()
    if (!log.isWritten) {
      this.written.requiredEnd = log.logEndOffset
      this.#start(this.written)
    }
    if (!log.needsSync) return
    this.synced.requiredEnd = log.logEndOffset
    this.#start(this.synced)
  }

  /**
   * Keeps a new leader from serving until its log is on the disk.
   *
   * A follower that is catching up receives records that are already committed, so its high watermark can be ahead of
   * its files. After an unclean election, it may have the only copy of those records. If it served them and then
   * crashed, it would reuse their offsets for other records.
   */
  #storeBeforeServing(): void {
    const { log } = this.#partition
    this.isCatchingUp = false
    if (log.isWritten && !log.needsSync) return
    const storing = (log.needsSync ? log.makeDurable() : log.whenWritten())
      .catch(error => this.#host.onSyncFailure(this.#partition, log, error))
      .then(() => {
        if (this.#storing === storing) this.#storing = null
      })
    this.#storing = storing
  }

  /** On becoming follower, stops tracking pending writes and syncs, because the fetcher now waits for them. */
  onFollowing(): void {
    this.synced.requiredEnd = 0
    this.written.requiredEnd = 0
  }

  onTruncated(logEndOffset: number): void {
    this.truncations++
    for (const step of [this.synced, this.written]) step.doneEnd = Math.min(step.doneEnd, logEndOffset)
  }

  /** After a move between directories, marks the log's records as stored once the queued folder rename is done. */
  onRenamed(): void {
    const { log, directory } = this.#partition
    const endOffset = log.logEndOffset
    const { truncations } = this
    const count = (): void => {
      if (truncations !== this.truncations) return
      this.written.advance(endOffset)
      this.synced.advance(endOffset)
      this.#partition.onStored()
    }
    if (directory.io.isWritten(directory.path)) count()
    // Ignore a failed write here: it takes the directory offline, and this replica with it.
    else directory.io.whenWritten(directory.path).then(count, () => {})
  }

  /** Records whether a new batch must wait for a queued write or a sync before it counts as stored. */
  onAppended({ lastOffset, needsSync, isQueued }: AppendInfo): void {
    if (needsSync) {
      this.synced.requiredEnd = lastOffset + 1
      this.synced.isWanted = true
    }
    if (isQueued) {
      this.written.requiredEnd = lastOffset + 1
      this.written.isWanted = true
    }
  }

  /** Syncs the log whatever `flush.messages` says. Its records count as stored when that is done. */
  requireSync(): void {
    this.synced.requiredEnd = this.#partition.log.logEndOffset
    this.#start(this.synced)
  }

  /** Starts any required sync, and watches for queued writes to finish. Call this after passing batches to the log. */
  store(): void {
    if (this.synced.isWanted) {
      this.synced.isWanted = false
      this.#start(this.synced)
    }
    if (this.written.isWanted) {
      this.written.isWanted = false
      this.#start(this.written)
    }
    this.#partition.onStored()
  }

  /** Waits in the background until the log's current records are written or synced, then records that in `step`. */
  #start(step: StoreProgress): void {
    const { log } = this.#partition
    const endOffset = log.logEndOffset
    const { truncations } = this
    const onDone = (): void => {
      if (truncations !== this.truncations) return
      step.advance(endOffset)
      this.#partition.onStored()
    }
    const running = step === this.synced ? log.makeDurable() : log.whenWritten()
    running.then(onDone, error => this.#host.onSyncFailure(this.#partition, log, error))
  }
}
