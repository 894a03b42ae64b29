import { ColdRead } from '../directory-io.js'
import { type File, hasCode, isMissing, type OpenOptions } from '../disk.js'
import { indexSuffix, timeIndexSuffix } from '../file-names.js'
import { missingError, type QueueContext, systemError } from './queue-context.js'
import type { Block } from './read-cache.js'
import { StoredName } from './stored-name.js'
import type { FolderLane } from './write-queue.js'

/** Size limits of the block loaded after a cache miss. During a sequential scan, the size doubles each time. */
const BLOCK_BYTES_MIN = 16 * 1024
const BLOCK_BYTES_MAX = 1024 * 1024
const PAGE_BYTES = 4096
/**
 * If the OS cannot report what is cached, bytes are assumed to stay cached for 1 to 4 times this duration after they
 * are written. That is safe, because Linux keeps written pages for at least 30 s.
 */
const RECENT_MS = 5000

/** The part of a file that has left the write queue. It owns the descriptor, and offers non-blocking reads. */
export class StoredFile {
  readonly name: StoredName
  /** The file's size on disk, or the smaller size that a queued truncation will leave; -1 until it is known. */
  size: number
  /** The modification time, ms since 1970; NaN if it is unknown. */
  modifiedMs = Number.NaN
  /**
   * Whether a caller has opened the file as read-only. If so, the shared descriptor falls back to read-only when write
   * access is denied. That happens with metadata snapshots that Kafka wrote.
   */
  hasReader = false
  readonly #context: QueueContext
  readonly #lane: FolderLane
  #file: File | null = null
  #opening: Promise<File> | null = null
  /** The number of open handles and running operations. The descriptor is closed when it drops to 0. */
  #users = 0
  #blocks: Block[] | null = null
  #truncations = 0
  #closings = 0
  /**
   * Appends are grouped into periods of `RECENT_MS`. The current period began at time `#periodAt` and file position
   * `#periodFrom`. Bytes from position `#recentFrom` on are recent enough to be assumed cached.
   */
  #periodAt = -Infinity
  #periodFrom = 0
  #recentFrom = 0

  /** `name` is null for a file that the queue has yet to create. */
  constructor(context: QueueContext, lane: FolderLane, folder: StoredName, name: string | null) {
    this.#context = context
    this.#lane = lane
    this.name = new StoredName(folder, name)
    this.size = name === null ? 0 : -1
  }

