/**
 * Repeats system calls that had no effect because a resource was short, or because another program used the file. To
 * the caller, the wait looks like a slow disk. See the table in storage/file-errors.ts.
 */
import { MessageChannel } from 'node:worker_threads'
import { hasCode } from '../disk.js'
import { codeOf, kindOf, remedyFor } from '../file-errors.js'
import { afterDelay } from './node-call-worker.js'
import { lendSpareDescriptor } from './node-spare-descriptors.js'
import { releaseIdleDescriptor } from './open-files.js'

/** These calls may report the loss of an earlier write. They report it only once, so a second call would succeed. */
const NEVER_REPEATED = new Set(['writev', 'ftruncate', 'fsync', 'fdatasync', 'close'])
const PAUSE_MS_MAX = 500
/** A file that is busy for longer is probably a mount point. A shortage is waited out, however long it lasts. */
const BUSY_MS_MAX = 60_000
/** How long a synchronous call may stall the event loop. */
const BLOCKING_MS_MAX = 2000
/** A warning is repeated only after it was not needed for this long. */
const QUIET_MS = 600_000

let listener: ((message: string) => void) | null = null
const neededAt = new Map<string, number>()

/** Sets the receiver of warnings about file calls. All disks of the process share it. */
export function watchFileCalls(onWarning: (message: string) => void): void {
  listener = onWarning
}

/** Passes a warning on, unless one with the same `topic` was recent. */
export function warnOnce(topic: string, message: string): void {
  const now = process.uptime() * 1000
  if (now - (neededAt.get(topic) ?? -Infinity) >= QUIET_MS) listener?.(message)
  neededAt.set(topic, now)
}

/** Returns the pause before the next attempt of a failed call. Throws the error if there is no next attempt. */
function pauseAfter(error: unknown, waitedMs: number, isBlocking: boolean): number {
  const kind = kindOf(error)
  if (kind !== 'shortage' && kind !== 'busy') throw error
  warnOnce(codeOf(error), `a file call must be repeated (${(error as Error).message}). ${remedyFor(error)}`)
  if (hasCode(error, 'EMFILE', 'ENFILE') && (releaseIdleDescriptor() || (isBlocking && lendSpareDescriptor()))) return 0
  if (waitedMs >= (isBlocking ? BLOCKING_MS_MAX : kind === 'busy' ? BUSY_MS_MAX : Infinity)) throw error
  return Math.min(waitedMs + 1, PAUSE_MS_MAX)
}

/** Runs the system call `name` through `attempt`, and repeats it where that is safe. */
export function patiently<T>(name: string, attempt: () => Promise<T>, waitedMs = 0): Promise<T> {
  if (NEVER_REPEATED.has(name)) return attempt()
  return attempt().catch(async error => {
    const pauseMs = pauseAfter(error, waitedMs, false)
    if (pauseMs > 0) await pause(pauseMs)
    return patiently(name, attempt, waitedMs + pauseMs)
  })
}

/** Waits, and keeps the process alive meanwhile, as a running call would. */
async function pause(ms: number): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  port1.on('message', () => {})
  await new Promise<void>(resolve => afterDelay(ms, resolve))
  port2.close()
}

/** Like `patiently`, for a synchronous call. */
export function patientlyNow<T>(name: string, attempt: () => T): T {
  if (NEVER_REPEATED.has(name)) return attempt()
  for (let waitedMs = 0; ;) {
    try {
      return attempt()
    } catch (error) {
      // WindowsDisk waits for busy files itself, because only it can tell a removal that may wait.
      if (process.platform === 'win32' && kindOf(error) === 'busy') throw error
      const pauseMs = pauseAfter(error, waitedMs, true)
      blockThread(pauseMs)
      waitedMs += pauseMs
    }
  }
}

export function blockThread(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)
}
