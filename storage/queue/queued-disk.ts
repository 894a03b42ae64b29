import { strict as assert } from 'node:assert'
import { ColdRead } from '../directory-io.js'
import { type DirectoryEntry, type Disk, type File, isMissing, type Lock, type OpenOptions } from '../disk.js'
import { folderOf, nameOf } from '../file-names.js'
import { FileState } from './file-state.js'
import { FolderState } from './folder-state.js'
import { missingError, type QueueContext, systemError } from './queue-context.js'
import { QueuedFile } from './queued-file.js'

type Space = ReturnType<Disk['space']>

/**
 * A `Disk` that queues all changes to one log directory. Each call first updates an in-memory view of names and
 * contents, so that later calls see its effect. It then adds the disk operations to the folder's queue (its lane).
 */
export class QueuedDisk implements Disk {
  readonly root: FolderState
  readonly #path: string
  readonly #context: QueueContext
  #space: Space | null = null
  #measuring: Promise<void> | null = null
  /** True inside `holdUpOnly`. */
  #sparesOthers = false
  /** Resolves when the latest change inside `holdUpOnly` is durable; null if none is pending. */
  #sparing: Promise<void> | null = null

  constructor(path: string, context: QueueContext) {
    this.#path = path
    this.#context = context
    this.root = new FolderState(context, null, path, true)
  }

