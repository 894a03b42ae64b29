import type { Millis } from '../../runtime/ports.js'

/** `quota.window.num` and `quota.window.size.seconds`. */
export interface Windows {
  readonly count: number
  readonly lengthMs: Millis
}

/** Measures how much of a quota a client has used recently. */
export interface Meter {
  /** Whether the meter has no recent usage, so that it can be dropped. */
  isIdle(now: Millis): boolean
}

interface Sample {
  readonly startedAt: Millis
  lastAt: Millis
  amount: number
}

/** The largest throttle time that a response can carry. */
export const THROTTLE_MS_MAX: Millis = 2 ** 31 - 1

/** Measures usage per second over the most recent quota windows, with the same results as Kafka's `Rate`. */
export class Rate implements Meter {
  readonly #windows: Windows
  /** The recorded amounts, one sample per window, oldest first. A window starts when its first amount is recorded. */
  readonly #samples: Sample[] = []
  #total = 0

  constructor(windows: Windows) {
    this.#windows = windows
  }

  record(amount: number, now: Millis): void {
    const latest = this.#samples.at(-1)
    if (latest !== undefined && now - latest.startedAt < this.#windows.lengthMs) {
      latest.amount += amount
      latest.lastAt = now
    } else {
      this.#expire(now)
      this.#samples.push({ startedAt: now, lastAt: now, amount })
    }
    this.#total += amount
  }

  /** How much a previously idle client may use in one burst without being throttled. */
  burst(perSecond: number): number {
    return (perSecond * (this.#windows.count - 1) * this.#windows.lengthMs) / 1000
  }

  /** How long the client must pause to get down to `perSecond`. `more` is extra usage that is not recorded yet. */
  throttleMs(perSecond: number, now: Millis, more = 0): Millis {
    if (this.#total + more <= this.burst(perSecond)) return 0
    this.#expire(now)
    const { count, lengthMs } = this.#windows
    const age = now - (this.#samples[0]?.startedAt ?? now)
    // Measure over at least `count - 1` full windows, even if the client started more recently.
    const measuredMs = Math.max(age, (count - 1) * lengthMs + (age % lengthMs), 1)
    const neededMs = ((this.#total + more) * 1000) / perSecond
    return neededMs > measuredMs ? Math.min(THROTTLE_MS_MAX, Math.round(neededMs - measuredMs)) : 0
  }

  isIdle(now: Millis): boolean {
    this.#expire(now)
    return this.#samples.length === 0
  }

  #expire(now: Millis): void {
    const samples = this.#samples
    const keptMs = this.#windows.count * this.#windows.lengthMs
    while (samples.length > 0 && now - samples[0]!.lastAt >= keptMs) this.#total -= samples.shift()!.amount
    if (samples.length === 0) this.#total = 0
  }
}
