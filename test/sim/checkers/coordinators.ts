import { partitionOf } from '#src/base/java-order.js'
import type { World } from '../world.js'

const TOPIC = '__consumer_offsets'

/**
 * Whether a node still leads the partition of a group in its own metadata, although the controller has committed
 * another leader. Like Kafka's, such a coordinator answers OffsetFetch from its memory, and no client can tell that the
 * offsets are old. A node that has heard of its successor has no such excuse.
 */
export function isReplacedCoordinator({ truth, nodes }: World, host: string, group: string): boolean {
  const node = nodes.find(({ hostName }) => hostName === host)
  const partitions = truth.image.topics.byName(TOPIC)?.partitions
  if (node === undefined || partitions === undefined) return false
  const index = partitionOf(group, partitions.length)
  const own = node.broker?.parts?.broker?.replicas.topics.byName(TOPIC)?.hosted[index]
  const { leader, leaderEpoch } = partitions[index]!
  return leader !== node.id && own?.isLeader === true && own.leaderEpoch < leaderEpoch
}
