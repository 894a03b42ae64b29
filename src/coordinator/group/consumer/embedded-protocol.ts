/** Reads and writes the subscriptions and assignments inside JoinGroup and SyncGroup. They use topic names, not ids. */
import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment } from '#protocol/consumer-protocol.js'
import { ProtocolError } from '#protocol/errors.js'
import type { DecodedFields, Fields, Message } from '#protocol/schema.js'
import { keptBytes, prefixedBytes, readerOf } from '../../record-codec.js'
import { type AnyPartitions, type PartitionList, withTopicNames } from '../heartbeats.js'
import type { TopicView } from '../topic-view.js'

/** Decodes a subscription or assignment, or returns null if it is malformed. Fields of newer versions are ignored. */
export function readEmbedded<F extends Fields>(message: Message<F>, bytes: Uint8Array): DecodedFields<F> | null {
  try {
    const reader = readerOf(bytes)
    const version = reader.int16()
    return version < 0 ? null : messageCodec(message, Math.min(version, message.versions.to)).read(reader)
  } catch (error) {
    if (error instanceof ProtocolError) return null
    throw error
  }
}

/** Replaces topic names by topic ids, and leaves out topics that do not exist. */
export function withTopicIds(
  named: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
  topics: TopicView,
): PartitionList {
  return named.flatMap(({ topic, partitions }) => {
    const topicId = topics.byName(topic)?.id
    return topicId === undefined ? [] : { topicId, partitions }
  })
}

/** Encodes an assignment for a classic member, using the same protocol version as the member's subscription. */
export function assignmentBytes(assignment: AnyPartitions, subscription: Uint8Array, topics: TopicView): Uint8Array {
  const wanted = subscription.length < 2 ? 0 : readerOf(subscription).int16()
  const version = Math.max(0, Math.min(wanted, ConsumerProtocolAssignment.versions.to))
  const assignedPartitions = withTopicNames(assignment, topics).map(({ topicName, partitions }) => ({
    topic: topicName,
    partitions,
  }))
  return keptBytes(prefixedBytes(ConsumerProtocolAssignment, version, version, { assignedPartitions }))
}
