import type { Segment } from '../../segment/segment.js'
import type { ReadLocation } from '../log-types.js'

/** For a larger write, a system call is a small part of the cost of reading it. */
const WRITE_BYTES_MAX = 8 * 1024
/** A reader that comes this long after the first one gets the file's bytes, and so reveals any damage of them. */
const SERVED_MS = 50

/**
 * Keeps the last small write that has bypassed the write queue of a directory, so that the readers who wait for it need
 * no system call. Logs that sync do not need this, because the queue still has their last writes.
 */
export class LastWrite {
  readonly #bytes = Buffer.allocUnsafeSlow(WRITE_BYTES_MAX)
  #kept: { segment: Segment; truncations: number; position: number; length: number; readAt: number } | null = null
  /** Whether a reader has come since the last copy. Without readers, a write costs no copy. */
  #isWanted = true

  /** Notes that `segment` now ends with `source[start, end)`. */
  note(segment: Segment, source: Buffer, start: number, end: number): void {
    if (!this.#isWanted || end - start > WRITE_BYTES_MAX) return
    this.#isWanted = false
    const length = source.copy(this.#bytes, 0, start, end)
    this.#kept = {
      segment,
      truncations: segment.truncations,
      position: segment.size - length,
      length,
      readAt: Infinity,
    }
  }

  /** Copies the located bytes if they are kept, and returns whether it did. `now` is monotonic time. */
  readInto({ segment, position, length }: ReadLocation, target: Buffer, at: number, now: number): boolean {
    const kept = this.#kept
    this.#isWanted = true
    if (kept?.segment !== segment || kept.truncations !== segment.truncations) return false
    const start = position - kept.position
    if (start < 0 || start + length > kept.length) return false
    kept.readAt = Math.min(kept.readAt, now)
    return now <= kept.readAt + SERVED_MS && this.#bytes.copy(target, at, start, start + length) === length
  }
}
