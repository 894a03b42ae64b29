import type { Clock, Millis } from '../runtime/ports.js'

export interface Slicing {
  readonly clock: Clock
  /** Work yields to the event loop after this time. */
  readonly sliceMs: Millis
  /** The pause between slices, for work that is not urgent. By default, work continues after pending events. */
  readonly restMs?: Millis
  /** Whether to abort the work. Called before every slice but the first. */
  readonly isOver: () => boolean
}

/**
 * Runs an iterator to completion in time slices. If one slice is enough, it returns the result synchronously. Otherwise
 * it yields to the event loop between slices and returns a promise. The promise resolves with undefined if the work is
 * aborted, and rejects if the iterator throws.
 */
export function inSlices<T>(work: Iterator<void, T>, slicing: Slicing): T | Promise<T | undefined> {
  const first = slice(work, slicing)
  if (first.done === true) return first.value
  const { clock, restMs, isOver } = slicing
  const later = (wake: () => void) => (restMs === undefined ? clock.soon(wake) : clock.at(clock.now() + restMs, wake))
  return new Promise((resolve, reject) => {
    const proceed = (): void => {
      if (isOver()) return resolve(undefined)
      try {
        const last = slice(work, slicing)
        if (last.done === true) resolve(last.value)
        else later(proceed)
      } catch (error) {
        reject(error)
      }
    }
    later(proceed)
  })
}

function slice<T>(work: Iterator<void, T>, { clock, sliceMs }: Slicing): IteratorResult<void, T> {
  const until = clock.now() + sliceMs
  let step = work.next()
  while (step.done !== true && clock.now() < until) step = work.next()
  return step
}

/** A generator that yields often, so that `inSlices` can run it without blocking the event loop. */
export type Steps<Result = void> = Generator<void, Result>

/** Whether a loop with cheap iterations should yield now. True for every 256th iteration. */
export function isPause(round: number): boolean {
  return (round & 255) === 0
}
