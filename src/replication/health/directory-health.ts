import type { IoKind, IoLoad } from '#storage/directory-io.js'
import type { Millis } from '../../runtime/ports.js'

/**
 *   healthy --an operation waits for SLOW_MS--> slow --no progress within the limit--> stalled
 *      ^-------none did for RECOVERY_MS--------'  ^------------operations complete-------'
 */
export const DIRECTORY_STATES = ['healthy', 'slow', 'stalled'] as const
export type DirectoryState = (typeof DIRECTORY_STATES)[number]

/** The time between two ticks while the directory is in use, and while it is idle. */
const TICK_MS: Millis = 50
const IDLE_TICK_MS: Millis = 1000
/** A directory is idle after this long without appends and operations. */
const ACTIVE_MS: Millis = 200
/** Appends are queued when an operation has waited this long, and until none has for QUEUEING_MS. */
const HESITANT_MS: Millis = 100
const QUEUEING_MS: Millis = 1000
const SLOW_MS: Millis = 250
const RECOVERY_MS: Millis = 5000
/** A tick that comes later than this shows a busy event loop. It counts as a third of a sighting. */
const LATE_MS: Millis = 20
const PUNCTUAL_SIGHTING = 3
const SIGHTINGS_MIN = 2 * PUNCTUAL_SIGHTING
/** The most time that one tick accounts for, however late it is. */
const COUNTED_MS_MAX: Millis = 250

/**
 * How long the oldest running operation of one kind has waited for the device.
 *
 * The clock alone cannot tell. After the event loop was busy or the process was frozen, timers fire before completions
 * are seen, and an operation of several steps needs a turn of the loop for each. So a wait counts only if the same
 * operation is seen at two punctual ticks or six late ones, and each tick adds a limited time.
 */
class Wait {
  #since: Millis = Infinity
  #countedMs: Millis = 0
  sightings = 0

  get ms(): Millis {
    return this.sightings >= SIGHTINGS_MIN ? this.#countedMs : 0
  }

  observe(since: Millis, now: Millis, tickMs: Millis, isLate: boolean): void {
    if (since !== this.#since) {
      this.#since = since
      this.#countedMs = 0
      this.sightings = 0
    }
    if (since === Infinity) return
    this.#countedMs += Math.min(tickMs, now - since)
    this.sightings += isLate ? 1 : PUNCTUAL_SIGHTING
  }
}

/** Decides from the operations of a log directory whether it is healthy, slow or stalled, and when to probe it. */
export class DirectoryHealth {
  state: DirectoryState = 'healthy'
  /** When the next tick is due. */
  deadline: Millis
  readonly #limitMs: Millis
  readonly #write = new Wait()
  readonly #read = new Wait()
  readonly #probe = new Wait()
  /** The time that the ticks have accounted for. The following times are on this scale. */
  #counted: Millis = 0
  #completedAt: Millis = 0
  /** When the device last showed that it works, which a write to the page cache or a cached read does not. */
  #progressAt: Millis = 0
  /** When an operation last had waited for HESITANT_MS, for SLOW_MS, and for half of the limit. */
  #hesitantAt: Millis = -Infinity
  #slowAt: Millis = -Infinity
  #stuckAt: Millis = -Infinity
  #tickAt: Millis
  #usedAt: Millis = -Infinity
  #nextProbeAt: Millis
  #isIdle = true
  /** Whether a probe was answered since the directory was idle. */
  #isChecked = false

  /** The directory is stalled after `limitMs` without progress. */
  constructor(limitMs: Millis, now: Millis) {
    this.#limitMs = limitMs
    this.#tickAt = now
    this.#nextProbeAt = now
    this.deadline = now
  }

  /**
   * Whether an append might block. That includes the first appends after an idle time, because the last probe is too
   * old. Their completion ends the idle time.
   */
  get queuesAppends(): boolean {
    return !this.#isChecked || this.state !== 'healthy' || this.#counted - this.#hesitantAt < QUEUEING_MS
  }

