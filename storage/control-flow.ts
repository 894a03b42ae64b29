/** A promise with the functions that settle it. */
export interface Deferred<T = void> {
  readonly promise: Promise<T>
  readonly resolve: (value: T) => void
  readonly reject: (error: unknown) => void
}

/** Creates a promise that other code settles later, like `Promise.withResolvers`. */
export function deferred<T = void>(): Deferred<T> {
  let resolve!: Deferred<T>['resolve']
  let reject!: Deferred<T>['reject']
  const promise = new Promise<T>((onValue, onError) => {
    resolve = onValue
    reject = onError
  })
  return { promise, resolve, reject }
}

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
