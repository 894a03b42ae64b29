import type { Clock, Millis, Timer } from '../ports.js'
import { now, soon, startTimer, wallTime } from './real-time.js'

/** The longest delay that a Node.js timer supports. */
const TIMER_MS_MAX = 0x7fffffff
/** From this delay on, a timer gets one more millisecond, so that it is not early and needs no second wake-up. */
const PADDED_MS_MIN = 20

/** The clock of Node.js. Its timers do not keep the process alive. */
export function createNodeClock(): Clock {
  return { now, wallTime, at, soon }
}

function at(deadline: Millis, wake: () => void): Timer {
  if (Number.isNaN(deadline)) throw new RangeError('the deadline of a timer is not a number')
  let cancel = (): void => {}
  const arm = (): void => {
    const wait = Math.ceil(deadline - now())
    const delay = wait < PADDED_MS_MIN ? Math.max(wait, 0) : wait + 1
    if (wait !== Infinity) cancel = startTimer(Math.min(delay, TIMER_MS_MAX), due)
  }
  // Timers may fire a fraction of a millisecond early, and very long delays need several timers.
  const due = (): void => {
    if (now() < deadline) arm()
    else wake()
  }
  arm()
  return { cancel: () => cancel() }
}
