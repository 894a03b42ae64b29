/** The single owner of each partition in a consumer group. Members are known by their index. */
import { inBatches, type Work } from './assignor.js'
import type { TargetDrafts } from './drafts.js'
import { type SubscribedTopic, subscribes } from './subscriptions.js'

export const NO_OWNER = -1

export interface OwnedTopic extends SubscribedTopic {
  readonly owners: Int32Array
}

export interface Ownership {
  readonly drafts: TargetDrafts
  /** The subscribed topics, by topic id. */
  readonly topics: ReadonlyMap<string, OwnedTopic>
  /** The number of partitions of each member. */
  readonly loads: Int32Array
}

/**
 * Computes which partitions each member keeps from its previous target. A member loses the topics that it does not
 * subscribe to. It also loses partitions that do not exist or already have an owner: a group that migrated from the
 * classic protocol has targets that a client computed, and those may be invalid.
 */
export function* keepEarlierOwners(drafts: TargetDrafts, subscribed: Iterable<SubscribedTopic>): Work<Ownership> {
  const topics = new Map<string, OwnedTopic>()
  for (const { name, id, hash, partitionCount, subscribers } of subscribed) {
    const owners = new Int32Array(partitionCount).fill(NO_OWNER)
    topics.set(id, { name, id, hash, partitionCount, subscribers, owners })
    yield 2
  }

  const ownership = { drafts, topics, loads: new Int32Array(drafts.members.length) }
  yield* inBatches(drafts.members, (_, member) => keepPartitions(ownership, member) / 4)
  return ownership
}

/** Returns the number of topics and partitions that it has looked at. */
function keepPartitions({ drafts, topics, loads }: Ownership, member: number): number {
  const subscriber = drafts.members[member]!
  let steps = 1
  for (const [id, partitions] of subscriber.assignment) {
    steps += 1 + partitions.size
    const topic = topics.get(id)
    if (topic === undefined || (topic.subscribers.length < loads.length && !subscribes(subscriber, topic.name))) {
      drafts.removeTopic(member, id)
      continue
    }
    for (const partition of partitions) {
      if (topic.owners[partition] === NO_OWNER) {
        topic.owners[partition] = member
        loads[member]!++
      } else {
        drafts.remove(member, id, partition)
      }
    }
  }
  return steps
}

export function unownedOf({ owners }: OwnedTopic): number[] {
  const partitions: number[] = []
  for (let partition = 0; partition < owners.length; partition++) {
    if (owners[partition] === NO_OWNER) partitions.push(partition)
  }
  return partitions
}
