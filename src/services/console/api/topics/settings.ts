/** Reads the retention settings and the schemas of a topic. */
import { ErrorCode } from '#protocol/errors.js'
import { HttpError } from '../../../../base/http.js'
import { configResource, parseRetentionLimit, topicValues } from '../../../../kafka-client/admin/configs.js'
import { parseTiering } from '../../../../kafka-client/admin/tier-options.js'
import type { Client } from '../../../../kafka-client/client.js'
import { hasCode } from '../../../../kafka-client/failure.js'
import { findTopics } from '../../../../kafka-client/partitions.js'
import { getSchema, type RegistryAccess, segment } from '../../../../serde/registry/registry-calls.js'
import type { RetentionList, TopicRetention, TopicSchema, TopicSchemas } from './types.js'

const RETENTION_CONFIGS = ['cleanup.policy', 'retention.ms', 'retention.bytes']

/** Reads the retention settings. Returns null if the user may not describe the configs of the topic. */
export async function readRetention(client: Client, topic: string): Promise<TopicRetention | null> {
  try {
    const values = new Map((await configResource(client, 'topic', topic).read()).map(one => [one.name, one.value]))
    const tiering = parseTiering(values)
    return { ...parseRetention(values), ...(tiering && { local: tiering.local }) }
  } catch (error) {
    if (hasCode(error, ErrorCode.TOPIC_AUTHORIZATION_FAILED)) return null
    throw error
  }
}

/** Reads the cleanup policy and the retention of all topics, with one request for every 500 topics. */
export async function listRetentions(client: Client): Promise<RetentionList> {
  const configs = await topicValues(client, await findTopics(client, null), RETENTION_CONFIGS)
  const topics = [...configs].map(([name, values]) => ({
    name,
    retention: values.has('cleanup.policy') ? parseRetention(values) : null,
  }))
  return { topics }
}

function parseRetention(values: ReadonlyMap<string, string | null>): TopicRetention {
  const policy = values.get('cleanup.policy') ?? ''
  return {
    isCompacted: policy.includes('compact'),
    isDeleted: policy.includes('delete'),
    ms: parseRetentionLimit(values.get('retention.ms')),
    bytes: parseRetentionLimit(values.get('retention.bytes')),
  }
}

/** The latest versions of the subjects that are named after the topic. */
export async function readTopicSchemas(registry: RegistryAccess | null, topic: string): Promise<TopicSchemas> {
  const latest = async (subject: string): Promise<TopicSchema> => {
    if (registry === null) return 'none'
    try {
      const { schemaType = 'AVRO', version } = await getSchema(
        registry,
        `/subjects/${segment(subject)}/versions/latest`,
      )
      return { subject, version: Number(version), type: String(schemaType) }
    } catch (error) {
      if (!(error instanceof HttpError) || (error.status !== 403 && error.status !== 404)) throw error
      return error.status === 403 ? 'hidden' : 'none'
    }
  }
  const [key, value] = await Promise.all([latest(`${topic}-key`), latest(`${topic}-value`)])
  return { key, value }
}
