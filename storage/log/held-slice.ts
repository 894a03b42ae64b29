import type { Segment } from '../segment/segment.js'
import type { PartitionLog } from './log.js'
import type { ReadLocation } from './log-types.js'

/**
 * A prefetched byte range of a log. It serves at most one read, and only if that read asks for the same range and the
 * segment has not been truncated since.
 */
export class HeldSlice {
  readonly #bytesMax: number
  #buffer: Buffer | null = null
  #segment: Segment | null = null
  #truncations = 0
  #position = 0
  #length = 0

  /** `bytesMax` is the size of the buffer, which is allocated on first use. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get isEmpty(): boolean {
    return this.#segment === null
  }

  /** The prefetched bytes, valid until the next `fill`; null if there are none. */
  get bytes(): Buffer | null {
    return this.#segment === null ? null : this.#buffer!.subarray(0, this.#length)
  }

  clear(): void {
    this.#segment = null
  }

  /** Prefetches the bytes at a location, replacing the buffered slice. Throws like `PartitionLog.readInto`. */
  fill(log: PartitionLog, { segment, position, length: wanted, ...rest }: ReadLocation): void {
    this.clear()
    // Skip a closed log or a removed segment, because reading would reopen its files.
    if (segment === null || segment.isRemoved || log.isClosed) return
    const length = Math.min(wanted, segment.size - position, this.#bytesMax)
    if (length <= 0) return
    this.#buffer ??= Buffer.allocUnsafeSlow(this.#bytesMax)
    if (log.readInto({ ...rest, segment, position, length }, this.#buffer, 0) < length) return
    this.#segment = segment
    this.#truncations = segment.truncations
    this.#position = position
    this.#length = length
  }

  /** Serves a read from the prefetched bytes and then discards them. Returns false if they do not match the read. */
  take({ segment, position, length }: ReadLocation, target: Buffer, at: number): boolean {
    if (segment === null || segment !== this.#segment || position !== this.#position) return false
    if (length > this.#length || segment.truncations !== this.#truncations) return false
    this.#buffer!.copy(target, at, 0, length)
    this.clear()
    return true
  }
}
