/** Nodes that know copies say so in their registration, with a supported feature whose only level is 0. */
import type { ClusterImage, SupportedFeature } from '../image.js'

export const COPY_FEATURE: SupportedFeature = { name: 'ottla.copies', minSupportedVersion: 0, maxSupportedVersion: 0 }

export function supportsCopies({ features }: { readonly features: readonly SupportedFeature[] }): boolean {
  return features.some(({ name }) => name === COPY_FEATURE.name)
}

/** Lists the registered nodes, running or not, that lack a feature. */
export function nodesWithout({ brokers, controllers }: ClusterImage, feature: SupportedFeature): number[] {
  // Judge a node with both roles as a broker: after an upgrade, it may serve before it registers as a controller.
  const nodes = [...brokers.values(), ...[...controllers.values()].filter(({ id }) => !brokers.has(id))]
  return nodes.filter(({ features }) => !features.some(({ name }) => name === feature.name)).map(({ id }) => id)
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
