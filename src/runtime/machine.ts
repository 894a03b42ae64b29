import type { Millis } from './ports.js'

/** A state machine that turns events into effects. It uses no promises, clock, randomness, logger or I/O. */
export interface Machine<Event, Effect> {
  /** Handles one event. Returns the effects in the order in which they must be performed. */
  step(event: Event, now: Millis): readonly Effect[]
  /** When the next tick is due, or Infinity if no tick is scheduled. */
  readonly deadline: Millis
}

/** Identifies a waiting request. State machines use this number because they cannot hold promises. */
export type Ticket = number
