/**
 * The `simple` assignor of share groups. If there are more members than partitions, several members share a partition.
 * If all members have the same subscription, all partitions are balanced together; otherwise each topic separately.
 */
import type { AssignorTopic, GroupAssignment, ShareAssignorGroup, Work } from './assignor.js'
import { TargetDrafts } from './drafts.js'
import { existingTopics, orderedMembers, orderedNames, storedTopicIds, TOPICS } from './input-order.js'
import { HashTable } from './java/hash-table.js'
import { type PoolTopic, SharedPool } from './shared-pool.js'
import { type SubscribedTopic, subscribedTopics } from './subscriptions.js'

export function* assignSimple(group: ShareAssignorGroup): Work<GroupAssignment> {
  const members = yield* orderedMembers(group)
  if (members.length === 0) return new Map()
  const drafts = new TargetDrafts(members)
  const topics = yield* subscribedTopics(group, members)
  if (group.homogeneous || topics.size === 0) yield* shareAllTopics(group, drafts, topics)
  else yield* shareEachTopic(group, drafts, topics)
  return yield* drafts.finish()
}

function poolTopic(group: ShareAssignorGroup, { id, partitionCount }: AssignorTopic, baseHash: number): PoolTopic {
  const assignable = group.assignable.get(id)
  const partitions: number[] = []
  for (let partition = 0; partition < partitionCount; partition++) {
    if (assignable?.has(partition)) partitions.push(partition)
  }
  return { id, partitions, baseHash }
}

function* shareAllTopics(
  group: ShareAssignorGroup,
  drafts: TargetDrafts,
  subscribed: ReadonlyMap<string, SubscribedTopic>,
): Work<void> {
  const topics = new Map<string, PoolTopic>()
  for (const topic of existingTopics(subscribed, orderedNames(drafts.members[0]!))) {
    topics.set(topic.id, poolTopic(group, topic, Math.imul(31, topic.hash)))
    yield 1 + topic.partitionCount / 8
  }
  const pool = new SharedPool([...topics.values()], [...drafts.members.keys()], drafts)
  for (const [member, { assignment }] of drafts.members.entries()) {
    for (const id of storedTopicIds(assignment)) {
      const topic = topics.get(id)
      if (topic === undefined) drafts.removeTopic(member, id)
      else yield pool.keep(member, topic)
    }
  }
  yield* pool.balance()
}

/**
 * Balances each topic separately. As in Kafka, a topic that nobody subscribes to any more stays in the target
 * assignments. Members never get that topic, because the heartbeat filters it out.
 */
function* shareEachTopic(
  group: ShareAssignorGroup,
  drafts: TargetDrafts,
  topics: ReadonlyMap<string, SubscribedTopic>,
): Work<void> {
  const holders = new Map<string, number[]>()
  const firstSubscribers = new Set<number>()
  for (const { id, subscribers } of topics.values()) {
    holders.set(id, [])
    firstSubscribers.add(subscribers[0]!)
  }
  const order = new HashTable<SubscribedTopic>(TOPICS)
  for (const [index, member] of drafts.members.entries()) {
    for (const id of member.assignment.keys()) holders.get(id)?.push(index)
    yield member.assignment.size / 4
    if (!firstSubscribers.has(index)) continue
    for (const name of orderedNames(member)) if (topics.has(name)) order.add(topics.get(name)!)
    yield member.topicNames.size
  }
  for (const subscribed of order.keys()) {
    const topic = poolTopic(group, subscribed, 0)
    const pool = new SharedPool([topic], subscribed.subscribers, drafts)
    for (const member of holders.get(topic.id)!) yield pool.keep(member, topic)
    yield* pool.balance()
  }
}
