/*
 * A broker that serves a schema registry names the registry's topic in its registration. So the active controller can
 * protect the topic, even if it has no registry itself, and the protection ends when the broker starts without one.
 *
 * The name travels as a supported feature with only the level 0. Apache Kafka logs such a feature as unknown and stores
 * it. Clients never see it.
 */
import type { BrokerConfig } from '../../config/broker-config.js'
import type { ClusterImage, SupportedFeature } from '../image.js'

const PREFIX = 'ottla.registry.topic:'

/** Returns the feature with which a broker registers the topic of its schema registry, if it has one. */
export function registryFeatures(config: BrokerConfig): SupportedFeature[] {
  if (!config.get('registry.listener')) return []
  return [{ name: PREFIX + config.get('registry.topic'), minSupportedVersion: 0, maxSupportedVersion: 0 }]
}

/** The id of a broker whose registry stores its schemas in this topic. Brokers that are down count, too. */
export function findRegistryBroker(cluster: ClusterImage, topic: string): number | null {
  const wanted = PREFIX + topic
  for (const { id, features } of cluster.brokers.values()) if (features.some(({ name }) => name === wanted)) return id
  return null
}
