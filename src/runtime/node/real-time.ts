import { performance } from 'node:perf_hooks'
import * as timers from 'node:timers'
import type { Millis } from '../ports.js'
import { keepAliveByPort, startMessageTask, startSocketTimer } from './unfakeable-timers.js'

/*
 * Test libraries replace the global timers and clocks with fakes that stand still. A broker in the same process must go
 * on, so this module copies the functions of Node.js when it is loaded, and no other module uses the global ones.
 *
 * If the fakes were installed before this module was loaded, it uses timers that test libraries cannot replace.
 */

const isFakeAtLoad = [timers.setTimeout, timers.setImmediate].some(isFake)
const { clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } = timers
const TIMER_MS_MAX: Millis = 0x7fffffff
// Fakes become own properties of the object. The prototype keeps the function of Node.js.
const monotonic: () => Millis = Object.getPrototypeOf(performance).now.bind(performance)
const dateNow = Date.now

/** Monotonic time in milliseconds, with fractions. */
export const now = monotonic

/** Milliseconds since 1970-01-01 UTC. */
export const wallTime: () => Millis = isNative(dateNow)
  ? () => dateNow()
  : () => Math.floor(performance.timeOrigin + monotonic())

/** Calls `wake` after `delayMs`. Does not keep the process alive. Returns a function that cancels the call. */
export const startTimer: (delayMs: Millis, wake: () => void) => () => void = isFakeAtLoad
  ? startSocketTimer
  : (delayMs, wake) => {
      const timer = setTimeout(wake, delayMs).unref()
      return () => clearTimeout(timer)
    }

/** Calls `task` after the events that wait in the event loop now, in the order of the calls. */
export const soon: (task: () => void) => void = isFakeAtLoad ? startMessageTask : task => void setImmediate(task)

/** Keeps the process alive until the returned function is called. */
export const keepProcessAlive: () => () => void = isFakeAtLoad
  ? keepAliveByPort
  : () => {
      const timer = setInterval(() => {}, TIMER_MS_MAX)
      return () => clearInterval(timer)
    }

/** The fakes of @sinonjs/fake-timers (Sinon, Jest, Vitest) have a property `clock`, those of node:test are bound. */
function isFake(timer: object): boolean {
  return 'clock' in timer || isNative(timer)
}

function isNative(candidate: object): boolean {
  return Function.prototype.toString.call(candidate).includes('[native code]')
}

/** The date of a text or a time. Fakes convert these as `Date` does. */
export function dateOf(value: string | Millis): Date {
  return new Date(value)
}
