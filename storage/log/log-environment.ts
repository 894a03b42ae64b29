import type { CheckpointFile } from '../checkpoints/checkpoint-file.js'
import type { Lineage } from '../checkpoints/lineage.js'
import { ColdRead, type DirectoryIo } from '../directory-io.js'
import { type Disk, isDiskError, isMissing } from '../disk.js'
import { nameOf, parseFolderName } from '../file-names.js'
import { Journal, type JournalOptions } from '../journal/journal.js'
import { JournalFile } from '../journal/journal-file.js'
import { LogError } from '../log-error.js'
import type { ProducerLimit } from '../producers/producer-limit.js'
import { Limiter } from '../queue/limiter.js'
import { Removals } from '../removals.js'
import { DamageError } from '../segment/damage.js'
import { HeaderCursor } from '../segment/header-cursor.js'
import { IndexPageCache } from '../segment/index-page-cache.js'
import { SetAsideStore } from '../set-aside/store.js'
import { LastWrite } from './reading/last-write.js'

export interface LogEnvironmentOptions {
  readonly io: DirectoryIo
  /** The underlying disk, which bypasses the write queue. */
  readonly system: Disk
  readonly journal: JournalOptions
  readonly producerLimit: ProducerLimit
  /** The log directory. */
  readonly path: string
  /** The error with which the directory starts offline, if it could not be opened. */
  readonly failure?: Error | null
  readonly onFailure: (error: Error) => void
  /** Called after the content of a lost or damaged file was rebuilt from the records. */
  readonly onRestored: (path: string, why: string) => void
  /** Writes and syncs the present recovery points of all logs of the directory. */
  readonly checkpointRecoveryPoints: () => void
  /** Writes and syncs the log start offsets of all logs in the directory. */
  readonly checkpointLogStarts: () => void
  /** The checkpoint of the log start offsets. */
  readonly logStarts: CheckpointFile
  /** The checkpoint of each log's first uncompacted offset. */
  readonly cleanerOffsets: CheckpointFile
}

/** The part of a log that is needed to enforce `flush.ms`. */
export interface TimedFlush {
  readonly nextFlushDueMs: number
  readonly isClosed: boolean
  syncInBackground(): void
}

/** How many index pages of 4 KiB are kept in memory per directory. */
const INDEX_PAGES_MAX = 512
/** The size of the buffer for batch headers. One read covers many small batches, and is still cheap. */
const SCRATCH_BYTES = 8192

/** Matches the files of a partition's segments. The metadata log has its own repair. */
const SEGMENT_FILE = /(?<!__cluster_metadata-0)[/\\]\d{20}\.(log|index|timeindex|txnindex)$/

/** The resources that all logs of one directory share: the disk, buffers, and the failure state. */
export class LogEnvironment {
  readonly io: DirectoryIo
  readonly disk: Disk
  readonly path: string
  readonly pages = new IndexPageCache(INDEX_PAGES_MAX)
  /** A shared buffer for synchronous reads. The next read overwrites it. */
  readonly scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  /** A shared cursor that reads batch headers into `scratch`. Only one caller may use it at a time. */
  readonly cursor = new HeaderCursor(this.scratch)
  readonly lastWrite = new LastWrite()
  /** A record is assumed to stay in the page cache until this many newer bytes have been appended. */
  readonly recentBytesMax: number = 1024 * 1024 * 1024
  readonly checkpointRecoveryPoints: () => void
  readonly checkpointLogStarts: () => void
  readonly logStarts: CheckpointFile
  readonly cleanerOffsets: CheckpointFile
  readonly onRestored: (path: string, why: string) => void
  readonly removals = new Removals(this)
  readonly setAside: SetAsideStore
  readonly journal: Journal
  /** All directories of a node share it. */
  readonly producerLimit: ProducerLimit
  /** Limits background syncs, so that they do not slow down the syncs that clients wait for. */
  readonly backgroundSyncs = new Limiter(() => this.journal.parts.syncsWanted)
  /** Called when a log gets a deadline for its next sync (`flush.ms`), or when that deadline may have changed. */
  onFlushDue: ((log: TimedFlush) => void) | null = null
  /**
   * Tells which `integrity-checkpoint` files are valid (see Lineage); null if the logs keep no such files. It is set
   * before the logs are loaded.
   */
  lineage: Lineage | null = null
  /**
   * The paths of the files that may be damaged. The value is true if the file was already examined.
   * `LogDirectory.takeSuspects` empties this map.
   */
  readonly suspects = new Map<string, boolean>()
  onSuspect: (() => void) | null = null
  /** Whether the logs were whole in an earlier process, and the machine has not restarted since. */
  hasAllWrites = false
  /** Whether an earlier process had a disk error, so that the page cache may have bytes that the device lacks. */
  hadFailure = false
  /** Whether the directory is closed. It then no longer goes offline. */
  isClosed = false
  /** Bytes appended to all logs since the start, to estimate what is in the page cache. */
  bytesAppended = 0
  /** The part of `bytesAppended` that was in files which have since been removed. */
  bytesRemoved = 0
  /** How many partition folders were created or renamed, and how many of these changes are synced. */
  #nameChanges = 0
  #nameChangesSynced = 0
  #failure: Error | null
  readonly #onFailure: (error: Error) => void
  #folderSync: Promise<void> | null = null

