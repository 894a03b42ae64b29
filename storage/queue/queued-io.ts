import {
  type BufferSource,
  ColdRead,
  type DirectoryIo,
  type IoKind,
  type IoLoad,
  type StartTimer,
} from '../directory-io.js'
import type { Disk, DiskThreads } from '../disk.js'
import { type FileCalls, type FileSteps, runJobOnThreads } from '../file-job.js'
import { syncProbeName } from '../file-names.js'
import { metaPropertiesName } from '../meta-properties.js'
import { REMOVALS_MAX } from '../removals.js'
import { AppendGroups } from './append-groups.js'
import { inlineThreads } from './inline-threads.js'
import { Limiter } from './limiter.js'
import { type QueueContext, systemError } from './queue-context.js'
import { QueuedDisk } from './queued-disk.js'
import { ReadCache } from './read-cache.js'
import { SharedSync } from './shared-sync.js'
import { ThreadShare, type ThreadShares } from './thread-share.js'
import { FolderLane, WriteQueue } from './write-queue.js'

export interface QueuedIoOptions {
  readonly mode: 'adaptive' | 'queued'
  readonly system: Disk
  readonly threads: DiskThreads
  /** The log directory. */
  readonly path: string
  /** The folder name of the metadata log, which gets threads of its own. */
  readonly metadataFolder: string
  readonly ignoresCase: boolean
  readonly now: () => number
  readonly wallTime: () => number
  readonly after: StartTimer
  readonly buffers?: BufferSource
  /** Lowers the limit of the bytes that wait to be written. */
  readonly queueBytesMax?: number
  /** Called when a queued operation fails. */
  readonly onFailure: (error: Error) => void
}

/** How many operations run at once. A cloud volume needs several reads in flight to reach its bandwidth. */
const dataThreads = { write: 4, read: 8, sync: 4, removal: REMOVALS_MAX }
const metadataThreads = { write: 1, read: 1, sync: 2, removal: 1 }

/** An append on the event loop that takes this long is reported with `onBlocked`. */
const SLOW_APPEND_MS = 50
/** How many calls of `read` may be loading at once. More would evict each other's blocks from the cache. */
const READERS_MAX = 32
const METADATA_READERS_MAX = 4
/** After this many cache misses, `read` assumes that its data does not fit the cache, and blocks instead. */
const LOADS_MAX = 256
/** While a checkpoint of the journal is late, the syncs beyond this many share one sync of the file system. */
const UNSHARED_SYNCS_MAX = 12
/** The read cache is cleared when no block has been added for this long. */
const CACHE_IDLE_MS = 10_000

const done = Promise.resolve()

/** Implements DirectoryIo for the I/O modes 'adaptive' and 'queued'. */
export class QueuedIo implements DirectoryIo, QueueContext {
  readonly mode: 'adaptive' | 'queued'
  readonly disk: QueuedDisk
  readonly system: Disk
  threads: DiskThreads
  readonly queue: WriteQueue
  readonly cache = new ReadCache()
  readonly buffers: BufferSource | null
  readonly ignoresCase: boolean
  readonly now: () => number
  readonly wallTime: () => number
  device: DirectoryIo['device'] = 'fast'
  doubtfulFrom = Infinity
  mustNotWait = false
  usesPageCache = true
  isCheckpointLate = (): boolean => false
  onTime: DirectoryIo['onTime'] = null
  onBlocked: DirectoryIo['onBlocked'] = null
  readonly #path: string
  readonly #data: ThreadShares
  readonly #metadata: ThreadShares
  /** The threads for the root folder: checkpoint files, and creating or renaming partition folders. */
  readonly #root: ThreadShares
  readonly #journal: ThreadShare
  readonly #readers = new Limiter(READERS_MAX)
  /** A separate limit for metadata log reads, so that they do not queue behind partition reads. */
  readonly #metadataReaders = new Limiter(METADATA_READERS_MAX)
  /** Runs background jobs one at a time. Their latency is not reported, as they can be slow on a healthy disk. */
  readonly #background = new Limiter(1)
  readonly #metadataPath: string
  readonly #probedPath: string
  readonly #sharedSync = new SharedSync(() => this.#syncFileSystem().catch(() => false))
  /** Resolves with the function that syncs the whole file system, if there is one. It is looked up on demand. */
  #syncAll: Promise<(() => Promise<boolean>) | null> | undefined
  #isClosing = false
  #probe = done
  #probingSince = Infinity
  #readAt = -Infinity

