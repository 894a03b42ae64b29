/**
 * A computation that can pause. It yields the number of steps that it has made since its last pause. A step is about as
 * much work as adding one partition to a target.
 */
export type Work<T> = Generator<number, T, void>

/** Runs a computation to its end without pausing, and returns its result. */
export function completed<T>(work: Work<T>): T {
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}
