import type { LogDirectory } from '#storage/directory/log-directory.js'
import { pauseUntil } from '../runtime/pause.js'
import type { Clock, Logger, Millis } from '../runtime/ports.js'
import type { DirectoryState } from './directory-health.js'
import { DirectoryWatch } from './directory-watch.js'

export interface DirectoryWatchesParts {
  /** All log directories of the node, including the directory of the metadata log. */
  readonly directories: readonly LogDirectory[]
  readonly clock: Clock
  readonly logger: Logger
  /** How long a directory may make no progress before it counts as stalled (`log.dir.stall.timeout.ms`). */
  readonly stallTimeoutMs: Millis
  /** Whether acknowledgements wait for syncs, unless a topic says otherwise. */
  readonly syncsWrites: () => boolean
  /** Called when a directory stalls, and when the stall ends. */
  readonly onStallChange: () => void
}

/** If `log.dir.stall.timeout.ms` is 0, stalls are still reported, using this timeout. */
const REPORTED_STALL_MS: Millis = 2000
/** During shutdown, the node stops waiting for a directory that has been stalled for this long. */
const STOP_STALL_MS: Millis = 3000
const STOP_CHECK_MS: Millis = 100

/** Watches all log directories of a node. A directory in the inline I/O mode is not watched and counts as healthy. */
export class DirectoryWatches {
  readonly #watches = new Map<LogDirectory, DirectoryWatch>()
  readonly #clock: Clock

  constructor({ directories, stallTimeoutMs, ...parts }: DirectoryWatchesParts) {
    this.#clock = parts.clock
    const limitMs = stallTimeoutMs || REPORTED_STALL_MS
    for (const directory of directories) {
      this.#watches.set(directory, new DirectoryWatch({ ...parts, directory, limitMs }))
    }
  }

  start(): void {
    for (const [{ io }, watch] of this.#watches) if (io.mode !== 'inline') watch.start()
  }

  close(): void {
    for (const watch of this.#watches.values()) watch.close()
  }

  get isAnyStalled(): boolean {
    return [...this.#watches.values()].some(({ state }) => state === 'stalled')
  }

  of(directory: LogDirectory): DirectoryWatch {
    return this.#watches.get(directory)!
  }

  stateOf(directory: LogDirectory): DirectoryState {
    return this.of(directory).state
  }

  /** Returns the time at which the directory stalled, or Infinity if it is not stalled. */
  stalledAt(directory: LogDirectory): Millis {
    return this.of(directory).stalledAt
  }

  /**
   * Waits for a shutdown step that uses `directory`. Resolves with true when the step has finished, or with false if
   * the directory stays stalled. Rejects if the step fails.
   */
  async unlessStalled(directory: LogDirectory, step: Promise<unknown>): Promise<boolean> {
    let hasEnded = directory.io.mode === 'inline'
    const end = (): void => void (hasEnded = true)
    const ended = step.then(end, end)
    while (!hasEnded) {
      const now = this.#clock.now()
      await pauseUntil(this.#clock, now + STOP_CHECK_MS, ended)
      if (!hasEnded && now - this.stalledAt(directory) >= STOP_STALL_MS) return false
    }
    await step
    return true
  }
}
