import { type Deferred, deferred } from '../control-flow.js'

/**
 * Replaces many syncs of files and folders by a few syncs of their whole file system. Each caller waits for a sync that
 * begins after its call, so a log still syncs its contents, names and epochs in that order. If a shared sync fails, all
 * callers sync their own files instead, which shows whether the error concerns our files or another program's.
 */
export class SharedSync {
  readonly #syncAll: () => Promise<boolean>
  /** The callers of the next sync; null if there are none. */
  #next: Deferred<boolean> | null = null
  #isRunning = false
  #hasFailed = false

  /** `syncAll` resolves with whether it has succeeded, and never rejects. */
  constructor(syncAll: () => Promise<boolean>) {
    this.#syncAll = syncAll
  }

  /** Resolves with true when all earlier writes are durable, or with false if the caller must sync them itself. */
  join(): Promise<boolean> {
    const { promise } = (this.#next ??= deferred<boolean>())
    if (!this.#isRunning) void this.#run()
    return promise
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let callers = this.#next; callers !== null; callers = this.#next) {
      this.#next = null
      // After a failure, never run a shared sync again. The system reports each error only once, so a second sync could
      // succeed although writes were lost.
      this.#hasFailed ||= !(await this.#syncAll())
      callers.resolve(!this.#hasFailed)
    }
    this.#isRunning = false
  }
}
