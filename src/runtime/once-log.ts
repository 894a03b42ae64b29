import type { Clock, Millis } from './ports.js'

const REMEMBERED_MAX = 1000
const REPEAT_MS: Millis = 600_000
/** Messages are cut to this length, because they may quote text from the peer. */
const MESSAGE_LENGTH_MAX = 500

/** Writes a warning. Returns false if the warning was suppressed. */
type Warn = (fields: object, message: string) => unknown

/** Logs each distinct warning at most once in ten minutes, because peers usually repeat their mistakes. */
export class OnceLog {
  readonly #writtenAt = new Map<string, Millis>()
  readonly #clock: Clock
  readonly #warn: Warn

  constructor(clock: Clock, warn: Warn) {
    this.#clock = clock
    this.#warn = warn
  }

  warn(fields: object, text: string): void {
    const message = text.slice(0, MESSAGE_LENGTH_MAX).replace(/\p{Cc}/gu, ' ')
    const now = this.#clock.now()
    if (now - (this.#writtenAt.get(message) ?? -Infinity) < REPEAT_MS || this.#warn(fields, message) === false) return
    this.#writtenAt.delete(message)
    this.#writtenAt.set(message, now)
    const [oldest] = this.#writtenAt.keys()
    if (this.#writtenAt.size > REMEMBERED_MAX) this.#writtenAt.delete(oldest!)
  }
}
