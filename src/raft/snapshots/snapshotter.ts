import * as batch from '#protocol/records/batch.js'
import { lookUp, readRecordsUnblocked } from '#storage/log/reading/unblocked-read.js'
import type { CommittedBatch, SnapshotId, SnapshotImage, SnapshotSource } from '../../metadata/metadata-log.js'
import { compareSnapshots, type SnapshotContent, SnapshotWriter } from '../../metadata/snapshot-file.js'
import type { VoterSet } from '../../metadata/voters.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { RaftLog } from '../log/raft-log.js'
import { expectCommitted, expectCovered } from '../machine/log-invariants.js'
import type { SnapshotStore } from './snapshot-store.js'

/** Number of records to write before other work gets its turn. */
const RECORDS_PER_TURN = 2000

export interface SnapshotLimits {
  /** `metadata.log.max.record.bytes.between.snapshots`. */
  readonly recordBytesBetween: number
  /** `metadata.log.max.snapshot.interval.ms`; 0 for never. */
  readonly intervalMs: Millis
  /** `metadata.max.retention.bytes`, for log and snapshots together; negative for no limit. */
  readonly retentionBytes: number
  /** `metadata.max.retention.ms`; negative for no limit. */
  readonly retentionMs: Millis
  /** The delay between renaming a file for deletion and removing it. */
  readonly deleteDelayMs: Millis
}

export interface SnapshotterOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly log: RaftLog
  readonly snapshots: SnapshotStore
  readonly limits: SnapshotLimits
  /** The voters and kraft.version to store in a snapshot that ends at this offset. */
  readonly quorumAt: (endOffset: number) => { readonly kraftVersion: number; readonly voters: VoterSet | null }
  /** Returns the offset below which all records are committed. */
  readonly highWatermark: () => number
  /** Returns the offset below which the listeners have received all records. */
  readonly deliveredOffset: () => number
  /** Called after a snapshot is written, and before the log records that it covers are deleted. */
  readonly onWritten: (snapshot: SnapshotContent) => void
  /** Called after old snapshots were deleted, along with the log records before the oldest remaining snapshot. */
  readonly onCleaned: () => void
}

/** Writes a snapshot when a size or time threshold is reached, and removes old snapshots. */
export class SnapshotGenerator {
  readonly #options: SnapshotterOptions
  #source: SnapshotSource | null = null
  #countedOffset: number
  /**
   * The timestamp of the batch at `#countedOffset`, ms since 1970; null if that offset is known only from a snapshot.
   */
  #countedTimestamp: number | null = null
  #bytesSince = 0
  #lastTime: Millis
  #timer: Timer | null = null
  #writing: Promise<void> | null = null
  #isClosed = false

  constructor(options: SnapshotterOptions) {
    this.#options = options
    this.#countedOffset = (options.snapshots.latest?.endOffset ?? 0) - 1
    this.#lastTime = options.clock.now()
    this.#removeSegmentsIn(0)
  }

  setSource(source: SnapshotSource): void {
    this.#source = source
    this.#arm()
  }

