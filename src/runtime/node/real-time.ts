import { performance } from 'node:perf_hooks'
import * as timers from 'node:timers'
import type { Millis } from '../ports.js'
import { keepAliveByPort, startMessageTask, startSocketTimer } from './unfakeable-timers.js'

/**
 * Test libraries replace the global timers and clocks with frozen fakes. A broker in the same process must keep
 * running, so this module saves the real functions at load time. No other module may use the global ones.
 *
 * If the fakes are already installed at load time, this module uses timers that test libraries cannot replace.
 */

const isFakeAtLoad = [timers.setTimeout, timers.setImmediate].some(isFake)
const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers
const TIMER_MS_MAX: Millis = 0x7fffffff
/**
 * Before we cancel a timer whose delay is longer than this, we call its `ref()`, to avoid a memory leak.
 *
 * Node.js has one list of timers for each delay. If the last timer of a list is cancelled while it is unreferenced,
 * Node.js keeps the empty list until it is due. That saves work for frequent timeouts, but the lists of long delays
 * would pile up for days.
 */
const KEPT_DELAY_MS_MAX: Millis = 60_000
const clocks = process.versions.bun === undefined ? nodeClocks() : bunClocks()

/** Monotonic time in milliseconds, with fractions. */
export let now = clocks.now

/** Milliseconds since 1970-01-01 UTC. */
export let wallTime = clocks.wallTime

/** Calls `wake` after `delayMs`. Does not keep the process alive. Returns a function that cancels the call. */
export let startTimer: (delayMs: Millis, wake: () => void) => () => void = isFakeAtLoad
  ? startSocketTimer
  : (delayMs, wake) => {
      const timer = setTimeout(wake, delayMs).unref()
      return () => {
        if (delayMs > KEPT_DELAY_MS_MAX) timer.ref()
        clearTimeout(timer)
      }
    }

/** Calls `task` after the currently pending events. Tasks run in the order of scheduling. */
export let soon: (task: () => void) => void = isFakeAtLoad ? startMessageTask : task => void setImmediate(task)

/** Returns how long the event loop has been idle so far; NaN if the runtime or a test library hides that. */
export function idleTime(): Millis {
  return performance.nodeTiming?.idleTime ?? Number.NaN
}

/** Keeps the process alive until the returned function is called. */
export let keepProcessAlive: () => () => void = isFakeAtLoad
  ? keepAliveByPort
  : () => {
      const timer = setInterval(() => {}, TIMER_MS_MAX)
      return () => clearInterval(timer)
    }

interface Time extends Clocks {
  readonly startTimer: typeof startTimer
  readonly soon: typeof soon
  readonly keepProcessAlive: typeof keepProcessAlive
}

/** Replaces the clocks and timers of this module, for the simulator. Returns a function that restores them. */
export function replaceTime(time: Time): () => void {
  const before = { now, wallTime, startTimer, soon, keepProcessAlive }
  ;({ now, wallTime, startTimer, soon, keepProcessAlive } = time)
  return () => void replaceTime(before)
}

interface Clocks {
  readonly now: () => Millis
  readonly wallTime: () => Millis
}

function nodeClocks(): Clocks {
  // Take `now` from the prototype, because test libraries put their fake on the object itself.
  const now: () => Millis = Object.getPrototypeOf(performance).now.bind(performance)
  const dateNow = Date.now
  return { now, wallTime: isNative(dateNow) ? () => dateNow() : () => Math.floor(performance.timeOrigin + now()) }
}

/**
 * Returns clocks that keep running under the fake timers of `bun test`. Those fakes freeze Bun's internal clocks, so
 * even saved copies of `Date.now`, `performance.now` and `process.hrtime` stop. Two sources stay real: the start time
 * of a `node:timers` timer (in whole milliseconds), and the modification time of a new `File`.
 */
function bunClocks(): Clocks {
  const fine = performance.now.bind(performance)
  const coarse = (): Millis => {
    const timer = setTimeout(() => {}, TIMER_MS_MAX)
    clearTimeout(timer)
    return (timer as unknown as { readonly _idleStart: Millis })._idleStart
  }
  const origin = coarse()
  /** Added to `fine()` to get the time since `origin`. Measured on the first read while timers are not faked. */
  let offset: Millis | null = null
  let latest = 0
  const read = (): Millis => {
    if ('clock' in globalThis.setTimeout) return coarse() - origin
    offset ??= coarse() - origin - fine()
    return fine() + offset
  }
  return {
    // Never go back in time: fake timers make `read` switch between two clocks that differ by up to a millisecond.
    now: () => (latest = Math.max(latest, read())),
    wallTime: () => new File([], '').lastModified,
  }
}

/** Detects a fake timer. Fakes of Sinon, Jest and Vitest have a `clock`; fakes of node:test are bound functions. */
function isFake(timer: { readonly name: string }): boolean {
  return 'clock' in timer || timer.name.startsWith('bound ')
}

function isNative(candidate: object): boolean {
  return Function.prototype.toString.call(candidate).includes('[native code]')
}

/** Creates a date from text or a timestamp. That reads no clock, so it is safe with fake timers. */
export function dateOf(value: string | Millis): Date {
  return new Date(value)
}

/** The real clocks of this process, to pass to commands that take a clock as an argument. */
export const REAL_TIME = { now: () => now(), wallTime: () => wallTime(), pause } as const

/** Resolves after `delayMs` of real time, or when `signal` aborts. Keeps the process alive until then. */
export function pause(delayMs: Millis, signal?: AbortSignal): Promise<void> {
  return new Promise(resolve => {
    const release = keepProcessAlive()
    const end = (): void => {
      release()
      cancelTimer()
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const cancelTimer = startTimer(delayMs, end)
    signal?.addEventListener('abort', end)
  })
}

/** Waits for `work`. After `timeoutMs` of real time, rejects with the result of `late`, without cancelling the work. */
export function withTimeout<T>(
  timeoutMs: Millis,
  work: Promise<T>,
  late = (): Error => new Error(`no result within ${timeoutMs} ms`),
): Promise<T> {
  let cancel = (): void => {}
  const timeout = new Promise<never>((_, reject) => {
    cancel = startTimer(timeoutMs, () => reject(late()))
  })
  return Promise.race([work, timeout]).finally(cancel)
}
