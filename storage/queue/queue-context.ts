import type { BufferSource } from '../directory-io.js'
import type { Disk, DiskThreads } from '../disk.js'
import type { ReadCache } from './read-cache.js'
import type { WriteQueue } from './write-queue.js'

/** What the files and folders of one queued directory share. */
export interface QueueContext {
  /** The disk of the system, for blocking reads and for its own asynchronous operations. */
  readonly system: Disk
  readonly threads: DiskThreads
  readonly queue: WriteQueue
  readonly cache: ReadCache
  readonly buffers: BufferSource | null
  /** Monotonic time, ms. */
  readonly now: () => number
  /** Time since 1970, ms. */
  readonly wallTime: () => number
  /** Reads throw ColdRead instead of waiting for the device. */
  readonly mustNotWait: boolean
  /** Appends may run on the event loop. */
  readonly isFast: boolean
  /** Reports an append on the event loop. */
  onInlineAppend(startedAt: number, endedAt: number): void
}

/** An error like that of the system, for a call that the queue answers itself. */
export function systemError(code: string, reason: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${reason}, '${path}'`), { code })
}

export function missingError(path: string): Error {
  return systemError('ENOENT', 'no such file or directory', path)
}
