import { bufferGuard } from '#protocol/buffer-guard.js'

/** Extra room added to each power-of-two buffer size, so that a 1 MiB payload, say, fits with its headers. */
const SLACK_BYTES = 4096
const SMALLEST_LOG2 = 14
/** The largest size holds the default response to a follower, which has 10 MiB. */
const LARGEST_LOG2 = 24
const CLASSES = LARGEST_LOG2 - SMALLEST_LOG2 + 1

/** Limits the bytes of all unused buffers. A fetch response of 50 MiB must fit. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024

/**
 * A pool of reusable buffers. A fresh buffer of 128 KiB or more takes a page fault on every page, which costs more than
 * reading the data into it.
 */
export class BufferPool {
  /** Bytes of all unused buffers. */
  idleBytes = 0
  readonly #free: Buffer[][] = Array.from({ length: CLASSES }, () => [])
  /** For each size class, the lowest count of free buffers since the last `trim`. */
  readonly #idle: number[] = new Array<number>(CLASSES).fill(0)

  /** Returns a buffer of at least `bytes` with arbitrary content. Give it back when it is no longer used. */
  take(bytes: number): Buffer {
    const index = classOf(bytes)
    if (index >= CLASSES) return Buffer.allocUnsafeSlow(bytes)
    const free = this.#free[index]!
    const buffer = free.pop()
    if (buffer === undefined) return Buffer.allocUnsafeSlow(capacityOf(index))
    if (free.length < this.#idle[index]!) this.#idle[index] = free.length
    this.idleBytes -= buffer.length
    bufferGuard()?.onTake(buffer)
    return buffer
  }

  /** Returns a buffer to the pool. The caller must not keep any reference to it. */
  give(buffer: Buffer): void {
    const index = classOf(buffer.length)
    if (index >= CLASSES || buffer.length !== capacityOf(index)) return
    bufferGuard()?.onRelease(buffer)
    const free = this.#free[index]!
    // Always keep one buffer of a size, so that other sizes cannot crowd it out.
    if (free.length > 0 && this.idleBytes + buffer.length > KEPT_BYTES_MAX) return
    free.push(buffer)
    this.idleBytes += buffer.length
  }

  /** Frees half of the buffers that were not needed since the last call. Called regularly. */
  trim(): void {
    for (let index = 0; index < CLASSES; index++) {
      const free = this.#free[index]!
      const drop = Math.ceil(Math.min(this.#idle[index]!, free.length) / 2)
      if (drop > 0) free.length -= drop
      this.idleBytes -= drop * capacityOf(index)
      this.#idle[index] = free.length
    }
  }
}

/** The size of the buffer that `take` returns for `bytes`. */
export function pooledBytes(bytes: number): number {
  const index = classOf(bytes)
  return index >= CLASSES ? bytes : capacityOf(index)
}

function capacityOf(index: number): number {
  return (1 << (SMALLEST_LOG2 + index)) + SLACK_BYTES
}

function classOf(bytes: number): number {
  const payload = bytes - SLACK_BYTES
  if (payload <= 1 << SMALLEST_LOG2) return 0
  return 32 - Math.clz32(payload - 1) - SMALLEST_LOG2
}
