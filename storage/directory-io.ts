import type { Disk } from './disk.js'
import { type FileCalls, type FileSteps, runJobNow } from './file-job.js'

/**
 * Where the I/O of a log directory runs (`log.dir.io.mode`):
 *
 *   inline     on the event loop, except for syncs and reads of old records
 *   adaptive   in the queue of the directory, except for appends of logs that do not sync, while the directory is fast
 *   queued     always in the queue
 */
export type IoMode = 'inline' | 'adaptive' | 'queued'

/** The kinds of operations that run off the event loop. Each has its own threads, so none waits for another kind. */
export type IoKind = 'write' | 'read' | 'sync' | 'probe'

/** A pool of buffers for queued writes. Allocating a new large buffer would take longer than the write. */
export interface BufferSource {
  /** Returns a buffer of at least `bytes`. */
  take(bytes: number): Buffer
  give(buffer: Buffer): void
  /** Returns true if the caller may keep `bytes` instead of copying them. It must then `give` them back. */
  share?(bytes: Uint8Array): boolean
}

/** Calls `wake` after `ms`. It must not keep the process alive. */
export type StartTimer = (ms: number, wake: () => void) => void

/** The current I/O load of a directory. Times are monotonic ms; each `...Since` is Infinity while idle. */
export interface IoLoad {
  /** The number of queued and running operations of all kinds. */
  readonly operations: number
  /** Bytes that are not written yet. */
  readonly bytes: number
  /** When the oldest running write began. */
  readonly writingSince: number
  /** When the oldest running read began. */
  readonly readingSince: number
  /** When the oldest running sync for the partitions began. The metadata log and the checkpoints do not count. */
  readonly syncingSince: number
  /** When the running latency probe began. */
  readonly probingSince: number
}

/**
 * The I/O of one log directory. The storage layer makes synchronous calls to `disk`. In inline mode, these calls run at
 * once on the event loop. In the other modes, changes are queued, but later calls already see their effect.
 *
 * The operations on each partition's folder run in order. So a crash loses only the folder's latest changes, as if the
 * crash had happened a little earlier. The exception is housekeeping (`replaceFileAsync`, and renames to `.deleted`),
 * which appends may overtake. Callers must follow one rule:
 *
 *   Nothing may be promised to another process, or to another directory, before `whenWritten` has resolved,
 *   or, for appends, before the journal has them.
 *
 * The rule also applies to `replaceFile` and `syncNow`, whose changes are durable on return only in inline mode.
 */
export interface DirectoryIo {
  readonly mode: IoMode
  /** The disk for all paths in this directory. All changes of its files must go through this object. */
  readonly disk: Disk
  readonly load: IoLoad
  /** What is known about the device. In 'adaptive' mode, appends are queued while it is 'doubtful'. */
  device: 'fast' | 'busy' | 'doubtful'
  /** From this time on, the device counts as 'doubtful', whatever `device` says. */
  doubtfulFrom: number
  /** Whether the queue has reached its limit. The limit is not enforced: heavy writers must await `whenRoom`. */
  readonly isFull: boolean
  /** Whether the journal is about to fill up. Many waiting syncs then share one, as with `shareSyncs`. */
  isCheckpointLate: () => boolean
  /** Called with the duration of each operation that ran off the event loop. */
  onTime: ((kind: IoKind, elapsedMs: number) => void) | null
  /** Called when an inline append has blocked the event loop. `device` is already 'doubtful'. */
  onBlocked: ((elapsedMs: number) => void) | null

