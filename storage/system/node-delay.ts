type WaitAsync = (cell: Int32Array, index: number, value: number, ms: number) => { readonly value: Promise<string> }

/**
 * Calls `wake` after `ms`, which must be more than 0. It does not keep the process alive, and the fake timers of test
 * libraries do not stop it.
 */
export function afterDelay(ms: number, wake: () => void): void {
  const { waitAsync } = Atomics as unknown as { readonly waitAsync: WaitAsync }
  void waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms).value.then(wake)
}
