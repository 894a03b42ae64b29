import type { MetadataDelta } from '../../metadata/delta.js'
import { isReservedDirectoryId } from '../../metadata/directory-id.js'
import type { PartitionImage } from '../../metadata/image.js'
import { isHeadingFor, type OwnMove, partitionKey, targetOf } from './state.js'

/** A change of a partition's replicas that the balancer did not make. */
export interface OthersMove {
  readonly key: string
  /** The nodes that lose an existing replica by this change. Empty if the change cancels a move. */
  readonly losers: readonly number[]
}

/** Finds the replica moves in a delta that the balancer did not make. `own` has the balancer's running moves. */
export function othersMovesIn({ topics }: MetadataDelta, own: ReadonlyMap<string, OwnMove>): OthersMove[] {
  const found: OthersMove[] = []
  for (const { name, before, after, partitions } of topics.values()) {
    if (before === null || after === null) continue
    for (const partition of partitions) {
      const [old, next] = [before.partitions[partition], after.partitions[partition]!]
      if (old === undefined || !isMoved(old, next)) continue
      const key = partitionKey({ topic: name, partition })
      const move = own.get(key)
      if (move !== undefined && isHeadingFor(next, move.to)) continue
      const holders = targetOf(old).filter(id => !old.addingReplicas.includes(id))
      found.push({ key, losers: holders.filter(id => !targetOf(next).includes(id)) })
    }
  }
  return found
}

function isMoved(old: PartitionImage, next: PartitionImage): boolean {
  const differ = (one: readonly number[], other: readonly number[]) => one !== other && one.join() !== other.join()
  if (differ(old.replicas, next.replicas) || differ(old.removingReplicas, next.removingReplicas)) return true
  if (old.directories === next.directories) return false
  // Ignore changes from or to a reserved directory id. They report a new or failed replica, not a move.
  return old.directories.some((id, at) => {
    const other = next.directories[at] ?? id
    return id !== other && !isReservedDirectoryId(id) && !isReservedDirectoryId(other)
  })
}
