import type { Millis } from '../../runtime/ports.js'
import type { Meter } from './rate.js'

/** The maximum number of clients that one kind of quota measures separately. */
export const METERS_MAX = 50_000
/** The shortest time between two searches for idle meters. */
const SWEEP_MS: Millis = 10_000

/** The meters of one kind of quota, by client. Clients choose their ids, so the number of meters has a limit. */
export class Meters<M extends Meter> {
  readonly #byClient = new Map<string, M>()
  readonly #create: () => M
  readonly #onDropped: () => void
  #sweptAt: Millis = -Infinity

  /** `onDropped` is called after idle meters were removed, because callers may still hold these meters. */
  constructor(create: () => M, onDropped: () => void = () => {}) {
    this.#create = create
    this.#onDropped = onDropped
  }

  /** Returns a client's meter, and creates it if needed. If the table is full, new clients share `fallback`'s meter. */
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
