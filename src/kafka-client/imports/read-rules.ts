import { configResource, parseRetentionLimit } from '../admin/configs.js'
import type { Client } from '../client.js'
import { nullIfFailure } from '../failure.js'
import type { TopicRules } from './topic-rules.js'

/** Asks a broker for the rules of a topic. Returns null if it refuses, because writing needs no right to read them. */
export async function readTopicRules(client: Client, topic: string): Promise<TopicRules | null> {
  const entries = await configResource(client, 'topic', topic).read().catch(nullIfFailure)
  if (entries === null) return null
  const values = new Map(entries.map(({ name, value }) => [name, value]))
  const limit = (name: string) => parseRetentionLimit(values.get(name)) ?? Infinity
  const policy = values.get('cleanup.policy') ?? 'delete'
  return {
    cleanupPolicy: { delete: policy.includes('delete'), compact: policy.includes('compact') },
    retentionMs: limit('retention.ms'),
    retentionBytes: limit('retention.bytes'),
    maxMessageBytes: limit('max.message.bytes'),
    segmentBytes: limit('segment.bytes'),
    messageTimestampType: values.get('message.timestamp.type') === 'LogAppendTime' ? 'LogAppendTime' : 'CreateTime',
    messageTimestampBeforeMaxMs: limit('message.timestamp.before.max.ms'),
    messageTimestampAfterMaxMs: limit('message.timestamp.after.max.ms'),
  }
}
