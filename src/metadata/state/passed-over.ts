import type { PartitionImage } from '../image.js'
import { LeaderRecovery } from './partition-state.js'

/**
 * Tracks the replicas that lost an unclean election and have not rejoined the ISR since. They may have committed
 * records that the leader lacks. The metadata shows such an election only until the leader has recovered, so this class
 * remembers it. Elections before the last loaded snapshot are unknown.
 */
export class PassedOverReplicas {
  /** The node ids of the replicas, by topic id and partition. */
  #topics = new Map<string, Map<number, readonly number[]>>()

  has(topicId: string, partition: number, nodeId: number): boolean {
    return this.#topics.get(topicId)?.get(partition)?.includes(nodeId) === true
  }

  noteChange(topicId: string, partition: number, before: PartitionImage, after: PartitionImage): void {
    const known = this.#topics.get(topicId)?.get(partition)
    const isUnclean = after.leaderRecoveryState === LeaderRecovery.RECOVERING
    if (known === undefined && !isUnclean) return
    const all = new Set([...(known ?? []), ...(isUnclean ? before.replicas : [])])
    const left = [...all].filter(id => !after.isr.includes(id))
    const partitions = this.#topics.get(topicId) ?? new Map<number, readonly number[]>()
    if (left.length > 0) this.#topics.set(topicId, partitions.set(partition, left))
    else partitions.delete(partition)
  }

  removeTopic(topicId: string): void {
    this.#topics.delete(topicId)
  }

  copyFrom(other: PassedOverReplicas): void {
    this.#topics = new Map([...other.#topics].map(([topicId, partitions]) => [topicId, new Map(partitions)]))
  }
}
