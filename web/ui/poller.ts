import { get, RequestError } from './api.js'

const RETRY_MS_MIN = 500
const RETRY_MS_MAX = 5000
/** The timeout of a request. It is longer than the time that the server waits for a broker. */
const TIMEOUT_MS = 60_000
/** After a slow response, pause for its duration times this factor, so that polling cannot keep a node busy. */
const PAUSE_FACTOR = 3
const PAUSE_MS_MAX = 15_000
/** A refresh is overdue when it has taken this much longer than the previous successful request. */
const OVERDUE_MS = 10_000

export interface PollerOptions<T> {
  readonly path: string
  /** The polling interval. If undefined, polling stops after the first success or permanent error. */
  readonly pollMs: number | undefined
  onData(data: T): void
  onError(error: RequestError): void
  /** Called when a refresh takes clearly longer than usual. The request continues. */
  onOverdue?(): void
}

/** Whether the same request may succeed later. */
export function isTemporary({ status }: RequestError): boolean {
  return status === 0 || status === 408 || status === 429 || (status >= 500 && status !== 501)
}

/** Repeats a GET request, one at a time, while the page is visible. */
export class Poller<T> {
  readonly #options: PollerOptions<T>
  #round = new AbortController()
  #timer: ReturnType<typeof setTimeout> | undefined
  #failures = 0
  /** The duration of the last successful request, or null before the first. */
  #durationMs: number | null = null

  constructor(options: PollerOptions<T>) {
    this.#options = options
  }

  /** Sends the request now. Aborts a request in progress, whose response might predate the user's latest change. */
  async request(): Promise<void> {
    this.stop()
    this.#round = new AbortController()
    const { signal } = this.#round
    const { path, pollMs, onData, onError, onOverdue } = this.#options
    if (onOverdue && this.#durationMs !== null) this.#timer = setTimeout(onOverdue, this.#durationMs + OVERDUE_MS)
    const startMs = performance.now()
    try {
      const data = await get<T>(path, AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]))
      if (signal.aborted) return
      clearTimeout(this.#timer)
      this.#failures = 0
      this.#durationMs = performance.now() - startMs
      onData(data)
      const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * this.#durationMs)
      if (pollMs !== undefined) this.#requestAfter(Math.max(pollMs, pauseMs))
    } catch (thrown) {
      if (signal.aborted) return
      clearTimeout(this.#timer)
      const error =
        thrown instanceof RequestError ? thrown : new RequestError(0, 'The server of the console does not respond.')
      onError(error)
      if (pollMs === undefined && !isTemporary(error)) return
      this.#requestAfter(Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** this.#failures++))
    }
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#round.abort()
  }

  #requestAfter(delayMs: number): void {
    const request = () => void this.request()
    this.#timer = setTimeout(() => {
      if (document.hidden) document.addEventListener('visibilitychange', request, { signal: this.#round.signal })
      else request()
    }, delayMs)
  }
}