  /** Counts the bytes of a committed batch, unless they were already counted. */
  noteCommitted(committed: CommittedBatch): void {
    if (committed.lastOffset <= this.#countedOffset) return
    this.#countedOffset = committed.lastOffset
    this.#countedTimestamp = committed.appendTimestamp
    this.#bytesSince += committed.sizeInBytes
    if (this.#bytesSince >= this.#options.limits.recordBytesBetween) this.#begin('size')
  }

  /** A newer snapshot from the leader was installed. */
  noteInstalled(endOffset: number): void {
    this.#countedOffset = Math.max(this.#countedOffset, endOffset - 1)
    this.#bytesSince = 0
  }

  /** Takes a snapshot now. Resolves when it is written or has failed. */
  async take(): Promise<void> {
    this.#begin('request')
    await this.#writing
  }

  /**
   * Writes a snapshot of the metadata in memory, without reading the log, which may be damaged. Then deletes all
   * earlier segments and snapshots. If `rewrites` is true, the new snapshot may replace the latest one at the same
   * offset. Returns whether a snapshot was written.
   */
  async replaceLog(rewrites: boolean): Promise<boolean> {
    const { log, snapshots, clock, deliveredOffset, quorumAt } = this.#options
    while (this.#writing !== null) await this.#writing
    const image = this.#isClosed ? null : (this.#source?.() ?? null)
    if (image === null) return false
    // The metadata image's offset ignores control batches, as they change no metadata. If only control batches were
    // delivered after that offset, the snapshot can cover them too.
    const endOffset = Math.max(image.offset + 1, image.offset >= this.#countedOffset ? deliveredOffset() : 0)
    const id = { endOffset, epoch: endOffset > image.offset + 1 ? log.epochOf(endOffset - 1) : image.epoch }
    const leastOffset = (snapshots.latest?.endOffset ?? 0) + (rewrites ? 0 : 1)
    const isDue = endOffset >= Math.max(1, leastOffset)
    if (isDue) {
      const lastContainedLogTimestamp = this.#countedTimestamp ?? clock.wallTime()
      const writing = this.#writeImage(image, { id, lastContainedLogTimestamp, ...quorumAt(endOffset) }, 'repair')
      await this.#track(writing)
      await writing
    }
    if (this.#isClosed || (rewrites && !isDue)) return false
    this.#deleteBefore(snapshots.latest!)
    return isDue
  }

  /** Stops, and discards a snapshot that is being written. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#writing
  }

  #arm(): void {
    const { limits, clock } = this.#options
    this.#timer?.cancel()
    this.#timer = null
    if (limits.intervalMs <= 0 || this.#source === null || this.#isClosed) return
    this.#timer = clock.at(this.#lastTime + limits.intervalMs, () => {
      this.#timer = null
      if (this.#bytesSince > 0) this.#begin('time')
      this.#lastTime = clock.now()
      this.#arm()
    })
  }

  #begin(reason: 'size' | 'time' | 'request'): void {
    if (this.#writing !== null || this.#source === null || this.#isClosed) return
    // `#write` yields before it starts, so that the listeners see the committed batch first.
    void this.#track(this.#write(this.#source, reason))
  }

  /** Keeps other snapshots from starting until the promise `writing` settles. Logs the error if it rejects. */
  #track(writing: Promise<void>): Promise<void> {
    this.#writing = writing
      .catch((error: unknown) => {
        const directory = this.#options.log.directoryPath
        this.#options.logger.error({ directory, error: String(error) }, 'cannot write a metadata snapshot')
      })
      .finally(() => {
        this.#writing = null
      })
    return this.#writing
  }

  async #write(source: SnapshotSource, reason: string): Promise<void> {
    const { log } = this.#options
    await this.#turn()
    const image = source()
    if (image === null || this.#isClosed || !this.#isWorthIt(image)) return
    const id = { endOffset: image.offset + 1, epoch: image.epoch }
    const quorum = this.#options.quorumAt(id.endOffset)
    const reading = readRecordsUnblocked(log, image.offset, 1, log.logEndOffset)
    const last = reading instanceof Promise ? await reading : reading
    if (this.#isClosed) return
    if (last === null) throw new Error(`cannot read the metadata log at offset ${image.offset}`)
    const content = { id, lastContainedLogTimestamp: batch.maxTimestamp(last.buffer, 0), ...quorum }
    expectCommitted(id, this.#options.highWatermark())
    await this.#writeImage(image, content, reason)
    if (!this.#isClosed) await this.#clean()
  }

  async #writeImage(image: SnapshotImage, content: SnapshotContent, reason: string): Promise<void> {
    const { clock, log, snapshots, logger } = this.#options
    const { id } = content
    const began = clock.now()
    const writer = new SnapshotWriter(log.io.disk, log.directoryPath, content, () => clock.wallTime())
    this.#bytesSince = 0
    this.#lastTime = began

    try {
      let count = 0
      for (const record of image.records) {
        writer.append(record)
        if (++count % RECORDS_PER_TURN === 0) {
          await this.#turn()
          // Wait for the disk, so that queued writes do not pile up in memory.
          if (!log.isWritten) await log.whenWritten()
          if (this.#isClosed) return writer.discard()
        }
      }

      await writer.finish()
      snapshots.add(id, writer.sizeInBytes, content.lastContainedLogTimestamp)
      // A snapshot from the leader was installed in the meantime, and the log starts after it. Drop this older one.
      const isLate = id.endOffset < log.logStartOffset
      if (isLate) snapshots.removeDeleted(snapshots.forgetBefore(snapshots.latest!))
      else if (!this.#isClosed) this.#options.onWritten(content)
      if (!log.isWritten) await log.whenWritten()

      const tookMs = Math.round(clock.now() - began)
      const what = isLate
        ? 'dropped a metadata snapshot, because the leader sent a newer one'
        : 'wrote a metadata snapshot'
      logger.info({ ...id, records: count, reason, tookMs }, `${what}: offset ${id.endOffset}`)
    } catch (error) {
      writer.discard()
      throw error
    }

    this.#arm()
  }

  /** Whether the image contains only committed records, and is newer than the latest snapshot. */
  #isWorthIt(image: SnapshotImage): boolean {
    const { latest } = this.#options.snapshots
    const id = { endOffset: image.offset + 1, epoch: image.epoch }
    if (id.endOffset <= 0 || id.endOffset > this.#options.highWatermark()) return false
    return latest === null || (compareSnapshots(id, latest) > 0 && id.endOffset > latest.endOffset)
  }

  #turn(): Promise<void> {
    return new Promise(resolve => this.#options.clock.soon(resolve))
  }

  /** Removes old snapshots, and the log before the oldest remaining one. */
  async #clean(): Promise<void> {
    const { clock, log, snapshots, limits } = this.#options
    const find = () => snapshots.oldestToKeep(log.size, limits.retentionBytes, limits.retentionMs, clock.wallTime())
    const found = lookUp(log, find)
    const oldest = found instanceof Promise ? await found : found
    if (oldest !== null && !this.#isClosed && oldest.endOffset > log.logStartOffset) this.#deleteBefore(oldest)
  }

  #deleteBefore(oldest: SnapshotId): void {
    const { clock, log, snapshots, limits, logger } = this.#options
    expectCovered(oldest.endOffset, snapshots.all)
    log.advanceStart(oldest.endOffset)
    const segments = log.deleteOldSegments(clock.wallTime(), Math.max(oldest.endOffset, this.#options.highWatermark()))
    const paths = snapshots.forgetBefore(oldest)
    if (segments.length + paths.length === 0) return
    this.#removeSegmentsIn(log.config.fileDeleteDelayMs)
    logger.info(
      { ...oldest, removed: paths.length },
      `deleted old metadata snapshots and the log before offset ${oldest.endOffset}`,
    )
    clock.at(clock.now() + limits.deleteDelayMs, () => {
      if (this.#isClosed) return
      try {
        snapshots.removeDeleted(paths)
      } catch (error) {
        logger.warn({ paths, error: String(error) }, 'cannot delete old metadata snapshots')
      }
    })
    this.#options.onCleaned()
  }

  /**
   * Removes the files of deleted metadata segments after `delayMs`. No other task does so: a broker's housekeeping
   * covers only `log.dirs`, and a node that is only a controller has no such housekeeping.
   */
  #removeSegmentsIn(delayMs: Millis): void {
    const { clock, log, logger } = this.#options
    const { removals } = log
    const dueMs = clock.wallTime() + delayMs
    if (removals.nextDueMs > dueMs) return
    clock.at(clock.now() + delayMs, () => {
      if (this.#isClosed) return
      removals
        .removeDue(dueMs)
        .catch(error => logger.warn({ error: String(error) }, 'cannot delete old metadata segments'))
    })
  }
}
