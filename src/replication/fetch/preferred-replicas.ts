import type { MetadataImage } from '../../metadata/image.js'
import type { Clock } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicationConfig } from '../replication-config.js'
import { type ReplicaChoice, selectorOf } from './replica-selector.js'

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
