import type { Disk, File } from '../disk.js'
import type { FileState } from './file-state.js'

/** A file handle whose changes go through the write queue. Opening and closing it make no system call. */
export class QueuedFile implements File {
  path: string
  readonly #disk: Disk
  readonly #file: FileState
  #isClosed = false

  constructor(disk: Disk, file: FileState, path: string) {
    this.#disk = disk
    this.#file = file
    this.path = path
    file.stored.hold()
  }

  get size(): number {
    return this.#file.size
  }

  get closings(): number {
    return this.#file.stored.closings
  }

  readInto(target: Uint8Array, offset: number, length: number, position: number): number {
    return this.#open.read(target, offset, length, position)
  }

  read(position: number, length: number): Buffer {
    const target = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, this.size - position)))
    return target.subarray(0, this.readInto(target, 0, target.length, position))
  }

  readCached(target: Uint8Array, offset: number, length: number, position: number): number {
    const file = this.#open
    return file.stored.size < 0 ? 0 : file.read(target, offset, length, position, true)
  }

  isCached(position: number, length: number): boolean {
    const { stored } = this.#open
    // Check only the stored bytes. All later bytes are still in memory, in the queue.
    return stored.size >= 0 && stored.isCached(position, Math.min(length, stored.size - position))
  }

  sendCached(socket: number, position: number, length: number): number {
    const { stored } = this.#open
    const storedBytes = Math.min(length, stored.size - position)
    return storedBytes > 0 ? (stored.cachedFile?.sendCached?.(socket, position, storedBytes) ?? 0) : 0
  }

  async prefetch(position: number, length: number): Promise<boolean> {
    const { stored } = this.#open
    const storedBytes = stored.size < 0 ? length : Math.min(length, stored.size - position)
    return storedBytes <= 0 || stored.prefetch(position, storedBytes)
  }

  dropCached(position: number, length: number): void {
    this.#open.stored.cachedFile?.dropCached?.(position, length)
  }

  async readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.#open.readAsync(target, offset, length, position)
  }

  reserveInline(isWanted?: boolean): boolean {
    return this.#open.reserveInline(isWanted)
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#open.append(chunks)
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    this.#open.appendFrom(buffer, start, end)
  }

  appendBehind(buffer: Buffer, start: number, end: number): void {
    this.#open.appendBehind(buffer, start, end)
  }

  writeAt(): void {
    throw new Error(`${this.path} cannot be overwritten: the files of a log directory change only at their end`)
  }

  truncate(size: number): void {
    this.#open.truncate(size)
  }

  async sync(): Promise<void> {
    return this.#open.sync()
  }

  syncNow(): void {
    this.#open.syncInOrder()
  }

  rename(to: string): void {
    this.#disk.rename(this.path, to)
    this.path = to
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#file.stored.release()
  }

  get #open(): FileState {
    if (this.#isClosed) throw new Error(`${this.path} is closed`)
    return this.#file
  }
}
