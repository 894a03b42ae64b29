/**
 * Makes librdkafka forget an earlier topic with the same name.
 *
 * If a topic is created again, as after a restart with empty data, librdkafka still has the old one in its cache. With
 * Kafka it usually recovers, because it first gets UNKNOWN_TOPIC_OR_PARTITION and drops the topic. Ottla creates topics
 * too quickly for that. The error also fails the records that a producer has queued, so it is only the last resort:
 *
 *   versions     what goes wrong                                             what the client gets
 *   from 2.8     it ignores a leader with an epoch below the cached one      the epoch -1, which clears the cached one
 *   2.1 to 2.7   the same, but it takes -1 for outdated, too                 Kafka's error, with several brokers
 *   2.4 to 2.9   a new topic id corrupts its memory, and it may crash later  no id at first, which removes the old one
 *
 * These are confluentinc/librdkafka#4898 and #4970. A client of a single broker needs no error, because its cached
 * leader is still right: see `closeWithoutLeaders`.
 */
import type { MetadataResponse } from '#protocol/messages/metadata.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { ClientConnection, RequestContext } from '../../request/request-context.js'

type Topic = MetadataResponse['topics'][number]

/** The software names of librdkafka and its bindings. */
const NAME = /^confluent-kafka-|rdkafka/
/** Finds librdkafka's version in texts such as `2.8.0` and `1.2.0-librdkafka-2.8.0`. */
const VERSION = /^(?:.*rdkafka-)?v?(\d+)\.(\d+)/

/** The connections that have asked for topics. */
const knownConnections = new WeakSet<ClientConnection>()

/** Returns librdkafka's version as 100 × major + minor. It is 0 for other clients, and if the rule is off. */
function versionOf({ connection }: RequestContext, config: BrokerConfig): number {
  const software = connection?.software
  if (software == null || !NAME.test(software.name) || !config.get('librdkafka.epoch.reset.enable')) return 0
  const [, major = 0, minor = 0] = VERSION.exec(software.version)?.map(Number) ?? []
  return 100 * major + minor
}

/** Whether only UNKNOWN_TOPIC_OR_PARTITION makes this client accept another leader for a topic that it has created. */
export function needsUnknownTopic(context: RequestContext, config: BrokerConfig): boolean {
  const version = versionOf(context, config)
  return version >= 201 && version < 208
}

/**
 * Replaces the leader epoch 0 with -1 (unknown). The cached epoch protects the client from stale metadata. So call this
 * only for a topic that the request has created, or while clients reconnect to a broker that has just joined and is in
 * touch with the controller.
 */
export function clearCachedEpochs(
  topics: readonly { partitions: Topic['partitions'] }[],
  context: RequestContext,
  config: BrokerConfig,
): void {
  if (versionOf(context, config) < 208) return
  for (const topic of topics) {
    topic.partitions = topic.partitions.map(one => (one.leaderEpoch === 0 ? { ...one, leaderEpoch: -1 } : one))
  }
}

/**
 * Removes the topic ids. Producers do not need them, and a consumer asks again if it does. Call this only if the
 * request allows auto-creation: admin clients and default consumers do not, and they fare as with Kafka.
 */
export function clearCachedIds(
  topics: readonly { topicId?: Topic['topicId'] }[],
  context: RequestContext,
  config: BrokerConfig,
): void {
  const version = versionOf(context, config)
  if (version >= 204 && version < 210) for (const topic of topics) topic.topicId = ZERO_UUID
}

/** Returns true for the first call with each connection. A client that reconnects first asks for its cached topics. */
export function takeFirstLookup({ connection }: RequestContext): boolean {
  if (connection === undefined || knownConnections.has(connection)) return false
  knownConnections.add(connection)
  return true
}
