/** Finds the subscribers of each topic. Members are identified by their index. */

import { uuidHash } from '../../../base/java-order.js'
import { entryOf } from '../../../base/lists.js'
import type { AssignorGroup, AssignorMember, AssignorTopic, Work } from './assignor.js'
import type { HashedTopic } from './input-order.js'

export interface SubscribedTopic extends AssignorTopic, HashedTopic {
  readonly name: string
  /** The indexes of the subscribing members, in ascending order. */
  readonly subscribers: readonly number[]
}

export function subscribes(member: AssignorMember, name: string): boolean {
  return member.topicNames.has(name) || member.regexTopicNames?.has(name) === true
}

/** Collects the subscribers of each existing topic, by topic name. */
export function* subscribedTopics(
  group: AssignorGroup,
  members: readonly AssignorMember[],
): Work<Map<string, SubscribedTopic>> {
  const subscribersByName = new Map<string, number[]>()
  const add = (name: string, index: number) => entryOf(subscribersByName, name, (): number[] => []).push(index)
  for (const [index, { topicNames, regexTopicNames }] of members.entries()) {
    for (const name of topicNames) add(name, index)
    for (const name of regexTopicNames ?? []) if (!topicNames.has(name)) add(name, index)
    yield (topicNames.size + (regexTopicNames?.size ?? 0)) / 8
    if (group.homogeneous) break
  }
  const all = group.homogeneous ? members.map((_, index) => index) : undefined
  const topics = new Map<string, SubscribedTopic>()
  for (const [name, subscribers] of subscribersByName) {
    const topic = group.topic(name)
    if (topic === undefined) continue
    const { id, partitionCount } = topic
    topics.set(name, { name, id, hash: uuidHash(id), partitionCount, subscribers: all ?? subscribers })
    yield 1
  }
  return topics
}
