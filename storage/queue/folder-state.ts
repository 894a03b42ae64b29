import type { DirectoryEntry } from '../disk.js'
import { FileState } from './file-state.js'
import type { QueueContext } from './queue-context.js'
import { StoredName } from './stored-name.js'
import type { FolderLane } from './write-queue.js'

export type FolderEntry = FileState | FolderState

/**
 * The in-memory view of a folder, including the effects of queued operations. The folder is listed only once, when the
 * log directory is loaded. Asking the file system later would miss queued changes. It could also block, because a
 * stalled operation holds the kernel's lock on the folder.
 */
export class FolderState {
  /** The folder name after all queued renames. */
  name: string
  /** Hides the folder while it is being removed. A write to it would fail and take the directory offline. */
  isBeingRemoved = false
  readonly stored: StoredName
  readonly lane: FolderLane
  readonly #context: QueueContext
  /** The folder's entries by name. To save memory, a file is stored as just its name until it is first used. */
  #entries: Map<string, FolderEntry | string> | null

  constructor(context: QueueContext, parent: StoredName | null, name: string, isStored: boolean) {
    this.#context = context
    this.name = name
    this.stored = new StoredName(parent, isStored ? name : null)
    this.lane = context.newLane(name)
    this.#entries = isStored ? null : new Map()
  }

  has(name: string): boolean {
    return this.#listed.has(this.#foldCase(name))
  }

  get(name: string): FolderEntry | undefined {
    const entry = this.#listed.get(this.#foldCase(name))
    if (typeof entry !== 'string') return entry
    return this.add(new FileState(this.#context, this.lane, this.stored, entry, true))
  }

  /** The folder of this name; undefined if there is none. */
  folder(name: string): FolderState | undefined {
    const entry = this.#listed.get(this.#foldCase(name))
    if (typeof entry !== 'string') return entry instanceof FolderState ? entry : undefined
    // The entry may be a symbolic link to a folder. Try to list it, which throws if it is a file.
    const linked = new FolderState(this.#context, this.stored, entry, true)
    linked.list()
    linked.lane.mayShareSyncs = false
    return this.add(linked)
  }

  add<T extends FolderEntry>(entry: T): T {
    this.#listed.set(this.#foldCase(entry.name), entry)
    return entry
  }

  delete(name: string): void {
    this.#listed.delete(this.#foldCase(name))
  }

  list(): DirectoryEntry[] {
    const entries = [...this.#listed.values()].map(entry =>
      typeof entry === 'string'
        ? { name: entry, isDirectory: false }
        : { name: entry.name, isDirectory: entry instanceof FolderState },
    )
    return entries.sort((left, right) => (left.name < right.name ? -1 : 1))
  }

  /** Closes the descriptors of all files in and below the folder. */
  closeDescriptors(): void {
    for (const entry of this.#entries?.values() ?? []) {
      if (entry instanceof FolderState) entry.closeDescriptors()
      else if (entry instanceof FileState) entry.stored.closeDescriptor()
    }
  }

  get #listed(): Map<string, FolderEntry | string> {
    return (this.#entries ??= new Map(
      this.stored
        .useNow(path => this.#context.system.list(path))
        .map(({ name, isDirectory }) => [
          this.#foldCase(name),
          isDirectory ? new FolderState(this.#context, this.stored, name, true) : name,
        ]),
    ))
  }

  #foldCase(name: string): string {
    return this.#context.ignoresCase ? name.toLowerCase() : name
  }
}
