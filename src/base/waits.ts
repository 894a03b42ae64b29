import { atAfterPendingInput } from '../runtime/pause.js'
import type { Clock, Millis, Timer } from '../runtime/ports.js'

export const LATE = Symbol('late')

/** Resolves with the result of `work`, or with LATE after `ms`. A timeout does not cancel the work. */
export function within<T>(clock: Clock, ms: Millis, work: Promise<T>): Promise<T | typeof LATE> {
  return new Promise((resolve, reject) => {
    const timer = atAfterPendingInput(clock, clock.now() + ms, () => resolve(LATE))
    work.then(resolve, reject).finally(() => timer.cancel())
  })
}

/** Waits for `work`, and meanwhile calls `check` every `everyMs`. Rejects early if `check` throws. */
export function watched<T>(clock: Clock, everyMs: Millis, work: Promise<T>, check: () => void): Promise<T> {
  return new Promise((resolve, reject) => {
    const schedule = (): Timer =>
      atAfterPendingInput(clock, clock.now() + everyMs, () => {
        try {
          check()
          timer = schedule()
        } catch (error) {
          reject(error)
        }
      })
    let timer = schedule()
    work.then(resolve, reject).finally(() => timer.cancel())
  })
}

/** Wraps `work` so that only one run is in progress. Each caller gets the result of a run that began after its call. */
export function sharedRuns<T>(work: () => Promise<T>): () => Promise<T> {
  let last: Promise<unknown> = Promise.resolve()
  let next: Promise<T> | null = null
  return () => {
    if (next !== null) return next
    next = last.then(() => {
      next = null
      return work()
    })
    last = next.catch(() => {})
    return next
  }
}
