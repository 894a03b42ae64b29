import * as fs from 'node:fs'
import { CachedPages } from './node-cached-pages.js'
import { offLoop } from './node-calls.js'
import {
  createOffLoop,
  type DescriptorCloser,
  isWindows,
  openNow,
  openOffLoop,
  synchronousFlag,
  writeFully,
  writeOffLoop,
} from './node-descriptors.js'
import { loadLinuxCalls } from './node-linux-calls.js'
import { restoreSpareDescriptors } from './node-spare-descriptors.js'
import type { EvictableFile, OpenFiles } from './open-files.js'
import { movedError, type PathSteps } from './path-steps.js'
import type { SystemFile } from './windows-disk.js'

const NO_DESCRIPTOR = -1

/** The state that all open files of one disk share. */
export interface FileTable {
  readonly open: OpenFiles
  readonly closer: DescriptorCloser
  readonly steps: PathSteps
}

/** A file of the operating system. Its descriptor may be closed between calls, and is opened again when needed. */
export class NodeFile implements SystemFile, EvictableFile {
  path: string
  size: number
  ringIndex = -1
  closings = 0
  readonly #table: FileTable
  readonly #flags: number
  readonly #cached = new CachedPages()
  #descriptor = NO_DESCRIPTOR
  /** The number of asynchronous operations in flight, including those that wait for the file to reopen. */
  #busy = 0
  /** How many of those operations use the descriptor. It stays open until they finish. */
  #running = 0
  /** Set while a thread opens the descriptor again. */
  #reopening: Promise<void> | null = null
  /** The error from closing an evicted descriptor. On NFS it can mean a lost write, so the next sync throws it. */
  #evictionError: unknown = null
  #isUsed = false
  #isClosed = false

  static open(table: FileTable, path: string, flags: number): NodeFile {
    const descriptor = openNow(path, flags)
    return new NodeFile(table, path, flags, descriptor, fs.fstatSync(descriptor).size)
  }

  static async openAsync(table: FileTable, path: string, flags: number): Promise<NodeFile> {
    // First try to create the file. If that succeeds, the file is empty, so we need no `fstat` for its size. Ignore any
    // error here: if it matters, the normal open below fails too.
    const mayBeNew = (flags & fs.constants.O_CREAT) !== 0
    const created = mayBeNew ? await createOffLoop(path, flags).catch(() => null) : null
    if (created !== null) return new NodeFile(table, path, flags, created, 0)

    const descriptor = await openOffLoop(path, flags)
    const { size } = await offLoop('fstat', descriptor).catch(async error => {
      await offLoop('close', descriptor)
      throw error
    })
    return new NodeFile(table, path, flags, descriptor, size)
  }

  private constructor(table: FileTable, path: string, flags: number, descriptor: number, size: number) {
    this.#table = table
    this.path = path
    this.#descriptor = descriptor
    this.#flags = flags & ~fs.constants.O_CREAT
    this.size = size
    table.open.add(this)
  }

  get isEvicted(): boolean {
    return this.#descriptor === NO_DESCRIPTOR
  }

  readInto(target: Uint8Array, offset: number, length: number, position: number): number {
    const descriptor = this.#use()
    let done = 0
    this.#cached.beginDeviceRead()
    try {
      while (done < length) {
        const count = fs.readSync(descriptor, target, offset + done, length - done, position + done)
        if (count === 0) break
        done += count
      }
    } finally {
      this.#cached.endDeviceRead()
    }
    return done
  }

