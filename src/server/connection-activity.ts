import type { Millis } from '../runtime/ports.js'

/**
 * To count as making progress, a connection must transfer this many bytes, or as many as it holds in memory if that is
 * less. Under memory pressure, connections without progress are closed.
 */
const MOVED_BYTES_MIN = 64 * 1024

/** Tracks the traffic of a connection, so that the server can close idle and stalled connections. */
export class ConnectionActivity {
  /** The time at which a byte was last received or sent, accurate to a few seconds. */
  lastActive: Millis
  /** When the connection last made progress, meaning that it transferred at least MOVED_BYTES_MIN bytes. */
  lastProgress: Millis
  /** The bytes received or sent since `lastProgress`. */
  #movedBytes = 0
  /** The unsent bytes of the socket at the last `check`. */
  #bytesLeaving = 0

  constructor(now: Millis) {
    this.lastActive = now
    this.lastProgress = now
  }

  onMoved(bytes: number, now: Millis): void {
    this.lastActive = now
    this.#movedBytes += bytes
  }

  /** Records that all responses have been sent, which always counts as progress at the next `check`. */
  onDrain(now: Millis): void {
    this.onMoved(MOVED_BYTES_MIN, now)
  }

  onProgress(now: Millis): void {
    this.#movedBytes = 0
    this.lastProgress = now
  }

  /** Periodically updates `lastActive` and `lastProgress`. Slowly reading a large response counts as activity. */
  check(bytesLeaving: number, heldBytes: number, now: Millis): void {
    const change = Math.abs(bytesLeaving - this.#bytesLeaving)
    if (bytesLeaving > 0 && change > 0) this.onMoved(change, now)
    this.#bytesLeaving = bytesLeaving
    if (this.#movedBytes >= Math.min(MOVED_BYTES_MIN, heldBytes)) this.onProgress(now)
  }
}
