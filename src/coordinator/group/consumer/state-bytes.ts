/** Estimates of the memory of consumer groups, in bytes. */

import type { AnyPartitions } from '../heartbeats.js'
import type { TopicView } from '../topic-view.js'
import type { ConsumerGroup } from './group.js'
import type { MemberMetadata } from './member.js'

export const GROUP_BYTES = 2600
/** The memory of one partition in one assignment. Each partition is in two: the target and the current one. */
const PARTITION_BYTES = 60
const TOPIC_BYTES = 400

export function namesBytes(names: Iterable<string>): number {
  let bytes = 0
  for (const name of names) bytes += 100 + 2 * name.length
  return bytes
}

export function metadataBytes(memberId: string, metadata: MemberMetadata): number {
  const { instanceId, rackId, clientId, regex, topicNames, classic } = metadata
  let bytes = 1000 + namesBytes([memberId, instanceId ?? '', rackId ?? '', clientId, regex]) + namesBytes(topicNames)
  for (const protocol of classic?.protocols ?? []) bytes += 400 + 2 * protocol.name.length + protocol.metadata.length
  return bytes
}

export function partitionsBytes(topics: AnyPartitions | undefined): number {
  let bytes = 0
  for (const { size } of topics?.values() ?? []) bytes += TOPIC_BYTES + size * PARTITION_BYTES
  return bytes
}

/** Estimates the memory needed to assign the topics in `names` that the group does not subscribe to yet. */
export function newTopicsBytes(group: ConsumerGroup, names: Iterable<string>, topics: TopicView): number {
  let bytes = 0
  for (const name of names) {
    const topic = group.topicCounts.has(name) ? undefined : topics.byName(name)
    if (topic !== undefined) bytes += 2 * (TOPIC_BYTES + topic.partitionCount * PARTITION_BYTES)
  }
  return bytes
}

/** Estimates the memory needed to assign the subscribed partitions that are not in any member's target yet. */
export function unassignedBytes(group: ConsumerGroup, topics: TopicView): number {
  let count = 0
  for (const name of group.topicCounts.keys()) count += topics.byName(name)?.partitionCount ?? 0
  for (const target of group.targets.values()) for (const { size } of target.values()) count -= size
  return 2 * PARTITION_BYTES * count
}
