import { isMissing } from '../disk.js'
import { missingError } from './queue-context.js'

/**
 * The current on-disk name of a file or folder. While a rename is queued, callers already see the new name but the disk
 * still has the old one. Reads bypass the queue, so they use this class to find the file.
 */
export class StoredName {
  /** The name on the disk; null before the file is created and after it is removed. */
  name: string | null
  readonly #parent: StoredName | null
  /** The rename that is running. Until it has ended, the file may have either name. */
  #move: { readonly to: string | null; readonly ended: Promise<unknown> } | null = null
  #moves = 0

  /** The root folder has no parent, and its `name` is its whole path. */
  constructor(parent: StoredName | null, name: string | null) {
    this.#parent = parent
    this.name = name
  }

  /** The current path on the disk. Throws ENOENT if the file or its folder does not exist there. */
  get path(): string {
    if (this.name === null) throw missingError(`a removed file of ${this.#parent?.name}`)
    return this.pathOf(this.name)
  }

  /** Whether the file is absent from the disk: not created yet, or removed (alone or with its folder). */
  get isAbsent(): boolean {
    return this.name === null || this.#parent?.isAbsent === true
  }

  /** Returns the path that a sibling file or folder called `name` would have. */
  pathOf(name: string): string {
    return this.#parent === null ? name : `${this.#parent.path}/${name}`
  }

  /** Calls `run`, which must rename the file to `to`, or remove it if `to` is null. */
  async move(to: string | null, run: () => Promise<void>): Promise<void> {
    const running = run()
    this.#moves++
    const ended = running
      .then(() => {
        this.name = to
      })
      .finally(() => {
        this.#move = null
      })
    this.#move = { to, ended: ended.catch(() => {}) }
    await ended
  }

  /** Marks the file as gone, before it is overwritten or removed. */
  lose(): void {
    this.name = null
    this.#moves++
  }

  /** Calls `use` synchronously with the on-disk path. During a rename, falls back to the new path on ENOENT. */
  useNow<T>(use: (path: string) => T): T {
    try {
      return use(this.path)
    } catch (error) {
      const next = this.#nextPath
      if (!isMissing(error) || next === null || next === this.path) throw error
      return use(next)
    }
  }

  /**
   * Calls `use` with the file's on-disk path. If a rename starts during the call, `use` may have accessed the wrong
   * file. In that case its result is passed to `discard` and the call is retried.
   */
  async use<T>(use: (path: string) => Promise<T>, discard?: (result: T) => void): Promise<T> {
    for (;;) {
      for (let move = this.#runningMove; move !== null; move = this.#runningMove) await move
      const moves = this.#allMoves
      try {
        const result = await use(this.path)
        if (moves === this.#allMoves) return result
        discard?.(result)
      } catch (error) {
        if (moves === this.#allMoves) throw error
      }
    }
  }

  get #nextPath(): string | null {
    const name = this.#move === null ? this.name : this.#move.to
    if (name === null || this.#parent === null) return name
    const folder = this.#parent.#nextPath
    return folder === null ? null : `${folder}/${name}`
  }

  get #runningMove(): Promise<unknown> | null {
    return this.#move?.ended ?? (this.#parent === null ? null : this.#parent.#runningMove)
  }

  get #allMoves(): number {
    return this.#moves + (this.#parent === null ? 0 : this.#parent.#allMoves)
  }
}
