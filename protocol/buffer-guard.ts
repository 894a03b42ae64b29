/**
 * The hook with which tests watch reused buffers. Code that reuses a buffer reports the end of each ownership here.
 * The tests' guard then overwrites the bytes, so a late reader gets garbage in every run, not another client's records
 * once in a while. docs/internals/buffers.md names the owners.
 */
export interface BufferGuard {
  /** A buffer goes back to its pool. Nothing may read, write or release it until `onTake`. */
  onRelease(buffer: Uint8Array): void
  /** A buffer leaves its pool. */
  onTake(buffer: Uint8Array): void
  /** The first `length` bytes of a shared buffer, such as the receive buffer, are no longer valid. */
  onExpire(buffer: Uint8Array, length: number): void
}

const KEY = Symbol.for('ottla.bufferGuard')

/** The guard of this thread, or undefined outside of tests. It is global, so it also reaches the bundle. */
export function bufferGuard(): BufferGuard | undefined {
  return (globalThis as { [KEY]?: BufferGuard })[KEY]
}
