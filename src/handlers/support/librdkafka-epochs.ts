/**
 * Makes librdkafka forget the leader epochs of an earlier topic with the same name.
 *
 * librdkafka ignores a leader whose epoch is below the cached one, even if the topic id has changed
 * (confluentinc/librdkafka#4898). If a topic is created again, as after a restart with empty data, the client can be
 * left without a leader for good. With Kafka it usually recovers, because it first gets UNKNOWN_TOPIC_OR_PARTITION and
 * drops its cache. Ottla creates topics too quickly for that.
 */
import type { MetadataResponse } from '#protocol/messages/metadata.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { RequestContext } from '../../request/request-context.js'

/** The software names of librdkafka and its bindings. */
const NAME = /^confluent-kafka-|rdkafka/
/** Finds librdkafka's version in texts such as `2.8.0` and `1.2.0-librdkafka-2.8.0`. */
const VERSION = /^(?:.*rdkafka-)?v?(\d+)\.(\d+)/

/**
 * Replaces the leader epoch 0 with -1 (unknown), which clears the client's cached epoch. That cache protects the client
 * from stale metadata. So call this only for a topic that the request has created, or while clients reconnect to a
 * broker that has just joined and is in touch with the controller.
 */
export function clearCachedEpochs(
  topics: readonly { partitions: MetadataResponse['topics'][number]['partitions'] }[],
  { connection }: RequestContext,
  config: BrokerConfig,
): void {
  const software = connection?.software
  if (software == null || !NAME.test(software.name) || !config.get('librdkafka.epoch.reset.enable')) return
  // Versions before 2.8 never lower an epoch. They would take -1 for outdated, and ignore the leader.
  const [, major = 0, minor = 0] = VERSION.exec(software.version)?.map(Number) ?? []
  if (major < 2 || (major === 2 && minor < 8)) return

  for (const topic of topics) {
    topic.partitions = topic.partitions.map(one => (one.leaderEpoch === 0 ? { ...one, leaderEpoch: -1 } : one))
  }
}