  /** The longest wait of a running operation. */
  get waitMs(): Millis {
    return Math.max(this.#write.ms, this.#read.ms, this.#probe.ms)
  }

  /** Returns whether a probe is due. `hasAppends`: records were appended since the last tick. */
  tick(load: IoLoad, hasAppends: boolean, now: Millis): boolean {
    const tickMs = Math.min(now - this.#tickAt, COUNTED_MS_MAX)
    const isLate = now - this.deadline > LATE_MS
    this.#tickAt = now
    this.#counted += tickMs
    this.#write.observe(load.writingSince, now, tickMs, isLate)
    this.#read.observe(load.readingSince, now, tickMs, isLate)
    this.#probe.observe(load.probingSince, now, tickMs, isLate)
    this.#judge()
    const isProbing = load.probingSince !== Infinity
    const isWorking = load.writingSince !== Infinity || load.readingSince !== Infinity
    if (hasAppends || isWorking || this.state !== 'healthy') this.#usedAt = now
    this.#isIdle = now - this.#usedAt >= ACTIVE_MS
    if (this.#isIdle) this.#isChecked = false
    const probes = !isProbing && (!this.#isIdle || now >= this.#nextProbeAt)
    if (probes) this.#nextProbeAt = now + IDLE_TICK_MS
    this.deadline = probes || isProbing ? now + TICK_MS : this.#nextProbeAt
    return probes
  }

  /** An operation has completed. Returns whether a probe is due, because the directory is no longer idle. */
  onCompleted(kind: IoKind, elapsedMs: Millis, now: Millis): boolean {
    this.#completedAt = this.#counted
    // A sync or a probe that ends after a wait shows a device that works through a backlog. A quick one may not have
    // needed the device.
    const hasWaited = kind === 'sync' ? elapsedMs >= SLOW_MS : this.#probe.sightings >= PUNCTUAL_SIGHTING
    if (hasWaited && (kind === 'sync' || kind === 'probe')) this.#progressAt = this.#counted
    if (kind === 'probe') this.#isChecked = !this.#isIdle
    if (kind !== 'write' || !this.#isIdle) return false
    // The directory is idle again at the next tick, unless more records follow.
    this.#isIdle = false
    this.#nextProbeAt = now + IDLE_TICK_MS
    this.deadline = Math.min(this.deadline, now + TICK_MS)
    return true
  }

  /** An append has blocked the event loop for so long. */
  onBlocked(elapsedMs: Millis): void {
    this.#hesitantAt = this.#counted
    if (elapsedMs >= SLOW_MS) this.#slowAt = this.#counted
  }

  #judge(): void {
    const { waitMs } = this
    const counted = this.#counted
    if (waitMs >= HESITANT_MS) this.#hesitantAt = counted
    if (waitMs >= SLOW_MS) this.#slowAt = counted
    if (waitMs >= this.#limitMs / 2) this.#stuckAt = counted
    // This takes longer than the next operation needs to become stuck, so one completion does not end a stall.
    const staysStalled = this.state === 'stalled' && counted - this.#stuckAt < this.#limitMs * 0.75
    if (staysStalled || this.#isStalled()) this.state = 'stalled'
    else this.state = counted - this.#slowAt < RECOVERY_MS ? 'slow' : 'healthy'
  }

  /**
   * A device that stands still may go unnoticed by writes, which end in the page cache, and a frozen file system still
   * answers probes. So if some operations complete, either a probe and a write must both be stuck, or one operation for
   * twice the limit.
   */
  #isStalled(): boolean {
    const withoutProgressMs = Math.min(this.waitMs, this.#counted - this.#progressAt)
    if (withoutProgressMs < this.#limitMs) return false
    return (
      this.#counted - this.#completedAt >= this.#limitMs ||
      Math.min(this.#probe.ms, this.#write.ms) >= this.#limitMs ||
      withoutProgressMs >= 2 * this.#limitMs
    )
  }
}
