import type { DirectoryIo } from './directory-io.js'
import { type Disk, hasCode, isRemovalRefused } from './disk.js'
import { folderOf } from './file-names.js'

/** The part of a log directory that `Removals` uses. */
export interface RemovalHost {
  readonly disk: Disk
  readonly io: Pick<DirectoryIo, 'mode'>
  /** The error that took the directory offline; null while it is online. */
  readonly failure: Error | null
  /** The number of bytes that this process appended to files that have since been removed. */
  bytesRemoved: number
  /** Takes the directory offline and returns the error to throw. */
  fail(action: string, cause: unknown): Error
}

interface Removal {
  path: string
  readonly dueMs: number
  readonly isFolder: boolean
  readonly appendedBytes: number
  readonly onGone: (() => void) | undefined
  /** How many times the removal was refused. */
  readonly retries: number
}

/** A refused removal is tried again until it succeeds. The pause doubles from the first of these to the second. */
const RETRY_MS_MIN = 1000
const RETRY_MS_MAX = 60_000
/** How many files are removed at once. Each may wait for a busy device, so one at a time falls behind the producers. */
export const REMOVALS_MAX = 4
/**
 * With a write queue, a removal first waits for the queued writes of its folder, which can take long on a busy node. So
 * if a backlog has formed, many are begun at once, and the queue applies REMOVALS_MAX.
 */
const BACKLOG_MIN = 64
const BEGUN_MAX = 4096

/**
 * Removes files and folders of a log directory after a delay. Each path has at most one pending removal. If a path is
 * added again, the earlier removal is cancelled, because it would delete the newer file too early.
 */
export class Removals {
  /** Called with the due time (ms since 1970) whenever a removal is scheduled. */
  onAdded: ((dueMs: number) => void) | null = null
  /** Called when a removal is refused for the first time. */
  onRefused: ((path: string, error: Error) => void) | null = null
  readonly #host: RemovalHost
  readonly #waiting = new Set<Removal>()
  /** Pending removals, keyed by folder and then by path, so that a folder rename need not scan them all. */
  readonly #byFolder = new Map<string, Map<string, Removal>>()
  /** Resolves when the removals in progress have finished; null if there are none. */
  #running: Promise<void> | null = null
  /** The removals that follow those in progress. They run together, because each run waits for its slowest file. */
  #next: { readonly due: Removal[]; readonly removed: Promise<void> } | null = null

  constructor(host: RemovalHost) {
    this.#host = host
  }

  /**
   * Schedules the removal of a file or folder for `dueMs` (ms since 1970). `appendedBytes` is how much this process
   * appended to it. `onGone` is called just before the removal, or when the same path is scheduled again.
   */
  add(path: string, dueMs: number, isFolder: boolean, appendedBytes = 0, onGone?: () => void): void {
    const replaced = this.#at(path)
    if (replaced !== undefined) {
      this.#waiting.delete(replaced)
      this.#host.bytesRemoved += replaced.appendedBytes
      replaced.onGone?.()
    }
    this.#add({ path, dueMs, isFolder, appendedBytes, onGone, retries: 0 })
  }

  #at(path: string): Removal | undefined {
    return this.#byFolder.get(folderOf(path))?.get(path)
  }

  #add(removal: Removal): void {
    this.#waiting.add(removal)
    this.#index(removal)
    this.onAdded?.(removal.dueMs)
  }

  /** Updates the paths of the files in a folder that was renamed. */
  follow(from: string, to: string): void {
    const moved = this.#byFolder.get(from)?.values() ?? []
    this.#byFolder.delete(from)
    for (const removal of moved) {
      removal.path = to + removal.path.slice(from.length)
      this.#index(removal)
    }
  }

  #index(removal: Removal): void {
    const folder = folderOf(removal.path)
    this.#byFolder.set(folder, (this.#byFolder.get(folder) ?? new Map<string, Removal>()).set(removal.path, removal))
  }

  #unindex(removal: Removal): void {
    const others = this.#byFolder.get(folderOf(removal.path))!
    others.delete(removal.path)
    if (others.size === 0) this.#byFolder.delete(folderOf(removal.path))
  }

  /** When the next removal is due, ms since 1970; Infinity if there is none. */
  get nextDueMs(): number {
    return [...this.#waiting].reduce((due, removal) => Math.min(due, removal.dueMs), Infinity)
  }

  /**
   * Runs the removals that are due at `nowMs` (ms since 1970), after any earlier call has finished.
   * Throws KAFKA_STORAGE_ERROR if the disk fails.
   */
  async removeDue(nowMs: number): Promise<void> {
    const due = [...this.#waiting].filter(removal => removal.dueMs <= nowMs)
    if (due.length === 0 || this.#host.failure !== null) return
    for (const removal of due) this.#waiting.delete(removal)
    if (this.#next !== null) {
      for (const removal of due) this.#next.due.push(removal)
      return this.#next.removed
    }
    const start = (): Promise<void> => {
      this.#next = null
      return this.#removeAll(due, nowMs)
    }
    const removed = this.#running?.then(start) ?? start()
    if (this.#running !== null) this.#next = { due, removed }
    const running = removed.catch(() => {})
    this.#running = running
    try {
      await removed
    } finally {
      if (this.#running === running) this.#running = null
    }
  }

  async #removeAll(due: readonly Removal[], nowMs: number): Promise<void> {
    const files = due.filter(({ isFolder }) => !isFolder).values()
    const removeFiles = async (): Promise<void> => {
      for (const file of files) await this.#remove(file, nowMs)
    }
    const isQueuedBacklog = due.length >= BACKLOG_MIN && this.#host.io.mode !== 'inline'
    const length = isQueuedBacklog ? Math.min(due.length, BEGUN_MAX) : REMOVALS_MAX
    await Promise.all(Array.from({ length }, removeFiles))
    // Remove folders last, because they may contain some of the files.
    for (const removal of due) if (removal.isFolder) await this.#remove(removal, nowMs)
  }

  async #remove(removal: Removal, nowMs: number): Promise<void> {
    const host = this.#host
    if (host.failure !== null || this.#at(removal.path) !== removal) return
    this.#unindex(removal)
    removal.onGone?.()
    const { path, isFolder, appendedBytes, retries } = removal
    try {
      await (isFolder ? host.disk.removeDirectoryAsync(path) : host.disk.removeAsync(path))
      host.bytesRemoved += appendedBytes
    } catch (error) {
      // The directory was closed meanwhile. The next start removes what is left.
      if (hasCode(error, 'EBADF')) return
      if (!isRemovalRefused(error)) throw host.fail('removing deleted files', error)
      if (retries === 0) this.onRefused?.(path, error as Error)
      const dueMs = nowMs + Math.min(RETRY_MS_MIN * 2 ** retries, RETRY_MS_MAX)
      if (this.#at(path) === undefined) this.#add({ ...removal, dueMs, onGone: undefined, retries: retries + 1 })
    }
  }
}
