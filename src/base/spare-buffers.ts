import { bufferGuard } from '#protocol/buffer-guard.js'

/** Keeps large buffers for reuse, because touching fresh memory is slow and causes full garbage collections. */
export class SpareBuffers {
  readonly #spare: Buffer[] = []
  readonly #countMax: number

  /**
   * The pool keeps at most `countMax` buffers. By default, there is no limit, so the pool grows to the peak number of
   * buffers in use.
   */
  constructor(countMax = Infinity) {
    this.#countMax = countMax
  }

  /** Returns a buffer of at least `bytes` with arbitrary content. */
  take(bytes: number): Buffer {
    const buffer = this.#spare.pop()
    if (buffer === undefined || buffer.length < bytes) return Buffer.allocUnsafeSlow(bytes)
    bufferGuard()?.onTake(buffer)
    return buffer
  }

  /** Takes a buffer back. No socket, thread or caller may still use it. */
  give(buffer: Buffer): void {
    bufferGuard()?.onRelease(buffer)
    if (this.#spare.length < this.#countMax) this.#spare.push(buffer)
  }
}
