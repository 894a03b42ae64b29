import { ascending } from '../../base/lists.js'
import { compareSnapshots } from '../../metadata/snapshot-file.js'
import type { Millis } from '../../runtime/ports.js'
import type { EpochEndOffset } from '../machine/log-queries.js'

const PEERS_MAX = 1000
/** A node with another history usually exits at once, so the doctor is told of it for this long. */
const REPORT_MS: Millis = 3_600_000

interface Sighting {
  readonly at: Millis
  readonly isForeign: boolean
  /** The end of what the peer knows to be committed; null if that is nothing, or if it does not tell. */
  readonly committed: EpochEndOffset | null
}

/** What the last message of each peer said about its history. */
export class PeerHistories {
  readonly #sightings = new Map<number, Sighting>()
  /** Older sightings decide nothing, because the peer may have another disk by now. */
  readonly #validMs: Millis

  constructor(validMs: Millis) {
    this.#validMs = validMs
  }

  note(nodeId: number, sighting: Sighting): void {
    this.#sightings.delete(nodeId)
    this.#sightings.set(nodeId, sighting)
    if (this.#sightings.size > PEERS_MAX) this.#sightings.delete(this.#sightings.keys().next().value!)
  }

  recent(nodeId: number, now: Millis): Sighting | null {
    const sighting = this.#sightings.get(nodeId)
    return sighting !== undefined && now - sighting.at < this.#validMs ? sighting : null
  }

  /** Whether the peer has committed records after the end of a log. That log must not win an election. */
  isAhead(nodeId: number, end: EpochEndOffset, now: Millis): boolean {
    const sighting = this.recent(nodeId, now)
    return sighting?.committed != null && !sighting.isForeign && compareSnapshots(sighting.committed, end) > 0
  }

  foreignNodes(now: Millis): number[] {
    const foreign = [...this.#sightings].filter(([, { isForeign, at }]) => isForeign && now - at < REPORT_MS)
    return ascending(foreign.map(([nodeId]) => nodeId))
  }
}
