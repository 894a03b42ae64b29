import type { Millis } from '../../runtime/ports.js'
import type { Meter } from './rate.js'

/** The maximum number of clients whose usage is tracked individually, per quota type. */
export const METERS_MAX = 50_000
/** The shortest time between two searches for idle meters. */
const SWEEP_MS: Millis = 10_000

/** Tracks each client's usage of one quota type. The table is bounded, because clients can invent any number of ids. */
export class Meters<M extends Meter> {
  readonly #byClient = new Map<string, M>()
  readonly #create: () => M
  readonly #onDropped: () => void
  #sweptAt: Millis = -Infinity

  /** `onDropped` is called after idle meters are removed, so that callers can discard any meters they have cached. */
  constructor(create: () => M, onDropped: () => void = () => {}) {
    this.#create = create
    this.#onDropped = onDropped
  }

  /** Returns or creates a client's meter. Beyond `METERS_MAX`, new clients share the meter with the key `fallback`. */
  of(client: string, fallback: string, now: Millis): M {
    const known = this.#byClient.get(client)
    if (known !== undefined) return known
    if (now - this.#sweptAt >= SWEEP_MS) this.#sweep(now)
    const key = this.#byClient.size < METERS_MAX ? client : fallback
    const meter = this.#byClient.get(key) ?? this.#create()
    this.#byClient.set(key, meter)
    return meter
  }

  #sweep(now: Millis): void {
    this.#sweptAt = now
    const { size } = this.#byClient
    for (const [key, meter] of this.#byClient) {
      if (meter.isIdle(now)) this.#byClient.delete(key)
    }
    if (this.#byClient.size < size) this.#onDropped()
  }
}