  /** The folder at `path`; undefined if there is none. */
  folderAt(path: string): FolderState | undefined {
    if (path === this.#path) return this.root
    const folder = this.#parentOf(path)?.folder(nameOf(path))
    return folder?.isBeingRemoved === true ? undefined : folder
  }

  /* ---- Reads ---- */

  open(path: string, options: OpenOptions = {}): File {
    const isNew = options.create === true && !this.exists(path)
    const file = isNew ? this.#create(path) : this.#file(path)
    if (options.readOnly === true) file.stored.hasReader = true
    return new QueuedFile(this, file, path)
  }

  exists(path: string): boolean {
    return path === this.#path || this.#parentOf(path)?.has(nameOf(path)) === true
  }

  absolute(path: string): string {
    return this.#context.system.absolute(path)
  }

  fileSize(path: string): number {
    return this.exists(path) ? this.#file(path).size : -1
  }

  list(path: string): readonly DirectoryEntry[] {
    return this.#folder(path).list()
  }

  readFile(path: string): Buffer {
    const file = this.open(path, { readOnly: true })
    try {
      return file.read(0, file.size)
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error
      // If another program has deleted or shortened the file, remove it from our view of the folder, so that the next
      // attempt to read it finds it missing.
      const state = this.#file(path)
      const forget = (failure: unknown): void => {
        if (!isMissing(failure) && !(failure as { isShortRead?: boolean }).isShortRead) throw failure
        if (this.exists(path) && this.#file(path) === state) this.remove(path)
      }
      throw new ColdRead(error.path, () => error.load().catch(forget))
    } finally {
      file.close()
    }
  }

  modifiedTime(path: string): number {
    return this.#file(path).modifiedMs
  }

  /**
   * Returns the total and the free space. While the directory is slow, it returns the cached figures and refreshes them
   * in the background. Both figures are -1 before the first measurement and after an error.
   */
  space(path: string): Space {
    if (this.#context.isFast) return (this.#space = this.#context.system.space(path))
    void this.measureSpace()
    return this.#space ?? { totalBytes: -1, usableBytes: -1 }
  }

  /** Gets the free space off the event loop. Never rejects. */
  measureSpace(): Promise<void> {
    const measure = async (): Promise<void> => {
      this.#space = await this.#context.threads.space(this.#path)
    }
    this.#measuring ??= this.root.lane.shares.read
      .run(measure)
      .catch(() => {
        this.#space = null
      })
      .finally(() => {
        this.#measuring = null
      })
    return this.#measuring
  }

  lock(path: string): Lock | null {
    return this.#context.system.lock(path)
  }

  /* ---- Changes of files ---- */

  writeFile(path: string, content: Uint8Array): void {
    this.#write(`${path}.tmp`, content)
    this.rename(`${path}.tmp`, path)
  }

  replaceFile(path: string, content: Uint8Array): void {
    const folder = this.#folder(folderOf(path))
    this.#durably(folder, () => {
      this.#write(`${path}.tmp`, content).syncInOrder()
      this.rename(`${path}.tmp`, path)
      this.#syncInOrder(folder)
    })
  }

  async replaceFileAsync(path: string, content: Uint8Array, isStale?: () => boolean): Promise<void> {
    const folder = this.#folder(folderOf(path))
    const temporary = `${path}.async.tmp`
    // A checkpoint file in the root folder may hold offsets that depend on any log's queued writes. Wait for those
    // writes, so that the checkpoint never gets ahead of the logs.
    const earlier = folder === this.root ? this.#context.queue.whenAllWritten() : null
    await this.#write(temporary, content).sync()
    await earlier
    if (this.folderAt(folderOf(path)) !== folder) throw missingError(temporary)
    if (isStale?.() === true) {
      this.remove(temporary)
      return
    }
    this.rename(temporary, path)
    await this.#sync(folder)
  }

  rename(from: string, to: string): void {
    assert(folderOf(from) === folderOf(to), `${from} cannot be renamed to another folder`)
    const folder = this.#folder(folderOf(from))
    const entry = folder.get(nameOf(from))
    if (entry === undefined) throw missingError(from)
    const replaced = folder.get(nameOf(to))
    if (replaced === entry) return
    if (replaced instanceof FolderState) throw systemError('EEXIST', 'file already exists', to)
    if (entry instanceof FileState) entry.rename(nameOf(to), replaced)
    else this.#renameFolder(folder, entry, nameOf(to))
    folder.delete(nameOf(from))
    folder.add(entry)
  }

  remove(path: string): void {
    if (!this.exists(path)) return
    this.#file(path).remove()
    this.#parentOf(path)!.delete(nameOf(path))
  }

  async removeAsync(path: string): Promise<void> {
    if (!this.exists(path)) return
    const folder = this.#parentOf(path)!
    const file = this.#file(path)
    folder.delete(nameOf(path))
    await this.#context.queue.whenWritten(folder.lane)
    await folder.lane.shares.removal.run(async () => {
      // Skip the removal if a new file has taken the name meanwhile, and so has overwritten this file.
      if (folder.has(file.name) || folder.stored.name === null) return
      await file.removeStored().catch(error => {
        // Make the file visible again, so that the caller can retry.
        if (!folder.has(file.name)) folder.add(file)
        throw error
      })
    })
  }

  setModifiedTime(path: string, timeMs: number): void {
    this.#file(path).setModifiedTime(timeMs)
  }

  #create(path: string): FileState {
    const folder = this.#folder(folderOf(path))
    const replaced = this.exists(path) ? this.#file(path) : undefined
    const file = new FileState(this.#context, folder.lane, folder.stored, nameOf(path), false)
    file.create(replaced)
    return folder.add(file)
  }

  #write(path: string, content: Uint8Array): FileState {
    const file = this.#create(path)
    file.append([content])
    return file
  }

  /* ---- Changes of folders ---- */

  makeDirectory(path: string): void {
    if (this.folderAt(path) !== undefined) return
    if (this.exists(path)) throw systemError('EEXIST', 'file already exists', path)
    this.makeDirectory(folderOf(path))
    const { queue, threads } = this.#context
    const parent = this.#folder(folderOf(path))
    const name = nameOf(path)
    const folder = new FolderState(this.#context, parent.stored, name, false)
    const run = () => folder.stored.move(name, () => threads.makeDirectory(folder.stored.pathOf(name)))
    queue.add(parent.lane, { kind: 'write', run })
    queue.after(folder.lane, parent.lane)
    parent.add(folder)
  }

  /** Queues the rename of a folder in its parent's lane. The folder's own lane waits until it is done. */
  #renameFolder(parent: FolderState, folder: FolderState, to: string): void {
    const { queue, threads } = this.#context
    const { stored } = folder
    const run = async (): Promise<void> => {
      await stored.move(to, () => threads.rename(stored.path, stored.pathOf(to)))
      folder.closeDescriptors()
    }
    queue.after(parent.lane, folder.lane)
    queue.add(parent.lane, { kind: 'write', run })
    queue.after(folder.lane, parent.lane)
    folder.name = to
  }

