import { LogError } from '../log-error.js'
import type { PartitionLog } from './log.js'
import type { ReadLocation } from './log-types.js'
import { isOutdated, outdatedError } from './reader.js'

/**
 * A byte range of a log that is streamed to a socket at the peer's pace. It holds no buffer and no descriptor. Each
 * method throws LogError if the range has since been truncated or deleted.
 */
export class LogFileRange {
  readonly length: number
  readonly #log: PartitionLog
  readonly #location: Readonly<ReadLocation>

  constructor(log: PartitionLog, location: ReadLocation) {
    this.length = location.length
    this.#log = log
    this.#location = { ...location }
  }

  /** Sends the range, starting `from` bytes into it, to a socket. Returns the number of bytes sent. */
  send(socket: number, from: number): number {
    this.requireIntact()
    const { segment, position } = this.#location
    // Skip a removed segment: accessing its file would reopen it and leak the descriptor.
    if (segment!.isRemoved) return 0
    return segment!.file.sendCached?.(socket, position + from, this.length - from) ?? 0
  }

  /** Reads part of the range into a new buffer. Returns null if the bytes are not in the page cache. */
  readCached(from: number, length: number): Buffer | null {
    this.requireIntact()
    const { segment, position } = this.#location
    if (segment!.isRemoved) return null
    const target = Buffer.allocUnsafe(length)
    return segment!.file.readCached?.(target, 0, length, position + from) === length ? target : null
  }

  /** Reads part of the range into a new buffer, off the event loop. */
  async read(from: number, length: number): Promise<Buffer> {
    this.requireIntact()
    const target = Buffer.allocUnsafe(length)
    const part = { ...this.#location, position: this.#location.position + from, length }
    const count = await this.#log.readIntoAsync(part, target, 0)
    this.requireIntact()
    if (count !== length) throw new LogError('KAFKA_STORAGE_ERROR', `read ${count} bytes instead of ${length}`)
    return target
  }

  requireIntact(): void {
    if (this.#log.isClosed || isOutdated(this.#location)) throw outdatedError(this.#log.state)
  }
}