  constructor(options: QueuedIoOptions) {
    this.mode = options.mode
    this.system = options.system
    this.threads = options.threads
    this.buffers = options.buffers ?? null
    this.ignoresCase = options.ignoresCase
    this.now = options.now
    this.wallTime = options.wallTime
    this.#path = options.path
    this.#metadataPath = `${options.path}/${options.metadataFolder}`
    this.queue = new WriteQueue(options.onFailure, options.after, options.queueBytesMax)
    const data = this.#newShares(dataThreads)
    const [first, second] = [this.threads.groupWriter?.(), this.threads.groupWriter?.()]
    this.#data = first && second ? { ...data, groups: new AppendGroups(data.write, first, second) } : data
    this.#metadata = this.#newShares(metadataThreads)
    this.#root = { ...this.#data, sync: this.#newShare('sync', 1) }
    this.#journal = this.#newShare('sync', 1)
    this.#probedPath = `${options.path}/${metaPropertiesName}`
    this.disk = new QueuedDisk(options.path, this)
    void this.disk.measureSpace()
    if (this.mode === 'queued') void this.#checkFileSystem()
  }

  /**
   * If the file system is remote, moves all reads off the event loop, even reads of cached pages. On NFS and FUSE,
   * mmap, read and sendfile may contact the server even for cached pages. A stalled server would then block the event
   * loop, which the I/O mode 'queued' must prevent.
   */
  async #checkFileSystem(): Promise<void> {
    // Ignore an error, because the next read or write reports it.
    this.usesPageCache = (await this.threads.isRemote?.(this.#path).catch(() => false)) !== true
  }

  newLane(name: string): FolderLane {
    if (`${this.#path}/${name}` === this.#metadataPath) return new FolderLane(this.#metadata, true)
    return new FolderLane(name === this.#path ? this.#root : this.#data, false)
  }

  #newShares({ write, read, sync, removal }: typeof dataThreads): ThreadShares {
    return {
      write: this.#newShare('write', write),
      read: this.#newShare('read', read),
      sync: this.#newShare('sync', sync),
      removal: this.#newShare('sync', removal),
    }
  }

  #newShare(kind: IoKind, threads: number): ThreadShare {
    return new ThreadShare(threads, this.now, startedAt => {
      const endedAt = this.now()
      if (kind === 'read') this.#readAt = endedAt
      this.onTime?.(kind, endedAt - startedAt)
    })
  }

  get load(): IoLoad {
    const data = this.#data
    const metadata = this.#metadata
    const syncs = data.sync.size + metadata.sync.size + this.#root.sync.size + this.#journal.size
    const removals = data.removal.size + metadata.removal.size
    return {
      operations: this.queue.operations + data.read.size + metadata.read.size + syncs + removals,
      bytes: this.queue.bytes,
      writingSince: Math.min(data.write.busySince, metadata.write.busySince),
      readingSince: Math.min(data.read.busySince, metadata.read.busySince),
      syncingSince: Math.min(data.sync.busySince, this.#journal.busySince),
      probingSince: this.#probingSince,
    }
  }

  /**
   * Whether appends may currently run on the event loop. False while the metadata log or a checkpoint is being synced:
   * a sync commits the file system's journal, which would block the append.
   */
  get isFast(): boolean {
    if (this.mode !== 'adaptive' || this.device === 'doubtful') return false
    if (this.doubtfulFrom !== Infinity && this.now() >= this.doubtfulFrom) return false
    // On a busy device, some sync is running most of the time, and it waits for the device more than for the journal.
    return this.#metadata.sync.size + this.#root.sync.size === 0 || this.device === 'busy'
  }

  get isFull(): boolean {
    return this.queue.isFull
  }

  onInlineAppend(startedAt: number, endedAt: number): void {
    if (endedAt - startedAt < SLOW_APPEND_MS) return
    this.device = 'doubtful'
    this.onBlocked?.(endedAt - startedAt)
  }

  isWritten(folder: string): boolean {
    if (this.queue.isEmpty) return true
    return this.queue.failure === null && (this.disk.folderAt(folder)?.lane.first ?? null) === null
  }

  hasOnlyAppends(folder: string): boolean {
    const { failure, nonAppends } = this.queue
    return failure === null && (nonAppends === 0 || (this.disk.folderAt(folder)?.lane.nonAppends ?? 0) === 0)
  }

  whenWritten(folder: string): Promise<void> {
    if (this.queue.isEmpty) return done
    return this.queue.whenAppended((this.disk.folderAt(folder) ?? this.disk.root).lane)
  }

  async whenAllWritten(): Promise<void> {
    await this.queue.whenAllWritten(true)
  }

  whenRoom(): Promise<void> {
    return this.queue.whenRoom()
  }

  runInOrder(folder: string, job: (calls: FileCalls, path: string) => FileSteps<void>): void {
    const { lane, stored } = this.disk.folderAt(folder)!
    this.queue.add(lane, { kind: 'sync', run: () => this.#runJob(calls => job(calls, stored.path)) })
  }

  holdUpOnly(folder: string, write: () => void): void {
    this.disk.holdUpOnly(folder, write)
  }

  runInBackground<T>(job: (calls: FileCalls) => FileSteps<T>): Promise<T> {
    return this.#background.run(() => this.#runJob(job))
  }

  timeJournalSync(sync: () => Promise<void>): Promise<void> {
    return this.#journal.run(sync)
  }

  #runJob<T>(job: (calls: FileCalls) => FileSteps<T>): Promise<T> {
    return runJobOnThreads(this, job, () => this.queue.failure)
  }

  withoutWaiting<T>(read: () => T): T {
    return this.#runWith(true, read)
  }

  #runWith<T>(mustNotWait: boolean, read: () => T): T {
    const before = this.mustNotWait
    this.mustNotWait = mustNotWait
    try {
      return read()
    } finally {
      this.mustNotWait = before
    }
  }

  async read<T>(read: () => T): Promise<T> {
    try {
      return this.withoutWaiting(read)
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error
      return this.#readCold(read, error)
    }
  }

  #readCold<T>(read: () => T, { path }: ColdRead): Promise<T> {
    const isMetadata = path === this.#metadataPath || path.startsWith(`${this.#metadataPath}/`)
    return (isMetadata ? this.#metadataReaders : this.#readers).run(async () => {
      for (let loads = 0; loads < LOADS_MAX; loads++) {
        try {
          return this.withoutWaiting(read)
        } catch (error) {
          if (!(error instanceof ColdRead)) throw error
          await error.load()
        }
      }
      return this.#runWith(false, read)
    })
  }