  /**
   * Whether all operations on a folder, such as `PartitionLog.directoryPath`, have completed. Ignores housekeeping
   * (`replaceFileAsync`, and renames to `.deleted`).
   */
  isWritten(folder: string): boolean
  /** Like `isWritten`, but ignores appends too. */
  hasOnlyAppends(folder: string): boolean
  /**
   * Resolves when the operations that are now queued for the folder are done. Does not wait for housekeeping
   * (`replaceFileAsync`, and renames to `.deleted`). Rejects with a disk error.
   */
  whenWritten(folder: string): Promise<void>
  /** Resolves when the currently queued operations of all folders have completed. */
  whenAllWritten(): Promise<void>
  /** Resolves when the queue is not full, or when the directory has failed. */
  whenRoom(): Promise<void>
  /**
   * Queues a job as a single operation, in order with the folder's other operations. The job receives the folder's
   * `path` and may read its files. If the job fails, no later operation runs.
   */
  runInOrder(folder: string, job: (calls: FileCalls, path: string) => FileSteps<void>): void
  /**
   * Calls `write`, which replaces or syncs files of the log directory itself, such as checkpoints. Normally all later
   * operations of all logs wait for such a change. Here, only those of `folder` wait, and the creation and renaming of
   * folders. Every such change while clients are served must use this method, which `test/tidy.test.ts` checks.
   */
  holdUpOnly(folder: string, write: () => void): void
  /** Runs a job outside the write queue. It delays no other operation, and its failure does not stop the queue. */
  runInBackground<T>(job: (calls: FileCalls) => FileSteps<T>): Promise<T>
  /** Runs an operation of the journal, which waits for no other work, and counts it as a sync. */
  timeJournalSync(sync: () => Promise<void>): Promise<void>

  /**
   * Runs the callback in non-blocking mode: a read that would wait for the disk throws ColdRead instead. The callback
   * must be safe to restart after any of its reads. In inline mode, reads block as usual.
   */
  withoutWaiting<T>(read: () => T): T
  /** True inside `withoutWaiting`. Long scans check it and throw ColdRead, so that they run off the event loop. */
  readonly mustNotWait: boolean
  /** Runs the callback in `withoutWaiting`. After each ColdRead, loads the data off the event loop and retries. */
  read<T>(read: () => T): Promise<T>
  /** Measures the device's latency with a small read. At most one probe runs at a time. Never rejects. */
  probe(): Promise<void>
  /**
   * Writes, syncs and removes a small file, so that `load.syncingSince` shows how fast the device syncs. Does nothing
   * while a sync for the partitions is running, because that one shows the same. Never rejects.
   */
  probeSync(): Promise<void>
  /** Measures the free space off the event loop. Returns null if `disk.space` currently asks the disk directly. */
  measureSpace(): Promise<void> | null
  /**
   * Switches to a mode that closes many logs faster. Concurrent syncs of logs then share one sync of the whole file
   * system, and small operations run on the event loop while the device is fast. Resolves with false if the system does
   * not support that. Call this only for a shutdown, because such a sync waits for the writes of all programs.
   */
  shareSyncs(): Promise<boolean>
  /** Drops the operations that have not started, as a crash would, and closes all files. */
  abandon(): void
}

const done = Promise.resolve()
const idle: IoLoad = {
  operations: 0,
  bytes: 0,
  writingSince: Infinity,
  readingSince: Infinity,
  syncingSince: Infinity,
  probingSince: Infinity,
}

/** Implements DirectoryIo for inline mode, in which calls go straight to the disk without a queue. */
export function inlineIo(disk: Disk): DirectoryIo {
  return {
    mode: 'inline',
    disk,
    load: idle,
    device: 'fast',
    doubtfulFrom: Infinity,
    isFull: false,
    mustNotWait: false,
    isCheckpointLate: () => false,
    onTime: null,
    onBlocked: null,
    isWritten: () => true,
    hasOnlyAppends: () => true,
    whenWritten: () => done,
    whenAllWritten: () => done,
    whenRoom: () => done,
    runInOrder: (folder, job) => runJobNow(disk, calls => job(calls, folder)),
    holdUpOnly: (_, write) => write(),
    runInBackground: async job => runJobNow(disk, job),
    timeJournalSync: sync => sync(),
    withoutWaiting: read => read(),
    read: async read => read(),
    probe: () => done,
    probeSync: () => done,
    measureSpace: () => null,
    shareSyncs: async () => false,
    abandon: () => {},
  }
}

/**
 * Thrown inside `DirectoryIo.withoutWaiting` when a read might block on the disk. It is not a failure, and the
 * directory stays online. It has an errno-style code, so that callers do not mistake it for file corruption.
 */
export class ColdRead extends Error {
  readonly code = 'EWOULDBLOCK'
  readonly path: string
  /** Reads the missing part off the event loop, so that the next attempt gets further. Rejects with a disk error. */
  readonly load: () => Promise<void>

  constructor(path: string, load: () => Promise<void>) {
    // Skip the stack trace: cold reads are routine, and capturing it would cost more than the read.
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    super(`${path} cannot be read without waiting for the device`)
    Error.stackTraceLimit = stackTraceLimit
    this.path = path
    this.load = load
  }
}
