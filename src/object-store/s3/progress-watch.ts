import { now, startTimer } from '../../runtime/node/real-time.js'
import type { Millis } from '../../runtime/ports.js'

/** The minimum transfer rate, used to derive a request's overall timeout from its size. */
const BYTES_PER_MS_MIN = 32

/** Fails a request whose transfer has stalled or is far too slow. */
export class ProgressWatch {
  #movedAt = now()
  #cancel: () => void

  constructor(idleMs: Millis, bytes: number, fail: (error: Error) => void) {
    const totalMs = 3 * idleMs + Math.ceil(bytes / BYTES_PER_MS_MIN)
    const endAt = now() + totalMs
    const check = (): void => {
      const leftMs = Math.min(this.#movedAt + idleMs, endAt) - now()
      if (leftMs > 0) this.#cancel = startTimer(leftMs, check)
      else fail(new Error(now() < endAt ? `no progress for ${idleMs} ms` : `no complete answer within ${totalMs} ms`))
    }
    this.#cancel = startTimer(idleMs, check)
  }

  moved(): void {
    this.#movedAt = now()
  }

  stop(): void {
    this.#cancel()
  }
}
