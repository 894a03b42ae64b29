import { CURRENT_MAGIC, lastOffset, magic } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { legacyLastOffset } from '#protocol/records/legacy.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'

/** The limit for the decompressed size of a source batch. Keys and values of larger batches are not copied. */
const INFLATED_BYTES_MAX = 32 * 1024 * 1024

/** Reads the first batch that ends at or after an offset; null if the log no longer has the offset. */
export type ReadSourceBatch = (offset: number) => Promise<Uint8Array | null>

/** Finds the original records of dead letters. With ascending offsets, it reads each batch once. */
export class SourceReader {
  readonly #read: ReadSourceBatch
  #records: Iterator<StoredRecord, void> | null = null
  #current: StoredRecord | null = null
  /** The range of offsets that can be looked up in the open batch, without another read. */
  #from = 0
  #to = -1

  constructor(read: ReadSourceBatch) {
    this.#read = read
  }

  /** Returns the record at `offset`, or null if it is deleted or damaged. Rejects if the log cannot be read. */
  async recordAt(offset: number): Promise<StoredRecord | null> {
    try {
      if (offset < this.#from || offset > this.#to) await this.#open(offset)
      this.#from = offset
      while (this.#records !== null && (this.#current?.offset ?? -1) < offset) {
        const next = this.#records.next()
        if (next.done) this.#records = null
        else this.#current = next.value
      }
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
    }
    return this.#current?.offset === offset ? this.#current : null
  }

  async #open(offset: number): Promise<void> {
    this.#records = null
    this.#current = null
    this.#to = -1
    const batch = await this.#read(offset)
    if (batch === null) return
    const isLegacy = magic(batch, 0) < CURRENT_MAGIC
    this.#to = isLegacy ? legacyLastOffset(batch, 0) : lastOffset(batch, 0)
    this.#records = readRecords(batch, 0, INFLATED_BYTES_MAX)
  }
}
