import { constants } from 'node:fs'
import { dirname } from 'node:path'
import { codeOf } from '#storage/file-errors.js'
import { isWindows } from '#storage/system/node-descriptors.js'
import { createFolder } from '#storage/system/node-modes.js'
import { isSystemEntry } from '#storage/system-entries.js'
import { StoreFailure } from '../object-store.js'
import { type FolderIo, unlessAbsent } from './file-calls.js'

/** Errors to ignore when syncing a folder: the file system cannot do it, or we may not open the folder. */
const WITHOUT_FOLDER_SYNC = ['EINVAL', 'ENOTSUP', 'EISDIR', 'EACCES', 'EPERM', 'EBADF']

export class RootFolder {
  readonly path: string
  /** Whether the user of the store knows of objects in it. */
  expectsObjects = (): boolean => false
  /** The id of the folder's device (`stat.dev`), or null until the folder is first found. */
  #device: number | null = null
  /** The device and inode of the folder when it was last found with content, so that it is not listed at each call. */
  #filledId: string | null = null

  constructor(path: string) {
    this.path = path
  }

  get wasSeen(): boolean {
    return this.#device !== null
  }

  /**
   * Whether the folder exists. Throws if it has vanished, has become an empty folder on another device, or has nothing
   * although objects are expected. These are signs of an unmounted share, whose objects must not be reported as missing
   * or written to the local disk.
   */
  async exists(calls: FolderIo): Promise<boolean> {
    const wasSeen = this.wasSeen
    // Ask before looking, because the first upload may finish in between.
    const isExpected = this.expectsObjects()
    const found = await unlessAbsent(calls.run('stat', this.path))
    if (found === null && !wasSeen) {
      if (isExpected) throw this.#objectsAbsent()
      return false
    }
    const isOther = found !== null && wasSeen && found.dev !== this.#device
    if (found === null || (isOther && (await isEmpty(calls, this.path)))) {
      throw new StoreFailure('unavailable', `${this.path}: the folder has vanished; is its file system mounted?`)
    }
    if ((found.mode & constants.S_IFMT) !== constants.S_IFDIR)
      throw new StoreFailure('refused', `${this.path} is not a folder`)
    const id = `${found.dev}:${found.ino}`
    if (isExpected && id !== this.#filledId) {
      if (await isEmpty(calls, this.path)) throw this.#objectsAbsent()
      this.#filledId = id
    }
    this.#device = found.dev
    return true
  }

  #objectsAbsent(): StoreFailure {
    const cause = `${this.path}: the folder is missing or empty, but should have objects; is its file system mounted?`
    return new StoreFailure('unavailable', `${cause} If they are lost for good, create the folder with any file in it`)
  }

  async create(calls: FolderIo): Promise<void> {
    if (await this.exists(calls)) return
    await makeFolder(calls, this.path, null)
    for (let at = this.path; at !== dirname(at); at = dirname(at)) await syncFolder(calls, dirname(at))
    await this.exists(calls)
  }

  /** Creates a folder in the root. A concurrent `delete` may remove it again at any time while it is empty. */
  makeFolder(calls: FolderIo, path: string): Promise<void> {
    return makeFolder(calls, path, this.path)
  }

  /** Syncs a folder and its parents up to the root. */
  async sync(calls: FolderIo, folder: string): Promise<void> {
    for (let at = folder; ; at = dirname(at)) {
      await syncFolder(calls, at)
      if (at.length <= this.path.length) return
    }
  }

  /** Removes a folder and its parents while they are empty, and syncs the first one that remains. */
  async prune(calls: FolderIo, folder: string): Promise<void> {
    let at = folder
    // rmdir removes only empty folders, so it cannot disturb a `put` that has created its temporary file.
    const isRemoved = (): Promise<boolean> =>
      calls.run('rmdir', at).then(
        () => true,
        error => codeOf(error) === 'ENOENT',
      )
    while (at.length > this.path.length && (await isRemoved())) at = dirname(at)
    await syncFolder(calls, at)
  }
}

async function isEmpty(calls: FolderIo, path: string): Promise<boolean> {
  return (await calls.run('readdir', path)).every(name => isSystemEntry({ name, isDirectory: false }))
}

async function makeFolder(calls: FolderIo, path: string, root: string | null): Promise<void> {
  if (path === root) return
  const make = (): Promise<void> =>
    calls.runJob(createFolder(path, root === null ? 'top' : 'data')).catch(error => {
      if (codeOf(error) !== 'EEXIST') throw error
    })
  try {
    await make()
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || path === dirname(path)) throw error
    await makeFolder(calls, dirname(path), root)
    await make()
  }
}

async function syncFolder(calls: FolderIo, path: string): Promise<void> {
  try {
    // On Windows, open the folder for writing, because fsync requires that.
    const flags = isWindows ? constants.O_RDWR : constants.O_RDONLY
    await unlessAbsent(calls.withFile(path, flags, descriptor => calls.run('fsync', descriptor)))
  } catch (error) {
    if (!WITHOUT_FOLDER_SYNC.includes(codeOf(error))) throw error
  }
}
