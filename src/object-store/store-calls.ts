import { setMaxListeners } from 'node:events'
import { StoreFailure } from './object-store.js'

/** Tracks a store's in-flight calls, so that closing the store can abort them. */
export class StoreCalls {
  readonly #url: string
  readonly #running = new Set<AbortController>()
  #isClosed = false

  constructor(url: string) {
    this.#url = url
  }

  /**
   * Runs `work` with its own AbortController, which also aborts if `signal` does or the store closes. An abort rejects
   * the result at once, and `work` must not touch the caller's buffers afterwards.
   */
  run<T>(signal: AbortSignal | undefined, work: (call: AbortController) => Promise<T>): Promise<T> {
    if (signal?.aborted) return Promise.reject(signal.reason)
    if (this.#isClosed) return Promise.reject(this.#closedFailure())
    return new Promise((resolve, reject) => {
      const call = new AbortController()
      const abort = (): void => call.abort(signal!.reason)
      const end = (): void => {
        this.#running.delete(call)
        signal?.removeEventListener('abort', abort)
      }
      // Disable Node.js's listener leak warning, because many calls may share one signal.
      setMaxListeners(0, ...(signal === undefined ? [call.signal] : [call.signal, signal]))
      signal?.addEventListener('abort', abort)
      call.signal.addEventListener('abort', () => {
        end()
        reject(call.signal.reason)
      })
      this.#running.add(call)
      work(call).finally(end).then(resolve, reject)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const call of this.#running) call.abort(this.#closedFailure())
  }

  #closedFailure(): StoreFailure {
    return new StoreFailure('unavailable', `${this.#url}: the store is closed`)
  }
}
