import { readInt32, readInt64 } from '#protocol/records/batch.js'
import type { Disk, File } from '../disk.js'
import { DamageError } from './damage.js'
import type { IndexPageCache } from './index-page-cache.js'

/** Tells an index where its file is. The segment implements this, because the path changes with each rename. */
export interface IndexOwner {
  readonly disk: Disk
  readonly pages: IndexPageCache
  /** The path of the segment's file with this suffix. */
  pathOf(suffix: string): string
}

/** How many entries are kept in memory before they are written. */
const PENDING_MAX = 512
const PENDING_FIRST = 8

/**
 * A file of fixed-size entries. New entries are buffered in memory; if a crash loses them, recovery rebuilds them.
 * Trailing zeros are ignored, because Kafka preallocates index files and does not trim them if it is killed.
 *
 * ```
 * stored entries (file, read by pages) | pending entries (memory)
 * ```
 */
export class IndexFile {
  readonly entryBytes: number
  /** After `push`, the caller writes the new entry to `buffer[at...]`. The next call may change both fields. */
  buffer: Buffer = noBytes
  at = 0
  /** The range of entries on the page that was read last. Both are 0 if no page was read. */
  pageStart = 0
  pageEnd = 0
  readonly #home: IndexOwner
  readonly #suffix: string
  readonly #pageEntries: number
  #file: File | null = null
  #owner = 0
  /** One more than the highest page number that this file has loaded into the cache under its key `#owner`. */
  #pageCount = 0
  #stored = -1
  #pending: Buffer = noBytes
  #pendingCount = 0
  /** Whether the file was written since the last sync. */
  #isDirty = false

  constructor(home: IndexOwner, suffix: string, entryBytes: number) {
    this.#home = home
    this.#suffix = suffix
    this.entryBytes = entryBytes
    this.#pageEntries = Math.floor(4096 / entryBytes)
  }

