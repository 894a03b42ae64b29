import type { Millis } from '../runtime/ports.js'

const HOLD_MS_MIN: Millis = 5000
const HOLD_MS_MAX: Millis = 300_000
/** A failure is a relapse if it comes within this time after the last hold. */
const RELAPSE_MS: Millis = 30_000

/** The time for which a disk or broker that has failed must be healthy before it rejoins the ISRs. */
export interface Hold {
  readonly ms: Millis
  /** When the hold ends, or has ended. */
  until: Millis
}

/** Returns the length of the next hold: none at first, and longer with each relapse, since each one stops writes. */
export function nextHoldMs(last: Hold | undefined, now: Millis): Millis {
  if (last === undefined || now - last.until >= RELAPSE_MS) return 0
  return Math.min(Math.max(last.ms * 2, HOLD_MS_MIN), HOLD_MS_MAX)
}
