import { isPause, type Steps } from '../../base/slices.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { throttledPartitions } from '../../planner/throttles.js'
import { isReassigning } from '../cluster-view.js'
import { partitionKey } from './state.js'

/** A cheap summary of the replicas in the metadata. The balancer uses it to decide whether it needs a plan. */
export interface ReplicaSummary {
  /** The number of replicas on each node. Nodes without replicas are omitted. */
  readonly replicas: ReadonlyMap<number, number>
  /**
   * The nodes that hold a replica. A replica that is being removed, or that the balancer is adding, counts only if it
   * is in sync.
   */
  readonly holders: ReadonlySet<number>
  /** The nodes with a replica that is not in sync. */
  readonly lagging: ReadonlySet<number>
  readonly hasOthersMoves: boolean
  /** The topics on which the balancer has set replication throttles. */
  readonly throttled: readonly string[]
}

/** Summarizes the replicas of all topics, in slices. `own` has the keys of the partitions that the balancer moves. */
export function* summarizeReplicas(image: MetadataImage, own: ReadonlySet<string>): Steps<ReplicaSummary> {
  const replicas = new Map<number, number>()
  const holders = new Set<number>()
  const lagging = new Set<number>()
  const throttled: string[] = []
  let hasOthersMoves = false
  let counted = 0
  for (const { name, partitions } of [...image.topics.all()]) {
    for (let index = 0; index < partitions.length; index++) {
      const partition = partitions[index]!
      const isOwn = isReassigning(partition) && own.has(partitionKey({ topic: name, partition: index }))
      for (const id of partition.replicas) {
        replicas.set(id, (replicas.get(id) ?? 0) + 1)
        if (!partition.isr.includes(id) && !partition.addingReplicas.includes(id)) lagging.add(id)
        const isCopy = partition.removingReplicas.includes(id) || (isOwn && partition.addingReplicas.includes(id))
        if (!isCopy || partition.isr.includes(id)) holders.add(id)
      }
      hasOthersMoves ||= isReassigning(partition) && !isOwn
      if (isPause(++counted)) yield
    }
    const options = image.configs.of(ResourceType.TOPIC, name)
    if (options.size > 0 && throttledPartitions('auto', options).size > 0) throttled.push(name)
  }
  return { replicas, holders, lagging, hasOthersMoves, throttled }
}
