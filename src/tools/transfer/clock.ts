import type { Clock, Millis } from '../../runtime/ports.js'

/** The clock of a mirror, a restore or a comparison. Commands pass `REAL_TIME`. */
export interface JobClock extends Pick<Clock, 'now' | 'wallTime'> {
  /** Resolves after `delayMs`, or when `signal` aborts. */
  pause(delayMs: Millis, signal?: AbortSignal): Promise<void>
}