  measureSpace(): Promise<void> | null {
    return this.isFast ? null : this.disk.measureSpace()
  }

  probe(): Promise<void> {
    const now = this.now()
    if (now - this.#readAt > CACHE_IDLE_MS) this.cache.clear()
    if (this.#probingSince !== Infinity) return this.#probe
    this.#probingSince = now
    // Ignore errors, because the probe measures only speed. The next read or write reports a failure.
    return (this.#probe = this.threads.probe(this.#probedPath).then(this.#endProbe, this.#endProbe))
  }

  readonly #endProbe = (): void => {
    const elapsedMs = this.now() - this.#probingSince
    this.#probingSince = Infinity
    this.onTime?.('probe', elapsedMs)
  }

  async probeSync(): Promise<void> {
    if (this.load.syncingSince !== Infinity || this.queue.failure !== null) return
    // Ignore errors, because the probe measures only speed, and no record depends on its file.
    await this.#data.sync.run(() => this.#syncScratchFile(`${this.#path}/${syncProbeName}`)).catch(() => {})
  }

  /** A file without changes would not do, because its sync may never reach the device. */
  async #syncScratchFile(path: string): Promise<void> {
    const file = await this.threads.open(path, { create: true })
    try {
      await this.threads.append(file, [Uint8Array.of(0)])
      await file.sync()
    } finally {
      await this.threads.close(file)
      await this.system.removeAsync(path)
    }
  }

  async shareSyncs(): Promise<boolean> {
    if ((await this.#findSyncAll()) === null) return false
    this.#isClosing = true
    this.threads = inlineThreads(this)
    return true
  }

  joinSharedSync({ mayShareSyncs, shares }: FolderLane): Promise<boolean> | false {
    const isWanted = this.#isClosing || (shares.sync.size >= UNSHARED_SYNCS_MAX && this.isCheckpointLate())
    return mayShareSyncs && isWanted && this.#sharedSync.join()
  }

  #findSyncAll(): Promise<(() => Promise<boolean>) | null> {
    return (this.#syncAll ??= this.threads.fileSystemSync?.(this.#path).catch(() => null) ?? Promise.resolve(null))
  }

  async #syncFileSystem(): Promise<boolean> {
    const syncAll = await this.#findSyncAll()
    // A running node does not time this sync. It also waits for other programs' writes, which is no sign of a stall.
    if (syncAll === null || !this.#isClosing) return syncAll?.() ?? false
    // Wait for the queued writes of all logs first, so that one shared sync covers as many logs as possible.
    await this.whenAllWritten()
    return this.#data.sync.run(syncAll)
  }

  abandon(): void {
    this.queue.stop(systemError('EBADF', 'the log directory is closed', this.#path))
    this.disk.root.closeDescriptors()
    this.cache.clear()
  }
}
