import { type Disk, type File, hasCode, type OpenOptions } from '../disk.js'
import { parentOf } from '../durable-directory.js'
import { linkFile } from '../file-job.js'

/*
 * The logs expect that open files and their folders can be renamed, replaced and removed. Node.js opens files on
 * Windows with all sharing flags, so an open file itself can be renamed, but Windows still has these rules:
 *
 *   rename a folder with an open file in it    EPERM
 *   rename a file onto an open file            EPERM
 *   remove an open file                        its name may stay until the file is closed, and cannot be used again
 *   a file that another program has open       EBUSY or EPERM, usually for some milliseconds (virus scanners, indexers)
 *
 * This disk closes the affected files before such an operation, opens them again when they are used, and repeats
 * operations that another program blocks. Renames stay atomic, so a crash leaves the same states as on other systems.
 */

/** A file that can be closed while an asynchronous sync is in flight. */
export interface SystemFile extends File {
  /** Closes the file at once. A sync in progress may then fail, or succeed without an effect. */
  closeNow(): void
}

/** The underlying disk, on which the restrictions of Windows apply. */
export interface SystemDisk extends Omit<Disk, 'open' | 'replaceFile' | 'replaceFileAsync' | 'writeFile'> {
  open(path: string, options?: OpenOptions): SystemFile
}

/**
 * How long to retry while another program has the file open. Retries stall the event loop, but giving up takes the log
 * directory offline.
 */
const RETRY_MS_MAX = 2000
/** How long a blocked background removal is retried. It is short, because `Removals` tries again later. */
const REMOVAL_RETRY_MS_MAX = 50
const PAUSE_MS_MAX = 100

