import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ProtocolError } from '#protocol/errors.js'
import { readerOf } from '../record-codec.js'

/**
 * The topics that members with protocol type 'consumer' subscribe to. Every version of the subscription begins with the
 * topics, so later versions can be read too. Returns null if a subscription cannot be read: some clients use this
 * protocol type with a format of their own.
 */
export function readSubscribedTopics(subscriptions: readonly Uint8Array[]): ReadonlySet<string> | null {
  const topics = new Set<string>()
  try {
    for (const bytes of subscriptions) {
      const reader = readerOf(bytes)
      reader.int16()
      for (const topic of messageCodec(ConsumerProtocolSubscription, 0).read(reader).topics) topics.add(topic)
    }
  } catch (error) {
    if (error instanceof ProtocolError) return null
    throw error
  }
  return topics
}

/** Decodes the assignment of a classic consumer into partitions by topic. Returns null if it is malformed. */
export function readAssignedPartitions(assignment: Uint8Array): ReadonlyMap<string, readonly number[]> | null {
  if (assignment.length === 0) return new Map()
  try {
    const reader = readerOf(assignment)
    reader.int16()
    const { assignedPartitions } = messageCodec(ConsumerProtocolAssignment, 0).read(reader)
    return new Map(assignedPartitions.map(({ topic, partitions }) => [topic, partitions]))
  } catch (error) {
    if (error instanceof ProtocolError) return null
    throw error
  }
}
