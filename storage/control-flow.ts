/** Returns the result of `work`, or `fallback` if it throws. Use it only where every error has the same meaning. */
export function valueOr<T, F>(work: () => T, fallback: F): T | F {
  try {
    return work()
  } catch {
    return fallback
  }
}

/** Runs a generator to its end without pausing, and returns its result. */
export function runToEnd<T>(steps: Generator<unknown, T, void>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
