import { createHash, randomBytes } from 'node:crypto'
import type { Clock, Millis, Timer } from '../../runtime/ports.js'

/** A session ends if it is not used for this long. */
export const IDLE_MS: Millis = 8 * 3_600_000
/** The limits on sessions per user and in total. A login above a limit ends the least recently used session. */
export const USER_SESSIONS_MAX = 100
const SESSIONS_MAX = 1000

interface Entry<T> {
  readonly value: T
  readonly expiry: Timer
}

/** The login sessions. Each is identified by a random key. */
export class Sessions<T extends { readonly name: string | null; close(): void }> {
  readonly #clock: Clock
  /** The sessions by the hash of their key, least recently used first. */
  readonly #entries = new Map<string, Entry<T>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Opens a session and returns its key. */
  open(value: T): string {
    const all = [...this.#entries]
    const own = all.filter(([, entry]) => entry.value.name === value.name)
    if (own.length >= USER_SESSIONS_MAX) this.#end(own[0]![0])
    else if (all.length >= SESSIONS_MAX) this.#end(all[0]![0])
    const key = randomBytes(32).toString('base64url')
    this.#keep(hashOf(key), value)
    return key
  }

  use(key: string): T | null {
    const hash = hashOf(key)
    const value = this.#remove(hash)
    if (value !== null) this.#keep(hash, value)
    return value
  }

  end(key: string): void {
    this.#end(hashOf(key))
  }

  close(): void {
    for (const hash of this.#entries.keys()) this.#end(hash)
  }

  #keep(hash: string, value: T): void {
    this.#entries.set(hash, { value, expiry: this.#clock.at(this.#clock.now() + IDLE_MS, () => this.#end(hash)) })
  }

  #end(hash: string): void {
    this.#remove(hash)?.close()
  }

  #remove(hash: string): T | null {
    const entry = this.#entries.get(hash)
    this.#entries.delete(hash)
    entry?.expiry.cancel()
    return entry?.value ?? null
  }
}

function hashOf(key: string): string {
  return createHash('sha256').update(key).digest('base64')
}
