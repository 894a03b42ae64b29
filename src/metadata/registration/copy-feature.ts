/** Nodes that know copies say so in their registration, with a supported feature whose only level is 0. */

import type { ClusterImage, SupportedFeature } from '../image.js'
import { flagFeature, hasFeature, type Registered } from './flag-features.js'

export const COPY_FEATURE = flagFeature('ottla.copies')

export function supportsCopies(node: Registered): boolean {
  return hasFeature(node, COPY_FEATURE)
}

/** Lists the registered nodes, running or not, that lack a feature. */
export function nodesWithout({ brokers, controllers }: ClusterImage, feature: SupportedFeature): number[] {
  // Judge a node with both roles as a broker: after an upgrade, it may serve before it registers as a controller.
  const nodes = [...brokers.values(), ...[...controllers.values()].filter(({ id }) => !brokers.has(id))]
  return nodes.filter(node => !hasFeature(node, feature)).map(({ id }) => id)
}

/** Says which nodes do not know copies. Returns null if all do. */
export function copySupportProblem(cluster: ClusterImage): string | null {
  const ids = nodesWithout(cluster, COPY_FEATURE)
  if (ids.length === 0) return null
  return (
    `These nodes run Apache Kafka, which has no restored or mirrored topics: ${ids.join(', ')}. ` +
    'Replace them with Ottla, or unregister those that are gone.'
  )
}
