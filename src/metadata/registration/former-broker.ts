/**
 * A node that goes on as a controller only leaves its broker registration behind, which looks like a broker that is
 * down for a restart. So the controller's registration names the epoch of that broker. If the node becomes a broker
 * again, it gets a new epoch, and counts again whatever its controller registration still says.
 */
import type { BrokerRegistration, ClusterImage, SupportedFeature } from '../image.js'
import { flagFeature, hasFeature } from './flag-features.js'

/** The feature with which a node without the broker role disowns the broker registration of its id. */
export function formerBrokerFeature({ epoch }: BrokerRegistration): SupportedFeature {
  return flagFeature(`ottla.former.broker:${epoch}`)
}

/** Whether a registered broker now runs as a controller only. An unfenced broker counts in any case. */
export function isFormerBroker(cluster: ClusterImage, id: number): boolean {
  const broker = cluster.broker(id)
  return broker?.fenced === true && hasFeature(cluster.controllers.get(id), formerBrokerFeature(broker))
}

/** Counts the registered brokers, also those that are down, but not the former ones. */
export function countBrokers(cluster: ClusterImage): number {
  return [...cluster.brokers.keys()].filter(id => !isFormerBroker(cluster, id)).length
}
