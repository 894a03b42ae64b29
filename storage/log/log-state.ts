import { formatEpochCheckpoint, readEpochCheckpoint } from '../directory/checkpoint.js'
import { ColdRead } from '../directory-io.js'
import { deletedSuffix, epochCheckpointName, offsetName, snapshotSuffix } from '../file-names.js'
import { loadProducerState } from '../producers/producer-loader.js'
import type { ProducerState } from '../producers/producer-state.js'
import { encodeSnapshot } from '../producers/snapshot.js'
import { baseOffsetAt, leaderEpochAt } from '../segment/any-batch.js'
import { HeaderCursor } from '../segment/header-cursor.js'
import { type ScannedBatch, scanHeaders } from '../segment/header-scan.js'
import type { LogPlace, Segment } from '../segment/segment.js'
import { type EpochEntry, EpochHistory } from './epoch-history.js'
import type { LogConfig } from './log-config.js'
import type { LogEnvironment } from './log-environment.js'
import { LogError } from './log-error.js'

/** How much of a segment is read at a time to find its leader epochs. */
const REPLAY_BYTES = 64 * 1024

export interface LogStateOptions {
  readonly environment: LogEnvironment
  readonly place: LogPlace
  readonly topic: string
  readonly partition: number
  readonly topicId: string | null
  readonly config: LogConfig
  /** In ascending order, at least one. */
  readonly segments: Segment[]
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly recoveryPoint: number
  /** The offsets of the snapshot files, ascending. */
  readonly snapshots: number[]
  /** The previous process shut down cleanly. */
  readonly isClean: boolean
}

/**
 * The internal state of one log: its segments and what is known about their content. Appending, reading, truncation,
 * retention, compaction and recovery are functions of it. Only the storage layer uses it.
 */
export class LogState {
  readonly environment: LogEnvironment
  readonly place: LogPlace
  readonly topic: string
  readonly partition: number
  topicId: string | null
  config: LogConfig
  segments: Segment[]
  logStartOffset: number
  logEndOffset: number
  recoveryPoint: number
  /** The last offset that is known to be in the object store; -1: none. It is not saved. */
  highestRemoteOffset = -1
  /** Bytes of all segments. */
  size = 0
  snapshots: number[]
  isClosed = false
  /** The log was changed since it was opened, so `close` has to sync it. */
  isTouched = false
  /** Counts truncations. After one, earlier findings about the records may be outdated. */
  cuts = 0
  /** `partition.metadata` is on the device. */
  isMetadataDurable = true
  /** When the oldest unsynced record was appended, ms since 1970; Infinity if all are synced. */
  unflushedSinceMs = Infinity
  /** Counts changes of file names in the folder, and those that are on the device. */
  #nameChanges = 0
  #nameChangesSynced = 0
  /** The number that the directory gave to the last change of the folder's name. */
  #folderChange = 0
  /** The recovery point in the checkpoint file. It must be lowered before the log is truncated below it. */
  checkpointedRecoveryPoint: number
  /** Snapshot files that are not synced yet. */
  unsyncedSnapshots: number[] = []
  /** Those that the running sync has taken from that list. */
  syncingSnapshots: readonly number[] = []
  /** The snapshots that this process has written or read. A crash may have damaged the others. */
  readonly intactSnapshots = new Set<number>()
  #isClean: boolean
  #epochs: EpochHistory | null = null
  #areEpochsDurable = true
  /** Counts the calls of `storeEpochs`, so that an earlier `syncEpochs` cannot bring older epochs back. */
  #epochStores = 0
  /** The log is tiered, or was earlier in this process. */
  #wasTiered: boolean
  #producers: ProducerState | null = null
  #scanning: Promise<void> | null = null

