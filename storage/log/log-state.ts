import { metadataTopic } from '../file-names.js'
import { LogError } from '../log-error.js'
import type { ProducerState } from '../producers/producer-state.js'
import type { LogPlace, Segment } from '../segment/segment.js'
import { AbortedCheckpoint } from './aborted-checkpoint.js'
import { EpochFile } from './epochs/epoch-file.js'
import type { EpochHistory } from './epochs/epoch-history.js'
import { IntegrityRecord } from './integrity-checkpoint/record.js'
import type { LogConfig } from './log-config.js'
import type { LogEnvironment } from './log-environment.js'
import { LogFolder } from './log-folder.js'
import { loadProducerState } from './producers/producer-loader.js'
import { markUnindexed } from './producers/replay.js'
import { SnapshotFiles } from './producers/snapshot-files.js'

export interface LogStateOptions {
  readonly environment: LogEnvironment
  readonly place: LogPlace
  readonly topic: string
  readonly partition: number
  readonly topicId: string | null
  readonly config: LogConfig
  /** The segments in offset order. There is always at least one. */
  readonly segments: Segment[]
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly recoveryPoint: number
  /** The offsets of the snapshot files, ascending. */
  readonly snapshots: number[]
}

/**
 * The internal state of one log, shared by the code for appends, reads, truncation, retention, compaction and recovery.
 * Only the storage layer may change it. The offsets are plain fields, and invariants.ts asserts their order:
 *
 *   logStartOffset   recoveryPoint          durableEnd             logEndOffset
 *   |----- synced -----|-- in the journal too --|-- written or queued --|-- staged in the Appender --
 */
export class LogState {
  readonly environment: LogEnvironment
  readonly place: LogPlace
  readonly topic: string
  readonly partition: number
  readonly name: string
  readonly folder: LogFolder
  readonly snapshots: SnapshotFiles
  readonly integrity: IntegrityRecord
  readonly epochFile = new EpochFile(this)
  readonly abortedCheckpoint = new AbortedCheckpoint(this)
  /** The first offset of the log; at most `logEndOffset`. `moveStart` raises it, and only a truncation lowers it. */
  logStartOffset: number
  /** A crash cannot take the log start back below this offset, unless `logStartOffset` itself is lower. */
  storedStartOffset: number
  /** The offset after the last readable record. The Appender raises it, and only a truncation lowers it. */
  logEndOffset: number
  /** All records below this offset are synced. Never above `logEndOffset`, so lower it before truncating. */
  recoveryPoint: number
  /** The journal has the records from the recovery point up to this offset. Lower it with the recovery point. */
  journaledEnd = 0
  /**
   * The highest recovery point that the checkpoint file may hold. Rewrite that file before truncating below it, or
   * recovery would skip the unsynced records that reuse those offsets.
   */
  checkpointedRecoveryPoint: number
  /** The last offset known to be in the object store, or -1. Local retention keeps all later records. */
  highestRemoteOffset = -1
  /** The bytes that this process has appended. */
  bytesAppended = 0
  /** Counts the truncations and repairs that have changed derived state, such as the producer state. */
  rewrites = 0
  /** The lowest offset for which `loadProducers` has returned a partial state; Infinity if there is none. */
  unindexedFrom = Infinity
  /**
   * The lowest retention limits that this log has had since the process started. The leader may have deleted records
   * under these limits, even if the current ones are higher.
   */
  readonly lowestRetention = { ms: Infinity, bytes: Infinity }
  /** Since the process started, retention has deleted the records below this offset without setting any aside. */
  expiredBelow = 0
  /** The high watermark, as far as the log has been told of it. */
  #committedEnd = 0
  #config: LogConfig
  /** The segments in ascending order. There is always at least one, and only the last segment changes its size. */
  #segments: Segment[] = []
  /** The total size of all segments except the last. */
  #inactiveBytes = 0
  #truncations = 0
  #isModified = false
  #isClosed = false
  #isCompacting = false
  /** Whether the log is tiered, or was tiered earlier in this process. */
  #wasTiered: boolean
  /** The producer state, which includes staged batches. Null before its first use and after a truncation. */
  #producers: ProducerState | null = null
  /** The running scan for the epochs or for producers. At most one runs at a time. */
  #scanning: Promise<void> | null = null
  readonly #plainPath: string

  constructor(options: LogStateOptions) {
    this.environment = options.environment
    this.place = options.place
    this.topic = options.topic
    this.partition = options.partition
    this.name = `${options.topic}-${options.partition}`
    this.#plainPath = `${options.environment.path}/${this.name}`
    this.folder = new LogFolder(this, options.topicId)
    this.snapshots = new SnapshotFiles(this, options.snapshots)
    this.integrity = new IntegrityRecord(this)
    this.logStartOffset = options.logStartOffset
    this.storedStartOffset = options.logStartOffset
    this.logEndOffset = options.logEndOffset
    this.recoveryPoint = options.recoveryPoint
    this.checkpointedRecoveryPoint = options.recoveryPoint
    this.#config = options.config
    this.#wasTiered = false
    this.setConfig(options.config)
    this.resetSegments(options.segments)
  }

