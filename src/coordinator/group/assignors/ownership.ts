/** The single owner of each partition in a consumer group. Members are known by their index. */
import { countSteps, type Work } from './assignor.js'
import type { TargetDraft } from './draft.js'
import { type SubscribedTopic, subscribes } from './subscriptions.js'

export const NO_OWNER = -1

export interface OwnedTopic extends SubscribedTopic {
  readonly owners: Int32Array
}

export interface Ownership {
  readonly drafts: readonly TargetDraft[]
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
export function* keepEarlierOwners(
  drafts: readonly TargetDraft[],
  subscribed: Iterable<SubscribedTopic>,
): Work<Ownership> {
  const topics = new Map<string, OwnedTopic>()
  for (const topic of subscribed) {
    topics.set(topic.id, { ...topic, owners: new Int32Array(topic.partitionCount).fill(NO_OWNER) })
    yield 2
  }

  const loads = new Int32Array(drafts.length)
  for (const [member, draft] of drafts.entries()) {
    for (const [id, partitions] of draft.member.assignment) {
      const topic = topics.get(id)
      if (topic === undefined || (topic.subscribers.length < drafts.length && !subscribes(draft.member, topic.name))) {
        draft.removeTopic(id)
        continue
      }
      for (const partition of partitions) {
        if (topic.owners[partition] === NO_OWNER) {
          topic.owners[partition] = member
          loads[member]!++
        } else {
          draft.remove(id, partition)
        }
      }
    }
    yield countSteps(draft.member.assignment) / 4
  }

  return { drafts, topics, loads }
}
