/**
 * A hook that lets tests detect reads of a buffer after its release. Code that reuses a buffer calls the hook whenever
 * an owner is done with the buffer. The test's guard then overwrites the bytes. A late reader therefore gets garbage in
 * every run, instead of another client's records once in a while. docs/internals/buffers.md names the owners.
 */
export interface BufferGuard {
  /**
   * Called when a buffer returns to its pool. The buffer must not be read, written or released again before `onTake`.
   */
  onRelease(buffer: Uint8Array): void
  /** Called when a buffer is taken from its pool. */
  onTake(buffer: Uint8Array): void
  /** Called when the first `length` bytes of a shared buffer, such as the receive buffer, stop being valid. */
  onExpire(buffer: Uint8Array, length: number): void
}

const KEY = Symbol.for('ottla.bufferGuard')

/**
 * Returns this thread's guard, or undefined outside of tests. The guard is a global variable, so that bundled code
 * finds it too.
 */
export function bufferGuard(): BufferGuard | undefined {
  return (globalThis as { [KEY]?: BufferGuard })[KEY]
}
