/**
 * The hash of the subscribed topics that groups store (KIP-1101). It equals Kafka's, so a group does not rebalance when
 * it moves between Kafka and Ottla. Numbers are hashed little endian, and strings as UTF-16 followed by their length.
 */
import type { GroupTopic } from './topic-view.js'
import { xxh3 } from './xxh3.js'

export function topicHash(topic: GroupTopic, racksOf: (partition: number) => readonly string[]): bigint {
  const racks = Array.from({ length: topic.partitionCount }, (_, partition) => racksOf(partition))
  let size = 25 + 2 * topic.name.length + 4 * racks.length
  for (const rack of racks.flat()) size += 8 + 2 * rack.length
  const bytes = Buffer.alloc(size)
  const writeString = (text: string, at: number) =>
    bytes.writeInt32LE(text.length, at + bytes.write(text, at, 'utf16le'))
  // The first byte is the version of the format, 0.
  Buffer.from(topic.id, 'base64url').swap64().copy(bytes, 1)
  let position = bytes.writeInt32LE(racks.length, writeString(topic.name, 17))
  for (const [partition, names] of racks.entries()) {
    position = bytes.writeInt32LE(partition, position)
    for (const rack of names) position = writeString(rack, bytes.writeInt32LE(rack.length, position))
  }
  return xxh3(bytes)
}

/** Combines the hashes of topics, which are sorted by topic name. */
export function groupHash(topicHashes: readonly bigint[]): bigint {
  if (topicHashes.length === 0) return 0n
  const bytes = Buffer.alloc(8 * topicHashes.length)
  for (const [index, hash] of topicHashes.entries()) bytes.writeBigInt64LE(hash, 8 * index)
  return xxh3(bytes)
}
