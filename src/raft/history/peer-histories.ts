import type { EpochEnd } from '#storage/log/log-types.js'
import { ascending } from '../../base/lists.js'
import { compareSnapshots } from '../../metadata/snapshot-file.js'
import type { Millis } from '../../runtime/ports.js'

const PEERS_MAX = 1000
/** How long `ottla doctor` keeps listing a node with a conflicting history. Such a node usually exits at once. */
const REPORT_MS: Millis = 3_600_000

interface PeerComparison {
  readonly at: Millis
  readonly isForeign: boolean
  /** The end of the peer's committed records; null if it has none or sends no history. */
  readonly committed: EpochEnd | null
}

/** Remembers the result of the last history comparison with each peer. */
export class PeerHistories {
  readonly #comparisons = new Map<number, PeerComparison>()
  /** How long a comparison result stays valid. It expires because the peer's disk may be replaced. */
  readonly #validMs: Millis

  constructor(validMs: Millis) {
    this.#validMs = validMs
  }

  note(nodeId: number, comparison: PeerComparison): void {
    this.#comparisons.delete(nodeId)
    this.#comparisons.set(nodeId, comparison)
    if (this.#comparisons.size > PEERS_MAX) this.#comparisons.delete(this.#comparisons.keys().next().value!)
  }

  recent(nodeId: number, now: Millis): PeerComparison | null {
    const comparison = this.#comparisons.get(nodeId)
    return comparison !== undefined && now - comparison.at < this.#validMs ? comparison : null
  }

  /** Whether the peer has committed records beyond `end`. If so, a candidate whose log ends there must not win. */
  isAhead(nodeId: number, end: EpochEnd, now: Millis): boolean {
    const comparison = this.recent(nodeId, now)
    return comparison?.committed != null && !comparison.isForeign && compareSnapshots(comparison.committed, end) > 0
  }

  foreignNodes(now: Millis): number[] {
    const foreign = [...this.#comparisons].filter(([, { isForeign, at }]) => isForeign && now - at < REPORT_MS)
    return ascending(foreign.map(([nodeId]) => nodeId))
  }
}
