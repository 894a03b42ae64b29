/**
 * A broker that serves a schema registry includes the registry's topic name in its registration. This lets the active
 * controller protect the topic without running a registry itself. The protection ends when the broker restarts without
 * a registry.
 *
 * The name is encoded as a supported feature whose only level is 0. Apache Kafka logs such a feature as unknown and
 * stores it. Clients never see it.
 */

import type { BrokerConfig } from '../../config/broker-config.js'
import type { ClusterImage, SupportedFeature } from '../image.js'
import { flagFeature } from './flag-features.js'

const PREFIX = 'ottla.registry.topic:'

/** Encodes the broker's schema registry topic as a registration feature. Empty if it runs no registry. */
export function registryFeatures(config: BrokerConfig): SupportedFeature[] {
  if (!config.get('registry.listener')) return []
  return [flagFeature(PREFIX + config.get('registry.topic'))]
}

/** Finds a broker, running or not, whose schema registry uses this topic. Returns its id, or null. */
export function findRegistryBroker(cluster: ClusterImage, topic: string): number | null {
  const wanted = PREFIX + topic
  for (const { id, features } of cluster.brokers.values()) if (features.some(({ name }) => name === wanted)) return id
  return null
}
