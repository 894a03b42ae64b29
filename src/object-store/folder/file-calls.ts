import { codeOf } from '#storage/file-errors.js'
import { Limiter } from '#storage/queue/limiter.js'
import { offLoopOnce } from '#storage/system/node-calls.js'
import { isWindows } from '#storage/system/node-descriptors.js'
import { runOffLoop, type SystemJob } from '#storage/system/node-jobs.js'
import { poolShares } from '#storage/system/node-pool-shares.js'
import { Deadline, Retry, type RetryPolicy } from '../../base/retry.js'
import { trackFolderCall } from '../../runtime/node/folder-calls.js'
import { startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'
import { StoreFailure } from '../object-store.js'

/**
 * Limits the threads of all folder stores to half of the process's file I/O threads, because a call to a hung mount
 * blocks its thread and cannot be cancelled. With two or more threads, reads and writes get separate shares.
 */
let threads: { readonly read: Limiter; readonly change: Limiter } | undefined

function shareOfThreads(): NonNullable<typeof threads> {
  const count = Math.max(1, Math.floor(poolShares().files / 2))
  const change = new Limiter(Math.max(1, Math.floor(count / 2)))
  return { read: count === 1 ? change : new Limiter(Math.ceil(count / 2)), change }
}

/** Errors that are worth a retry. On Windows, EPERM may mean that a virus scanner has the file open. */
const PASSING = ['EAGAIN', 'EBUSY', 'EMFILE', 'ENFILE', ...(isWindows ? ['EPERM'] : [])]
const RETRY_MS: Millis = 2000

/** Runs the system calls of one store operation, with a timeout, retries and a limit on threads. */
export class FolderIo {
  readonly signal: AbortSignal
  readonly #call: AbortController
  readonly #slots: Limiter
  readonly #subject: string
  readonly #timeoutMs: Millis

  constructor(call: AbortController, kind: 'read' | 'change', subject: string, timeoutMs: Millis) {
    threads ??= shareOfThreads()
    this.signal = call.signal
    this.#call = call
    this.#slots = threads[kind]
    this.#subject = subject
    this.#timeoutMs = timeoutMs
  }

  /** Runs a system call. A timeout aborts the store operation, but this promise waits until the call returns. */
  readonly run: typeof offLoopOnce = (name, ...parameters) => {
    const policy: RetryPolicy = {
      backOff: { firstMs: 5, factor: 2, maxMs: 250 },
      isTemporary: error => PASSING.includes(codeOf(error)) && !name.endsWith('sync'),
      signal: this.signal,
    }
    return this.#timed(() =>
      new Retry(new Deadline(RETRY_MS), policy).run(() =>
        this.#slots.runUnlessAborted(this.signal, () => trackFolderCall(offLoopOnce(name, ...parameters))),
      ),
    )
  }

  /** Runs a system call that releases a resource, even after the operation was aborted. */
  readonly cleanUp: typeof offLoopOnce = (name, ...parameters) =>
    this.#timed(() => this.#slots.run(() => trackFolderCall(offLoopOnce(name, ...parameters))))

  runJob<T>(job: SystemJob<T>): Promise<T> {
    return runOffLoop(job, (name, ...parameters) => (name === 'close' ? this.cleanUp : this.run)(name, ...parameters))
  }

  /** Opens an existing file, calls `use`, and closes the file. */
  async withFile<T>(path: string, flags: number, use: (descriptor: number) => Promise<T>): Promise<T> {
    return this.closing(await this.run('open', path, flags, 0), use)
  }

  async closing<T>(descriptor: number, use: (descriptor: number) => Promise<T>): Promise<T> {
    try {
      return await use(descriptor)
    } finally {
      await this.cleanUp('close', descriptor)
    }
  }

  async #timed<T>(work: () => Promise<T>): Promise<T> {
    const cancel = startTimer(this.#timeoutMs, () => {
      const text = `${this.#subject}: the file system has not answered for ${this.#timeoutMs} ms`
      this.#call.abort(new StoreFailure('unavailable', text))
    })
    try {
      return await work()
    } finally {
      cancel()
    }
  }
}

/** Awaits a file system call, and turns a "file does not exist" error into null. */
export function unlessAbsent<T>(call: Promise<T>): Promise<T | null> {
  return call.catch(error => {
    if (codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR') return null
    throw error
  })
}
