import { setMaxListeners } from 'node:events'
import { StoreFailure } from './object-store.js'

/** The calls of a store that are in progress. */
export class StoreCalls {
  readonly #url: string
  readonly #running = new Set<AbortController>()
  #isClosed = false

  constructor(url: string) {
    this.#url = url
  }

  /**
   * Runs `work`, but rejects at once if `signal` or `call` aborts or the store is closed. From then on, `call.signal`
   * is aborted, and the work must not touch the caller's buffers.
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
      // Many calls may share one signal, which Node.js would report as a leak.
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
