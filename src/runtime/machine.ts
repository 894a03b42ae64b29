import type { Millis } from './ports.js'

/**
 * Logic without promises, clock, randomness, logger or I/O: it turns events into effects. See
 * docs/internals/architecture.md,
 * Principles.
 */
export interface Machine<Event, Effect> {
  /** Handles one event. Returns the effects in the order in which they must be performed. */
  step(event: Event, now: Millis): readonly Effect[]
  /** When the next tick is due; Infinity if none is. */
  readonly deadline: Millis
}

/** Identifies a waiting request. A number, because machines contain no promises. */
export type Ticket = number
