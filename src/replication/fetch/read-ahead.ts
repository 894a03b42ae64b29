import { ColdRead } from '#storage/directory-io.js'
import { HeldSlice } from '#storage/log/held-slice.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { LogError } from '#storage/log-error.js'
import type { Clock } from '../../runtime/ports.js'
import { wholeBatches } from './record-load.js'

/** The size of the read-ahead buffer. Responses above this size are not read ahead. */
export const AHEAD_BYTES_MAX = 128 * 1024
/** Reading ahead pauses after this many unused reads in a row. That happens when several consumers alternate. */
const UNUSED_READS_MAX = 4
/** The number of responses for which read-ahead stays paused. */
const PAUSE_RESPONSES = 64

/**
 * Reads the records that a consumer will probably fetch next, while it processes the last response. Its next fetch
 * then only copies them from a buffer.
 *
 * Only one consumer benefits at a time: the most recent one that sends its fetches back to back.
 */
export class ReadAhead {
  readonly #clock: Clock
  readonly #onUnexpected: (error: unknown) => void
  readonly #held = new HeldSlice(AHEAD_BYTES_MAX)
  /** The records to read after the response is sent. */
  #wanted: { readonly log: PartitionLog; readonly location: ReadLocation } | null = null
  #unusedReads = 0
  #pause = 0

  /** `onUnexpected` is called with any error that indicates a bug. */
  constructor(clock: Clock, onUnexpected: (error: unknown) => void) {
    this.#clock = clock
    this.#onUnexpected = onUnexpected
  }

  /** Copies the records at `location` from the read-ahead buffer to `target`. Returns false on a miss. */
  take(location: ReadLocation, target: Buffer, at: number): boolean {
    const isHeld = this.#held.take(location, target, at)
    if (isHeld) this.#unusedReads = 0
    return isHeld
  }

  /**
   * Schedules a read-ahead of the same size as `location`. It starts after the last whole batch in `records`, which
   * are the bytes that were sent from that location.
   */
  follow(log: PartitionLog, location: ReadLocation, records: Buffer): void {
    if (location.length > AHEAD_BYTES_MAX) return
    if (this.#pause > 0) {
      this.#pause--
      return
    }
    if (this.#wanted === null) this.#clock.soon(this.#read)
    const { bytes, nextOffset } = wholeBatches(records, 0, records.length)
    this.#wanted = { log, location: { ...location, position: location.position + bytes, firstBatchOffset: nextOffset } }
  }

  readonly #read = (): void => {
    const { log, location } = this.#wanted!
    this.#wanted = null
    if (!this.#held.isEmpty && ++this.#unusedReads === UNUSED_READS_MAX) {
      this.#unusedReads = 0
      this.#pause = PAUSE_RESPONSES
      this.#held.clear()
      return
    }
    try {
      log.io.withoutWaiting(() => this.#held.fill(log, location))
      const { bytes } = this.#held
      if (bytes !== null) log.rememberBatch(location, bytes)
    } catch (error) {
      // Ignore disk errors and cache misses during read-ahead. The next fetch repeats the read and handles them.
      if (!(error instanceof LogError || error instanceof ColdRead)) this.#onUnexpected(error)
    }
  }
}