  /** The open file; null if it is not currently open. Never opens the file. */
  get file(): File | null {
    if (this.#file?.isEvicted === true) this.closeDescriptor()
    return this.#file
  }

  /** Like `file`, but also null if the event loop must not use the page cache. */
  get cachedFile(): File | null {
    return this.#context.usesPageCache ? this.file : null
  }

  /** See `File.closings`. */
  get closings(): number {
    const { file } = this
    return this.#closings + (file?.closings ?? 0)
  }

  hold(): void {
    this.#users++
  }

  release(): void {
    if (--this.#users === 0) this.closeDescriptor()
  }

  /** Closes the descriptor when its running operations have ended. The next use opens the file again. */
  closeDescriptor(): void {
    const file = this.#file
    if (file === null) return
    this.#file = null
    this.#closings += (file.closings ?? 0) + 1
    this.#close(file)
  }

  /** Closes a file off the event loop. Ignores errors, because failed writes and syncs are reported separately. */
  readonly #close = (file: File): void => {
    this.#lane.shares.sync.run(() => this.#context.threads.close(file)).catch(() => {})
  }

  /** Creates the file `name`, or truncates it if it exists. */
  async create(name: string): Promise<void> {
    const { threads } = this.#context
    const file = await threads.open(this.name.pathOf(name), { create: true })
    this.name.name = name
    this.#file = file
    if (file.size > 0) await threads.truncate(file, 0)
  }

  /** Calls `use` with the file, opening it if needed. Call `hold` first, and run this inside a ThreadShare. */
  async use<T>(use: (file: File) => Promise<T>): Promise<T> {
    let { file } = this
    while (file === null) {
      await (this.#opening ??= this.#open())
      file = this.file
    }
    return use(file)
  }

  async #open(): Promise<File> {
    try {
      const { threads } = this.#context
      const open = (path: string) => threads.open(path).catch(error => threads.open(path, this.#optionsAfter(error)))
      const file = await this.name.use(open, this.#close)
      // Close this handle if a synchronous read has already opened the file meanwhile.
      if (this.#file === null) this.#file = file
      else this.#close(file)
      return file
    } finally {
      this.#opening = null
    }
  }

  /** Opens the file on the event loop, if it is not open. */
  openNow(): File {
    return this.file ?? (this.#file = this.name.useNow(path => this.#openAt(path)))
  }

  #openAt(path: string): File {
    const { system } = this.#context
    try {
      return system.open(path)
    } catch (error) {
      return system.open(path, this.#optionsAfter(error))
    }
  }

  /** Returns options to retry a failed open as read-only. Rethrows the error if that cannot help. */
  #optionsAfter(error: unknown): OpenOptions {
    if (this.hasReader && hasCode(error, 'EACCES', 'EPERM')) return { readOnly: true }
    throw error
  }

  /** Notes that `bytes` were appended at `nowMs`. */
  grow(bytes: number, nowMs: number): void {
    if (nowMs - this.#periodAt > RECENT_MS) {
      this.#recentFrom = nowMs - this.#periodAt < 2 * RECENT_MS ? this.#periodFrom : this.size
      this.#periodFrom = this.size
      this.#periodAt = nowMs
    }
    this.size += bytes
    this.modifiedMs = Number.NaN
  }

  /** Notes that the bytes from `size` on will be removed or replaced. */
  shrink(size: number): void {
    this.size = Math.min(this.size, size)
    this.#truncations++
    this.#periodFrom = Math.min(this.#periodFrom, size)
    if (this.#blocks !== null) this.#context.cache.truncate(this.#blocks, size)
  }

  /** Reads the size of the file from the disk. May throw ColdRead. */
  measure(): void {
    if (this.#context.mustNotWait) throw this.#coldRead(() => this.#stat())
    this.size = this.name.useNow(path => {
      const size = this.#context.system.fileSize(path)
      return size < 0 ? sizeOfMissing(path) : size
    })
  }

  /** Returns the modification time. May throw ColdRead. */
  modifiedTime(): number {
    if (!Number.isNaN(this.modifiedMs)) return this.modifiedMs
    if (this.#context.mustNotWait) throw this.#coldRead(() => this.#stat())
    return this.name.useNow(path => this.#context.system.modifiedTime(path))
  }

  /** Creates the ColdRead error for this file. Its `load` callback ignores ENOENT if we have since removed the file. */
  #coldRead(load: () => Promise<void>): ColdRead {
    return new ColdRead(this.name.path, () =>
      load().catch(error => {
        if (!isMissing(error) || !this.name.isAbsent) throw error
      }),
    )
  }

  async #stat(): Promise<void> {
    const status = await this.#lane.shares.read.run(() => this.name.use(path => this.#context.threads.stat(path)))
    const size = status?.size ?? sizeOfMissing(this.name.path)
    if (this.size < 0) this.size = size
    this.modifiedMs = status?.modifiedMs ?? 0
  }

  /** Reads from the written part of the file. May throw ColdRead. */
  read(target: Uint8Array, offset: number, length: number, position: number): number {
    if (this.#context.mustNotWait) {
      if (this.readCached(target, offset, length, position) === length) return length
      throw this.#coldRead(() => this.#load(position, length))
    }
    if (this.#copyBlock(target, offset, length, position)) return length
    return this.openNow().readInto(target, offset, length, position)
  }

  /** Reads from the written part of the file, stopping at the first uncached byte. */
  readCached(target: Uint8Array, offset: number, length: number, position: number): number {
    // Prefer the page cache to an older block, because a check must see the pages that `sendfile` will send.
    const file = this.cachedFile
    const count = file === null ? 0 : (file.readCached?.(target, offset, length, position) ?? -1)
    if (count === length || this.#copyBlock(target, offset, length, position)) return length
    if (file === null || count !== -1) return count
    return this.#isRecent(position) ? file.readInto(target, offset, length, position) : 0
  }

  /** Whether `readCached` would return this whole range. The range must be in the written part of the file. */
  isCached(position: number, length: number): boolean {
    if (length <= 0 || this.#blockWith(position, length) !== undefined) return true
    const file = this.cachedFile
    return file !== null && (file.isCached?.(position, length) ?? this.#isRecent(position))
  }

  #isRecent(position: number): boolean {
    return position >= this.#recentFrom && this.#context.now() - this.#periodAt < 2 * RECENT_MS
  }

  /** Reads from the written part of the file, off the event loop. */
  readAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.#readOffLoop(file => file.readIntoAsync(target, offset, length, position))
  }

  /** Brings a range of the written part into the page cache. See `File.prefetch`. */
  prefetch(position: number, length: number): Promise<boolean> {
    if (!this.#context.usesPageCache) return Promise.resolve(false)
    return this.#readOffLoop(file => file.prefetch?.(position, length) ?? Promise.resolve(false))
  }

  async #readOffLoop<T>(read: (file: File) => Promise<T>): Promise<T> {
    this.hold()
    try {
      return await this.#lane.shares.read.run(() => this.use(read))
    } finally {
      this.release()
    }
  }

  #copyBlock(target: Uint8Array, offset: number, length: number, position: number): boolean {
    const block = this.#blockWith(position, length)
    block?.bytes.copy(target, offset, position - block.position, position - block.position + length)
    return block !== undefined
  }

  #blockWith(position: number, length: number): Block | undefined {
    return this.#blocks?.find(
      each => position >= each.position && position + length <= each.position + each.bytes.length,
    )
  }

  async #load(wantedAt: number, wanted: number): Promise<void> {
    const siblings = (this.#blocks ??= [])
    const position = wantedAt - (wantedAt % PAGE_BYTES)
    const last = siblings[siblings.length - 1]
    const isScan = last !== undefined && position > last.position && position < last.position + 2 * last.bytes.length
    const ahead = isScan ? Math.min(BLOCK_BYTES_MAX, 2 * last.bytes.length) : BLOCK_BYTES_MIN
    const length = Math.min(Math.max(wantedAt + wanted - position, ahead), this.size - position)
    if (length <= 0) return
    const truncations = this.#truncations
    const bytes = Buffer.allocUnsafeSlow(length)
    const count = await this.readAsync(bytes, 0, length, position)
    if (truncations !== this.#truncations) return
    if (count < length) {
      const reason = `another program has shortened the file to ${position + count} bytes`
      throw Object.assign(systemError('EIO', reason, this.name.path), { isShortRead: true })
    }
    this.#context.cache.add({ siblings, position, bytes })
  }
}

/** A sparse index that another program has deleted counts as empty, as it does without a queue. Other files throw. */
function sizeOfMissing(path: string): number {
  if (path.endsWith(indexSuffix) || path.endsWith(timeIndexSuffix)) return 0
  throw missingError(path)
}