  get segments(): readonly Segment[] {
    return this.#segments
  }

  get active(): Segment {
    return this.#segments[this.#segments.length - 1]!
  }

  /** All records below this offset would survive a power failure. */
  get durableEnd(): number {
    return Math.max(this.recoveryPoint, this.journaledEnd)
  }

  /** The total size of all segments, in bytes. */
  get size(): number {
    return this.#inactiveBytes + this.active.size
  }

  /** Changes the list of segments like `Array.splice`. The caller deals with the files of the removed segments. */
  spliceSegments(start: number, count: number, ...added: Segment[]): Segment[] {
    const { size } = this
    const removed = this.#segments.splice(start, count, ...added)
    this.#inactiveBytes = size - sumSizes(removed) + sumSizes(added) - this.active.size
    return removed
  }

  resetSegments(segments: Segment[]): void {
    this.#segments = segments
    this.#inactiveBytes = sumSizes(segments) - this.active.size
  }

  get config(): LogConfig {
    return this.#config
  }

  setConfig(config: LogConfig): void {
    this.#config = config
    this.#wasTiered ||= this.isTiered
    if (!config.cleanupPolicy.delete) return
    const { lowestRetention: lowest } = this
    if (config.retentionMs >= 0) lowest.ms = Math.min(lowest.ms, config.retentionMs)
    if (config.retentionBytes >= 0) lowest.bytes = Math.min(lowest.bytes, config.retentionBytes)
  }

  get epochs(): EpochHistory {
    return this.epochFile.history
  }

  /** Counts truncations. Asynchronous code compares it before and after waiting, to detect a truncation. */
  get truncations(): number {
    return this.#truncations
  }

  /** Returns a function that tells whether the log has been truncated or closed since this call. */
  watchCuts(): () => boolean {
    const truncations = this.#truncations
    return () => this.#isClosed || this.#truncations !== truncations
  }

  /** Whether the log has changed since it was opened. If so, closing it writes the indexes and a snapshot. */
  get isModified(): boolean {
    return this.#isModified
  }

  markModified(): void {
    this.#isModified = true
  }

  /** Whether the cleaner, or a copy of another replica's log, is rewriting segments of this log. */
  get isCompacting(): boolean {
    return this.#isCompacting
  }

