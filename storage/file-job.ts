/*
 * A job is a sequence of file operations that can run in two ways: synchronously on the event loop, or one
 * operation at a time on threads. It is a generator that passes the result of each call through `done`:
 *
 *   function* job(calls: FileCalls): FileSteps<number> {
 *     return (yield* done(calls.list(path))).length
 *   }
 *
 * A job's calls bypass the write queue, so use jobs only on files that the queue is not changing.
 */
import { type Disk, type DiskThreads, type File, hasCode, type OpenOptions } from './disk.js'

type Result<T> = T | Promise<T>

export type FileSteps<T> = Generator<unknown, T, unknown>

/** The file operations available to a job. They return promises only if the job runs off the event loop. */
export interface FileCalls {
  open(path: string, options?: OpenOptions): Result<File>
  read(file: File, target: Uint8Array, position: number): Result<number>
  append(file: File, bytes: Uint8Array): Result<void>
  /** Writes bytes at `position`, and syncs them. */
  overwrite(file: File, position: number, bytes: Uint8Array): Result<void>
  sync(file: File): Result<void>
  stat(path: string): Result<{ readonly size: number; readonly modifiedMs: number } | null>
  list(path: string): Result<readonly string[]>
  space(path: string): Result<ReturnType<Disk['space']>>
  link(from: string, to: string): Result<void>
  rename(from: string, to: string): Result<void>
  /** Creates a folder, unless it exists. */
  makeDirectory(path: string): Result<void>
  syncDirectory(path: string): Result<void>
  removeDirectory(path: string): Result<void>
}

export function* done<T>(result: Result<T>): FileSteps<T> {
  return (yield result) as T
}

/** Creates a hard link. Throws ENOTSUP if the disk does not support links. */
export function linkFile(disk: Pick<Disk, 'link'>, from: string, to: string): void {
  if (disk.link === undefined) throw Object.assign(new Error(`ENOTSUP: cannot link ${from}`), { code: 'ENOTSUP' })
  disk.link(from, to)
}

/** Runs a job to completion, synchronously. */
export function runJobNow<T>(disk: Disk, job: (calls: FileCalls) => FileSteps<T>): T {
  const steps = job({
    open: (path, options) => disk.open(path, options),
    read: (file, target, position) => file.readInto(target, 0, target.length, position),
    append: (file, bytes) => file.append([bytes]),
    overwrite: (file, position, bytes) => {
      file.writeAt(position, bytes)
      file.syncNow()
    },
    sync: file => file.syncNow(),
    stat: path => (disk.exists(path) ? { size: disk.fileSize(path), modifiedMs: disk.modifiedTime(path) } : null),
    list: path => disk.list(path).map(({ name }) => name),
    space: path => disk.space(path),
    link: (from, to) => linkFile(disk, from, to),
    rename: (from, to) => disk.rename(from, to),
    makeDirectory: path => disk.makeDirectory(path),
    syncDirectory: path => disk.syncDirectory(path),
    removeDirectory: path => disk.removeDirectory(path),
  })
  let step = steps.next()
  while (step.done !== true) step = steps.next(step.value)
  return step.value
}

/** Runs a job off the event loop. Stops the job and rejects as soon as the `failure` callback returns an error. */
export async function runJobOnThreads<T>(
  { system, threads }: { readonly system: Disk; readonly threads: DiskThreads },
  job: (calls: FileCalls) => FileSteps<T>,
  failure: () => Error | null,
): Promise<T> {
  const steps = job({
    open: (path, options) => threads.open(path, options),
    read: (file, target, position) => file.readIntoAsync(target, 0, target.length, position),
    append: (file, bytes) => threads.append(file, [bytes]),
    overwrite: (file, position, bytes) => threads.overwrite(file, position, [bytes]),
    sync: file => file.sync(),
    stat: path => threads.stat(path),
    list: path => threads.list(path),
    space: path => threads.space(path),
    link: (from, to) => threads.link(from, to),
    rename: (from, to) => threads.rename(from, to),
    makeDirectory: path =>
      threads.makeDirectory(path).catch(error => {
        if (!hasCode(error, 'EEXIST')) throw error
      }),
    syncDirectory: path => system.syncDirectoryAsync(path),
    removeDirectory: path => system.removeDirectoryAsync(path),
  })

  let outcome: PromiseSettledResult<unknown> = { status: 'fulfilled', value: undefined }
  while (failure() === null) {
    const step: IteratorResult<unknown, T> =
      outcome.status === 'fulfilled' ? steps.next(outcome.value) : steps.throw(outcome.reason)
    if (step.done === true) return step.value
    outcome = (await Promise.allSettled([step.value]))[0]
  }

  // If the last call opened a file, close it here, because the aborted job never receives it.
  if (outcome.status === 'fulfilled') (outcome.value as Partial<File> | null | undefined)?.close?.()
  steps.return(undefined as T)
  throw failure()
}
