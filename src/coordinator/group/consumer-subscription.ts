import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ProtocolError } from '#protocol/errors.js'
import { readerOf } from '../record-codec.js'

/**
 * Collects the topics from the encoded subscriptions of classic consumers. Every subscription version begins with the
 * topic list, so unknown versions work too. Returns null if a subscription cannot be parsed: some clients declare the
 * protocol type 'consumer' but use their own format.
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
