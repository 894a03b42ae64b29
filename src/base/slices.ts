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
 * Runs an iterator to its end. If that takes longer than one slice, the event loop runs between slices, and the result
 * is a promise. That resolves with the iterator's result, or with undefined if the work was aborted, and rejects with
 * errors of the iterator.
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

/** Work that pauses often, so that `inSlices` can run it on an event loop that has other duties. */
export type Steps<Result = void> = Generator<void, Result>

/** True for every 256th iteration, at which a loop with cheap iterations should yield. */
export function isPause(round: number): boolean {
  return (round & 255) === 0
}

export function finished<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
