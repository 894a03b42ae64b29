import type { Millis } from '../runtime/ports.js'

const HOLD_MS_MIN: Millis = 5000
const HOLD_MS_MAX: Millis = 300_000
/** A failure that comes this long after the last hold is no relapse. */
const HOLD_RESET_MS: Millis = 600_000

/** The time for which a disk or broker that has failed must be healthy before it serves again. */
export interface Hold {
  readonly ms: Millis
  /** When the hold ends, or has ended. */
  until: Millis
}

/** Returns the length of the next hold. It doubles with each relapse, so that leaders do not move back and forth. */
export function nextHoldMs(last: Hold | undefined, now: Millis): Millis {
  return last !== undefined && now - last.until < HOLD_RESET_MS ? Math.min(last.ms * 2, HOLD_MS_MAX) : HOLD_MS_MIN
}
