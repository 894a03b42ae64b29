import fs from 'node:fs'
import { journalName } from '../file-names.js'
import { CallLanes, type PendingSystemCall } from './call-lanes.js'
import { afterDelay, type NamedCall, NodeCallWorker } from './node-call-worker.js'
import { loadLinuxCalls } from './node-linux-calls.js'
import { patiently } from './node-patience.js'
import { poolShares } from './node-pool-shares.js'
import { restoreSpareDescriptors } from './node-spare-descriptors.js'

export type FileSystemStats = Readonly<Record<'type' | 'blocks' | 'bavail' | 'bsize' | 'frsize', number>>

/** The calls that run off the event loop. All but `prefetch` are those of `node:fs`, in their synchronous forms. */
export interface Calls {
  open(path: string, flags: number, mode: number): number
  close(descriptor: number): void
  read(descriptor: number, target: Uint8Array, offset: number, length: number, position: number): number
  /** Reads a range into the page cache. It needs the Linux system calls. */
  prefetch(descriptor: number, position: number, length: number): number
  writev(descriptor: number, chunks: readonly Uint8Array[], position: number): number
  fstat(descriptor: number): { readonly size: number; readonly mode: number; readonly gid: number }
  fchmod(descriptor: number, mode: number): void
  fchown(descriptor: number, uid: number, gid: number): void
  ftruncate(descriptor: number, size: number): void
  fsync(descriptor: number): void
  fdatasync(descriptor: number): void
  stat(path: string): {
    readonly size: number
    readonly mtimeMs: number
    readonly mode: number
    readonly dev: number
    readonly ino: number
    readonly uid: number
    readonly gid: number
  }
  lstat(path: string): { readonly mode: number; readonly size: number; readonly mtimeMs: number }
  statfs(path: string): FileSystemStats
  utimes(path: string, accessedSeconds: number, modifiedSeconds: number): void
  rename(from: string, to: string): void
  link(from: string, to: string): void
  unlink(path: string): void
  mkdir(path: string, mode: number): void
  readdir(path: string): string[]
  rmdir(path: string): void
}

/** How often waiting lanes are checked. A lane that made no progress between two checks gets a worker. */
const CHECK_INTERVAL_MS = 15
/** How long to stop creating workers after one fails to start, for example because of a thread limit. */
const START_PAUSE_MS = 10_000
const metadataFolder = '/__cluster_metadata-0'

/* The thread pool and the descriptors belong to the process, so all disks share this state. */
let lanes: CallLanes<FileCall> | undefined
let workers: 'unwanted' | 'allowed' | 'paused' = 'unwanted'
const directories = new Set<string>()
const pathsByDescriptor: string[] = []

/** Runs one system call off the event loop. A read or a write may be shorter than asked for. */
export function offLoopOnce<Name extends keyof Calls>(
  name: Name,
  ...parameters: Parameters<Calls[Name]>
): Promise<ReturnType<Calls[Name]>> {
  return enqueue(name, parameters, laneOf)
}

/** Like `offLoopOnce`, but waits while a resource is short or the file is busy. */
export const offLoop: typeof offLoopOnce = (name, ...parameters) =>
  patiently(name, () => enqueue(name, parameters, laneOf))

/** Returns an `offLoop` that uses the queues of `path` for every call, so that none waits behind those of a parent. */
export function offLoopFor(path: string): typeof offLoop {
  return (name, ...parameters) =>
    patiently(name, () => enqueue(name, parameters, () => laneOf({ name, parameters: [path] })))
}

function enqueue<T>(name: keyof Calls, parameters: readonly unknown[], findLane: typeof laneOf): Promise<T> {
  restoreSpareDescriptors()
  return new Promise((resolve, reject) => {
    lanes ??= new CallLanes({ poolShare: poolShares().files, later, startWorker }, isMemorySmall() ? 1 : undefined)
    lanes.run(new FileCall(name, parameters, resolve as (result: unknown) => void, reject), findLane)
  })
}

/** Lets calls overflow to worker threads from now on, except on Deno, whose threads do not share descriptors. */
export function allowWorkers(): void {
  if (workers === 'unwanted' && process.versions.deno === undefined) workers = 'allowed'
}

/** Gives a log directory its own system call queues (lanes). Returns a function that removes them. */
export function addLanes(directory: string): () => void {
  directories.add(directory)
  return () => void directories.delete(directory)
}

/** Remembers a descriptor's path, so that its calls are queued under the right log directory. Returns `descriptor`. */
export function opened(descriptor: number, path: string): number {
  pathsByDescriptor[descriptor] = path
  return descriptor
}

class FileCall implements PendingSystemCall, NamedCall {
  readonly name: keyof Calls
  readonly parameters: readonly unknown[]
  readonly #resolve: (result: unknown) => void
  readonly #reject: (error: unknown) => void

  constructor(
    name: keyof Calls,
    parameters: readonly unknown[],
    resolve: (result: unknown) => void,
    reject: (error: unknown) => void,
  ) {
    this.name = name
    this.parameters = parameters
    this.#resolve = resolve
    this.#reject = reject
  }

  inPool(done: () => void): void {
    const end = (error: unknown, result?: unknown): void => {
      done()
      this.settle(error, result)
    }
    try {
      Reflect.apply(this.name === 'prefetch' ? prefetch : fs[this.name], fs, [...this.parameters, end])
    } catch (error) {
      end(error)
    }
  }

  settle(error: unknown, result?: unknown): void {
    if (error) this.#reject(error)
    else this.#resolve(this.name === 'open' ? opened(result as number, this.parameters[0] as string) : result)
  }
}

function prefetch(
  descriptor: number,
  position: number,
  length: number,
  end: (error: null, bytes: number) => void,
): void {
  loadLinuxCalls()!.prefetch(descriptor, position, length, bytes => end(null, bytes))
}

/**
 * Picks a call's queue. Each log directory, and the metadata log, has one each for reads, syncs and the rest. A journal
 * has its own, because every acknowledgement waits for it.
 */
function laneOf({ name, parameters: [file] }: Pick<FileCall, 'name' | 'parameters'>): string {
  const path = typeof file === 'number' ? (pathsByDescriptor[file] ?? '') : (file as string)
  let place = ''
  for (const directory of directories) {
    if (directory.length > place.length && (path === directory || path.startsWith(`${directory}/`))) place = directory
  }
  if (path === `${place}/${journalName}`) return path
  if (path.startsWith(metadataFolder, place.length)) place += metadataFolder
  return `${name === 'read' || name === 'prefetch' ? 'read' : name.endsWith('sync') ? 'sync' : 'other'} ${place}`
}

/** Whether the container is too small for two workers per lane. Each takes about 10 MiB. */
export function isMemorySmall(): boolean {
  return (process.constrainedMemory() || Infinity) < 512 * 1024 * 1024
}

function later(check: () => void): void {
  afterDelay(CHECK_INTERVAL_MS, check)
}

function startWorker(): boolean {
  if (workers !== 'allowed') return false
  try {
    const worker: NodeCallWorker = new NodeCallWorker({
      onReady: () => lanes!.addWorker(worker),
      onEnd: wasReady => {
        if (wasReady) return lanes!.removeWorker(worker)
        lanes!.workerFailed()
        pauseWorkers()
      },
    })
    return true
  } catch {
    pauseWorkers()
    return false
  }
}

function pauseWorkers(): void {
  workers = 'paused'
  afterDelay(START_PAUSE_MS, () => (workers = 'allowed'))
}
