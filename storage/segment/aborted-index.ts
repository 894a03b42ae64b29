import { readInt16, readInt64, writeInt16, writeInt64 } from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { type File, readIfPresent } from '../disk.js'
import { txnIndexSuffix } from '../file-names.js'
import { DamageError } from './damage.js'
import type { IndexOwner } from './index-file.js'

/** An aborted transaction as listed in a FetchResponse, plus the offset of its marker. */
export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  readonly lastOffset: number
  /** The last stable offset when the transaction was aborted. */
  readonly lastStableOffset: number
}

const ENTRY_BYTES = 34
const VERSION = 0
/** How many entries are read at a time. */
const CHUNK_ENTRIES = 256
const CHUNK_BYTES = CHUNK_ENTRIES * ENTRY_BYTES

/** Describes the first `count` entries of an index. `checksum` is the sum of their CRC-32Cs, modulo 2^32. */
export interface AbortedDigest {
  readonly count: number
  readonly checksum: number
}

export const NO_ABORTS: AbortedDigest = { count: 0, checksum: 0 }

/**
 * The aborted transactions whose marker is in a segment, in the order of the markers. The file is created with its
 * first entry.
 *
 * ```
 * i16 version | i64 producerId | i64 firstOffset | i64 lastOffset (of the marker) | i64 lastStableOffset
 * ```
 */
export class AbortedIndex {
  /** The count and checksum of all entries. If the file already existed when it was opened, `verify` sets this. */
  digest = NO_ABORTS
  readonly #home: IndexOwner
  readonly #baseOffset: number
  #file: File | null = null
  #isDirty = false
  /**
   * For each chunk of the file, the checksum of all entries up to the chunk's end. Reads use these checksums to detect
   * that a chunk has changed. It is null until they have been computed.
   */
  #checksums: number[] | null = null

  constructor(home: IndexOwner, baseOffset: number) {
    this.#home = home
    this.#baseOffset = baseOffset
  }

  append(transaction: AbortedTransaction): void {
    const entry = encodeEntry(transaction)
    // Start the checksums from zero only if none are known yet. If another program has emptied the file, we need the
    // old checksums to detect that.
    if (this.#checksums === null && this.#open().size === 0) this.#restart()
    this.#open().appendFrom(entry, 0, ENTRY_BYTES)
    this.#count(entry)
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
    const kept: Buffer[] = []
    this.#forEach(({ lastOffset }, chunk, at) => lastOffset < offset && kept.push(chunk.subarray(at)) > 0)
    this.#restart(kept)
    const file = this.#open()
    if (kept.length * ENTRY_BYTES === file.size) return
    file.truncate(kept.length * ENTRY_BYTES)
    this.#isDirty = true
  }

  /**
   * Reads the whole file. Returns whether all entries are valid, and whether the first ones match the digest
   * `expected`.
   */
  verify(expected = NO_ABORTS): boolean {
    const entries: Buffer[] = []
    this.#checksums = null
    this.#forEach((_, chunk, at) => entries.push(chunk.subarray(at)) > 0)
    this.#restart(entries.slice(0, expected.count))
    const isMatch = this.digest.count === expected.count && this.digest.checksum === expected.checksum
    for (const entry of entries.slice(expected.count)) this.#count(entry)
    return isMatch && entries.length * ENTRY_BYTES === this.#open().size
  }

  /** Whether the file has exactly these entries. If so, their digest counts from now on. */
  confirm(transactions: readonly AbortedTransaction[]): boolean {
    const entries = transactions.map(encodeEntry)
    const isSame = readIfPresent(this.#home.disk, this.#home.pathOf(txnIndexSuffix))?.equals(Buffer.concat(entries))
    if (isSame === true) this.#restart(entries)
    return isSame === true
  }

  /** Replaces the file atomically and durably. */
  rewrite(transactions: readonly AbortedTransaction[]): void {
    const entries = transactions.map(encodeEntry)
    this.#restart(entries)
    this.close()
    this.#home.disk.replaceFile(this.#home.pathOf(txnIndexSuffix), Buffer.concat(entries))
  }

  /** Recomputes the digest (count and checksum) from `entries`. Each buffer holds one index entry at its start. */
  #restart(entries: readonly Buffer[] = []): void {
    this.digest = NO_ABORTS
    this.#checksums = []
    for (const entry of entries) this.#count(entry)
  }

  #count(entry: Buffer): void {
    if (this.#checksums === null) return
    const { count, checksum } = this.digest
    this.digest = { count: count + 1, checksum: addEntry(checksum, entry, 0) }
    this.#checksums[Math.floor(count / CHUNK_ENTRIES)] = this.digest.checksum
  }

  /** Throws DamageError if this chunk of the file has changed since we wrote or verified it. */
  #expectUnchanged(chunk: Buffer, number: number, bytes: number): void {
    if (this.#checksums === null) return
    let checksum = this.#checksums[number - 1] ?? 0
    for (let at = 0; at + ENTRY_BYTES <= chunk.length; at += ENTRY_BYTES) checksum = addEntry(checksum, chunk, at)
    if (chunk.length === bytes && checksum === this.#checksums[number]) return
    throw new DamageError(this.#home.pathOf(txnIndexSuffix), 'does not have the entries that were written')
  }

  get size(): number {
    return this.#open().size
  }

  /** Reads the file off the event loop. Access `size` first, which opens the file. Rejects with DamageError. */
  async readAll(): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(this.size)
    const length = await this.#open().readIntoAsync(bytes, 0, bytes.length, 0)
    const entries = bytes.subarray(0, length - (length % ENTRY_BYTES))
    const size = this.digest.count * ENTRY_BYTES
    for (let at = 0; at < Math.max(size, entries.length); at += CHUNK_BYTES) {
      this.#expectUnchanged(entries.subarray(at, at + CHUNK_BYTES), at / CHUNK_BYTES, Math.min(CHUNK_BYTES, size - at))
    }
    return entries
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
  #forEach(visit: (transaction: AbortedTransaction, chunk: Buffer, at: number) => boolean): void {
    const file = this.#open()
    let last = this.#baseOffset - 1
    const size = this.#checksums === null ? file.size : this.digest.count * ENTRY_BYTES
    for (let position = 0; position + ENTRY_BYTES <= size; position += CHUNK_BYTES) {
      const bytes = Math.min(CHUNK_BYTES, size - position)
      const chunk = file.read(position, bytes)
      this.#expectUnchanged(chunk, position / CHUNK_BYTES, bytes)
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
        if (!visit(transaction, chunk, at)) return
      }
    }
  }
}

function encodeEntry(transaction: AbortedTransaction): Buffer {
  const entry = Buffer.allocUnsafe(ENTRY_BYTES)
  writeInt16(entry, 0, VERSION)
  writeInt64(entry, 2, transaction.producerId)
  writeInt64(entry, 10, transaction.firstOffset)
  writeInt64(entry, 18, transaction.lastOffset)
  writeInt64(entry, 26, transaction.lastStableOffset)
  return entry
}

function addEntry(checksum: number, buffer: Buffer, at: number): number {
  return (checksum + crc32c(buffer, at, at + ENTRY_BYTES)) >>> 0
}
