import type { PartitionLog } from './log.js'
import { LogError } from './log-error.js'
import type { ReadLocation } from './log-types.js'
import type { Segment } from './segment.js'

/**
 * A located slice of a log that goes to a socket piece by piece, as fast as the peer reads. It holds neither memory nor
 * a descriptor. Each method throws LogError if the bytes have been truncated or deleted since they were located.
 */
export class LogRange {
  readonly length: number
  readonly #log: PartitionLog
  readonly #segment: Segment
  readonly #position: number
  readonly #truncations: number

  constructor(log: PartitionLog, { segment, position, length }: ReadLocation) {
    this.length = length
    this.#log = log
    this.#segment = segment!
    this.#position = position
    this.#truncations = segment!.truncations
  }

  /** Sends the bytes from `from` on as File.sendCached does, and returns how many it sent. */
  send(socket: number, from: number): number {
    this.#requireIntact()
    // Using the file of a removed segment would leave it open.
    if (this.#segment.isRemoved) return 0
    return this.#segment.file.sendCached?.(socket, this.#position + from, this.length - from) ?? 0
  }

  /** Returns a copy of some bytes, or null if they are not in the page cache. */
  readCached(from: number, length: number): Buffer | null {
    this.#requireIntact()
    if (this.#segment.isRemoved) return null
    const target = Buffer.allocUnsafe(length)
    return this.#segment.file.readCached?.(target, 0, length, this.#position + from) === length ? target : null
  }

  /** Returns a copy of some bytes, which is read off the event loop. */
  async read(from: number, length: number): Promise<Buffer> {
    this.#requireIntact()
    const segment = this.#segment
    const target = Buffer.allocUnsafe(length)
    const location = { segment, position: this.#position + from, length, firstBatchOffset: -1, isRecent: false }
    const reading = this.#log.readIntoAsync(location, target, 0)
    // The file stays open until the read has ended.
    if (segment.isRemoved) segment.close()
    const count = await reading
    this.#requireIntact()
    if (count !== length) throw new LogError('KAFKA_STORAGE_ERROR', `read ${count} bytes instead of ${length}`)
    return target
  }

  #requireIntact(): void {
    if (!this.#log.isClosed && this.#segment.truncations === this.#truncations) return
    throw new LogError('OFFSET_OUT_OF_RANGE', `${this.#log.state.name} was truncated or closed while it was sent`)
  }
}
