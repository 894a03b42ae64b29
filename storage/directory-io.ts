import type { Disk } from './disk.js'
import { type FileCalls, runJobNow, type Steps } from './file-job.js'

/**
 * Where the I/O of a log directory runs (`log.dir.io.mode`):
 *
 *   inline     on the event loop, except for syncs and reads of old records
 *   adaptive   in the queue of the directory, except for appends while the directory is fast
 *   queued     always in the queue
 */
export type IoMode = 'inline' | 'adaptive' | 'queued'

/** The kinds of operations that run off the event loop. Each has its own threads, so none waits for another kind. */
export type IoKind = 'write' | 'read' | 'sync' | 'probe'

/** Lends buffers for queued bytes. A new one costs more than the write, because the system maps it page by page. */
export interface BufferSource {
  /** Returns a buffer of at least `bytes`. */
  take(bytes: number): Buffer
  give(buffer: Buffer): void
}

/** What a directory is doing. Times are on the monotonic clock, in ms, and are Infinity if nothing waits. */
export interface IoLoad {
  /** Operations that wait or run, of all kinds. */
  readonly operations: number
  /** Bytes that are not written yet. */
  readonly bytes: number
  /** When the oldest running write began. */
  readonly writingSince: number
  /** When the oldest running read began. */
  readonly readingSince: number
  /** When the running probe began. */
  readonly probingSince: number
  /** When the device last completed an operation. */
  readonly completedAt: number
}

/**
 * The I/O of one log directory. The storage layer is synchronous, and calls `disk`. Unless the mode is inline, a call
 * that changes something only adds an operation to a queue, and later calls see its effect as if it had happened.
 * Operations on one folder reach the system in their order. So a crash leaves the files as an earlier crash would have
 * left them in the inline mode, and one rule is enough for callers:
 *
 *   Nothing may be promised to another process, or to another directory, before `whenWritten` has resolved.
 *
 * That includes calls that are durable on return in the inline mode, such as `replaceFile` and `syncNow`.
 */
export interface DirectoryIo {
  readonly mode: IoMode
  /** The disk for all paths in the directory. Nothing else may change them. */
  readonly disk: Disk
  readonly load: IoLoad
  /** While this is set, the adaptive mode queues appends too. An inline append that takes long sets it. */
  isSlow: boolean
  /** The queue is at its limit. It takes more, so callers that add much must wait for `whenRoom` first. */
  readonly isFull: boolean
  /** Gets the duration of each operation that ran off the event loop, and of each slow inline append. */
  onTime: ((kind: IoKind, elapsedMs: number) => void) | null

  /** Whether all operations on a folder, such as `PartitionLog.directoryPath`, have completed. */
  isWritten(folder: string): boolean
  /** Resolves when the operations on a folder that were added so far have completed. Rejects with a disk error. */
  whenWritten(folder: string): Promise<void>
  /** The same for all folders. */
  whenAllWritten(): Promise<void>
  /** Resolves when the queue is not full, or when the directory has failed. */
  whenRoom(): Promise<void>
  /**
   * Runs a job as one operation on a folder: after the earlier ones, and before the later ones. The job may read the
   * files of the folder at `path`. If it fails, no later operation happens.
   */
  runInOrder(folder: string, job: (calls: FileCalls, path: string) => Steps<void>): void
  /** Runs a job that no operation waits for. Its failure does not stop the queue. */
  runInBackground<T>(job: (calls: FileCalls) => Steps<T>): Promise<T>

  /**
   * Runs synchronous code in which a read throws ColdRead instead of waiting for the device. The code must be safe to
   * run again after any of its reads. Outside of this call, reads block. The inline mode never throws ColdRead.
   */
  withoutWaiting<T>(read: () => T): T
  /** Whether the caller runs within `withoutWaiting`. Long scans ask this, and throw a ColdRead that does the scan. */
  readonly mustNotWait: boolean
  /** Repeats `withoutWaiting` until it succeeds, and loads what is missing off the event loop. */
  read<T>(read: () => T): Promise<T>
  /** Makes the device answer a small read. At most one probe runs at a time. Never rejects. */
  probe(): Promise<void>
  /** Brings the free space that the disk reports up to date. Null if the disk would ask the system anyway. */
  measureSpace(): Promise<void> | null
  /** Drops the operations that have not started, as a crash would, and closes all files. */
  abandon(): void
}

const done = Promise.resolve()
const idle: IoLoad = {
  operations: 0,
  bytes: 0,
  writingSince: Infinity,
  readingSince: Infinity,
  probingSince: Infinity,
  completedAt: -Infinity,
}

/** The inline mode: every call has had its effect when it returns. */
export function inlineIo(disk: Disk): DirectoryIo {
  return {
    mode: 'inline',
    disk,
    load: idle,
    isSlow: false,
    isFull: false,
    mustNotWait: false,
    onTime: null,
    isWritten: () => true,
    whenWritten: () => done,
    whenAllWritten: () => done,
    whenRoom: () => done,
    runInOrder: (folder, job) => runJobNow(disk, calls => job(calls, folder)),
    runInBackground: async job => runJobNow(disk, job),
    withoutWaiting: read => read(),
    read: async read => read(),
    probe: () => done,
    measureSpace: () => null,
    abandon: () => {},
  }
}
