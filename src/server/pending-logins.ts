import type { Clock, Millis, Timer } from '../runtime/ports.js'

/** The timeout for completing both the TLS handshake and the SASL login. */
export const LOGIN_MS_MAX: Millis = 30_000
/** Per-listener limits on the number and the total memory of unauthenticated connections. */
export const PENDING_LOGINS_MAX = 2000
export const PENDING_BYTES_MAX = 16 * 1024 * 1024
/** Connections that have not logged in may use at most this share of the memory budget. */
const PENDING_SHARE = 1 / 16

/**
 * Computes the memory limit for connections that have not logged in. It always allows one login with messages of
 * `messageBytesMax` (`sasl.server.max.receive.size`).
 */
export function pendingBytesMax(budgetBytes: number, messageBytesMax: number): number {
  return Math.max(Math.min(PENDING_BYTES_MAX, budgetBytes * PENDING_SHARE), 4 * messageBytesMax)
}

interface Pending {
  readonly timer: Timer
  bytes: number
}

/**
 * Limits the time and memory that a listener's unauthenticated connections may use. When a limit is exceeded, the
 * oldest or largest connection is closed rather than the newest, so that legitimate clients can still log in.
 */
export class PendingLogins<C> {
  readonly #pending = new Map<C, Pending>()
  readonly #clock: Clock
  readonly #bytesMax: number
  readonly #close: (connection: C, reason: string) => void
  #bytes = 0

  constructor(clock: Clock, bytesMax: number, close: (connection: C, reason: string) => void) {
    this.#clock = clock
    this.#bytesMax = bytesMax
    this.#close = close
  }

  add(connection: C): void {
    const onTimeout = (): void => this.#drop(connection, `the client did not authenticate within ${LOGIN_MS_MAX} ms`)
    this.#pending.set(connection, { bytes: 0, timer: this.#clock.at(this.#clock.now() + LOGIN_MS_MAX, onTimeout) })
    if (this.#pending.size <= PENDING_LOGINS_MAX) return
    const [oldest] = this.#pending.keys()
    this.#drop(
      oldest!,
      `more than ${PENDING_LOGINS_MAX} connections have not authenticated, and this one is the oldest`,
    )
  }

  /** Counts memory that a connection is about to take. */
  charge(connection: C, bytes: number): void {
    const pending = this.#pending.get(connection)
    if (pending === undefined) return
    pending.bytes += bytes
    this.#bytes += bytes
    if (this.#bytes <= this.#bytesMax) return
    // The largest connection holds at least the bytes that were just added, so closing it is enough.
    const [largest] = [...this.#pending].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a))
    this.#drop(largest, 'unauthenticated connections use too much memory, and this one uses the most')
  }

  remove(connection: C): void {
    const pending = this.#pending.get(connection)
    if (pending === undefined) return
    this.#pending.delete(connection)
    pending.timer.cancel()
    this.#bytes -= pending.bytes
  }

  #drop(connection: C, reason: string): void {
    this.remove(connection)
    this.#close(connection, reason)
  }
}