  removeDirectory(path: string): void {
    const folder = this.folderAt(path)
    if (folder === undefined) return
    const parent = this.#parentOf(path)!
    this.#context.queue.after(parent.lane, folder.lane)
    this.#context.queue.add(parent.lane, { kind: 'sync', run: () => this.#removeStored(folder) })
    parent.delete(folder.name)
  }

  async removeDirectoryAsync(path: string): Promise<void> {
    const folder = this.folderAt(path)
    if (folder === undefined) return
    folder.isBeingRemoved = true
    try {
      await this.#context.queue.whenWritten(folder.lane)
      await folder.lane.shares.sync.run(() => this.#removeStored(folder))
    } catch (error) {
      // The removal failed, so make the folder visible again. The caller may retry.
      folder.isBeingRemoved = false
      folder.stored.name ??= folder.name
      throw error
    }
    // Release the name only now, so that it cannot be reused while the old folder is being removed.
    this.#parentOf(path)?.delete(folder.name)
  }

  #removeStored({ stored }: FolderState): Promise<void> {
    if (stored.name === null) return Promise.resolve()
    const { path } = stored
    // Mark the folder as gone first, so that readers get ENOENT at once instead of waiting for the removal.
    stored.lose()
    return this.#context.system.removeDirectoryAsync(path)
  }

  syncDirectory(path: string): void {
    const folder = this.#folder(path)
    this.#durably(folder, () => this.#syncInOrder(folder))
  }

  async syncDirectoryAsync(path: string): Promise<void> {
    return this.#sync(this.#folder(path))
  }

  #syncInOrder(folder: FolderState): void {
    const { queue, system } = this.#context
    queue.add(folder.lane, { kind: 'sync', run: () => system.syncDirectoryAsync(folder.stored.path) })
  }

  async #sync(folder: FolderState): Promise<void> {
    const { queue, system } = this.#context
    await queue.whenWritten(folder.lane)
    const shared = this.#context.joinSharedSync(folder.lane)
    if (shared !== false && (await shared)) return
    await folder.lane.shares.sync.run(() => folder.stored.use(path => system.syncDirectoryAsync(path)))
  }

  /**
   * Calls `add` to queue operations that must be durable before any later change. A partition's folder is ordered
   * anyway. Files in the root folder may affect all partitions, so they need a barrier, except inside `holdUpOnly`.
   */
  #durably(folder: FolderState, add: () => void): void {
    const { queue } = this.#context
    if (folder !== this.root) add()
    else if (!this.#sparesOthers) queue.barrier(folder.lane, add)
    else {
      const sparing = (this.#sparing = queue.afterAll(folder.lane, add))
      const pass = (): void => {
        if (this.#sparing === sparing) this.#sparing = null
      }
      sparing.then(pass, pass)
    }
  }

  /** See `DirectoryIo.holdUpOnly`. */
  holdUpOnly(path: string, write: () => void): void {
    this.#sparesOthers = true
    try {
      write()
    } finally {
      this.#sparesOthers = false
    }
    // Wait even if `write` had nothing to do: the pending checkpoint of another log may have had its change already.
    const sparing = this.#sparing
    const lane = this.folderAt(path)?.lane
    if (sparing === null || lane === undefined || lane.isIndependent) return
    this.#context.queue.add(lane, { kind: 'wait', run: () => sparing })
  }

  /* ---- Paths ---- */

  #parentOf(path: string): FolderState | undefined {
    assert(path.length > this.#path.length && path.startsWith(this.#path), `${path} is not in ${this.#path}`)
    return this.folderAt(folderOf(path))
  }

  #folder(path: string): FolderState {
    const folder = this.folderAt(path)
    if (folder === undefined) throw missingError(path)
    return folder
  }

  #file(path: string): FileState {
    const entry = this.#parentOf(path)?.get(nameOf(path))
    if (entry === undefined) throw missingError(path)
    if (entry instanceof FolderState) throw systemError('EISDIR', 'illegal operation on a directory', path)
    return entry
  }
}
