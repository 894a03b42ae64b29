import { formatPartitionMetadata, type Offsets, readPartitionMetadata } from '../checkpoints/checkpoint.js'
import type { Lineage } from '../checkpoints/lineage.js'
import { runToEnd } from '../control-flow.js'
import { type BufferSource, type DirectoryIo, type IoMode, inlineIo, type StartTimer } from '../directory-io.js'
import { type DirectoryEntry, type Disk, hasCode, type Lock } from '../disk.js'
import { makeDurableDirectory } from '../durable-directory.js'
import { kindOf, remedyFor } from '../file-errors.js'
import {
  type FolderMark,
  folderName,
  markedFolderName,
  metadataTopic,
  NAME_BYTES_MAX,
  offsetOfName,
  parseFolderName,
  partitionMetadataName,
} from '../file-names.js'
import type { JournalOptions } from '../journal/journal.js'
import { type Replay, replayJournal } from '../journal/replay.js'
import { setAllAside } from '../log/dropped-records.js'
import { PartitionLog } from '../log/log.js'
import type { LogConfig } from '../log/log-config.js'
import { LogEnvironment, type TimedFlush } from '../log/log-environment.js'
import { LogState } from '../log/log-state.js'
import type { CreateLogOptions, RecoveryReport } from '../log/log-types.js'
import { type LoadLogOptions, loadLog, newSegment } from '../log/recovery/log-loader.js'
import type { ResumePoint } from '../log/recovery/resume-point.js'
import { LogError } from '../log-error.js'
import { type MetaProperties, readMetaProperties, writeMetaProperties } from '../meta-properties.js'
import { ProducerLimit } from '../producers/producer-limit.js'
import { QueuedIo } from '../queue/queued-io.js'
import type { Removals } from '../removals.js'
import { type SetAsideCause, setAsideName } from '../set-aside/entry.js'
import type { SetAsideStore } from '../set-aside/store.js'
import { listContent } from '../system-entries.js'
import { type CleanShutdown, readCleanShutdown, removeCleanShutdown, writeCleanShutdown } from './clean-shutdown.js'
import { type CheckpointedOffsets, DirectoryCheckpoints } from './directory-checkpoints.js'
import { FailureMarker } from './failure-marker.js'
import { finishReplay } from './finish-replay.js'
import { RESUME_STEP_BYTES, ResumeCheckpoint } from './resume-checkpoint.js'

export interface LogDirectoryOptions {
  readonly disk: Disk
  /** One of `log.dirs`. It is created if it does not exist. */
  readonly path: string
  /** Called once, when an I/O error takes the directory offline. */
  readonly onFailure?: (directory: LogDirectory, error: Error) => void
  /** Called when a lost or damaged file is rebuilt from the log's records. `why` says what was wrong with the file. */
  readonly onRestored?: (path: string, why: string) => void
  /** A log saves its state for crash recovery (a ResumePoint) whenever it has grown by this much. Default: 1 MiB. */
  readonly resumeStepBytes?: number | undefined
  readonly journal?: JournalOptions
  /** Default: a limit of this directory's own, to which all producers are idle. */
  readonly producerLimit?: ProducerLimit
  /** The I/O mode and its clocks (ms). If this is omitted, or the disk has no `threads`, all I/O is inline. */
  readonly io?: {
    readonly mode: IoMode
    readonly now: () => number
    readonly wallTime: () => number
    readonly after: StartTimer
    readonly buffers?: BufferSource
    readonly queueBytesMax?: number
  }
}

export interface LoadReport {
  readonly logs: number
  /** Reports of logs that needed recovery. */
  readonly recoveries: readonly RecoveryReport[]
  /** Folders that are not logs, such as `-stray` folders. They are not modified. */
  readonly ignored: readonly string[]
  /** Messages about further repairs, such as an ignored checkpoint file. */
  readonly notes: readonly string[]
}

export const lockName = '.lock'
/** Kafka keeps the indexes of tiered storage in this folder. */
const remoteIndexCacheName = 'remote-log-index-cache'
const PRODUCERS_MAX = 200_000
/** How many logs are closed at the same time. */
const CLOSING_MAX = 16
const SHARED_CLOSING_MAX = 1000
/**
 * If at least this many logs are unsynced at shutdown, we sync the whole file system instead of each log. With fewer
 * logs, separate syncs are faster, because a sync of the file system also waits for other programs' writes.
 */
const SHARED_SYNC_LOGS_MIN = 500

