import { bufferGuard } from '#protocol/buffer-guard.js'
import type { MemoryBudget } from './memory-budget.js'

/** Extra room added to each power-of-two buffer size, so that a 1 MiB payload, say, fits with its headers. */
const SLACK_BYTES = 4096
const SMALLEST_LOG2 = 14
/** The largest size holds the default response to a follower, which has 10 MiB. */
const LARGEST_LOG2 = 24
const CLASSES = LARGEST_LOG2 - SMALLEST_LOG2 + 1

/** Limits the bytes of all unused buffers. A fetch response of 50 MiB must fit. */
const KEPT_BYTES_MAX = 64 * 1024 * 1024
/** glibc returns freed memory to the system only from this size on. Pages that are never touched cost nothing. */
const RETURNED_BYTES_MIN = 32 * 1024 * 1024

/**
 * A pool of reusable buffers. A fresh buffer of 128 KiB or more takes a page fault on every page, which costs more than
 * reading the data into it.
 *
 * The garbage collector lets buffers of 64 MiB and more pile up, which a small node cannot afford. So the pool frees a
 * buffer itself if it is too large to keep, or if the pool is small.
 */
export class BufferPool {
  /** Bytes of all unused buffers. */
  idleBytes = 0
  readonly #free: Buffer[][] = Array.from({ length: CLASSES }, () => [])
  /** For each size class, the lowest count of free buffers since the last `trim`. */
  readonly #idle: number[] = new Array<number>(CLASSES).fill(0)
  readonly #keptBytesMax: number
  /** The number of sizes that this pool keeps. A small pool lacks those that would fill it alone. */
  readonly #classes: number
  /** The buffers in use that are too large to keep, by their memory. */
  readonly #oversized = new WeakMap<ArrayBufferLike, { owners: number; onFreed?: () => void }>()

  constructor(keptBytesMax = Infinity) {
    this.#keptBytesMax = Math.min(keptBytesMax, KEPT_BYTES_MAX)
    this.#classes = Math.min(CLASSES, classOf(Math.max(this.#keptBytesMax, 2 * 1024 * 1024)))
  }

  /** Returns a buffer of at least `bytes` with arbitrary content. Give it back when it is no longer used. */
  take(bytes: number): Buffer {
    const index = classOf(bytes)
    if (index >= this.#classes) {
      const oversized = Buffer.allocUnsafeSlow(Math.max(bytes, RETURNED_BYTES_MIN)).subarray(0, bytes)
      this.#oversized.set(oversized.buffer, { owners: 1 })
      return oversized
    }
    const free = this.#free[index]!
    const buffer = free.pop()
    if (buffer === undefined) return Buffer.allocUnsafeSlow(capacityOf(index))
    if (free.length < this.#idle[index]!) this.#idle[index] = free.length
    this.idleBytes -= buffer.length
    bufferGuard()?.onTake(buffer)
    return buffer
  }

  /** Returns a buffer to the pool. The caller must not use it again, not even its `length`. */
  give(buffer: Buffer): void {
    const index = classOf(buffer.length)
    if (index >= this.#classes) return this.#giveOversized(buffer)
    if (buffer.length !== capacityOf(index)) return
    bufferGuard()?.onRelease(buffer)
    const free = this.#free[index]!
    // Keep one buffer of a size even in a full pool, so that other sizes cannot crowd it out.
    const isOnlyOne = free.length === 0 && buffer.length - SLACK_BYTES <= this.#keptBytesMax / 4
    if (isOnlyOne || this.idleBytes + buffer.length <= this.#keptBytesMax) {
      free.push(buffer)
      this.idleBytes += buffer.length
    } else this.#discard(buffer)
  }

  #discard(buffer: Buffer): void {
    if (this.#keptBytesMax < KEPT_BYTES_MAX) freeAtOnce(buffer)
  }

  #giveOversized(buffer: Buffer): void {
    const loan = this.#oversized.get(buffer.buffer)
    if (loan === undefined || --loan.owners > 0) return
    freeAtOnce(buffer)
    loan.onFreed?.()
  }

  /**
   * Makes the caller a further owner of `bytes`, if a copy would be too large for the pool and the bytes are in one of
   * its buffers. The caller must then `give` them back, and nobody may change them any more.
   */
  share(bytes: Uint8Array): boolean {
    const loan = classOf(bytes.length) >= this.#classes ? this.#oversized.get(bytes.buffer) : undefined
    if (loan !== undefined) loan.owners++
    return loan !== undefined
  }

  /** Like `give`, for a buffer for which `bytes` were taken from `budget`. They return when its last owner is done. */
  giveCharged(buffer: Buffer, budget: Pick<MemoryBudget, 'give'>, bytes = buffer.length): void {
    const loan = classOf(buffer.length) >= this.#classes ? this.#oversized.get(buffer.buffer) : undefined
    if (loan !== undefined) loan.onFreed = () => budget.give(bytes)
    this.give(buffer)
    if (loan === undefined) budget.give(bytes)
  }

  /** Frees half of the buffers that were not needed since the last call. Called regularly. */
  trim(): void {
    for (let index = 0; index < CLASSES; index++) {
      const free = this.#free[index]!
      const drop = Math.ceil(Math.min(this.#idle[index]!, free.length) / 2)
      for (const buffer of free.splice(free.length - drop)) this.#discard(buffer)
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

/**
 * Frees the memory of a buffer, after which all of its views are empty. Once a process has done this, V8 checks each
 * access to a typed array for it, so ordinary traffic on a large node never gets here.
 */
function freeAtOnce({ buffer }: Buffer): void {
  const memory = buffer as ArrayBuffer
  memory.transfer(0)
}

function capacityOf(index: number): number {
  return (1 << (SMALLEST_LOG2 + index)) + SLACK_BYTES
}

function classOf(bytes: number): number {
  const payload = bytes - SLACK_BYTES
  if (payload <= 1 << SMALLEST_LOG2) return 0
  return 32 - Math.clz32(payload - 1) - SMALLEST_LOG2
}
