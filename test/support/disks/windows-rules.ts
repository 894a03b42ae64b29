import type { Disk, File, OpenOptions } from '#storage/disk.js'
import type { SystemDisk, SystemFile } from '#storage/system/windows-disk.js'

interface Handle {
  path: string
}

function refusal(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: simulated Windows, ${path}`), { code })
}

function isAtOrIn(path: string, place: string): boolean {
  return path === place || path.startsWith(`${place}/`)
}

/**
 * Adds the rules of NTFS, as Node.js sees them, to a simulated disk. libuv opens files with FILE_SHARE_DELETE, renames
 * with MoveFileEx, and removes without POSIX semantics where the file system lacks them:
 *
 * - Names keep their case, but are found in any case.
 * - An open file can be renamed. It cannot be replaced, and a folder that contains it cannot be renamed or removed.
 * - A removed file keeps its name until it is closed. The name is listed, but cannot be opened or used again.
 * - A file that is open only for reading cannot be synced.
 * - A file that is closed during a sync stays open until the sync ends. After `closeNow`, that sync fails.
 * - A virus scanner opens every third file that was written and closed, without FILE_SHARE_DELETE, until a `pause`.
 *
 * Folders can be synced, because NTFS allows it for a folder that is open for writing.
 */
export class WindowsRules implements SystemDisk {
  /** Files that another program keeps open, however long the node waits. */
  readonly held = new Set<string>()
  /** The sum of all pauses. */
  pausedMs = 0
  readonly #disk: Disk
  readonly #handles = new Set<Handle>()
  readonly #scanned = new Set<string>()
  readonly #deletePending = new Set<string>()
  #writtenFiles = 0

  constructor(disk: Disk) {
    this.#disk = disk
  }

  pause(ms: number): void {
    this.pausedMs += ms
    this.#scanned.clear()
  }

  open(given: string, options: OpenOptions = {}): SystemFile {
    const handle: Handle = { path: this.#usable(given) }
    const file = this.#disk.open(handle.path, options)
    this.#handles.add(handle)
    let syncs = 0
    let isWritten = false
    let isClosed = false
    const open = (): File => {
      if (!this.#handles.has(handle)) throw refusal('EBADF', handle.path)
      return file
    }
    const writable = (): File => {
      if (options.readOnly === true) throw refusal('EPERM', handle.path)
      isWritten = true
      return open()
    }
    const closeNow = (): void => this.#close(handle, isWritten)
    return {
      get path() {
        return handle.path
      },
      get size() {
        return file.size
      },
      readInto: (...args) => open().readInto(...args),
      read: (...args) => open().read(...args),
      readIntoAsync: (...args) => open().readIntoAsync(...args),
      append: chunks => writable().append(chunks),
      appendFrom: (...args) => writable().appendFrom(...args),
      writeAt: (...args) => writable().writeAt(...args),
      truncate: size => writable().truncate(size),
      syncNow: () => writable().syncNow(),
      sync: async () => {
        syncs++
        try {
          await writable().sync()
          open()
        } finally {
          if (--syncs === 0 && isClosed) closeNow()
        }
      },
      rename: to => this.rename(handle.path, to),
      close: () => {
        isClosed = true
        if (syncs === 0) closeNow()
      },
      closeNow,
    }
  }

  rename(givenFrom: string, givenTo: string): void {
    const from = this.#usable(givenFrom)
    const to = this.#usable(givenTo)
    if (this.#scanned.has(from) || this.held.has(from)) throw refusal('EBUSY', from)
    const inUse = [...this.#openPaths(), ...this.#scanned, ...this.held]
    if (inUse.some(path => path === to || (path !== from && isAtOrIn(path, from)))) throw refusal('EPERM', from)
    const isFolder = this.#disk.exists(to) && this.#disk.fileSize(to) === -1
    if (isFolder) throw refusal('EPERM', to)
    this.#disk.rename(from, to)
    for (const handle of this.#handles) if (handle.path === from) handle.path = to
  }

  remove(given: string): void {
    const path = this.#usable(given)
    if (this.#scanned.has(path) || this.held.has(path)) throw refusal('EBUSY', path)
    if (this.#openPaths().includes(path)) this.#deletePending.add(path)
    else this.#disk.remove(path)
  }

  async removeAsync(path: string): Promise<void> {
    this.remove(path)
  }

  removeDirectory(given: string): void {
    const folder = this.#stored(given)
    if ([...this.#scanned, ...this.held].some(path => isAtOrIn(path, folder))) throw refusal('EBUSY', folder)
    if (this.#openPaths().some(path => isAtOrIn(path, folder))) throw refusal('ENOTEMPTY', folder)
    this.#disk.remove(folder)
  }

  async removeDirectoryAsync(path: string): Promise<void> {
    this.removeDirectory(path)
  }

  exists(given: string): boolean {
    const path = this.#stored(given)
    return this.#disk.exists(path) && !this.#deletePending.has(path)
  }

  readonly absolute: Disk['absolute'] = path => this.#disk.absolute(path)
  readonly fileSize: Disk['fileSize'] = path => this.#disk.fileSize(this.#usable(path))
  readonly list: Disk['list'] = path => this.#disk.list(this.#stored(path))
  readonly readFile: Disk['readFile'] = path => this.#disk.readFile(this.#usable(path))
  readonly makeDirectory: Disk['makeDirectory'] = path => this.#disk.makeDirectory(this.#usable(path))
  readonly syncDirectory: Disk['syncDirectory'] = path => this.#disk.syncDirectory(this.#stored(path))
  readonly syncDirectoryAsync: Disk['syncDirectoryAsync'] = path => this.#disk.syncDirectoryAsync(this.#stored(path))
  readonly modifiedTime: Disk['modifiedTime'] = path => this.#disk.modifiedTime(this.#usable(path))
  readonly setModifiedTime: Disk['setModifiedTime'] = (path, ms) => this.#disk.setModifiedTime(this.#usable(path), ms)
  readonly space: Disk['space'] = path => this.#disk.space(path)
  readonly lock: Disk['lock'] = path => this.#disk.lock(this.#stored(path))

  #close(handle: Handle, isWritten: boolean): void {
    const { path } = handle
    if (!this.#handles.delete(handle)) return
    if (!this.#deletePending.has(path)) {
      if (isWritten && ++this.#writtenFiles % 3 === 0) this.#scanned.add(path)
    } else if (!this.#openPaths().includes(path)) {
      this.#deletePending.delete(path)
      this.#disk.remove(path)
    }
  }

  #openPaths(): readonly string[] {
    return Array.from(this.#handles, ({ path }) => path)
  }

  #usable(given: string): string {
    const path = this.#stored(given)
    if (this.#deletePending.has(path)) throw refusal('EPERM', path)
    return path
  }

  /** The path with the case in which its parts were created. */
  #stored(path: string): string {
    const at = path.lastIndexOf('/')
    if (at < 0 || this.#disk.exists(path)) return path
    const folder = this.#stored(path.slice(0, at))
    const name = path.slice(at + 1)
    const isFolder = this.#disk.exists(folder) && this.#disk.fileSize(folder) === -1
    const entries = isFolder ? this.#disk.list(folder) : []
    return `${folder}/${entries.find(entry => entry.name.toLowerCase() === name.toLowerCase())?.name ?? name}`
  }
}