/** Locks the directory and reads its metadata. On failure, throws a LogError that says how to fix the problem. */
export function openLogDirectory(options: LogDirectoryOptions): LogDirectory {
  const { disk, path } = options
  let lock: Lock | null
  try {
    if (!disk.exists(path)) makeDurableDirectory(disk, path)
    lock = disk.lock(`${path}/${lockName}`)
  } catch (error) {
    const remedy = ['denied', 'failed', 'other'].includes(kindOf(error)) ? 'Check its permissions' : remedyFor(error)
    const text = `${path} is not writable (${(error as Error).message}). ${remedy}, or change log.dirs.`
    throw new LogError('KAFKA_STORAGE_ERROR', text, { cause: error })
  }
  if (lock === null) {
    const text = `${path}/${lockName} is locked: another broker, Ottla or Kafka, is using the directory.`
    throw new LogError('KAFKA_STORAGE_ERROR', `${text} Stop it, or change log.dirs.`)
  }
  try {
    return new LogDirectory(options, lock)
  } catch (error) {
    lock.release()
    throw error
  }
}

/** A directory that could not be opened. It is offline from the start, has no id, and never touches its files. */
export function offlineLogDirectory(options: Pick<LogDirectoryOptions, 'disk' | 'path'>, failure: Error): LogDirectory {
  return new LogDirectory({ disk: options.disk, path: options.path }, { release: () => {} }, failure)
}

/** Whether the file system of an open log directory ignores the case of names, as is usual on Windows and macOS. */
export function ignoresCase(disk: Disk, path: string): boolean {
  return disk.exists(`${path}/${lockName.toUpperCase()}`)
}

/** Finds the length of the longest name that a file system allows. It is only 143 bytes on eCryptfs, for example. */
function findNameBytesMax(disk: Disk, path: string): number {
  for (let bytes = NAME_BYTES_MAX; bytes > 0; bytes--) {
    try {
      disk.fileSize(`${path}/${'x'.repeat(bytes)}`)
    } catch (error) {
      if (hasCode(error, 'ENAMETOOLONG')) continue
    }
    return bytes
  }
  return NAME_BYTES_MAX
}

/**
 * One of `log.dirs` with its logs and checkpoint files. Created by `openLogDirectory`; `load` then opens the logs. An
 * I/O error takes the whole directory offline, with the exceptions in file-errors.ts.
 */
export class LogDirectory {
  /** The path as it is written in `log.dirs`. */
  readonly path: string
  /** The path that admin tools show. */
  readonly absolutePath: string
  readonly io: DirectoryIo
  readonly #environment: LogEnvironment
  readonly #disk: Disk
  /** The underlying disk, which bypasses the write queue. */
  readonly #system: Disk
  readonly #lock: Lock
  readonly #ignoresCase: boolean
  readonly #nameBytesMax: number
  readonly #logs = new Map<string, PartitionLog>()
  readonly #futures = new Map<string, PartitionLog>()
  readonly #checkpoints: DirectoryCheckpoints
  readonly #resumeCheckpoint: ResumeCheckpoint
  readonly #resumeStepBytes: number
  #metadataLog: PartitionLog | null = null
  #metaProperties: MetaProperties | null
  #uniqueNames = 0
  /** Whether all logs have been loaded. Only then may `close` write the clean-shutdown marker. */
  #isLoaded = false
  readonly #cleanShutdown: CleanShutdown | null
  /** The replay of the previous process's journal, until `load` has finished it; undefined before the replay. */
  #replay: Replay | null | undefined
  #hasDurableWrites = false
  #wasReplayed = false
  readonly #failureMarker: FailureMarker