  read(position: number, length: number): Buffer {
    const target = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, this.size - position)))
    return target.subarray(0, this.readInto(target, 0, target.length, position))
  }

  isCached(position: number, length: number): boolean | null {
    // Report the range as uncached if the descriptor is closed, because reopening the file may block.
    if (this.#descriptor === NO_DESCRIPTOR) return false
    return this.#cached.has(this.#use(), this.size, position, length)
  }

  readCached(target: Uint8Array, offset: number, length: number, position: number): number {
    const isCached = this.isCached(position, length)
    if (isCached !== true) return isCached === null ? -1 : 0
    const wanted = Math.min(length, this.size - position)
    let done = 0
    while (done < wanted) {
      const count = this.#cached.read(this.#descriptor, target, offset + done, wanted - done, position + done)
      if (count === 0) break
      done += count
    }
    return done
  }

  sendCached(socket: number, position: number, length: number): number {
    const calls = loadLinuxCalls()
    if (calls === null || this.isCached(position, length) !== true) return 0
    return Math.max(0, calls.sendFile(socket, this.#descriptor, position, length))
  }

  prefetch(position: number, length: number): Promise<boolean> {
    return this.#holding(descriptor => this.#cached.prefetch(descriptor, this.size, position, length))
  }

  dropCached(position: number, length: number): void {
    if (this.#descriptor !== NO_DESCRIPTOR) this.#cached.drop(this.#use(), position, length)
  }

  readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    this.#cached.beginDeviceRead()
    return this.#holding(async descriptor => {
      let done = 0
      while (done < length) {
        const count = await offLoop('read', descriptor, target, offset + done, length - done, position + done)
        if (count === 0) break
        done += count
      }
      return done
    }).finally(() => this.#cached.endDeviceRead())
  }

  append(chunks: readonly Uint8Array[]): void {
    let length = 0
    for (const chunk of chunks) length += chunk.length
    const descriptor = this.#use()
    try {
      let skip = fs.writevSync(descriptor, chunks as Uint8Array[], this.size)
      let position = this.size + skip
      // The system may write less than it was given. Write the rest chunk by chunk.
      for (let index = 0; position < this.size + length; index++) {
        const chunk = chunks[index]!
        if (skip < chunk.length) {
          writeFully(descriptor, chunk, skip, chunk.length, position)
          position += chunk.length - skip
        }
        skip = Math.max(0, skip - chunk.length)
      }
    } catch (error) {
      this.#removeRest(descriptor)
      throw error
    }
    this.#grow(length)
  }

  appendAsync(chunks: readonly Uint8Array[], write = writeOffLoop): Promise<void> {
    return this.#holding(async descriptor => {
      try {
        this.#grow(await write(descriptor, chunks, this.size))
      } catch (error) {
        // Remove the partial write. If that fails too, report only the error of the write.
        await offLoop('ftruncate', descriptor, this.size).catch(() => {})
        throw error
      }
    })
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    const descriptor = this.#use()
    try {
      writeFully(descriptor, buffer, start, end, this.size)
    } catch (error) {
      this.#removeRest(descriptor)
      throw error
    }
    this.#grow(end - start)
  }

  writeAt(position: number, data: Uint8Array): void {
    writeFully(this.#use(), data, 0, data.length, position)
    this.size = Math.max(this.size, position + data.length)
  }

  overwriteAsync(position: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#holding(async descriptor => {
      const end = position + (await writeOffLoop(descriptor, chunks, position))
      if ((this.#flags & synchronousFlag) === 0) await offLoop('fdatasync', descriptor)
      this.size = Math.max(this.size, end)
    })
  }

  truncate(size: number): void {
    fs.ftruncateSync(this.#use(), size)
    this.size = size
  }

  truncateAsync(size: number): Promise<void> {
    return this.#holding(async descriptor => {
      await offLoop('ftruncate', descriptor, size)
      this.size = size
    })
  }

  sync(): Promise<void> {
    if (this.#evictionError !== null) return Promise.reject(this.#evictionError)
    return this.#holding(descriptor => offLoop('fdatasync', descriptor))
  }

  syncNow(): void {
    if (this.#evictionError !== null) throw this.#evictionError
    fs.fdatasyncSync(this.#use())
  }

  rename(to: string): void {
    this.#table.steps.rename(this.path, to)
    this.path = to
  }

  close(): void {
    // An operation is still waiting for the file to reopen. Open it now, because the caller may remove it next.
    if (this.#reopening !== null) this.#overtakeReopening()
    this.#isClosed = true
    if (this.#busy === 0) this.#release()
  }

  async closeAsync(): Promise<void> {
    this.#isClosed = true
    await this.#reopening?.catch(() => {})
    if (this.#busy === 0) await this.#releaseAsync()
  }

  closeNow(): void {
    this.#isClosed = true
    this.#release()
  }

  tryEvict(isAtOnce = false): boolean {
    // In a shortage, operations that have not begun must give way, because the descriptor may be a borrowed spare one.
    if ((isAtOnce ? this.#running : this.#busy) > 0) return false
    if (this.#isUsed) {
      this.#isUsed = false
      return false
    }
    this.#table.closer.close(this.#descriptor, isAtOnce, error => {
      this.#evictionError = error
    })
    this.#descriptor = NO_DESCRIPTOR
    this.ringIndex = -1
    this.closings++
    return true
  }

  #grow(appendedBytes: number): void {
    this.#cached.onAppend(this.size)
    this.size += appendedBytes
  }

  #use(): number {
    this.#isUsed = true
    if (this.#descriptor === NO_DESCRIPTOR) {
      if (this.#isClosed) throw new Error(`${this.path} is closed`)
      this.#adopt(openNow(this.path, this.#flags))
    }
    return this.#descriptor
  }

  #adopt(descriptor: number): void {
    this.#descriptor = descriptor
    this.#table.open.add(this)
  }

  /** Runs an operation off the event loop. The descriptor stays open until the operation has ended. */
  async #holding<T>(run: (descriptor: number) => Promise<T>): Promise<T> {
    if (this.#isClosed && this.#descriptor === NO_DESCRIPTOR) throw new Error(`${this.path} is closed`)
    this.#busy++
    let isRunning = false
    try {
      restoreSpareDescriptors()
      // On Windows, let `#use` reopen the file synchronously. An open in progress on a thread could block a rename.
      while (this.#descriptor === NO_DESCRIPTOR && !isWindows) {
        await (this.#reopening ??= this.#reopen())
        restoreSpareDescriptors()
      }
      this.#running++
      isRunning = true
      return await run(this.#use())
    } finally {
      if (isRunning) this.#running--
      if (--this.#busy === 0 && this.#isClosed) await this.#releaseAsync()
    }
  }

  /** Opens the file off the event loop. If it is renamed meanwhile, the caller may have to try again. */
  async #reopen(): Promise<void> {
    let change = 'none' as 'none' | 'renamed' | 'removed'
    const step = {
      path: this.path,
      beforeChange: () => {
        change = 'removed'
        this.#overtakeReopening()
      },
      afterRename: (path: string) => {
        change = 'renamed'
        this.path = step.path = path
      },
    }
    try {
      const descriptor = await this.#table.steps.during(step, () => openOffLoop(this.path, this.#flags))
      if (this.#descriptor === NO_DESCRIPTOR && change === 'none') return this.#adopt(descriptor)
      // After a change, the thread may have opened another file.
      await offLoop('close', descriptor)
      if (change === 'removed') throw movedError(this.path)
    } catch (error) {
      if (this.#descriptor === NO_DESCRIPTOR && change !== 'renamed') throw error
    } finally {
      this.#reopening = null
    }
  }

  /** Opens the file now, before a rename or removal can make the pending asynchronous open miss it. */
  #overtakeReopening(): void {
    try {
      if (this.#descriptor === NO_DESCRIPTOR) this.#adopt(openNow(this.path, this.#flags))
    } catch {
      // Ignore the error: the pending asynchronous open fails the same way and reports it.
    }
  }

  #release(): void {
    if (this.#descriptor !== NO_DESCRIPTOR) fs.closeSync(this.#takeDescriptor())
  }

  async #releaseAsync(): Promise<void> {
    if (isWindows) this.#release()
    else if (this.#descriptor !== NO_DESCRIPTOR) await offLoop('close', this.#takeDescriptor())
  }

  #takeDescriptor(): number {
    this.#table.open.remove(this)
    const descriptor = this.#descriptor
    this.#descriptor = NO_DESCRIPTOR
    return descriptor
  }

  /** Truncates the bytes of a failed write, so that they are not mistaken for data. */
  #removeRest(descriptor: number): void {
    try {
      fs.ftruncateSync(descriptor, this.size)
    } catch {
      // Ignore this error, so that the original write error is reported. Recovery removes the partial write.
    }
  }
}
