import * as batch from '#protocol/records/batch.js'
import { isMissing } from '#storage/disk.js'
import { done, type FileCalls, type FileSteps } from '#storage/file-job.js'
import { logSuffix } from '#storage/file-names.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { Pace } from '#storage/integrity/segment-reading.js'
import type { Segment } from '#storage/segment/segment.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID, type SnapshotId } from '../../metadata/metadata-log.js'
import { OnceLog } from '../../runtime/once-log.js'
import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import type { RaftLog } from '../log/raft-log.js'
import type { SnapshotStore, StoredSnapshot } from '../snapshots/snapshot-store.js'
import { type BatchVisitor, checkBatch, checkBatches, type FileRange, headerTimeOf } from './batch-check.js'

const RETRY_MS: Millis = 200
/** How long `scrub` waits for a repair. A repair that takes longer continues in the background. */
const REPAIR_WAIT_MS: Millis = 10_000
/** How long we delay the response to a follower that asked for damaged data. Otherwise it would retry at once. */
const REQUEST_WAIT_MS: Millis = 200
const REPAIRS_MAX = 100

export interface ScrubSchedule {
  readonly initialDelayMs: Millis
  /** The least time between the starts of two scrubs. */
  readonly intervalMs: Millis
  readonly bytesPerSecond: number
}

export interface MetadataRepair {
  /** What was wrong, as a sentence that names the file. */
  readonly reason: string
  /** When the repair ended, ms since 1970. */
  readonly timeMs: number
}

export interface MetadataScrubberOptions {
  readonly log: RaftLog
  readonly snapshots: SnapshotStore
  readonly clock: Clock
  readonly logger: Logger
  /** See `SnapshotGenerator.replaceLog`. */
  readonly replaceLog: (rewrites: boolean) => Promise<boolean>
  /** Called with the offset of a batch that cannot be read. */
  readonly onUnreadable: (offset: number) => void
}

interface Damage {
  readonly path: string
  readonly reason: string
}

/**
 * Finds damage in the metadata log and the snapshots of a running node, and repairs it. The node has the metadata in
 * memory, so it needs no peer: it writes a new snapshot, and deletes all older snapshots and segments.
 */
export class MetadataScrubber {
  /** The last 100 repairs, oldest first. */
  readonly repairs: MetadataRepair[] = []
  /** The number of all repairs, including those that are no longer listed. */
  repairCount = 0
  readonly #options: MetadataScrubberOptions
  readonly #errors: OnceLog
  #timer: Timer | null = null
  #isClosed = false
  #repair: { readonly reason: string; readonly ended: Promise<void> } | null = null
  #urgentScrub: Promise<void> | null = null

  constructor(options: MetadataScrubberOptions) {
    this.#options = options
    this.#errors = new OnceLog(options.clock, (fields, message) => options.logger.error(fields, message))
  }

  /** Describes the damage that is being repaired now; null if no damage is known. */
  get damage(): string | null {
    return this.#repair?.reason ?? null
  }

