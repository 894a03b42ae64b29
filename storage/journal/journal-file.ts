import { valueOr } from '../control-flow.js'
import type { DirectoryIo } from '../directory-io.js'
import type { Disk, DiskThreads, File } from '../disk.js'
import { journalName } from '../file-names.js'

/**
 * The file of a journal. It bypasses the write queue, so that a frame waits for no other work. Only one operation may
 * run at a time. In inline mode, only the wait for a frame's sync is off the event loop.
 */
export class JournalFile {
  readonly #system: Disk
  readonly #threads: DiskThreads | null
  readonly #io: DirectoryIo
  readonly #directory: string
  readonly #path: string
  #file: File | null = null
  #isClosed = false

  constructor(system: Disk, io: DirectoryIo, directory: string) {
    this.#system = system
    this.#threads = io.mode === 'inline' ? null : system.threads!()
    this.#io = io
    this.#directory = directory
    this.#path = `${directory}/${journalName}`
  }

  get isInline(): boolean {
    return this.#threads === null
  }

  /** The size of the file; -1 if there is none. */
  get size(): number {
    return this.#file?.size ?? -1
  }

  /** Returns the space that would be free without this file, or Infinity if the system does not tell. It blocks. */
  measureRoomNow(): number {
    return valueOr(() => this.#roomIn(this.#system.space(this.#directory)), Infinity)
  }

  /** Like `measureRoomNow`, but off the event loop, except in inline mode. It may run beside other operations. */
  async measureRoom(): Promise<number> {
    if (this.#threads === null) return this.measureRoomNow()
    const space = await this.#threads.space(this.#directory).catch(() => null)
    return space === null ? Infinity : this.#roomIn(space)
  }

  #roomIn({ totalBytes, usableBytes }: ReturnType<Disk['space']>): number {
    return totalBytes > 0 ? usableBytes + Math.max(this.size, 0) : Infinity
  }

  /** Creates the file durably, with `header` as its content. Returns null if that is done already. */
  create(header: Buffer): Promise<void> | null {
    const threads = this.#threads
    if (threads === null) {
      this.#file = this.#system.open(this.#path, { create: true })
      this.writeNow(0, [header])
      this.#system.syncDirectory(this.#directory)
      return null
    }
    return this.#io.timeJournalSync(async () => {
      const file = await threads.open(this.#path, { create: true, isSynchronous: true })
      if (this.#isClosed) return threads.close(file)
      this.#file = file
      await Promise.all([threads.overwrite(file, 0, [header]), this.#system.syncDirectoryAsync(this.#directory)])
    })
  }

  /** Resolves when the bytes are on the device. */
  write(position: number, chunks: readonly Buffer[]): Promise<void> {
    const [threads, file] = [this.#threads, this.#file!]
    return this.#io.timeJournalSync(() => {
      if (threads !== null) return threads.overwrite(file, position, chunks)
      file.writeAt(position, Buffer.concat(chunks))
      return file.sync()
    })
  }

  /** Like `write`, for inline mode. A `write` may be in progress, which must reach the device first. */
  writeNow(position: number, chunks: readonly Buffer[]): void {
    const file = this.#file!
    if (file.size > 0) file.syncNow()
    file.writeAt(position, Buffer.concat(chunks))
    file.syncNow()
  }

  /** Removes the file durably. Returns null if that is done already. */
  remove(): Promise<void> | null {
    const [threads, file] = [this.#threads, this.#file!]
    this.#file = null
    if (threads === null) {
      file.close()
      this.#system.remove(this.#path)
      this.#system.syncDirectory(this.#directory)
      return null
    }
    return this.#io.timeJournalSync(async () => {
      await threads.close(file)
      // After a stop, the name may belong to the journal of the next process.
      if (!this.#isClosed) await this.#system.removeAsync(this.#path)
      await this.#system.syncDirectoryAsync(this.#directory)
    })
  }

  close(): void {
    if (!this.#isClosed) this.#file?.close()
    this.#isClosed = true
  }
}
