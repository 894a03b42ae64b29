/**
 * Rebalances a classic group once when the topics appear that were missing at its last rebalance.
 *
 * After a restart with empty data, librdkafka still has its topics cached. If it joins before they are created again,
 * it gets no partitions. It then sees no change in the metadata, so it never joins again. Kafka's coordinator takes
 * seconds to load, in which producers usually create the topics. Ottla's is ready at once.
 */
import { readAssignedPartitions } from '../consumer-subscription.js'
import type { GroupTurn } from '../group-turn.js'
import type { ClassicGroup } from './group.js'

/** Call this when a generation begins, before the group's leader reads the metadata for its assignment. */
export function noteMissingTopics({ cluster }: GroupTurn, group: ClassicGroup): void {
  const subscribed = cluster.broker['group.missing.topics.rebalance.enable'] ? [...(group.subscribedTopics ?? [])] : []
  group.missingTopics = subscribed.filter(name => cluster.topics.byName(name) === undefined)
}

/** Once all missing topics of a stable group exist, forgets them, and returns those that no member was assigned. */
export function takeUnassignedTopics({ cluster }: GroupTurn, group: ClassicGroup): readonly string[] {
  const { missingTopics } = group
  if (missingTopics.length === 0 || !group.isIn('Stable')) return []
  if (missingTopics.some(name => cluster.topics.byName(name) === undefined)) return []
  group.missingTopics = []

  // The leader may have seen the topics in time. Kafka Streams even creates some while it computes the assignment.
  const unassigned = new Set(missingTopics)
  for (const { assignment } of group.members.values()) {
    const assigned = readAssignedPartitions(assignment)
    if (assigned === null) return []
    for (const [name, partitions] of assigned) if (partitions.length > 0) unassigned.delete(name)
  }
  return [...unassigned]
}
