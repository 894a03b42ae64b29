import { type Hold, nextHoldMs } from '../base/hold.js'
import { LASTING_MS } from '../metadata/demotion.js'
import type { Millis } from '../runtime/ports.js'

/**
 * What the replicas of a log directory should do:
 * - out: leave their ISRs, because the directory cannot serve them;
 * - held: stay away for a while, because the directory has stalled repeatedly;
 * - in: serve.
 */
export type ServingState = 'out' | 'held' | 'in'

export interface ServingStatesParts<Directory> {
  /** The directories of `log.dirs`. */
  readonly data: readonly Directory[]
  readonly metadata: Directory
  /** Returns the time at which a directory stalled, or Infinity if it is not stalled. */
  readonly stalledAt: (directory: Directory) => Millis
  /** How long a stalled directory has had its fault, or 0 if it responds at the moment. */
  readonly stuckMs: (directory: Directory) => Millis
  /** Whether metadata updates are blocked by the metadata disk. Early in a stall, they continue in memory. */
  readonly metadataWaitsForDisk: () => boolean
  /** `broker.session.timeout.ms` */
  readonly sessionTimeoutMs: Millis
}

/** Decides which log directories of a broker should serve their replicas, based on current and recent stalls. */
export class ServingStates<Directory extends { readonly offline: Error | null }> {
  /** True once a stall has blocked all data directories, or metadata updates, for a whole session timeout. */
  cannotServe = false
  readonly #parts: ServingStatesParts<Directory>
  /** A hold ends at Infinity while its stall lasts. */
  readonly #holds = new Map<Directory, Hold>()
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

  /** Whether a directory has been `out` for so long that its leaders should leave too. */
  hasLasted(directory: Directory): boolean {
    return this.of(directory) === 'out' && (this.#parts.stuckMs(directory) >= LASTING_MS || this.cannotServe)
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
      if (isOut) this.#holds.set(directory, { ms: nextHoldMs(hold, now), until: Infinity })
      else hold!.until = now + hold!.ms
    }
  }
}
