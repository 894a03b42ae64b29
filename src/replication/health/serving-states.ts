import type { Millis } from '../../runtime/ports.js'

/**
 * What the replicas of a log directory should do:
 * - out: leave their ISRs, because the directory cannot serve them;
 * - held: stay away for a while, because the directory may stall again;
 * - in: serve.
 */
export type ServingState = 'out' | 'held' | 'in'

export interface ServingStatesParts<Directory> {
  /** The directories of `log.dirs`. */
  readonly data: readonly Directory[]
  readonly metadata: Directory
  /** Returns the time at which a directory stalled, or Infinity if it is not stalled. */
  readonly stalledAt: (directory: Directory) => Millis
  /** Whether metadata updates are blocked by the metadata disk. Early in a stall, they continue in memory. */
  readonly metadataWaitsForDisk: () => boolean
  /** `broker.session.timeout.ms` */
  readonly sessionTimeoutMs: Millis
}

/** How long a recovered directory waits before it serves again. Another stall within HOLD_RESET_MS doubles this. */
const HOLD_MS_MIN: Millis = 5000
const HOLD_MS_MAX: Millis = 300_000
const HOLD_RESET_MS: Millis = 600_000

interface ReturnDelay {
  ms: Millis
  /** The time at which the directory may serve again; Infinity while the stall lasts. */
  until: Millis
}

/** Decides which log directories of a broker should serve their replicas, based on current and recent stalls. */
export class ServingStates<Directory extends { readonly offline: Error | null }> {
  /** True once a stall has blocked all data directories, or metadata updates, for a whole session timeout. */
  cannotServe = false
  readonly #parts: ServingStatesParts<Directory>
  readonly #holds = new Map<Directory, ReturnDelay>()
  #now: Millis = 0

  constructor(parts: ServingStatesParts<Directory>) {
    this.#parts = parts
  }

  /** Whether a stalled disk keeps this node from applying new metadata. */
  get isMetadataStuck(): boolean {
    return this.#isMetadataStalled && this.#parts.metadataWaitsForDisk()
  }

  get #isMetadataStalled(): boolean {
    return this.#parts.stalledAt(this.#parts.metadata) !== Infinity
  }

  /** Whether the state of a directory may change as time passes, so that `update` must be called again. */
  get isChanging(): boolean {
    return this.#isMetadataStalled || this.#parts.data.some(directory => this.of(directory) !== 'in')
  }

  get isAnyOut(): boolean {
    return this.#parts.data.some(directory => this.of(directory) === 'out')
  }

  of(directory: Directory): ServingState {
    const until = this.#holds.get(directory)?.until ?? -Infinity
    if (until === Infinity) return 'out'
    return this.#now < until ? 'held' : 'in'
  }

  update(now: Millis): void {
    const { data, metadata, stalledAt, sessionTimeoutMs } = this.#parts
    this.#now = now
    const isLong = (directory: Directory): boolean => now - stalledAt(directory) >= sessionTimeoutMs
    const online = data.filter(({ offline }) => offline === null)
    this.cannotServe = (this.isMetadataStuck && isLong(metadata)) || (online.length > 0 && online.every(isLong))
    for (const directory of data) {
      const hold = this.#holds.get(directory)
      const isOut = this.cannotServe || stalledAt(directory) !== Infinity
      if (isOut === (hold?.until === Infinity)) continue
      if (isOut) {
        const isRepeated = hold !== undefined && now - hold.until < HOLD_RESET_MS
        const ms = isRepeated ? Math.min(hold.ms * 2, HOLD_MS_MAX) : HOLD_MS_MIN
        this.#holds.set(directory, { ms, until: Infinity })
      } else hold!.until = now + hold!.ms
    }
  }
}
