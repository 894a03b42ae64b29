import { entryOf } from '../../../base/lists.js'
import type { CopiedBatches, LogCopy } from '../log-copy.js'
import type { ObjectWriter } from '../object-writer.js'

const HELD_BYTES_MAX = 32 * 1024 * 1024

/** Keeps chunks in memory, so that urgent fetches do not wait for the store. The chunks of a log keep their order. */
export class HeldChunks {
  /** Whether the buffer has been full since the last `flush`. */
  hasOverflowed = false
  readonly #writer: ObjectWriter
  readonly #held = new Map<LogCopy, CopiedBatches[]>()
  #bytes = 0

  constructor(writer: ObjectWriter) {
    this.#writer = writer
  }

  async hold(log: LogCopy, taken: CopiedBatches): Promise<void> {
    if (this.#bytes + taken.bytes.length > HELD_BYTES_MAX) {
      this.hasOverflowed = true
      return this.write(log, taken)
    }
    this.#bytes += taken.bytes.length
    entryOf(this.#held, log, () => []).push({ ...taken, bytes: Buffer.from(taken.bytes) })
  }

  async write(log: LogCopy, taken: CopiedBatches): Promise<void> {
    await this.#release(log)
    await this.#writer.add(log.lifetime, taken, log)
  }

  async flush(): Promise<void> {
    for (const log of this.#held.keys()) await this.#release(log)
    this.hasOverflowed = false
  }

  async #release(log: LogCopy): Promise<void> {
    for (const taken of this.#held.get(log) ?? []) {
      await this.#writer.add(log.lifetime, taken, log)
      this.#bytes -= taken.bytes.length
    }
    this.#held.delete(log)
  }
}
