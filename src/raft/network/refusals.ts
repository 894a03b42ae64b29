import type { VoterSet } from '../../metadata/voters.js'
import type { InboundCall } from '../machine/raft-calls.js'

/** Tracks which nodes refuse connections and so count as down. A request from a node marks it as up again. */
export class Refusals {
  readonly #nodes = new Set<number>()

  /** Records the result of a call. Bootstrap servers have negative ids and are ignored. */
  called(nodeId: number, isRefused: boolean): void {
    if (isRefused && nodeId >= 0) this.#nodes.add(nodeId)
    else this.#nodes.delete(nodeId)
  }

  /** Marks a request's sender as up. EndQuorumEpoch is ignored, because its sender may be shutting down. */
  heard(call: InboundCall): void {
    if (call.api === 'fetch' || call.api === 'fetchSnapshot') this.#nodes.delete(call.replica.id)
    else if (call.api === 'vote') this.#nodes.delete(call.candidate.id)
    else if (call.api === 'beginQuorumEpoch') this.#nodes.delete(call.leaderId)
  }

  /** Whether so many voters are down that the others can neither commit records nor elect a leader. */
  isMajorityGone(voters: VoterSet): boolean {
    const gone = voters.filter(({ key }) => this.#nodes.has(key.id)).length
    return gone > 0 && voters.length - gone <= voters.length / 2
  }
}
