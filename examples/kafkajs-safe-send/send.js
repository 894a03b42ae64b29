import { Partitioners } from 'kafkajs'

/** kafkajs keeps its own metadata this long by default. */
const METADATA_MAX_AGE_MS = 300_000

/**
 * Returns `send(sender, record)`, which replaces `sender.send(record)`. The sender is a producer or a transaction, and
 * `admin` is a connected admin client.
 *
 * When kafkajs retries a send, it skips the brokers that have already responded. If a partition has moved to such a
 * broker, the send resolves without having written that partition's messages. A send to a single partition involves
 * only one broker at a time, so this function makes one send for each partition.
 */
export function createSend(admin, partitioner = Partitioners.DefaultPartitioner()) {
  const cache = new Map()

  async function fetchPartitions(topic) {
    if (cache.get(topic)?.expiresAt > Date.now()) return cache.get(topic).partitions
    const [{ partitions }] = (await admin.fetchTopicMetadata({ topics: [topic] })).topics
    cache.set(topic, { partitions, expiresAt: Date.now() + METADATA_MAX_AGE_MS })
    return partitions
  }

  return async function send(sender, { topic, messages, ...options }) {
    const partitionMetadata = await fetchPartitions(topic)
    const batches = new Map()
    for (const message of messages) {
      const partition = partitioner({ topic, partitionMetadata, message })
      if (!batches.has(partition)) batches.set(partition, [])
      batches.get(partition).push({ ...message, partition })
    }

    // Wait for all sends even if one fails. Otherwise the caller's next send could overtake one that is still retrying.
    const sends = [...batches.values()].map(batch => sender.send({ ...options, topic, messages: batch }))
    await Promise.allSettled(sends)
    return (await Promise.all(sends)).flat()
  }
}
