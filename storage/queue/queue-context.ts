import type { BufferSource } from '../directory-io.js'
import type { Disk, DiskThreads } from '../disk.js'
import type { ReadCache } from './read-cache.js'
import type { FolderLane, WriteQueue } from './write-queue.js'

/** The resources shared by all files and folders of a log directory that uses a write queue. */
export interface QueueContext {
  /** The underlying disk, which bypasses the queue. */
  readonly system: Disk
  readonly threads: DiskThreads
  readonly queue: WriteQueue
  readonly cache: ReadCache
  readonly buffers: BufferSource | null
  /** Whether names that differ only in case are the same file. */
  readonly ignoresCase: boolean
  /** Monotonic time, ms. */
  readonly now: () => number
  /** Time since 1970, ms. */
  readonly wallTime: () => number
  /** Whether reads must throw ColdRead instead of blocking on the disk. */
  readonly mustNotWait: boolean
  /** Whether the event loop may itself read bytes that are in the page cache. If not, threads do all reads. */
  readonly usesPageCache: boolean
  /** Whether the device is currently fast enough for appends to run on the event loop. */
  readonly isFast: boolean
  /** Resolves with true if a sync of the whole file system has replaced the caller's own. See SharedSync. */
  joinSharedSync(lane: FolderLane): Promise<boolean> | false
  /** Creates the lane for a folder of this name. */
  newLane(name: string): FolderLane
  /** Reports the start and end time of an append that ran on the event loop. */
  onInlineAppend(startedAt: number, endedAt: number): void
}

/** Creates an error in the format of `node:fs`, for failures that the queue detects without a system call. */
export function systemError(code: string, reason: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${reason}, '${path}'`), { code, path })
}

export function missingError(path: string): Error {
  return systemError('ENOENT', 'no such file or directory', path)
}