/** Wraps a `Disk` on Windows to give it POSIX file semantics. */
export class WindowsDisk implements Disk {
  readonly #system: SystemDisk
  readonly #pause: (ms: number) => void
  readonly #files = new FilesInUse()
  readonly #host: FileHost = {
    files: this.#files,
    open: (path, options) => this.#retryWhileBlocked(() => this.#system.open(path, options)),
    rename: (from, to) => this.rename(from, to),
  }

  /** `pause` blocks the thread for some milliseconds. */
  constructor(system: SystemDisk, pause: (ms: number) => void) {
    this.#system = system
    this.#pause = pause
  }

  open(path: string, options: OpenOptions = {}): File {
    return new WindowsFile(this.#host, path, options)
  }

  rename(from: string, to: string): void {
    const moved = this.#files.at(from)
    const replaced = this.#files.at(to)
    for (const file of [...moved, ...replaced]) file.release()
    this.#retryWhileBlocked(() => this.#system.rename(from, to))
    for (const file of replaced) file.markRemoved()
    for (const file of moved) file.moveTo(to + file.path.slice(from.length))
  }

  replaceFile(path: string, content: Uint8Array): void {
    const file = this.#write(`${path}.tmp`, content)
    try {
      file.syncNow()
    } finally {
      file.close()
    }
    this.rename(file.path, path)
    this.syncDirectory(parentOf(path))
  }

  async replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void> {
    const temporary = `${path}.async.tmp`
    const file = this.#write(temporary, content)
    await file.sync().finally(() => file.close())
    if (isStale?.() === true) return this.remove(file.path)
    this.rename(temporary, path)
    await this.syncDirectoryAsync(parentOf(path))
  }

  writeFile(path: string, content: Uint8Array): void {
    this.#write(`${path}.tmp`, content).close()
    this.rename(`${path}.tmp`, path)
  }

  remove(path: string): void {
    this.#markRemoved(path)
    this.#retryWhileBlocked(() => this.#system.remove(path))
  }

  removeDirectory(path: string): void {
    this.#markRemoved(path)
    this.#retryWhileBlocked(() => this.#system.removeDirectory(path))
  }

  removeAsync(path: string): Promise<void> {
    this.#markRemoved(path)
    return this.#system.removeAsync(path).catch(error => this.#repeatRemoval(error, () => this.#system.remove(path)))
  }

  removeDirectoryAsync(path: string): Promise<void> {
    this.#markRemoved(path)
    const removeNow = (): void => this.#system.removeDirectory(path)
    return this.#system.removeDirectoryAsync(path).catch(error => this.#repeatRemoval(error, removeNow))
  }

  setModifiedTime(path: string, timeMs: number): void {
    // Close the file first, because Windows may update the modification time when a written file is closed.
    for (const file of this.#files.at(path)) file.release()
    this.#retryWhileBlocked(() => this.#system.setModifiedTime(path, timeMs))
  }

  readonly readFile: Disk['readFile'] = path => this.#retryWhileBlocked(() => this.#system.readFile(path))
  readonly fileSize: Disk['fileSize'] = path => this.#retryWhileBlocked(() => this.#system.fileSize(path))
  readonly makeDirectory: Disk['makeDirectory'] = path =>
    this.#retryWhileBlocked(() => this.#system.makeDirectory(path))
  readonly lock: Disk['lock'] = path => this.#retryWhileBlocked(() => this.#system.lock(path))
  readonly link = (from: string, to: string): void => linkFile(this.#system, from, to)
  readonly exists: Disk['exists'] = path => this.#system.exists(path)
  readonly absolute: Disk['absolute'] = path => this.#system.absolute(path)
  readonly isMountPoint = (path: string): boolean => this.#system.isMountPoint?.(path) ?? false
  readonly list: Disk['list'] = path => this.#system.list(path)
  readonly syncDirectory: Disk['syncDirectory'] = path => this.#system.syncDirectory(path)
  readonly syncDirectoryAsync: Disk['syncDirectoryAsync'] = path => this.#system.syncDirectoryAsync(path)
  readonly modifiedTime: Disk['modifiedTime'] = path => this.#system.modifiedTime(path)
  readonly space: Disk['space'] = path => this.#system.space(path)
  /**
   * Disables the write queue. On Windows, files must be closed before a rename or removal, and nothing may reopen them
   * in between, so both steps must run synchronously.
   */
  readonly threads = (): null => null

  /** Runs an operation, and retries for up to `totalMs` if another program seems to have the file open. */
  #retryWhileBlocked<T>(run: () => T, totalMs = RETRY_MS_MAX): T {
    for (let waitedMs = 0; ;) {
      try {
        return run()
      } catch (error) {
        if (!isBlocked(error) || waitedMs >= totalMs) throw error
      }
      const ms = Math.min(waitedMs + 1, PAUSE_MS_MAX)
      this.#pause(ms)
      waitedMs += ms
    }
  }

  /** Repeats a removal that failed in the background. */
  #repeatRemoval(firstError: unknown, removeNow: () => void): void {
    if (!isBlocked(firstError)) throw firstError
    this.#retryWhileBlocked(removeNow, REMOVAL_RETRY_MS_MAX)
  }

  #markRemoved(path: string): void {
    for (const file of this.#files.at(path)) file.markRemoved()
  }

  /** Writes a whole file, and returns it open. */
  #write(path: string, content: Uint8Array): File {
    const file = this.open(path, { create: true })
    try {
      if (file.size > 0) file.truncate(0)
      if (content.length > 0) file.append([content])
      return file
    } catch (error) {
      file.close()
      throw error
    }
  }
}

/** Whether the error may come from another program that has the file open. EPERM can also mean no permission. */
function isBlocked(error: unknown): boolean {
  return hasCode(error, 'EBUSY', 'EPERM', 'ENOTEMPTY')
}

/** The open files, grouped by folder so that a rename need not scan them all. */
class FilesInUse {
  readonly #byFolder = new Map<string, Set<WindowsFile>>()

  add(file: WindowsFile): void {
    const folder = parentOf(file.path)
    this.#byFolder.set(folder, (this.#byFolder.get(folder) ?? new Set<WindowsFile>()).add(file))
  }

  delete(file: WindowsFile): void {
    const folder = parentOf(file.path)
    const others = this.#byFolder.get(folder)
    if (others?.delete(file) === true && others.size === 0) this.#byFolder.delete(folder)
  }