  get count(): number {
    if (this.#stored < 0) this.#load()
    return this.#stored + this.#pendingCount
  }

  /** Entries that have not been written to the file. */
  get pendingCount(): number {
    return this.#pendingCount
  }

  /** Whether all entries are written and synced. */
  get isAtRest(): boolean {
    return this.#pendingCount === 0 && !this.#isDirty
  }

  /** Reads the int32 at the byte offset `field` of an entry. */
  int32(index: number, field: number): number {
    if (index >= this.#stored) return readInt32(this.#pending, (index - this.#stored) * this.entryBytes + field)
    return readInt32(this.#pageOf(index), (index - this.pageStart) * this.entryBytes + field)
  }

  int64(index: number, field: number): number {
    if (index >= this.#stored) return readInt64(this.#pending, (index - this.#stored) * this.entryBytes + field)
    return readInt64(this.#pageOf(index), (index - this.pageStart) * this.entryBytes + field)
  }

  /** Counts the entries whose ascending `field` is at most `value`, by binary search between `low` and `high`. */
  countAtMost(field: number, bits: 32 | 64, value: number, low = 0, high = this.count): number {
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((bits === 32 ? this.int32(middle, field) : this.int64(middle, field)) <= value) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the page that holds entry `index`, valid until the next call. Sets `pageStart` and `pageEnd`. */
  #pageOf(index: number): Buffer {
    const number = Math.floor(index / this.#pageEntries)
    const start = number * this.#pageEntries
    const needed = (index - start + 1) * this.entryBytes
    const { pages } = this.#home
    let page = pages.peek(this.#owner, number, needed)
    if (page === null) {
      const bytes = Math.min(this.#pageEntries, this.#stored - start) * this.entryBytes
      this.#pageCount = Math.max(this.#pageCount, number + 1)
      page = pages.load(this.#owner, number, start * this.entryBytes, bytes, this.#readPage)
    }
    this.pageStart = start
    this.pageEnd = start + page.length / this.entryBytes
    return page
  }

  /**
   * Reads all entries off the event loop. The caller must first access `count`, which loads the file's size, and must
   * not change the index during the read.
   */
  async readAll(): Promise<Buffer> {
    const storedBytes = this.#stored * this.entryBytes
    const bytes = Buffer.allocUnsafeSlow(this.count * this.entryBytes)
    this.#pending.copy(bytes, storedBytes, 0, this.#pendingCount * this.entryBytes)
    const length = storedBytes === 0 ? 0 : await this.#open().readIntoAsync(bytes, 0, storedBytes, 0)
    return length < storedBytes ? bytes.subarray(0, length) : bytes
  }

  /** Adds an entry. The caller writes its bytes to `buffer` at `at`. */
  push(): void {
    if (this.#stored < 0) this.#load()
    if (this.#pendingCount === PENDING_MAX) this.flush()
    if (this.#pendingCount * this.entryBytes === this.#pending.length) this.#grow()
    this.buffer = this.#pending
    this.at = this.#pendingCount * this.entryBytes
    this.#pendingCount++
  }

  /** Removes all but the first `count` entries. */
  truncate(count: number): void {
    if (count >= this.count) return
    if (count >= this.#stored) {
      this.#pendingCount = count - this.#stored
      return
    }
    this.#open().truncate(count * this.entryBytes)
    this.#stored = count
    this.#pendingCount = 0
    this.#disown()
    this.#isDirty = true
  }

  /** Writes the pending entries. Creates the file if it is missing, and truncates zeros at its end. */
  flush(): void {
    if (this.#stored < 0) this.#load()
    const length = this.#stored * this.entryBytes
    if (this.#pendingCount === 0 && this.#home.disk.fileSize(this.#path) === length) return
    const file = this.#open()
    // A new, empty file has no content to sync. Its name becomes durable with the next sync of its folder.
    if (file.size === 0 && this.count === 0) return
    if (file.size !== length) file.truncate(length)
    if (this.#pendingCount > 0) {
      // Bypass the queue if possible, because a queued write makes the following appends of the log wait too.
      file.reserveInline?.()
      file.appendFrom(this.#pending, 0, this.#pendingCount * this.entryBytes)
      this.#stored += this.#pendingCount
      this.#pendingCount = 0
      this.#pending = noBytes
    }
    this.#isDirty = true
  }

  /** Makes everything written durable. */
  sync(): Promise<void> {
    if (!this.#isDirty) return done
    this.#isDirty = false
    return this.#open().sync()
  }

  /** Marks the file as needing a sync. After an unclean shutdown, its content may be only in the page cache. */
  markUnsynced(): void {
    this.#isDirty = true
  }

  /** Renames the file. Call this when its segment is renamed. */
  rename(to: string): void {
    if (this.#file !== null) this.#file.rename(to)
    else if (this.#home.disk.exists(this.#path)) this.#home.disk.rename(this.#path, to)
  }

  /** Closes the file and drops all state in memory, including the pending entries. */
  close(): void {
    this.#file?.close()
    this.#file = null
    this.#disown()
    this.#stored = -1
    this.#pendingCount = 0
    this.#pending = noBytes
  }

  get #path(): string {
    return this.#home.pathOf(this.#suffix)
  }

  readonly #readPage = (target: Buffer, position: number): void => {
    const length = this.#open().readInto(target, 0, target.length, position)
    if (length < target.length) throw new DamageError(this.#path, `ends after ${position + length} bytes`)
  }

  #open(): File {
    return (this.#file ??= this.#home.disk.open(this.#path, { create: true }))
  }

  /** Frees this file's pages in the IndexPageCache, and switches to a new cache key. */
  #disown(): void {
    this.#home.pages.release(this.#owner, this.#pageCount)
    this.#pageCount = 0
    this.#owner = this.#home.pages.newOwner()
    this.pageStart = 0
    this.pageEnd = 0
  }

  #load(): void {
    this.#disown()
    this.#stored = Math.floor(Math.max(0, this.#home.disk.fileSize(this.#path)) / this.entryBytes)
    try {
      if (this.#stored > 0 && this.#isZero(this.#stored - 1)) this.#skipZeros()
    } catch (error) {
      // Mark the index as not loaded, so that loading is repeated after a ColdRead.
      this.#stored = -1
      throw error
    }
  }

  /** Excludes the file's trailing zeros from the entry count, by binary search for the first all-zero entry. */
  #skipZeros(): void {
    let low = 0
    let high = this.#stored - 1
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#isZero(middle)) high = middle
      else low = middle + 1
    }
    this.#stored = low
    this.#disown()
  }

  #isZero(index: number): boolean {
    for (let field = 0; field < this.entryBytes; field += 4) if (this.int32(index, field) !== 0) return false
    return true
  }

  #grow(): void {
    const larger = Buffer.allocUnsafeSlow(
      Math.min(PENDING_MAX * this.entryBytes, Math.max(PENDING_FIRST * this.entryBytes, this.#pending.length * 2)),
    )
    this.#pending.copy(larger)
    this.#pending = larger
  }
}

const noBytes = Buffer.alloc(0)
const done = Promise.resolve()
