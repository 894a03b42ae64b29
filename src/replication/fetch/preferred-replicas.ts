import type { MetadataImage } from '../../metadata/image.js'
import type { Clock } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicationConfig } from '../replication-config.js'

export interface PreferredReplicasParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly config: ReplicationConfig
  readonly image: () => MetadataImage | null
}

/** Chooses the replica that a consumer should read from, by its rack (KIP-392). */
export class PreferredReplicas {
  readonly #parts: PreferredReplicasParts

  constructor(parts: PreferredReplicasParts) {
    this.#parts = parts
  }

  /** Returns the preferred in-sync replica that has `fetchOffset`, or -1 for this leader. */
  of(partition: Partition, fetchOffset: number, rackId: string, listenerName: string): number {
    const { nodeId, clock, config } = this.#parts
    const selector = selectorOf(config.replicaSelectorClass)
    const { leader } = partition
    if (selector === null || leader === null) return -1
    const own: ReplicaChoice = {
      brokerId: nodeId,
      rack: this.#rackOf(nodeId, listenerName),
      logEndOffset: partition.log.logEndOffset,
      sinceCaughtUpMs: 0,
    }
    const candidates = [own]
    for (const [brokerId, state] of leader.followers()) {
      if (!leader.isr.has(brokerId) || state.logEndOffset < fetchOffset || state.logStartOffset > fetchOffset) continue
      if (leader.isDemoted(brokerId)) continue
      candidates.push({
        brokerId,
        rack: this.#rackOf(brokerId, listenerName),
        logEndOffset: state.logEndOffset,
        sinceCaughtUpMs: clock.now() - state.caughtUpAt,
      })
    }
    const chosen = selector(rackId, own, candidates)
    return chosen === null || chosen.brokerId === nodeId ? -1 : chosen.brokerId
  }

  /** The rack of a broker. It is null if the broker has no rack, is unknown or fenced, or lacks the listener. */
  #rackOf(brokerId: number, listenerName: string): string | null {
    const broker = this.#parts.image()?.cluster.broker(brokerId)
    if (broker === undefined || broker.fenced) return null
    return broker.endpoints.some(({ name }) => name === listenerName) ? broker.rack : null
  }
}

/** A replica that a consumer could read from. */
export interface ReplicaChoice {
  readonly brokerId: number
  readonly rack: string | null
  readonly logEndOffset: number
  /** The number of milliseconds since the replica was last caught up. */
  readonly sinceCaughtUpMs: number
}

/** Chooses the replica for a consumer, which can be the leader (KIP-392). Null means no preference. */
export type ReplicaSelector = (
  rackId: string,
  leader: ReplicaChoice,
  candidates: readonly ReplicaChoice[],
) => ReplicaChoice | null

/**
 * Chooses a replica in the consumer's rack. Prefers the leader, then the highest log end offset, then the most recently
 * caught-up replica. Falls back to the leader if the rack has no replica.
 */
export const rackAwareSelector: ReplicaSelector = (rackId, leader, candidates) => {
  if (rackId === '') return leader
  let best: ReplicaChoice | null = null
  for (const candidate of candidates) {
    if (candidate.rack !== rackId) continue
    if (candidate.brokerId === leader.brokerId) return leader
    if (best === null || isBetter(candidate, best)) best = candidate
  }
  return best ?? leader
}

function isBetter(a: ReplicaChoice, b: ReplicaChoice): boolean {
  if (a.logEndOffset !== b.logEndOffset) return a.logEndOffset > b.logEndOffset
  return a.sinceCaughtUpMs < b.sinceCaughtUpMs
}

/** Selectors by the class names that `replica.selector.class` accepts. */
const SELECTORS: ReadonlyMap<string, ReplicaSelector> = new Map<string, ReplicaSelector>([
  ['org.apache.kafka.common.replica.RackAwareReplicaSelector', rackAwareSelector],
  ['org.apache.kafka.common.replica.LeaderSelector', (_rackId, leader) => leader],
])

/** Looks up the selector for `replica.selector.class`. Null means that consumers read only from leaders. */
export function selectorOf(className: string | null): ReplicaSelector | null {
  return className === null ? null : (SELECTORS.get(className) ?? null)
}
