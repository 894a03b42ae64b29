/*
 * Checks a log when a consumer fetches beyond its end.
 *
 * The checksum of a batch does not cover its base offset. If a flipped bit raises that offset, a consumer continues
 * after the offsets that the batch claims:
 *
 *   intact    500-519 |  520-539  | 540-559 | ... | 2000-2019
 *   damaged   500-519 | 2568-2587 | 540-559 | ... | 2000-2019      the next fetch is at 2588 = 540 + 2^11
 *
 * So the damaged batch ends at the fetch offset minus a power of two. Looking up these few offsets finds it, however
 * large the log is. A small log is also read as a whole, which finds damage of more than one bit.
 *
 * Most such fetches come from consumers with stale offsets. The response therefore never waits for a check, and checks
 * that exceed the budget are left to the scrubber.
 */

import { AssertionError } from 'node:assert'
import { suspectOffset } from '#storage/integrity/checked-batches.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogError } from '#storage/log-error.js'
import type { Clock, Logger, Millis } from '../runtime/ports.js'

/** All logs of a broker share a budget of reads, which refills at about 1 MiB/s. */
const BUDGET_BYTES = 64 * 1024 * 1024
const REFILL_BYTES_PER_MS = 1024
/** Reading whole logs leaves this much of the budget for lookups. */
const RESERVED_BYTES = BUDGET_BYTES / 2
/** A lookup, or opening a segment, counts as reading this many bytes. */
const ACCESS_BYTES = 64 * 1024
/** The minimum times between two checks of one log. */
const LOOKUP_PAUSE_MS: Millis = 5000
const WHOLE_LOG_PAUSE_MS: Millis = 600_000

export class OverrunCheck {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #lookedUpAt = new WeakMap<PartitionLog, Millis>()
  readonly #readAt = new WeakMap<PartitionLog, Millis>()
  /** The time at which the budget is full again. */
  #refilledAt: Millis = -Infinity

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Called when a consumer gets OFFSET_OUT_OF_RANGE. Any check runs in the background. */
  onOutOfRange(log: PartitionLog, fetchOffset: number): void {
    const now = this.#clock.now()
    const { integrity, segments } = log
    if (fetchOffset <= log.logEndOffset || !integrity.isEnabled) return
    if (now - (this.#lookedUpAt.get(log) ?? -Infinity) < LOOKUP_PAUSE_MS) return
    this.#lookedUpAt.set(log, now)

    const isDue = log.size > 0 && now - (this.#readAt.get(log) ?? -Infinity) >= WHOLE_LOG_PAUSE_MS
    if (isDue && this.#spend(log.size + segments.length * ACCESS_BYTES, RESERVED_BYTES)) {
      this.#readAt.set(log, now)
      for (const { baseOffset } of segments) suspectOffset(log, baseOffset)
      return
    }
    // Allow no further lookups until these have ended, so that they cannot pile up on a stalled disk.
    this.#lookedUpAt.set(log, Infinity)
    this.#clock.soon(() => void this.#lookUp(log, fetchOffset - 1))
  }

  async #lookUp(log: PartitionLog, claimedOffset: number): Promise<void> {
    try {
      for (let bit = 1; claimedOffset - bit >= log.localStartOffset; bit *= 2) {
        const offset = claimedOffset - bit
        if (offset >= log.logEndOffset) continue
        if (!this.#spend(ACCESS_BYTES, 0)) return
        if (await new LogRepair(log).hasNewDamageAt(offset)) suspectOffset(log, offset)
      }
    } catch (error) {
      if (error instanceof AssertionError) throw error
      // A LogError only means that the log has changed or is offline.
      if (!(error instanceof LogError)) this.#logger.error({ err: error }, 'checking a log failed')
    } finally {
      this.#lookedUpAt.set(log, this.#clock.now())
    }
  }

  /** Takes `bytes` from the budget. Returns false, and takes nothing, if less than `reservedBytes` would be left. */
  #spend(bytes: number, reservedBytes: number): boolean {
    const now = this.#clock.now()
    const spentBytes = Math.max(0, this.#refilledAt - now) * REFILL_BYTES_PER_MS + bytes
    if (spentBytes + reservedBytes > BUDGET_BYTES) return false
    this.#refilledAt = now + spentBytes / REFILL_BYTES_PER_MS
    return true
  }
}