  constructor(options: LogEnvironmentOptions) {
    this.io = options.io
    this.disk = options.io.disk
    this.path = options.path
    this.producerLimit = options.producerLimit
    this.setAside = new SetAsideStore(options.io, options.path)
    const file = new JournalFile(options.system, options.io, options.path)
    this.journal = new Journal(file, options.journal, cause => this.fail('writing the journal', cause))
    options.io.isCheckpointLate = () => this.journal.parts.isCheckpointLate
    this.#failure = options.failure ?? null
    this.#onFailure = options.onFailure
    this.onRestored = options.onRestored
    this.checkpointRecoveryPoints = options.checkpointRecoveryPoints
    this.checkpointLogStarts = options.checkpointLogStarts
    this.logStarts = options.logStarts
    this.cleanerOffsets = options.cleanerOffsets
  }

  /** The error that took the directory offline; null while it is online. */
  get failure(): Error | null {
    return this.#failure
  }

  /** Takes the directory offline after a disk error, and returns the error to throw. Returns other errors unchanged. */
  fail(action: string, cause: unknown): Error {
    if (cause instanceof LogError || cause instanceof ColdRead) return cause
    if (cause instanceof DamageError) return this.#damaged(cause)
    if (!isDiskError(cause)) return cause as Error
    // Closing drops the work that is still in the background. Its errors say nothing about the disk.
    if (this.#failure === null && !this.isClosed) {
      const text = `${this.path}: ${action} failed (${(cause as Error).message}); the log directory is offline`
      this.#failure = new Error(text, { cause })
      this.journal.stop(this.offlineError(cause))
      this.#onFailure(this.#failure)
    }
    return this.offlineError(cause)
  }

  /**
   * Like `fail`, for a read. If a segment's file is missing or too short, the segment counts as damaged, and the
   * directory stays online.
   */
  failRead(path: string, cause: unknown): Error {
    // The folder of a deleted log may be removed while a read is under way.
    if (isMissing(cause) && parseFolderName(nameOf(path))?.state === 'delete')
      return new LogError('UNKNOWN_TOPIC_OR_PARTITION', `${path} was deleted`, { cause })
    return this.isDamage(cause) ? this.#damaged(cause as DamageError) : this.fail(`reading ${path}`, cause)
  }

  isDamage(error: unknown): boolean {
    if (error instanceof DamageError) return true
    const { path = '', isShortRead } = error as { path?: string; isShortRead?: boolean }
    return (isMissing(error) || isShortRead === true) && this.isRepaired(path)
  }

  /** Whether the broker can repair this file. `suspect` ignores reports of damage in any other file. */
  isRepaired(path: string): boolean {
    return this.lineage !== null && SEGMENT_FILE.test(path)
  }

  #damaged(cause: DamageError): LogError {
    this.suspect(cause.path)
    return new LogError('CORRUPT_MESSAGE', cause.message, { cause })
  }

  suspect(path: string, isExamined = false): void {
    if (!this.isRepaired(path)) return
    this.suspects.set(path, isExamined && this.suspects.get(path) !== false)
    this.onSuspect?.()
  }

  /** Like `guarded`, for an operation that only reads in the folder `path`. */
  reading<T>(path: string, read: () => T): T {
    if (this.#failure !== null) throw this.offlineError()
    try {
      return read()
    } catch (error) {
      throw this.failRead(path, error)
    }
  }

  /** Like `reading`, for an asynchronous operation. */
  async readingAsync<T>(path: string, read: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.offlineError()
    try {
      return await read()
    } catch (error) {
      throw this.failRead(path, error)
    }
  }

  offlineError(cause: unknown = this.#failure): LogError {
    return new LogError('KAFKA_STORAGE_ERROR', this.#failure?.message ?? 'The log directory is offline', { cause })
  }

  /** Runs an operation, unless the directory is offline. A disk error takes it offline. */
  guarded<T>(action: string, run: () => T): T {
    if (this.#failure !== null) throw this.offlineError()
    try {
      return run()
    } catch (error) {
      throw this.fail(action, error)
    }
  }

  /** Like `guarded`, for an asynchronous operation. */
  async guardedAsync<T>(action: string, run: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.offlineError()
    try {
      return await run()
    } catch (error) {
      throw this.fail(action, error)
    }
  }

  /** Whether folder creations and renames are synced up to `changes`, a number returned by `namesChanged`. */
  areNamesSynced(changes: number): boolean {
    return changes <= this.#nameChangesSynced
  }

  /** Records that a partition folder was created or renamed. Returns the change's sequence number. */
  namesChanged(): number {
    return ++this.#nameChanges
  }

  /** Syncs folder creations and renames up to `changes`, a sequence number returned by `namesChanged`. */
  async syncNames(changes = this.#nameChanges): Promise<void> {
    while (this.#nameChangesSynced < changes) await (this.#folderSync ??= this.#syncFolderOnce())
  }

  async #syncFolderOnce(): Promise<void> {
    const changes = this.#nameChanges
    try {
      await this.disk.syncDirectoryAsync(this.path)
      this.#nameChangesSynced = changes
    } catch (error) {
      throw this.fail(`syncing ${this.path}`, error)
    } finally {
      this.#folderSync = null
    }
  }

  /**
   * Estimates whether data is in the page cache. `mark` is the value of `bytesAppended` when the data was appended, or
   * -Infinity if an earlier process wrote it. The data counts as cached if either of these is below `recentBytesMax`:
   * the bytes appended since `mark`, or all bytes that this process has appended and not yet deleted.
   */
  isCached(mark: number): boolean {
    if (mark === -Infinity) return false
    return Math.min(this.bytesAppended - mark, this.bytesAppended - this.bytesRemoved) < this.recentBytesMax
  }
}
