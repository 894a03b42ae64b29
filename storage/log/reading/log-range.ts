import { HEADER_BYTES_MAX } from '../../segment/any-batch.js'
import type { PartitionLog } from '../log.js'
import type { ReadLocation } from '../log-types.js'
import { checkSlice, damageAt } from './read-check.js'
import { isOutdated, outdatedError, shortRead } from './reader.js'

/**
 * A byte range of a log that is streamed to a socket at the peer's pace. It holds no buffer and no descriptor. Each
 * method throws LogError if the range has since been truncated or deleted.
 *
 * A consumer's range was fresh when its response began. But a slow consumer may take so long that the pages are
 * evicted, and come back from the disk. So once `isFresh` is false, and whenever pages are missing, only `read` returns
 * bytes, and it checks them again.
 */
export class LogFileRange {
  readonly length: number
  readonly #log: PartitionLog
  readonly #location: Readonly<ReadLocation>
  readonly #isFresh: (() => boolean) | null
  /** The number of bytes that `read` has checked again, and the offset after them. */
  #checkedBytes = 0
  #nextOffset: number

  /** Pass no `isFresh` for a follower, which checks the batches itself. */
  constructor(log: PartitionLog, location: ReadLocation, isFresh: (() => boolean) | null = null) {
    this.length = location.length
    this.#log = log
    this.#location = { ...location }
    this.#isFresh = isFresh
    this.#nextOffset = location.firstBatchOffset
  }

  /** Sends the range, starting `from` bytes into it, to a socket. Returns the number of bytes sent. */
  send(socket: number, from: number): number {
    const { segment, position } = this.#location
    return this.#usesPages() ? (segment!.file.sendCached?.(socket, position + from, this.length - from) ?? 0) : 0
  }

  /** Reads part of the range into a new buffer. Returns null if the bytes are not in the page cache. */
  readCached(from: number, length: number): Buffer | null {
    if (!this.#usesPages()) return null
    const { segment, position } = this.#location
    const target = Buffer.allocUnsafe(length)
    return segment!.file.readCached?.(target, 0, length, position + from) === length ? target : null
  }

  #usesPages(): boolean {
    this.requireIntact()
    // Skip a removed segment: accessing its file would reopen it and leak the descriptor.
    return !this.#location.segment!.isRemoved && this.#isFresh?.() !== false
  }

  /** Reads about `length` bytes of the range into a new buffer, off the event loop. `from` must not decrease. */
  async read(from: number, length: number): Promise<Buffer> {
    if (this.#isFresh === null) return this.#read(this.#part(from, length))
    for (let neededBytes = 0; ;) {
      const start = this.#checkedBytes
      const left = this.#location.segment!.size - this.#location.position - start
      const part = this.#part(start, Math.min(Math.max(length, neededBytes), left))
      const bytes = await this.#read(part)
      const found = await this.#log.readWithoutBlocking(() => checkSlice(this.#log.state, part, bytes, 0, start === 0))
      // A damaged length must not make us read the rest of the segment.
      const bytesMax = Math.min(left, Math.max(this.length, this.#log.config.maxMessageBytes) + HEADER_BYTES_MAX)
      if (found.bytes === 0 && found.neededBytes > bytesMax) throw damageAt(part, found.verdict)
      this.#checkedBytes += found.bytes
      this.#nextOffset = found.nextOffset
      if (this.#checkedBytes > from) return bytes.subarray(from - start, Math.min(found.bytes, this.length - start))
      neededBytes = found.bytes === 0 ? found.neededBytes : 0
    }
  }

  #part(from: number, length: number): ReadLocation {
    return { ...this.#location, position: this.#location.position + from, length, firstBatchOffset: this.#nextOffset }
  }

  async #read(part: ReadLocation): Promise<Buffer> {
    this.requireIntact()
    const target = Buffer.allocUnsafe(part.length)
    const count = await this.#log.readIntoAsync(part, target, 0)
    this.requireIntact()
    if (count !== part.length) throw shortRead(count, part.length)
    return target
  }

  requireIntact(): void {
    if (this.#log.isClosed || isOutdated(this.#location)) throw outdatedError(this.#log.state)
  }
}
