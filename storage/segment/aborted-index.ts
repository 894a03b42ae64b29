import { readInt16, readInt64, writeInt16, writeInt64 } from '#protocol/records/batch.js'
import type { File } from '../disk.js'
import { txnIndexSuffix } from '../file-names.js'
import type { AbortedTransaction } from '../log/log-types.js'
import type { IndexOwner } from './index-file.js'

const ENTRY_BYTES = 34
const VERSION = 0
/** How many entries are read at a time. */
const CHUNK_ENTRIES = 256

/**
 * The aborted transactions whose marker is in a segment, in the order of the markers. The file is created with its
 * first entry.
 *
 * ```
 * i16 version | i64 producerId | i64 firstOffset | i64 lastOffset (of the marker) | i64 lastStableOffset
 * ```
 */
export class AbortedIndex {
  readonly #home: IndexOwner
  readonly #baseOffset: number
  #file: File | null = null
  #isDirty = false

  constructor(home: IndexOwner, baseOffset: number) {
    this.#home = home
    this.#baseOffset = baseOffset
  }

  append(transaction: AbortedTransaction): void {
    const entry = Buffer.allocUnsafe(ENTRY_BYTES)
    writeInt16(entry, 0, VERSION)
    writeInt64(entry, 2, transaction.producerId)
    writeInt64(entry, 10, transaction.firstOffset)
    writeInt64(entry, 18, transaction.lastOffset)
    writeInt64(entry, 26, transaction.lastStableOffset)
    this.#open().appendFrom(entry, 0, ENTRY_BYTES)
    this.#isDirty = true
  }

  /**
   * Adds the aborted transactions with records in [from, to) to `found`. Returns true if later segments can be skipped,
   * because an entry shows that the last stable offset had already reached `to`.
   */
  collect(from: number, to: number, found: AbortedTransaction[]): boolean {
    let isComplete = false
    this.#forEach(transaction => {
      if (transaction.lastOffset >= from && transaction.firstOffset < to) found.push(transaction)
      isComplete = transaction.lastStableOffset >= to
      return !isComplete
    })
    return isComplete
  }

  /** Removes the transactions whose marker is at or after `offset`. */
  truncateTo(offset: number): void {
    let kept = 0
    this.#forEach(transaction => {
      if (transaction.lastOffset >= offset) return false
      kept++
      return true
    })
    const file = this.#open()
    if (kept * ENTRY_BYTES === file.size) return
    file.truncate(kept * ENTRY_BYTES)
    this.#isDirty = true
  }

  /** Whether the file contains only valid entries. */
  isValid(): boolean {
    let count = 0
    this.#forEach(() => {
      count++
      return true
    })
    return count * ENTRY_BYTES === this.#open().size
  }

  get size(): number {
    return this.#open().size
  }

  /** Reads the file off the event loop. Access `size` first, so that the file is already open. */
  async readAll(): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(this.size)
    const length = await this.#open().readIntoAsync(bytes, 0, bytes.length, 0)
    return bytes.subarray(0, length - (length % ENTRY_BYTES))
  }

  sync(): Promise<void> {
    if (!this.#isDirty) return Promise.resolve()
    this.#isDirty = false
    return this.#open().sync()
  }

  /** Marks the file as needing a sync. Used after an unclean shutdown. */
  markUnsynced(): void {
    this.#isDirty = true
  }

  rename(to: string): void {
    if (this.#file !== null) this.#file.rename(to)
    else this.#home.disk.rename(this.#home.pathOf(txnIndexSuffix), to)
  }

  close(): void {
    this.#file?.close()
    this.#file = null
  }

  #open(): File {
    return (this.#file ??= this.#home.disk.open(this.#home.pathOf(txnIndexSuffix), { create: true }))
  }

  /** Visits the entries in order, up to the first invalid one: a crash may have damaged the end. */
  #forEach(visit: (transaction: AbortedTransaction) => boolean): void {
    const file = this.#open()
    let last = this.#baseOffset - 1
    for (let position = 0; position + ENTRY_BYTES <= file.size; position += CHUNK_ENTRIES * ENTRY_BYTES) {
      const chunk = file.read(position, Math.min(CHUNK_ENTRIES * ENTRY_BYTES, file.size - position))
      for (let at = 0; at + ENTRY_BYTES <= chunk.length; at += ENTRY_BYTES) {
        const transaction = {
          producerId: readInt64(chunk, at + 2),
          firstOffset: readInt64(chunk, at + 10),
          lastOffset: readInt64(chunk, at + 18),
          lastStableOffset: readInt64(chunk, at + 26),
        }
        const { firstOffset, lastOffset } = transaction
        if (readInt16(chunk, at) !== VERSION || lastOffset <= last || firstOffset >= lastOffset) return
        last = lastOffset
        if (!visit(transaction)) return
      }
    }
  }
}