  /** Returns the open files at `path` or, for a folder, directly inside it. Log folders have no subfolders. */
  at(path: string): readonly WindowsFile[] {
    const found = [...(this.#byFolder.get(path) ?? [])]
    for (const file of this.#byFolder.get(parentOf(path)) ?? []) if (file.path === path) found.push(file)
    return found
  }
}

interface FileHost {
  readonly files: FilesInUse
  open(path: string, options: OpenOptions): SystemFile
  rename(from: string, to: string): void
}

/** A file whose OS handle can be closed between calls and is reopened on demand. */
class WindowsFile implements File {
  path: string
  readonly #host: FileHost
  readonly #isReadOnly: boolean
  #handle: SystemFile | null
  #sizeAtRelease = 0
  /** The number of syncs in the thread pool. */
  #syncs = 0
  #isClosed = false
  #isRemoved = false

  constructor(host: FileHost, path: string, options: OpenOptions) {
    this.#host = host
    this.path = path
    this.#isReadOnly = options.readOnly === true
    this.#handle = host.open(path, options)
    host.files.add(this)
  }

  get size(): number {
    return this.#handle?.size ?? this.#sizeAtRelease
  }

  readInto(target: Uint8Array, offset: number, length: number, position: number): number {
    return this.#use().readInto(target, offset, length, position)
  }

  read(position: number, length: number): Buffer {
    return this.#use().read(position, length)
  }

  /** Reads synchronously, because an asynchronous read would hold the handle open and block a rename. */
  async readIntoAsync(target: Uint8Array, offset: number, length: number, position: number): Promise<number> {
    return this.readInto(target, offset, length, position)
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#use().append(chunks)
  }

  appendFrom(buffer: Uint8Array, start: number, end: number): void {
    this.#use().appendFrom(buffer, start, end)
  }

  writeAt(position: number, data: Uint8Array): void {
    this.#use().writeAt(position, data)
  }

  truncate(size: number): void {
    this.#use().truncate(size)
  }

  async sync(): Promise<void> {
    if (this.#isRemoved) return
    const handle = this.#use()
    this.#syncs++
    try {
      await handle.sync()
    } catch (error) {
      // Ignore errors caused by the handle being closed meanwhile: `release` has synced the file, or the file was
      // removed. Always report device errors.
      if (handle === this.#handle || hasCode(error, 'EIO', 'ENOSPC')) throw error
    } finally {
      this.#syncs--
      if (this.#isClosed) this.close()
    }
  }

  syncNow(): void {
    if (!this.#isRemoved) this.#use().syncNow()
  }

  rename(to: string): void {
    this.#host.rename(this.path, to)
  }

  close(): void {
    this.#isClosed = true
    if (this.#syncs > 0) return
    this.#closeHandle()
    this.#host.files.delete(this)
  }

  /**
   * Closes the handle immediately. If an asynchronous sync is in flight, syncs synchronously first, because the
   * asynchronous sync may find the handle already closed.
   */
  release(): void {
    if (this.#syncs > 0) this.#handle?.syncNow()
    this.#closeHandle()
  }

  moveTo(path: string): void {
    this.#host.files.delete(this)
    this.path = path
    this.#host.files.add(this)
  }

  /** Closes the handle for good, so that later reads and writes cannot reach a new file with the same name. */
  markRemoved(): void {
    this.#isRemoved = true
    this.#closeHandle()
    this.#host.files.delete(this)
  }

  #closeHandle(): void {
    const handle = this.#handle
    if (handle === null) return
    this.#sizeAtRelease = handle.size
    this.#handle = null
    handle.closeNow()
  }

  #use(): SystemFile {
    if (this.#handle !== null) return this.#handle
    if (this.#isRemoved) throw Object.assign(new Error(`ENOENT: ${this.path} was removed`), { code: 'ENOENT' })
    if (this.#isClosed) throw new Error(`${this.path} is closed`)
    return (this.#handle = this.#host.open(this.path, { readOnly: this.#isReadOnly }))
  }
}
