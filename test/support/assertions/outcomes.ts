/** For tests in which a call may either succeed or fail, such as those with random input or injected faults. */

/** Resolves with whether the promise is fulfilled. */
export function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(
    () => true,
    () => false,
  )
}

/** Returns the result of `action`, or undefined if it throws an error of this type. Any other error is thrown on. */
export function tolerating<T>(type: new (...args: never[]) => Error, action: () => T): T | undefined {
  try {
    return action()
  } catch (error) {
    if (error instanceof type) return undefined
    throw error
  }
}
