import { entryOf } from '../../../base/lists.js'
import { now } from '../../../runtime/node/real-time.js'
import type { Millis } from '../../../runtime/ports.js'
import type { ConsoleContext, ConsoleRoute } from '../route.js'

const FRESH_MS_MIN: Millis = 500
const FRESH_MS_MAX: Millis = 10_000
/** A result is cached for the duration of its read times this factor, within the limits above. */
const FRESH_FACTOR = 3

/** Caches the result of an expensive read briefly, so that several open pages of a user cause no extra load. */
export class SharedReading<T> {
  readonly #read: () => Promise<T>
  readonly #now: () => Millis
  readonly #freshMsMin: Millis
  #latest: { readonly result: Promise<T>; freshUntil: Millis } | null = null

  constructor(read: () => Promise<T>, now: () => Millis, freshMsMin = FRESH_MS_MIN) {
    this.#read = read
    this.#now = now
    this.#freshMsMin = freshMsMin
  }

  get(): Promise<T> {
    const start = this.#now()
    if (this.#latest !== null && start < this.#latest.freshUntil) return this.#latest.result
    const latest = { result: this.#read(), freshUntil: Infinity }
    this.#latest = latest
    latest.result.then(
      () => {
        const end = this.#now()
        latest.freshUntil = end + Math.min(FRESH_MS_MAX, Math.max(this.#freshMsMin, FRESH_FACTOR * (end - start)))
      },
      () => {
        latest.freshUntil = -Infinity
      },
    )
    return latest.result
  }

  /** Drops the cached result. The next `get` reads again, even if an older read is still in progress. */
  expire(): void {
    this.#latest = null
  }
}

/** Turns an expensive read into a route handler. All open pages of one user share its result. */
export function sharedByPages(read: (context: ConsoleContext) => Promise<unknown>): ConsoleRoute['handle'] {
  const readings = new WeakMap<ConsoleContext, SharedReading<unknown>>()
  return (_request, context) => entryOf(readings, context, () => new SharedReading(() => read(context), now)).get()
}
