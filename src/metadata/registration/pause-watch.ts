import { pauseUntil } from '../../runtime/pause.js'
import type { Clock, Logger, Millis, Timer } from '../../runtime/ports.js'
import { nextTickAfter } from '../../runtime/ticker.js'

export interface PauseWatchParts {
  readonly clock: Clock
  readonly logger: Logger
  /** `broker.heartbeat.interval.ms` */
  readonly heartbeatIntervalMs: Millis
  /** Resolves when the controller has answered a heartbeat that was sent after this call. */
  readonly renewSession: () => Promise<void>
  /** Resolves when this broker has applied every decision that any controller made before this call. */
  readonly catchUp: () => Promise<void>
  readonly onConfirmed: () => void
}

/**
 * The bounds of the longest gap between two ticks that is not a pause. Within them it is the heartbeat interval. The
 * session timeout is of no use here, because only the controller's value counts, and a broker does not know it.
 */
const GAP_MS_MIN: Millis = 100
const GAP_MS_MAX: Millis = 1000
const TICKS_PER_GAP = 4
const RETRY_MS: Millis = 200

/**
 * Notices that this process has stood still, and then confirms that the broker's leaderships are current.
 *
 * A broker that is stopped, suspended or blocked in a system call sends no heartbeats, so the controller may give its
 * partitions to other brokers. When it continues, it finds requests in its sockets before it finds the new metadata.
 *
 *   confirmed --a tick is overdue--> in doubt --session renewed, then metadata caught up--> confirmed
 *
 * The session comes first, because it could otherwise expire just after the metadata was read. A broker that keeps
 * running is never in doubt, so it goes on leading while the controllers are down.
 */
export class PauseWatch {
  readonly #parts: PauseWatchParts
  readonly #gapMsMax: Millis
  /** Null until `start`. */
  #timer: Timer | null = null
  #tickedAt: Millis = 0
  #tickedAtWall: Millis = 0
  #isInDoubt = false
  /** True if a pause or a change of the controller has made the running confirmation worthless. */
  #mustRepeat = false
  #isClosed = false

  constructor(parts: PauseWatchParts) {
    this.#parts = parts
    this.#gapMsMax = Math.min(Math.max(parts.heartbeatIntervalMs, GAP_MS_MIN), GAP_MS_MAX)
  }

  /** Whether a pause was noticed and the leaderships are not confirmed yet. Call `check` first. */
  get isInDoubt(): boolean {
    return this.#isInDoubt
  }

  /** Starts watching. Further calls have no effect. */
  start(): void {
    if (this.#timer !== null || this.#isClosed) return
    this.#tickedAt = this.#parts.clock.now()
    this.#tickedAtWall = this.#parts.clock.wallTime()
    this.#tick()
  }

  /**
   * Notices a pause that has just ended, before the overdue tick runs. This reads only the wall clock, because the
   * monotonic clock may stand still while a machine is suspended.
   */
  check(): void {
    if (this.#timer === null) return
    const gapMs = this.#parts.clock.wallTime() - this.#tickedAtWall
    if (gapMs < 0 || gapMs > this.#gapMsMax) this.#measureGap()
  }

  /** Makes a running confirmation start again, because its heartbeat may have reached a deposed controller. */
  controllerChanged(): void {
    this.#mustRepeat = true
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = null
  }

  readonly #tick = (): void => {
    this.#measureGap()
    this.#timer = this.#parts.clock.at(nextTickAfter(this.#tickedAt, this.#gapMsMax / TICKS_PER_GAP), this.#tick)
  }

  #measureGap(): void {
    const { clock, logger } = this.#parts
    const now = clock.now()
    const wallTime = clock.wallTime()
    const gapMs = Math.max(now - this.#tickedAt, wallTime - this.#tickedAtWall)
    this.#tickedAt = now
    this.#tickedAtWall = wallTime
    if (gapMs <= this.#gapMsMax) return
    this.#mustRepeat = true
    if (this.#isInDoubt) return
    this.#isInDoubt = true
    logger.info({ pauseMs: Math.round(gapMs) }, 'this node was paused: confirming its leaderships with the controller')
    void this.#confirm()
  }

  async #confirm(): Promise<void> {
    const { clock, logger, renewSession, catchUp, onConfirmed } = this.#parts
    // The caller may be in the middle of an append, so let it finish first.
    await Promise.resolve()
    while (this.#mustRepeat && !this.#isClosed) {
      this.#mustRepeat = false
      try {
        await renewSession()
        await catchUp()
      } catch (error) {
        logger.debug({ error: String(error) }, 'cannot confirm the leaderships after a pause, retrying')
        this.#mustRepeat = true
        if (!this.#isClosed) await pauseUntil(clock, clock.now() + RETRY_MS)
      }
      this.check()
    }
    if (this.#isClosed) return
    this.#isInDoubt = false
    logger.info({}, 'the leaderships of this node are up to date after its pause')
    onConfirmed()
  }
}
