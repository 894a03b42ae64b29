import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { Clock, Millis, Timer } from '../runtime/ports.js'

/** A probe is late after the first time, and on a busy device after the second. After the third, the device is slow. */
const LATE_MS: Millis = 25
const BUSY_LATE_MS: Millis = 150
const SLOW_MS: Millis = 500
const STEP_MS: Millis = 5
/** Appends at this rate explain a late probe. Below it, queueing them costs little. */
const HEAVY_BYTES_PER_MS = 4 * 1024
/** How long a device counts as busy after such a probe. */
const BUSY_MS: Millis = 2000

type Directory = Pick<LogDirectory, 'io' | 'bytesAppended'>

/**
 * Sets `io.device` from the probes of a directory, so that appends run on the event loop only while the device answers.
 * A late probe closes the gate, and the next punctual one opens it again.
 *
 * A healthy device also answers late while it writes back heavy traffic, and just then queueing would cost the most. So
 * a late answer during heavy appends opens the gate too, and gives the next probes more time.
 *
 * The wait is counted in timer steps instead of being read from the clock. The event loop collects finished I/O between
 * two steps, so a busy loop does not make a probe look late. But even a cancelled timer wakes the process. So
 * while traffic is light and answers are prompt, the clock decides: a mistake then only queues a few appends.
 */
export class InlineGate {
  readonly #directory: Directory
  readonly #clock: Clock
  /** The next step of the wait, or null. */
  #timer: Timer | null = null
  #waitedMs: Millis = 0
  #bytesAtProbe = 0
  #probedAt: Millis = -Infinity
  #wasPrompt = false
  #busyUntil: Millis = -Infinity

  constructor(directory: Directory, clock: Clock) {
    this.#directory = directory
    this.#clock = clock
  }

  /** Starts to wait for a probe that was just sent. */
  onProbe(): void {
    const { io, bytesAppended } = this.#directory
    const now = this.#clock.now()
    const isLight = bytesAppended - this.#bytesAtProbe < (now - this.#probedAt) * HEAVY_BYTES_PER_MS
    this.#bytesAtProbe = bytesAppended
    this.#probedAt = now
    if (isLight && this.#wasPrompt && now >= this.#busyUntil) io.doubtfulFrom = now + LATE_MS
    else this.#wait(0)
  }

  onAnswer(): void {
    const { io, bytesAppended } = this.#directory
    const now = this.#clock.now()
    const isCounted = this.#timer !== null
    const isInTime = io.doubtfulFrom !== Infinity && now < io.doubtfulFrom
    this.#wasPrompt = now - this.#probedAt < STEP_MS
    if (!isCounted && io.doubtfulFrom === Infinity) return
    this.close()
    if (isInTime) io.device = 'fast'
    if (!isCounted) return

    const isLate = this.#waitedMs >= LATE_MS
    if (isLate && bytesAppended - this.#bytesAtProbe >= this.#waitedMs * HEAVY_BYTES_PER_MS)
      this.#busyUntil = now + BUSY_MS
    if (now < this.#busyUntil) io.device = 'busy'
    else if (!isLate) io.device = 'fast'
  }

  /** Queues all appends until a later probe opens the gate. */
  close(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#directory.io.device = 'doubtful'
    this.#directory.io.doubtfulFrom = Infinity
  }

  #wait(waitedMs: Millis): void {
    const { io } = this.#directory
    this.#waitedMs = waitedMs
    if (waitedMs >= (io.device === 'busy' ? BUSY_LATE_MS : LATE_MS)) io.device = 'doubtful'
    this.#timer =
      waitedMs < SLOW_MS ? this.#clock.at(this.#clock.now() + STEP_MS, () => this.#wait(waitedMs + STEP_MS)) : null
  }
}