  async scrub(pace?: Pace): Promise<void> {
    const { log, snapshots, clock } = this.#options
    const checks = [
      ...snapshots.all.map(snapshot => () => this.#checkSnapshot(snapshot, pace)),
      ...new LogRepair(log).segments.map(segment => () => this.#checkSegment(segment, pace)),
    ]
    for (const check of checks) if (this.#repair === null && !this.#isClosed) this.#begin(await check())
    if (this.#repair !== null) await pauseUntil(clock, clock.now() + REPAIR_WAIT_MS, this.#repair.ended)
  }

  /** Calls `scrub` periodically until this scrubber is closed. */
  repeat(schedule: ScrubSchedule, scrub: (pace: Pace) => Promise<void>): void {
    const { clock } = this.#options
    const wait = (ms: Millis): Promise<void> =>
      new Promise(resolve => {
        if (!this.#isClosed) this.#timer = clock.at(clock.now() + ms, resolve)
      })
    const run = async (): Promise<void> => {
      const began = clock.now()
      await scrub(bytes => wait((1000 * bytes) / schedule.bytesPerSecond)).catch(this.#report)
      void wait(Math.max(0, began + schedule.intervalMs - clock.now())).then(run)
    }
    void wait(schedule.initialDelayMs).then(run)
  }

  readonly #report = (error: unknown): void => {
    if (!this.#isClosed) this.#errors.warn({}, `cannot check the metadata log: ${error}`)
  }

  /**
   * Starts checking all metadata files for damage, without a rate limit. Call this when the data that a follower has
   * requested cannot be read. Resolves after a short pause, which keeps the follower from retrying at once.
   * `offset` is where the failed read of the log began.
   */
  suspect(offset: number | null = null): Promise<void> {
    const { clock, onUnreadable } = this.#options
    // A check reports only the first damage, and that can hide the intact batches after it too.
    if (offset !== null && this.#repair !== null) onUnreadable(offset)
    this.#urgentScrub ??= this.scrub()
      .catch(this.#report)
      .finally(() => {
        this.#urgentScrub = null
      })
    return pauseUntil(clock, clock.now() + REQUEST_WAIT_MS)
  }

  /** Checks a snapshot before it is sent to a follower, because a Kafka follower would install it unchecked. */
  async isIntact(id: SnapshotId): Promise<boolean> {
    const snapshot = this.#options.snapshots.find(id)
    return snapshot !== undefined && (await this.#checkSnapshot(snapshot)) === null
  }

  noteRepaired(reason: string): void {
    this.repairCount++
    if (this.repairs.push({ reason, timeMs: this.#options.clock.wallTime() }) > REPAIRS_MAX) this.repairs.shift()
    this.#options.logger.warn({ reason }, 'repaired the metadata log')
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /**
   * Reads a range of a file. It opens the file by name, because an open descriptor would still work after the file was
   * deleted or replaced. Returns an empty buffer if the file is missing.
   */
  read(path: string, range: FileRange): Promise<Buffer> {
    return this.#options.log.io
      .runInBackground(calls => readRange(calls, path, range))
      .catch(error => {
        if (isMissing(error)) return Buffer.alloc(0)
        throw error
      })
  }

  async #checkSnapshot(snapshot: StoredSnapshot, pace?: Pace): Promise<Damage | null> {
    const { snapshots } = this.#options
    const isGone = (): boolean => !snapshots.all.includes(snapshot)
    const visit: BatchVisitor = (buffer, at) => {
      const timeMs = headerTimeOf(buffer, at)
      return timeMs === null || timeMs === (snapshot.timestamp ?? timeMs) ? null : 'begins another snapshot'
    }
    return this.#checkFile(snapshots.pathOf(snapshot.id), snapshot.sizeInBytes, visit, isGone, pace)
  }

  async #checkSegment(segment: Segment, pace?: Pace): Promise<Damage | null> {
    if (segment.isRemoved) return null
    const { log, onUnreadable } = this.#options
    const { truncations } = segment
    let offset = segment.baseOffset
    const visit: BatchVisitor = (buffer, at) => {
      // The log no longer knows the epochs before its start offset, so accept any epoch there.
      const epoch = offset < log.logStartOffset ? batch.partitionLeaderEpoch(buffer, at) : log.epochOf(offset)
      const problem = checkBatch(buffer, at, offset, epoch, false)
      if (problem === null) offset = batch.lastOffset(buffer, at) + 1
      return problem
    }
    const isGone = (): boolean => segment.isRemoved || segment.truncations !== truncations
    const damage = await this.#checkFile(segment.pathOf(logSuffix), segment.size, visit, isGone, pace)
    if (damage !== null) onUnreadable(offset)
    return damage
  }

  /**
   * Checks the batches of a file, and returns the first damage or null. Also returns null once `isGone` reports that
   * the node itself has changed or deleted the file during the check.
   */
  async #checkFile(path: string, size: number, visit: BatchVisitor, isGone: () => boolean, pace?: Pace) {
    await this.#options.log.whenWritten()
    const steps = checkBatches(size, visit)
    let step = steps.next()
    while (step.done !== true) {
      const buffer = await this.read(path, step.value)
      await pace?.(buffer.length)
      if (this.#isClosed || isGone()) return null
      step = steps.next(buffer)
    }
    return step.value === null ? null : { path, reason: `${path}: ${step.value}` }
  }

  #begin(damage: Damage | null): void {
    if (damage === null || this.#repair !== null) return
    const { log, snapshots, clock, logger } = this.#options
    const { path, reason } = damage
    logger.warn({ reason }, 'found damage in the metadata log')
    // Recreate any file that another program has deleted. The repair renames the old files in order to delete them, and
    // a rename of a missing file would take the log directory offline.
    const files = new LogRepair(log)
    const paths = [
      ...files.segments.flatMap(one => one.paths()),
      ...snapshots.all.map(({ id }) => snapshots.pathOf(id)),
    ]
    log.io.runInOrder(log.directoryPath, function* (calls) {
      for (const one of paths) (yield* done(calls.open(one, { create: true }))).close()
    })
    const names = { topic: METADATA_TOPIC, partition: 0, topicId: METADATA_TOPIC_ID }
    const cause = { kind: 'precaution', reason, timeMs: clock.wallTime() } as const
    const manifest = { ...names, ...cause, startOffset: 0, endOffset: null }
    files.setFileAside(path.slice(log.directoryPath.length + 1), manifest)
    const ended = this.#replaceFiles(reason).finally(() => {
      this.#repair = null
    })
    this.#repair = { reason, ended }
  }

  /**
   * Rolls the log, and writes snapshots until one of them replaces all old segments. This may take several attempts,
   * because a snapshot covers only committed records.
   */
  async #replaceFiles(reason: string): Promise<void> {
    const { log, clock, replaceLog } = this.#options
    let endOffset = Infinity
    let isWritten = false
    while (!this.#isClosed) {
      try {
        // Roll again if a truncation has made one of the old segments the active one.
        if (log.activeBaseOffset < endOffset) {
          log.roll(clock.wallTime())
          endOffset = log.logEndOffset
        }
        isWritten = (await replaceLog(!isWritten)) || isWritten
        if (isWritten && log.segments[0]!.baseOffset >= endOffset) return this.noteRepaired(reason)
      } catch (error) {
        this.#errors.warn({ reason }, `cannot repair the metadata log: ${error}`)
      }
      await pauseUntil(clock, clock.now() + RETRY_MS)
    }
  }
}

function* readRange(calls: FileCalls, path: string, { position, length }: FileRange): FileSteps<Buffer> {
  const file = yield* done(calls.open(path, { readOnly: true }))
  try {
    const buffer = Buffer.allocUnsafe(length)
    return buffer.subarray(0, yield* done(calls.read(file, buffer, position)))
  } finally {
    file.close()
  }
}
