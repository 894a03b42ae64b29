/**
 * Replaces many syncs of files and folders with a few syncs of their whole file system. Each caller waits for a sync
 * that begins after its call. This preserves the order of a log's syncs: first its segments, then its folder, then its
 * epoch file. If a shared sync fails, the error may concern another program's files. Each caller then syncs its own
 * files to find out.
 */
export class SharedSync {
  readonly #syncAll: () => Promise<boolean>
  /** The result of the next sync, which has not begun yet; null if nobody waits for one. */
  #next: PromiseWithResolvers<boolean> | null = null
  #isRunning = false
  #hasFailed = false

  /** `syncAll` resolves with whether it has succeeded, and never rejects. */
  constructor(syncAll: () => Promise<boolean>) {
    this.#syncAll = syncAll
  }

  /** Resolves with true when all earlier writes are durable, or with false if the caller must sync them itself. */
  join(): Promise<boolean> {
    const { promise } = (this.#next ??= Promise.withResolvers<boolean>())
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