  constructor(options: LogDirectoryOptions, lock: Lock, failure: Error | null = null) {
    this.path = options.path
    this.absolutePath = options.disk.absolute(options.path)
    this.#metaProperties = failure === null ? readMetaProperties(options.disk, options.path) : null
    this.#cleanShutdown = failure === null ? readCleanShutdown(options.disk, options.path) : null
    this.#lock = lock
    this.#ignoresCase = failure === null && ignoresCase(options.disk, options.path)
    this.#nameBytesMax = failure === null ? findNameBytesMax(options.disk, options.path) : NAME_BYTES_MAX
    this.io = this.#openIo(options)
    this.#disk = this.io.disk
    this.#system = options.disk
    this.#checkpoints = new DirectoryCheckpoints(this.#disk, options.path)
    this.#environment = new LogEnvironment({
      io: this.io,
      system: options.disk,
      journal: options.journal ?? {},
      producerLimit: options.producerLimit ?? new ProducerLimit({ countMax: PRODUCERS_MAX }),
      failure,
      path: options.path,
      onFailure: error => {
        this.#failureMarker.write()
        options.onFailure?.(this, error)
      },
      onRestored: (path, why) => options.onRestored?.(path, why),
      checkpointRecoveryPoints: () => this.#checkpoints.writeRecoveryPoints(this.#logs),
      checkpointLogStarts: () => this.#checkpoints.writeLogStarts(this.#logs),
      logStarts: this.#checkpoints.logStarts,
      cleanerOffsets: this.#checkpoints.cleanerOffsets,
    })
    this.#failureMarker = new FailureMarker(options.disk, this.#environment)
    this.#resumeCheckpoint = new ResumeCheckpoint(this.#environment)
    this.#resumeStepBytes = options.resumeStepBytes ?? RESUME_STEP_BYTES
  }

  #openIo({ disk, path, io }: LogDirectoryOptions): DirectoryIo {
    if (io === undefined || io.mode === 'inline') return inlineIo(disk)
    const threads = disk.threads?.() ?? null
    if (threads === null) return inlineIo(disk)
    return new QueuedIo({
      ...io,
      mode: io.mode,
      system: disk,
      threads,
      path,
      metadataFolder: folderName(metadataTopic, 0),
      ignoresCase: this.#ignoresCase,
      onFailure: error => {
        // Any error other than a disk error is a bug. Rethrow it, which ends the process.
        const failure = this.#environment.fail('a write', error)
        if (!(failure instanceof LogError)) throw failure
      },
    })
  }

  get metaProperties(): MetaProperties | null {
    return this.#metaProperties
  }

  /** The error that took the directory offline; null while it is online. */
  get offline(): Error | null {
    return this.#environment.failure
  }

  /** Whether the directory is closed. Its logs must not be used afterwards. */
  get isClosed(): boolean {
    return this.#environment.isClosed
  }

  /** Whether the previous process shut down cleanly. */
  get wasCleanShutdown(): boolean {
    return this.#cleanShutdown !== null
  }

  /** The broker epoch of the previous process if it shut down cleanly; otherwise -1. */
  get lastBrokerEpoch(): number {
    return this.#cleanShutdown?.brokerEpoch ?? -1
  }

  /** Whether the files have all records that earlier processes made durable. It is false before `replayJournal`. */
  get hasDurableWrites(): boolean {
    return this.#hasDurableWrites
  }

  /** Whether `replayJournal` has written records back. */
  get wasReplayed(): boolean {
    return this.#wasReplayed
  }

  /**
   * Writes the records of the previous process's journal back into their segments.
   * This blocks the event loop. Call it once the directory is known to be this node's, or else `load` will.
   */
  replayJournal(): void {
    // We remove the journal before we write the clean-shutdown marker. If both exist, another broker has run since.
    const replay = () => replayJournal(this.#system, this.path, this.wasCleanShutdown)
    const result = this.#guarded('writing the records of the file `journal` back into their logs', replay)
    this.#replay = result
    this.#hasDurableWrites = result === null || (!result.isDamaged && result.unplaced.length === 0)
    this.#wasReplayed = result !== null && result.written.length > 0

    // On a full disk, the rest of the start needs the journal's space. A journal that shows a loss must stay until the
    // controller has learned of that loss.
    if (result === null || !this.#hasDurableWrites || !this.#environment.journal.space.isShort) return
    const { path, setAside } = this
    this.#guarded('syncing the replayed records', () => finishReplay(inlineIo(this.#system), path, setAside, result, 0))
    this.#replay = null
  }

  /** Writes and syncs `meta.properties`. This blocks the event loop, so call it only during startup. */
  writeMetaProperties(properties: MetaProperties): void {
    this.#guarded('writing meta.properties', () => writeMetaProperties(this.#system, this.path, properties))
    this.#metaProperties = { ...properties, version: 1 }
  }

  /**
   * Opens all logs except `__cluster_metadata`, and returns a report. Yields after each log, and after every few MiB of
   * recovery, so that other work can run. A disk error takes the directory offline. If `lineage` is given, each log
   * keeps a list of its segments, so that lost or damaged files can be detected.
   */
  *load(
    configOf: (topic: string) => LogConfig,
    nowMs: number,
    lineage: Lineage | null = null,
  ): Generator<void, LoadReport, void> {
    this.#environment.lineage = lineage
    const recoveries: RecoveryReport[] = []
    const ignored: string[] = []
    const notes: string[] = []
    const retired = new Set<string>()

    try {
      if (this.#replay === undefined) this.replayJournal()
      if (this.#replay) notes.push(...finishReplay(this.io, this.path, this.setAside, this.#replay, nowMs))
      this.#replay = null
      removeCleanShutdown(this.#disk, this.path)
      this.#checkpoints.load(notes, lineage)
      const resumePoints = this.#resumeCheckpoint.load(this.wasCleanShutdown)

      for (const { name, isDirectory } of listContent(this.#disk, this.path)) {
        if (!isDirectory || name === remoteIndexCacheName || name === setAsideName) continue
        const folder = parseFolderName(name)
        // A clean shutdown leaves no lines of deleted logs in the checkpoint files.
        if ((folder?.state === 'delete' || folder?.state === 'stray') && !this.wasCleanShutdown)
          retired.add(folderName(folder.topic, folder.partition))
        if (folder?.state === 'delete') this.#removeFolder(`${this.path}/${name}`, folder, nowMs)
        else if (folder === null || folder.state === 'stray') ignored.push(name)
        else if (folder.topic !== metadataTopic || folder.state !== null) {
          const options = { ...folder, name, config: configOf(folder.topic), nowMs, isClean: this.wasCleanShutdown }
          const recovery = yield* this.#loadOne(options, resumePoints.get(name))
          if (recovery !== null) recoveries.push(recovery)
        }
      }

      if (!this.wasCleanShutdown) notes.push(...this.#checkpoints.describeLostEnds(this.#logs))
      this.#checkpoints.findLostLogs(this.#logs, retired)
      this.#checkpoints.findStaleNames(this.#logs)
      this.#resumeCheckpoint.dropUnkept(resumePoints.size)
      this.#failureMarker.remove()
      this.#isLoaded = true
    } catch (error) {
      throw this.#environment.fail(`loading ${this.path}`, error)
    }

    return { logs: this.#logs.size + this.#futures.size, recoveries, ignored, notes }
  }

  get(topic: string, partition: number): PartitionLog | undefined {
    return this.#logs.get(folderName(topic, partition))
  }

  /** Returns the partition's future replica, the target of a move from another log directory. */
  getFuture(topic: string, partition: number): PartitionLog | undefined {
    return this.#futures.get(folderName(topic, partition))
  }

  /** All logs except future replicas and `__cluster_metadata`. */
  logs(): IterableIterator<PartitionLog> {
    return this.#logs.values()
  }

  futureLogs(): IterableIterator<PartitionLog> {
    return this.#futures.values()
  }

  /**
   * Creates a partition's log, or returns the existing log. Throws INCONSISTENT_TOPIC_ID if the existing log has
   * another topic id. Throws KAFKA_STORAGE_ERROR if the folder belongs to a topic whose name differs only in case.
   */
  create(options: CreateLogOptions): PartitionLog {
    const { topic, partition, topicId, isFuture = false } = options
    const logs = isFuture ? this.#futures : this.#logs
    const plain = folderName(topic, partition)
    const known = logs.get(plain)
    if (known !== undefined) return this.#named(known, topicId)
    this.#expectOwnFolder(plain)
    const name = isFuture ? this.#freeName(topic, partition, 'future', options.nowMs) : plain
    if (name.length > this.#nameBytesMax) {
      const text = `${this.path} cannot store ${name}, because its file system allows only ${this.#nameBytesMax} bytes in a name`
      throw new LogError('KAFKA_STORAGE_ERROR', `${text}. Use a shorter topic name.`)
    }
    const lost = this.#checkpoints.takeLostLog(name)
    const log = this.#guarded(`creating ${name}`, () => {
      if (lost !== undefined && options.keepsLostOffsets === true) return this.#replaceLost(name, options, lost)
      this.#forgetDeleted(name)
      if (this.#disk.exists(`${this.path}/${name}`)) return this.#reopen(name, options)
      return this.#make(`${this.path}/${name}`, options)
    })
    logs.set(plain, this.#named(log, topicId))
    return log
  }

  /**
   * Opens or creates the `__cluster_metadata` log and checks every batch, as Kafka does. If it finds corruption that a
   * crash cannot explain, it throws LogError. Truncating would lose metadata and turn valid partitions into strays.
   */
  openMetadataLog(options: CreateLogOptions): { readonly log: PartitionLog; readonly recovery: RecoveryReport | null } {
    const name = folderName(options.topic, options.partition)
    const path = `${this.path}/${name}`
    const opened = this.#guarded(`opening ${path}`, () => {
      if (!this.#disk.exists(path)) return { log: this.#make(path, options), recovery: null }
      const steps = loadLog({
        ...options,
        environment: this.#environment,
        path,
        topicId: readPartitionMetadata(this.#disk, `${path}/${partitionMetadataName}`) ?? options.topicId,
        isClean: false,
        logStartOffset: 0,
        recoveryPoint: 0,
        isWhole: this.wasCleanShutdown,
      })
      const { state, recovery } = runToEnd(steps)
      return { log: new PartitionLog(state), recovery }
    })
    this.#metadataLog = opened.log
    // A directory that has only this log is never loaded.
    const isOfMetadata = (entry: DirectoryEntry) => !entry.isDirectory || entry.name.startsWith(metadataTopic)
    if (this.#environment.hadFailure && listContent(this.#disk, this.path).every(isOfMetadata))
      this.#failureMarker.remove()
    return opened
  }

  /**
   * Renames the folder to `-delete` and removes it after `file.delete.delay.ms`. A new log can use the name at once.
   * With a `cause`, the records are set aside first.
   */
  deleteLog(log: PartitionLog, nowMs: number, cause: SetAsideCause | null = null): void {
    if (cause !== null) this.#guarded(`setting ${log.directoryPath} aside`, () => setAllAside(log.state, cause))
    const to = this.#retire(log, 'delete', nowMs)
    const appendedBytes = log.state.segments.reduce((sum, segment) => sum + segment.appendedBytes, 0)
    this.#removeFolder(to, log, nowMs + log.config.fileDeleteDelayMs, appendedBytes)
  }

  #removeFolder(path: string, of: Pick<PartitionLog, 'topic' | 'partition'>, dueMs: number, appendedBytes = 0): void {
    const name = folderName(of.topic, of.partition)
    const drop = () => this.io.holdUpOnly(path, () => this.#checkpoints.dropHighWatermark(name))
    this.removals.add(path, dueMs, true, appendedBytes, () => {
      if (!this.isClosed) this.#guarded('writing high watermarks', drop)
    })
  }

  /** Renames a log's folder to `-stray` and unloads the log. Used for logs missing from the cluster metadata. */
  markStray(log: PartitionLog, nowMs: number): void {
    this.#retire(log, 'stray', nowMs)
    this.setAside.onAdded?.(null)
  }

  /** Makes a future replica the current log of its partition. Deletes any previous log in this directory. */
  promoteFuture(log: PartitionLog, nowMs: number): void {
    const name = folderName(log.topic, log.partition)
    this.#expectOwnFolder(name)
    const old = this.#logs.get(name)
    if (old !== undefined) this.deleteLog(old, nowMs)
    this.#guarded(`renaming ${log.directoryPath}`, () => {
      this.#forgetDeleted(name)
      this.#storeStartOfFuture(log, name)
      this.#rename(log, name)
    })
    this.#futures.delete(name)
    this.#logs.set(name, log)
  }

  /**
   * Stores the log start offset of a future replica under the name that it is about to get. From the rename on, a
   * restart uses this log, and the checkpoint of the old directory no longer keeps its deleted records away.
   */
  #storeStartOfFuture(log: PartitionLog, name: string): void {
    if (!log.hasOwnStart) return
    // Record that the deletion was on purpose, or retention would set the deleted segments aside after a crash.
    log.storeIntegrity()
    const logs = new Map(this.#logs).set(name, log)
    this.io.holdUpOnly(log.directoryPath, () => this.#checkpoints.writeLogStarts(logs))
  }

  /** Syncs the log directory itself, so that the log's folder keeps its new name after a crash. Throws LogError. */
  syncNameOf({ directoryPath }: PartitionLog): void {
    const sync = () => this.io.holdUpOnly(directoryPath, () => this.#disk.syncDirectory(this.path))
    this.#guarded(`syncing ${this.path}`, sync)
  }

  /** Bytes appended to all logs since the directory was opened. */
  get bytesAppended(): number {
    return this.#environment.bytesAppended
  }

  /** Files and folders that wait for their removal. */
  get removals(): Removals {
    return this.#environment.removals
  }

  /** Sets a callback that is called for each log that must be synced because of `flush.ms`. */
  watchFlushes(onFlushDue: (log: TimedFlush) => void): void {
    this.#environment.onFlushDue = onFlushDue
  }

  /** Writes a small file without syncing it, or removes the file if `content` is null. Throws LogError. */
  writeHint(name: string, content: Buffer | null): void {
    const path = `${this.path}/${name}`
    const write = () => (content === null ? this.#disk.remove(path) : this.#disk.writeFile(path, content))
    if (!this.isClosed) this.#environment.guarded(`writing ${path}`, write)
  }

  /** Sets a callback that is called when a segment is reported as possibly damaged. See `takeSuspects`. */
  watchSuspects(onSuspect: () => void): void {
    this.#environment.onSuspect = onSuspect
  }

  /**
   * Returns the segments that were reported as possibly damaged since the last call. `isExamined` is true if the damage
   * is already confirmed.
   */
  takeSuspects(): { readonly log: PartitionLog; readonly baseOffset: number; readonly isExamined: boolean }[] {
    const suspects = [...this.#environment.suspects]
    this.#environment.suspects.clear()
    return suspects.flatMap(([path, isExamined]) => {
      const [name, folder] = path.split(/[/\\]/).reverse()
      const log = this.#logs.get(folder!)
      return log === undefined ? [] : [{ log, baseOffset: offsetOfName(name!), isExamined }]
    })
  }

  get setAside(): SetAsideStore {
    return this.#environment.setAside
  }

  /** The high watermarks in the checkpoint file, by `topic-partition`. */
  get checkpointedHighWatermarks(): Offsets {
    return this.#checkpoints.highWatermarks.offsets
  }

  /** The first uncompacted offset of each log, keyed by `topic-partition`. */
  get cleanerOffsets(): Offsets {
    return this.#checkpoints.cleanerOffsets.offsets
  }

  /** Checkpoints the recovery points and log start offsets. Later writes in the directory wait until it is done. */
  checkpoint(): void {
    this.#guarded('writing recovery points', () => this.#checkpoints.writeRecoveryPoints(this.#logs))
    this.#guarded('writing log start offsets', () => this.#checkpoints.writeLogStarts(this.#logs))
  }

  /** Has the logs with entries in the journal sync their own files, and removes an idle journal. */
  tidyJournal(): void {
    this.#environment.journal.tidy()
  }

  /** Lets the journal give its space back if the disk has filled up, or take more again. */
  watchSpace(): void {
    this.#environment.journal.space.watch()
  }

  /** Writes the recovery points of all logs. Resolves when the file is durable. */
  checkpointRecoveryPoints(): Promise<void> {
    const write = () => this.#checkpoints.writeRecoveryPointsAsync(this.#logs)
    return this.#environment.guardedAsync('writing recovery points', write)
  }

  /**
   * Saves the current state of each busy log (a ResumePoint). If the process is killed, recovery then checks only the
   * batches that were appended later. Throws LogError.
   */
  *checkpointResumePoints(): Generator<void, void, void> {
    if (this.#isLoaded && this.offline === null) yield* this.#resumeCheckpoint.update(this.#logs, this.#resumeStepBytes)
  }

  /** Writes the log start offsets. Resolves when the file is durable. */
  checkpointLogStartOffsets(): Promise<void> {
    const write = () => this.#checkpoints.writeLogStartsAsync(this.#logs)
    return this.#environment.guardedAsync('writing log start offsets', write)
  }

  /** Makes the present start offset of a log survive a crash, and then raises its `storedStartOffset`. */
  async storeLogStart(log: PartitionLog): Promise<void> {
    const { state, logStartOffset, storedStartOffset, deletedBelow } = log
    const isCut = state.watchCuts()
    // Retention sets whole segments below the start aside, unless it knows that they were deleted on purpose. That is
    // recorded in a file for each log, so we write it only when the deletion has passed the end of a segment.
    const freesSegment = state.segmentIndexOf(deletedBelow) > Math.max(0, state.segmentIndexOf(storedStartOffset))
    const recording = freesSegment && state.integrity.isEnabled ? log.recordIntegrity() : null
    await Promise.all([recording, this.checkpointLogStartOffsets()])
    // A synchronous checkpoint may have overtaken ours, and may still be in the write queue.
    await this.#environment.guardedAsync('writing log start offsets', () => this.io.whenWritten(this.path))
    if (!isCut()) state.storedStartOffset = Math.max(state.storedStartOffset, logStartOffset)
  }

  /** Writes the high watermarks durably. `highWatermarkOf` returns null if a log's value is not known yet. */
  checkpointHighWatermarks(highWatermarkOf: (log: PartitionLog) => number | null): Promise<void> {
    const write = () => this.#checkpoints.writeHighWatermarks(this.#logs, highWatermarkOf)
    return this.#environment.guardedAsync('writing high watermarks', write)
  }

  /** Records the offset up to which a log is compacted. */
  checkpointCleanerOffset(log: PartitionLog, offset: number): void {
    const write = () =>
      this.io.holdUpOnly(log.directoryPath, () => this.#checkpoints.writeCleanerOffset(this.#logs, log, offset))
    this.#guarded('writing cleaner offsets', write)
  }

  /** Like `checkpointCleanerOffset`, but holds up no appends. */
  checkpointCleanerOffsetAsync(log: PartitionLog, offset: number): Promise<void> {
    const write = () => this.#checkpoints.writeCleanerOffsetAsync(this.#logs, log, offset)
    return this.#environment.guardedAsync('writing cleaner offsets', write)
  }

  space(): { totalBytes: number; usableBytes: number } {
    return this.#guarded('reading the free space', () => this.#disk.space(this.path))
  }

  /**
   * Syncs and closes all logs, writes the checkpoint files, writes the clean-shutdown marker, and releases the lock.
   * The marker holds `brokerEpoch` (-1 if unknown). It is omitted if loading did not finish, so that the next startup
   * recovers the remaining logs. `onProgress` is called after each log.
   */
  async close(
    brokerEpoch: number,
    highWatermarkOf: (log: PartitionLog) => number | null,
    onProgress?: CloseProgress,
  ): Promise<void> {
    if (this.isClosed) return
    try {
      if (this.offline !== null) return
      await this.#closeLogs(onProgress)
      await this.#environment.guardedAsync('removing the journal', () => this.#environment.journal.close())
      if (!this.#isLoaded) return
      this.#guarded('removing the resume points', () => this.#resumeCheckpoint.remove())
      this.checkpoint()
      await this.checkpointHighWatermarks(highWatermarkOf)
      await this.#checkpoints.cleanerOffsets.whenWritten()
      this.#guarded('writing the clean-shutdown marker', () => writeCleanShutdown(this.#disk, this.path, brokerEpoch))
      await this.#whenWritten()
    } finally {
      this.abandon()
    }
  }

  /** Releases everything without writing, as a crash would. */
  abandon(): void {
    if (this.isClosed) return
    this.#environment.isClosed = true
    this.#resumeCheckpoint.close()
    for (const log of this.#all()) log.release()
    this.#environment.journal.stop(new LogError('KAFKA_STORAGE_ERROR', `${this.path} is closed`))
    this.#failureMarker.close()
    this.io.abandon()
    this.#lock.release()
  }

  *#all(): Generator<PartitionLog, void, void> {
    yield* this.#logs.values()
    yield* this.#futures.values()
    if (this.#metadataLog !== null) yield this.#metadataLog
  }

  async #closeLogs(onProgress?: CloseProgress): Promise<void> {
    // Stop updating the `resume-checkpoint` file before the logs are closed. An update would drop the entries of closed
    // logs, but recovery still needs those entries if the process is killed during this shutdown.
    this.#resumeCheckpoint.close()
    const unsynced = [...this.#logs.values()].filter(({ state }) => state.isModified || state.folder.areNamesDirty)
    const sharesSyncs = unsynced.length >= SHARED_SYNC_LOGS_MIN && (await this.io.shareSyncs())
    const all = this.#all()
    const total = [...this.#all()].length
    let closed = 0
    const worker = async () => {
      for (const log of all) {
        await log.close()
        onProgress?.(++closed, total)
      }
    }
    await Promise.all(Array.from({ length: sharesSyncs ? SHARED_CLOSING_MAX : CLOSING_MAX }, worker))
    await this.#environment.syncNames()
    await this.#whenWritten()
  }

  #whenWritten(): Promise<void> {
    return this.#environment.guardedAsync(`closing ${this.path}`, () => this.io.whenAllWritten())
  }

  #guarded<T>(action: string, run: () => T): T {
    return this.#environment.guarded(action, run)
  }

  *#loadOne(options: LoadOneOptions, resumePoint?: ResumePoint): Generator<void, RecoveryReport | null, void> {
    const { topic, partition, nowMs, name } = options
    const plain = folderName(topic, partition)
    const path = `${this.path}/${name}`
    const { state, recovery, isResumed } = yield* loadLog({
      ...options,
      environment: this.#environment,
      path,
      topicId: readPartitionMetadata(this.#disk, `${path}/${partitionMetadataName}`),
      resumePoint,
      // The folder name of a future replica has no lines in the checkpoint files.
      ...(options.lost ?? this.#checkpoints.offsetsOf(name)),
      isStartUnsealed: this.#checkpoints.logStarts.isUnsealed,
    })
    const logs = name === plain ? this.#logs : this.#futures
    const log = new PartitionLog(state)
    logs.set(plain, log)
    // If the last segment had already been rolled, the segments after it are lost. Roll again, so that this segment
    // gets no appends and can still be checked against its stored digest (checksum).
    if (state.active.recorded !== null) log.roll(nowMs)
    if (isResumed) this.#resumeCheckpoint.keep(name, log, resumePoint!)
    yield
    return recovery
  }

  /**
   * Throws if the folder name collides with another topic's log or future replica. On a case-insensitive file system,
   * `Orders-0` collides with `orders-0`. The directory stays online.
   */
  #expectOwnFolder(name: string): void {
    if (!this.#ignoresCase) return
    const isTwin = (other: string): boolean => other !== name && other.toLowerCase() === name.toLowerCase()
    const folders = this.#guarded(`listing ${this.path}`, () =>
      this.#disk.exists(`${this.path}/${name}`) ? this.#disk.list(this.path).map(entry => entry.name) : [],
    )
    const twin = [...folders, ...this.#futures.keys()].find(isTwin)
    if (twin === undefined) return
    const text = `${this.path} cannot store ${name} beside ${twin}, because its file system ignores case`
    throw new LogError('KAFKA_STORAGE_ERROR', `${text}. Delete one of the topics, or move it to another broker.`)
  }

  /** Removes the checkpoint entries of a deleted log before its name is used again. */
  #forgetDeleted(name: string): void {
    this.io.holdUpOnly(`${this.path}/${name}`, () => this.#checkpoints.freeName(name, this.#logs))
  }

  /** Opens the log of a folder that exists already. */
  #reopen(name: string, options: CreateLogOptions): PartitionLog {
    runToEnd(this.#loadOne({ ...options, name, isClean: false }))
    return this.#logs.get(name)!
  }

  /**
   * Makes a lost folder again, and loads it as a log that has lost all its files. The checkpoint lines stay until the
   * folder is durable, so that a crash cannot hide the loss.
   */
  #replaceLost(name: string, options: CreateLogOptions, lost: CheckpointedOffsets): PartitionLog {
    const path = `${this.path}/${name}`
    this.#disk.makeDirectory(path)
    const topicId = formatPartitionMetadata(options.topicId)
    this.io.holdUpOnly(path, () => this.#disk.replaceFile(`${path}/${partitionMetadataName}`, topicId))
    this.io.holdUpOnly(path, () => this.#disk.syncDirectory(this.path))
    this.io.holdUpOnly(path, () => this.#checkpoints.cleanerOffsets.removeAll(new Set([name])))
    this.#checkpoints.keepName(name)
    runToEnd(this.#loadOne({ ...options, name, isClean: false, lost }))
    return this.#logs.get(name)!
  }

  /** Checks that the log has this topic id. A log that has no topic id yet is given this id. */
  #named(log: PartitionLog, topicId: string): PartitionLog {
    if (log.topicId === null) this.#guarded('writing a topic id', () => log.state.folder.writeTopicId(topicId))
    if (log.topicId === topicId) return log
    const text = `${log.directoryPath} belongs to topic id ${log.topicId}, not to ${topicId}`
    throw new LogError('INCONSISTENT_TOPIC_ID', text)
  }

  #make(path: string, options: CreateLogOptions): PartitionLog {
    this.#disk.makeDirectory(path)
    const place = { path }
    const { startOffset = 0 } = options
    const state = new LogState({
      ...options,
      environment: this.#environment,
      place,
      segments: [newSegment(this.#environment, place, startOffset, options.nowMs)],
      logStartOffset: startOffset,
      logEndOffset: startOffset,
      recoveryPoint: startOffset,
      snapshots: [],
    })
    state.folder.writeTopicId(options.topicId)
    state.folder.folderChanged()
    return new PartitionLog(state)
  }

  #retire(log: PartitionLog, folderState: FolderMark, nowMs: number): string {
    const name = folderName(log.topic, log.partition)
    const to = this.#freeName(log.topic, log.partition, folderState, nowMs)
    log.retire()
    this.#guarded(`renaming ${log.directoryPath}`, () => this.#rename(log, to))
    if (this.#logs.get(name) === log) {
      this.#logs.delete(name)
      this.#checkpoints.addStaleName(name)
    } else this.#futures.delete(name)
    return `${this.path}/${to}`
  }

  #rename(log: PartitionLog, name: string): void {
    const { place, segments } = log.state
    const from = place.path
    const to = `${this.path}/${name}`
    // Close the files, because they use the old path. They are opened again when needed.
    for (const segment of segments) segment.close()
    this.#disk.rename(from, to)
    place.path = to
    this.removals.follow(from, to)
    log.state.folder.folderChanged()
  }

  #freeName(topic: string, partition: number, folderState: FolderMark, nowMs: number): string {
    for (;;) {
      const time = Math.floor(nowMs).toString(16).padStart(16, '0')
      const unique = time + (this.#uniqueNames++).toString(16).padStart(16, '0')
      const name = markedFolderName(topic, partition, unique, folderState, this.#nameBytesMax)
      if (!this.#disk.exists(`${this.path}/${name}`)) return name
    }
  }
}

export type CloseProgress = (closedLogs: number, totalLogs: number) => void

interface LoadOneOptions extends Pick<LoadLogOptions, 'topic' | 'partition' | 'config' | 'nowMs' | 'isClean'> {
  /** The name of the folder. */
  readonly name: string
  /** The offsets that the log had before its folder was lost. */
  readonly lost?: CheckpointedOffsets
}