  constructor(options: LogStateOptions) {
    this.environment = options.environment
    this.place = options.place
    this.topic = options.topic
    this.partition = options.partition
    this.topicId = options.topicId
    this.config = options.config
    this.segments = options.segments
    this.logStartOffset = options.logStartOffset
    this.logEndOffset = options.logEndOffset
    this.recoveryPoint = options.recoveryPoint
    this.checkpointedRecoveryPoint = options.recoveryPoint
    this.snapshots = options.snapshots
    this.#isClean = options.isClean
    this.#wasTiered = this.isTiered
    for (const segment of options.segments) this.size += segment.size
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1]!
  }

  get isTiered(): boolean {
    return this.config.tiering != null
  }

  /** The first offset that can be read from the segments. */
  get localStartOffset(): number {
    return Math.max(this.logStartOffset, this.segments[0]!.baseOffset)
  }

  /** Whether some records of the log exist only in the object store. */
  get hasRemotePart(): boolean {
    return this.isTiered && this.logStartOffset < this.segments[0]!.baseOffset
  }

  setConfig(config: LogConfig): void {
    this.config = config
    this.#wasTiered ||= this.isTiered
  }

  /** Whether files were created, renamed or removed since the folder was last synced. */
  get areNamesDirty(): boolean {
    return this.#nameChanges !== this.#nameChangesSynced
  }

  /** Call this after a file of the folder was created, renamed or removed. */
  namesChanged(): void {
    this.#nameChanges++
  }

  /** Call this after the folder itself was created or renamed. */
  folderChanged(): void {
    this.#folderChange = this.environment.namesChanged()
  }

  /** Whether the creation or the last rename of this log's folder is not synced yet. */
  get isFolderDirty(): boolean {
    return !this.environment.areNamesSynced(this.#folderChange)
  }

  syncFolder(): Promise<void> {
    return this.environment.syncNames(this.#folderChange)
  }

  /** Syncs the file names. */
  async syncNames(): Promise<void> {
    const changes = this.#nameChanges
    await this.inFolder(path => this.environment.disk.syncDirectoryAsync(path))
    this.#nameChangesSynced = Math.max(changes, this.#nameChangesSynced)
  }

  /**
   * Whether the log needs a line in the checkpoint of log start offsets. It does if it starts within its first segment,
   * or if deleted segments could return after a crash. A log that is or was tiered always needs the line, because a
   * tiered log without one is loaded with the start offset 0.
   */
  get hasOwnStart(): boolean {
    const { logStartOffset, segments, areNamesDirty } = this
    return this.#wasTiered || logStartOffset > segments[0]!.baseOffset || (logStartOffset > 0 && areNamesDirty)
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  /** Whether the folder is named `topic-partition`. Only such logs have lines in the checkpoint files. */
  get hasPlainName(): boolean {
    return this.place.path === `${this.environment.path}/${this.name}`
  }

  /** The offset up to which the log is compacted. Below it, gaps between batches are normal. */
  get cleanedOffset(): number {
    return this.hasPlainName ? (this.environment.cleanerOffsets.offsets.get(this.name) ?? 0) : 0
  }

  /** Counts a truncation to `offset`, and lowers the cleaner's checkpoint to that offset. */
  noteTruncation(offset: number): void {
    this.cuts++
    if (this.hasPlainName) this.environment.cleanerOffsets.lower(this.name, offset)
  }

  pathOf(name: string): string {
    return `${this.place.path}/${name}`
  }

  /** Returns the index of the last segment whose base offset is at most `offset`; -1 if there is none. */
  segmentIndexOf(offset: number): number {
    let low = 0
    let high = this.segments.length
    if (high > 0 && this.segments[high - 1]!.baseOffset <= offset) return high - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.segments[middle]!.baseOffset <= offset) low = middle + 1
      else high = middle
    }
    return low - 1
  }

  get epochs(): EpochHistory {
    return (this.#epochs ??= this.environment.guarded(`reading ${this.place.path}`, () => this.#loadEpochs()))
  }

  /** All epochs of the checkpoint file, including those beyond the log end offset, which is not known yet. */
  epochsInCheckpoint(): readonly EpochEntry[] {
    this.#epochs ??= this.environment.guarded(`reading ${this.place.path}`, () => this.#loadEpochs(Infinity))
    return this.#epochs.entries()
  }

  #loadEpochs(endOffset = this.logEndOffset): EpochHistory {
    const path = this.pathOf(epochCheckpointName)
    let history: EpochHistory
    try {
      history = new EpochHistory(readEpochCheckpoint(this.environment.disk, path))
      // A log with remote records always has synced epochs, so an empty history means that the file was lost.
      if (history.count === 0 && this.hasRemotePart) throw new Error(`${path} is missing or has no epochs`)
      history.truncateEnd(endOffset)
      history.truncateStart(this.logStartOffset)
    } catch (error) {
      if ((error as { code?: unknown }).code !== undefined) throw error
      if (this.environment.io.mustNotWait) {
        throw new ColdRead(path, () => this.scanOnce(() => this.#restoreEpochsOffLoop(path, (error as Error).message)))
      }
      history = this.#epochsFromBatches()
      this.environment.onRestored(path, (error as Error).message)
    }
    return history
  }

  get areEpochsLoaded(): boolean {
    return this.#epochs !== null
  }

  /** Rebuilds the epochs from the local batches. `PartitionLog.prependEpochs` adds the remote epochs later. */
  #epochsFromBatches(): EpochHistory {
    const history = new EpochHistory()
    const cursor = new HeaderCursor(Buffer.allocUnsafeSlow(REPLAY_BYTES))
    for (const segment of this.segments) {
      cursor.start(segment.file, 0, segment.size)
      while (cursor.next()) this.#addEpoch(history, cursor)
    }
    return history
  }

  /** Rebuilds the epochs off the event loop. Has no effect if the log is truncated or closed during the scan. */
  async #restoreEpochsOffLoop(path: string, why: string): Promise<void> {
    const history = new EpochHistory()
    const { cuts } = this
    const isOver = (): boolean => this.isClosed || this.#epochs !== null || this.cuts !== cuts
    const visit = (batch: ScannedBatch): boolean => {
      this.#addEpoch(history, batch)
      return true
    }
    for (const segment of [...this.segments]) if ((await scanHeaders(segment, 0, visit, isOver)) === -1) return
    if (isOver()) return
    history.truncateStart(this.logStartOffset)
    this.#epochs = history
    this.environment.onRestored(path, why)
  }

  #addEpoch(history: EpochHistory, { buffer, at }: ScannedBatch): void {
    const epoch = leaderEpochAt(buffer, at)
    if (epoch > history.latestEpoch) history.assign(epoch, Math.max(this.logStartOffset, baseOffsetAt(buffer, at)))
  }

  /** Runs `scan`, unless a scan is running already. Then it only waits for that scan, and the caller must retry. */
  scanOnce(scan: () => Promise<void>): Promise<void> {
    return (this.#scanning ??= scan().finally(() => {
      this.#scanning = null
    }))
  }

  /** Writes the epochs. Only a tiered log syncs them, because it cannot rebuild them from its local batches. */
  writeEpochs(): void {
    if (this.isTiered) {
      this.storeEpochs()
      return
    }
    const content = formatEpochCheckpoint(this.epochs.epochs, this.epochs.startOffsets)
    this.environment.disk.writeFile(this.pathOf(epochCheckpointName), content)
    this.#areEpochsDurable = false
  }

  /** Writes the epochs, and syncs them before any later change of the folder. */
  storeEpochs(): void {
    const { epochs } = this
    const content = formatEpochCheckpoint(epochs.epochs, epochs.startOffsets)
    this.#epochStores++
    this.environment.disk.replaceFile(this.pathOf(epochCheckpointName), content)
    epochs.markStored(epochs.entries())
    this.#areEpochsDurable = true
  }

  get areEpochsDurable(): boolean {
    return this.#epochs === null || (!this.#epochs.isDirty && this.#areEpochsDurable)
  }

  /** Writes and syncs the epochs off the event loop, unless they are durable already. */
  async syncEpochs(): Promise<void> {
    const history = this.#epochs
    if (history === null || this.areEpochsDurable) return
    const entries = history.entries()
    const content = formatEpochCheckpoint(history.epochs, history.startOffsets)
    const { disk, io } = this.environment
    const stores = this.#epochStores
    const isStale = (): boolean => this.#epochStores !== stores
    await this.inFolder(path => disk.replaceFileAsync(`${path}/${epochCheckpointName}`, content, isStale))
    if (isStale()) return io.whenWritten(this.place.path)
    history.markStored(entries)
    this.#areEpochsDurable = true
  }

  /**
   * Runs an operation on the folder, and repeats it if the folder was renamed in the meantime. Throws LogError if the
   * log is closed: a new file in the folder of a deleted log would make the removal of that folder fail.
   */
  async inFolder(run: (path: string) => Promise<void>): Promise<void> {
    if (this.isClosed) throw this.closedError()
    const path = this.place.path
    try {
      await run(path)
    } catch (error) {
      if (this.place.path === path) throw error
      await this.inFolder(run)
    }
  }

  closedError(): LogError {
    return new LogError('UNKNOWN_TOPIC_OR_PARTITION', `The log of ${this.name} was closed`)
  }

  /** The state of all producers at the log end offset. */
  get producers(): ProducerState {
    if (this.#producers !== null) return this.#producers
    const load = () => this.loadProducers(this.logEndOffset)
    return (this.#producers = this.environment.guarded(`reading ${this.place.path}`, load))
  }

  get areProducersLoaded(): boolean {
    return this.#producers !== null
  }

  set producers(state: ProducerState) {
    this.#producers = state
  }

  /** Discards the producer state in memory. It is loaded again when needed. */
  forgetProducers(): void {
    this.#producers = null
    this.#isClean = false
  }

  /** Marks the log's names and small files as unsynced, because the process that wrote them was killed. */
  markUnsynced(): void {
    this.namesChanged()
    this.folderChanged()
    this.isMetadataDurable = this.topicId === null
    this.unsyncedSnapshots = [...this.snapshots]
    this.#areEpochsDurable = false
  }

  /** The state of the producers at `endOffset`. */
  loadProducers(endOffset: number): ProducerState {
    return loadProducerState(this, endOffset, this.#isClean)
  }

  /**
   * Whether the earlier segments are dispensable after a power failure: this segment's start and snapshot are synced.
   */
  isDurableFrom({ baseOffset }: Segment): boolean {
    if (baseOffset > this.recoveryPoint || !this.intactSnapshots.has(baseOffset)) return false
    return !this.unsyncedSnapshots.includes(baseOffset) && !this.syncingSnapshots.includes(baseOffset)
  }

  snapshotPath(offset: number): string {
    return this.pathOf(offsetName(offset) + snapshotSuffix)
  }

  /** Writes the current producer state as the snapshot of `offset`, unless that exists. Does not sync it. */
  takeSnapshot(offset: number): void {
    const last = this.snapshots[this.snapshots.length - 1] ?? this.logStartOffset
    if (offset <= last) return
    this.addSnapshot(offset, encodeSnapshot(this.producers))
  }

  /** Writes or replaces the snapshot of `offset`. Does not sync it. */
  addSnapshot(offset: number, content: Buffer): void {
    this.environment.disk.writeFile(this.snapshotPath(offset), content)
    const before = this.snapshots.findLastIndex(other => other <= offset)
    if (this.snapshots[before] !== offset) this.snapshots.splice(before + 1, 0, offset)
    this.unsyncedSnapshots.push(offset)
    this.intactSnapshots.add(offset)
    this.namesChanged()
  }

  /** Removes the snapshots for which `isObsolete` returns true. Returns whether there were any. */
  removeSnapshots(isObsolete: (offset: number) => boolean): boolean {
    return this.#dropSnapshots(isObsolete, path => this.environment.disk.remove(path))
  }

  /**
   * Like `removeSnapshots`, but renames the files now and removes them after `file.delete.delay.ms`: removing a file
   * may take milliseconds, during which no records are written.
   */
  discardSnapshots(isObsolete: (offset: number) => boolean, nowMs: number): boolean {
    const { disk, removals } = this.environment
    return this.#dropSnapshots(isObsolete, path => {
      // The file may have been removed by hand.
      if (!disk.exists(path)) return
      disk.rename(path, path + deletedSuffix)
      removals.add(path + deletedSuffix, nowMs + this.config.fileDeleteDelayMs, false)
    })
  }

  #dropSnapshots(isObsolete: (offset: number) => boolean, drop: (path: string) => void): boolean {
    const obsolete = this.snapshots.filter(isObsolete)
    if (obsolete.length === 0) return false
    for (const offset of obsolete) {
      this.intactSnapshots.delete(offset)
      drop(this.snapshotPath(offset))
    }
    this.snapshots = this.snapshots.filter(offset => !isObsolete(offset))
    this.unsyncedSnapshots = this.unsyncedSnapshots.filter(offset => !isObsolete(offset))
    this.namesChanged()
    return true
  }
}
