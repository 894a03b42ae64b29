import type { Disk } from './disk.js'

/** The log directory of the files to remove. */
export interface RemovalHost {
  readonly disk: Disk
  /** Why the directory is offline, null while it is not. */
  readonly failure: Error | null
  /** Bytes that this process appended to files that are removed now. */
  bytesRemoved: number
  /** Takes the directory offline and returns the error to throw. */
  fail(action: string, cause: unknown): Error
}

interface Removal {
  path: string
  readonly dueMs: number
  readonly isFolder: boolean
  readonly appendedBytes: number
  /** How often the removal was postponed. */
  readonly retries: number
}

/** On Windows, a program that has a file open can prevent its removal. The removal is then tried again for an hour. */
const retryMs = 60_000
const retriesMax = 60

/** Removes files and folders of a log directory after their delay. */
export class Removals {
  /** Called for each addition with the time at which it is due, ms since 1970. */
  onAdded: ((dueMs: number) => void) | null = null
  readonly #host: RemovalHost
  #waiting: Removal[] = []
  /** The same removals by the folder that contains them, so that a rename does not look at all of them. */
  readonly #byFolder = new Map<string, Set<Removal>>()
  /** Resolves when the removals that have begun are over; null if none runs. */
  #running: Promise<void> | null = null

  constructor(host: RemovalHost) {
    this.#host = host
  }

  /**
   * Removes a file, or a folder with its content, at `dueMs` (ms since 1970). `appendedBytes`: bytes that this process
   * appended to it.
   */
  add(path: string, dueMs: number, isFolder: boolean, appendedBytes = 0): void {
    this.#add({ path, dueMs, isFolder, appendedBytes, retries: 0 })
  }

  #add(removal: Removal): void {
    this.#waiting.push(removal)
    this.#index(removal)
    this.onAdded?.(removal.dueMs)
  }

  /** Updates the paths of the files in a folder that was renamed. */
  follow(from: string, to: string): void {
    const moved = this.#byFolder.get(from) ?? []
    this.#byFolder.delete(from)
    for (const removal of moved) {
      removal.path = to + removal.path.slice(from.length)
      this.#index(removal)
    }
  }

  #index(removal: Removal): void {
    const folder = folderOf(removal)
    this.#byFolder.set(folder, (this.#byFolder.get(folder) ?? new Set<Removal>()).add(removal))
  }

  #unindex(removal: Removal): void {
    const others = this.#byFolder.get(folderOf(removal))!
    others.delete(removal)
    if (others.size === 0) this.#byFolder.delete(folderOf(removal))
  }

  /** When the next removal is due, ms since 1970; Infinity if there is none. */
  get nextDueMs(): number {
    return this.#waiting.reduce((due, removal) => Math.min(due, removal.dueMs), Infinity)
  }

  /**
   * Removes all that is due at `nowMs`, ms since 1970, one at a time and after the removals of earlier calls. Throws
   * KAFKA_STORAGE_ERROR if the disk fails.
   */
  async removeDue(nowMs: number): Promise<void> {
    const due = this.#waiting.filter(removal => removal.dueMs <= nowMs)
    if (due.length === 0 || this.#host.failure !== null) return
    this.#waiting = this.#waiting.filter(removal => removal.dueMs > nowMs)
    const removed = this.#running?.then(() => this.#remove(due, nowMs)) ?? this.#remove(due, nowMs)
    const running = removed.catch(() => {})
    this.#running = running
    try {
      await removed
    } finally {
      if (this.#running === running) this.#running = null
    }
  }

  async #remove(due: readonly Removal[], nowMs: number): Promise<void> {
    const host = this.#host
    for (const removal of due) {
      if (host.failure !== null) return
      this.#unindex(removal)
      const { path, isFolder, appendedBytes, retries } = removal
      try {
        await (isFolder ? host.disk.removeDirectoryAsync(path) : host.disk.removeAsync(path))
        host.bytesRemoved += appendedBytes
      } catch (error) {
        const isBusy = (error as NodeJS.ErrnoException).code === 'EBUSY'
        if (!isBusy || retries === retriesMax) throw host.fail('removing deleted files', error)
        this.#add({ ...removal, dueMs: nowMs + retryMs, retries: retries + 1 })
      }
    }
  }
}

function folderOf({ path }: Removal): string {
  return path.slice(0, path.lastIndexOf('/'))
}