  /** Returns false if another rewrite is running. Both would use the same temporary file names. */
  beginCompacting(): boolean {
    if (this.#isCompacting) return false
    this.#isCompacting = true
    return true
  }

  endCompacting(): void {
    this.#isCompacting = false
  }

  /** Whether acknowledgements can wait for a sync of this log. */
  get syncsWrites(): boolean {
    return this.config.flushMessages !== Infinity || this.topic === metadataTopic
  }

  /** Whether all acknowledgements do. */
  get syncsEveryWrite(): boolean {
    return this.config.flushMessages === 1 || this.topic === metadataTopic
  }

  /** Whether a replay could find this log by its name and topic id. The metadata log is opened before any replay. */
  get usesJournal(): boolean {
    return this.topic !== metadataTopic && this.hasPlainName && this.folder.topicId !== null
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Closes all files without syncing. A closed log is never opened again. */
  close(): void {
    this.#isClosed = true
    this.environment.producerLimit.release(this)
    for (const segment of this.#segments) segment.close()
  }

  /** Marks the folder, the producer snapshots and the epoch file as unsynced, after an unclean shutdown. */
  markUnsynced(): void {
    this.folder.markUnsynced()
    this.snapshots.markUnsynced()
    this.epochFile.markUnsynced()
  }

  /** Whether the log is synced up to the start of this segment, including the producer snapshot at that offset. */
  isDurableFrom({ baseOffset }: Segment): boolean {
    return baseOffset <= this.recoveryPoint && this.snapshots.isDurable(baseOffset)
  }

  get isTiered(): boolean {
    return this.config.tiering != null
  }

  /** The first offset that can be read from the segments. */
  get localStartOffset(): number {
    return Math.max(this.logStartOffset, this.#segments[0]!.baseOffset)
  }

  /** Whether some records of the log exist only in the object store. */
  get hasRemotePart(): boolean {
    return this.isTiered && this.logStartOffset < this.#segments[0]!.baseOffset
  }

  /**
   * Whether the log needs an entry in the log start offset checkpoint. An entry is needed if the log starts inside its
   * first segment, or if deleted segments could reappear after a crash. A log that is or was tiered always needs an
   * entry, because its start offset would otherwise be loaded as 0.
   */
  get hasOwnStart(): boolean {
    const { logStartOffset, segments, folder, integrity } = this
    // Do not checkpoint the start offset if the log may have lost its first segments. A repair may bring them back, and
    // after a restart the checkpointed offset would delete them again.
    const mayReappear = logStartOffset > 0 && folder.areNamesDirty && !integrity.isStartDoubted
    return this.#wasTiered || logStartOffset > segments[0]!.baseOffset || mayReappear
  }

  /** Whether the folder is named `topic-partition`. Only such logs have lines in the checkpoint files. */
  get hasPlainName(): boolean {
    return this.place.path === this.#plainPath
  }

  /** The offset up to which the log is compacted. Below it, gaps between batches are normal. */
  get cleanedOffset(): number {
    const offset = this.environment.cleanerOffsets.offsets.get(this.name)
    return offset !== undefined && this.hasPlainName ? offset : 0
  }

  /** Increments the truncation count, and lowers the cleaner's checkpoint to `offset` if it is higher. */
  noteTruncation(offset: number): void {
    this.#truncations++
    this.#committedEnd = Math.min(this.#committedEnd, offset)
    this.rewrites++
    const { io, cleanerOffsets } = this.environment
    if (this.hasPlainName) io.holdUpOnly(this.place.path, () => cleanerOffsets.lower(this.name, offset))
  }

  pathOf(name: string): string {
    return `${this.place.path}/${name}`
  }

  /** Returns the index of the last segment whose base offset is at most `offset`; -1 if there is none. */
  segmentIndexOf(offset: number): number {
    let low = 0
    let high = this.#segments.length
    if (high > 0 && this.#segments[high - 1]!.baseOffset <= offset) return high - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#segments[middle]!.baseOffset <= offset) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  /** Returns the segments from the one that contains `offset` on; all segments if `offset` is before the first. */
  segmentsFrom(offset: number): Segment[] {
    return this.#segments.slice(Math.max(0, this.segmentIndexOf(offset)))
  }

  /** The offset at which a segment of this log ends: the base offset of the next segment, or the log end offset. */
  endOffsetOf({ baseOffset }: Segment): number {
    return this.#segments[this.segmentIndexOf(baseOffset) + 1]?.baseOffset ?? this.logEndOffset
  }

  /** Whether the segment is known to have no offset gaps, so that its last batch must end at its end offset. */
  mustBeFull(segment: Segment): boolean {
    const { isComplete, gapsEnd } = this.integrity
    return isComplete && segment.baseOffset >= gapsEnd && !segment.isWide(this.endOffsetOf(segment))
  }

  /** The damaged segments that have records from the log start offset on. */
  get damagedSegments(): Segment[] {
    return this.#segments.filter(
      segment =>
        segment.damage.length > 0 && (segment === this.active || this.endOffsetOf(segment) > this.logStartOffset),
    )
  }

  /** Runs `scan`. If another scan is in progress, waits for that one instead, and the caller must retry. */
  scanOnce(scan: () => Promise<void>): Promise<void> {
    return (this.#scanning ??= scan().finally(() => {
      this.#scanning = null
    }))
  }

  closedError(): LogError {
    return new LogError('UNKNOWN_TOPIC_OR_PARTITION', `The log of ${this.name} was closed`)
  }

  /** The state of all producers at the log end offset. */
  get producers(): ProducerState {
    if (this.#producers !== null) return this.#producers
    const load = () => loadProducerState(this, this.logEndOffset)
    const producers = this.environment.reading(this.place.path, load)
    this.producers = producers
    if (producers.isPartial) markUnindexed(this, this.logEndOffset)
    return producers
  }

  get areProducersLoaded(): boolean {
    return this.#producers !== null
  }

  set producers(state: ProducerState) {
    this.#producers = state
    state.forgetCommitted(this.#committedEnd)
    if (!this.#isClosed) this.environment.producerLimit.hold(this, state)
  }

  noteHighWatermark(offset: number): void {
    this.#committedEnd = offset
    this.#producers?.forgetCommitted(offset)
  }

  /** Discards the producer state in memory. It is loaded again when needed. */
  forgetProducers(): void {
    this.#producers = null
    this.environment.producerLimit.release(this)
  }

  /** Loads the producer state at `endOffset`, to rebuild the transaction indexes from there while the log is opened. */
  loadProducers(endOffset: number): ProducerState {
    const producers = loadProducerState(this, endOffset)
    if (producers.isPartial) this.unindexedFrom = Math.min(this.unindexedFrom, endOffset)
    return producers
  }
}

function sumSizes(segments: readonly Segment[]): number {
  return segments.reduce((sum, segment) => sum + segment.size, 0)
}
