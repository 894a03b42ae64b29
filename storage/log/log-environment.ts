import { ColdRead } from '../cold-read.js'
import type { CheckpointFile } from '../directory/checkpoint-file.js'
import type { DirectoryIo } from '../directory-io.js'
import type { Disk } from '../disk.js'
import { isDiskError } from '../disk-error.js'
import { PageCache } from '../page-cache.js'
import { HeaderCursor } from '../segment/header-cursor.js'
import { SetAsideStore } from '../set-aside/store.js'
import { BackgroundSyncs } from './background-syncs.js'
import { LogError } from './log-error.js'
import { Removals } from './removals.js'

export interface LogEnvironmentOptions {
  readonly io: DirectoryIo
  /** The log directory. */
  readonly path: string
  /** See LogDirectoryOptions. */
  readonly recentBytesMax: number
  /** Why the directory is offline from the start, if it is. */
  readonly failure?: Error | null
  readonly onFailure: (error: Error) => void
  /** See LogDirectoryOptions. */
  readonly onRestored: (path: string, why: string) => void
  /** Writes and syncs the present recovery points of all logs of the directory. */
  readonly checkpointRecoveryPoints: () => void
  /** The same for their log start offsets. */
  readonly checkpointLogStarts: () => void
  /** The first uncompacted offsets, by `topic-partition`. */
  readonly cleanerOffsets: CheckpointFile
}

/** How many index pages of 4 KiB are kept in memory per directory. */
const indexPagesMax = 512
/** Large enough for the headers of many small batches, and small enough to read for a single one. */
const scratchBytes = 8192

/** What the logs of one directory share: the disk, buffers, and the failure state. */
export class LogEnvironment {
  readonly io: DirectoryIo
  readonly disk: Disk
  readonly path: string
  readonly pages = new PageCache(indexPagesMax)
  /** For synchronous reads whose result is used at once. */
  readonly scratch = Buffer.allocUnsafeSlow(scratchBytes)
  /** Reads headers through `scratch`. Only one reader at a time. */
  readonly cursor = new HeaderCursor(this.scratch)
  readonly recentBytesMax: number
  readonly checkpointRecoveryPoints: () => void
  readonly checkpointLogStarts: () => void
  readonly cleanerOffsets: CheckpointFile
  readonly onRestored: (path: string, why: string) => void
  readonly removals = new Removals(this)
  readonly setAside: SetAsideStore
  readonly backgroundSyncs = new BackgroundSyncs()
  /** Bytes appended to all logs since the start, to estimate what is in the page cache. */
  bytesAppended = 0
  /** The part of these bytes whose files were removed. */
  bytesRemoved = 0
  /** Counts changes of folder names, and those that are on the device. */
  #nameChanges = 0
  #nameChangesSynced = 0
  #failure: Error | null
  readonly #onFailure: (error: Error) => void
  #folderSync: Promise<void> | null = null

  constructor(options: LogEnvironmentOptions) {
    this.io = options.io
    this.disk = options.io.disk
    this.path = options.path
    this.setAside = new SetAsideStore(options.io, options.path)
    this.recentBytesMax = options.recentBytesMax
    this.#failure = options.failure ?? null
    this.#onFailure = options.onFailure
    this.onRestored = options.onRestored
    this.checkpointRecoveryPoints = options.checkpointRecoveryPoints
    this.checkpointLogStarts = options.checkpointLogStarts
    this.cleanerOffsets = options.cleanerOffsets
  }

  /** Why the directory is offline; null while it works. */
  get failure(): Error | null {
    return this.#failure
  }

  /** Takes the directory offline after a disk error, and returns the error to throw. Returns other errors unchanged. */
  fail(action: string, cause: unknown): Error {
    if (cause instanceof LogError || cause instanceof ColdRead) return cause
    if (!isDiskError(cause)) return cause as Error
    if (this.#failure === null) {
      const text = `${this.path}: ${action} failed (${(cause as Error).message}); the log directory is offline`
      this.#failure = new Error(text, { cause })
      this.#onFailure(this.#failure)
    }
    return this.offlineError(cause)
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

  /** The same for asynchronous operations. */
  async guardedAsync<T>(action: string, run: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.offlineError()
    try {
      return await run()
    } catch (error) {
      throw this.fail(action, error)
    }
  }

  /** Whether the changes of folder names up to the one with this number are on the device. */
  areNamesSynced(changes: number): boolean {
    return changes <= this.#nameChangesSynced
  }

  /** Call this after a partition folder was created or renamed. Returns the number of the change. */
  namesChanged(): number {
    return ++this.#nameChanges
  }

  /** Syncs the changes of folder names up to the one with this number, by default all. */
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
   * Whether bytes are probably in the page cache. `mark` is the value of `bytesAppended` when they were appended
   * (-Infinity: by another process). They are, if few bytes were appended after them, or if few appended bytes still
   * exist.
   */
  isCached(mark: number): boolean {
    if (mark === -Infinity) return false
    return Math.min(this.bytesAppended - mark, this.bytesAppended - this.bytesRemoved) < this.recentBytesMax
  }
}
