import type { BrokerConfig } from '../../../config/broker-config.js'
import { topicConfigOf } from '../../../config/topic-config.js'
import { describeRetention } from '../../../kafka-client/imports/topic-rules.js'

/** How far to look ahead when warning about expiring records, since nobody may read them immediately. */
const EXPIRY_MARGIN_MS = 3_600_000

export interface ExpiringTopic {
  readonly name: string
  /** The option and its value, for a message. */
  readonly limit: string
}

interface SizedTopic {
  readonly name: string
  readonly options: ReadonlyMap<string, string>
  readonly partitions: readonly { readonly bytes: number }[]
}

/** Lists the restored topics that retention will soon trim, each with the limit that it exceeds. */
export function findExpiringTopics(
  topics: readonly SizedTopic[],
  broker: BrokerConfig,
  findOldestMs: (topic: string) => number | undefined,
  nowMs: number,
): ExpiringTopic[] {
  return topics.flatMap(({ name, options, partitions }) => {
    const { cleanupPolicy, retentionMs, retentionBytes } = topicConfigOf(broker, options)
    const ageMs = nowMs + EXPIRY_MARGIN_MS - (findOldestMs(name) ?? Infinity)
    const isLarge = retentionBytes >= 0 && partitions.some(({ bytes }) => bytes > retentionBytes)
    const isOld = retentionMs >= 0 && ageMs > retentionMs
    if (!cleanupPolicy.delete || !(isOld || isLarge)) return []
    return { name, limit: isOld ? describeRetention(retentionMs) : `retention.bytes=${retentionBytes}` }
  })
}
