/** Nodes that know copies say so in their registration, with a supported feature whose only level is 0. */
import type { ClusterImage, SupportedFeature } from '../image.js'

export const COPY_FEATURE: SupportedFeature = { name: 'ottla.copies', minSupportedVersion: 0, maxSupportedVersion: 0 }

export function supportsCopies({ features }: { readonly features: readonly SupportedFeature[] }): boolean {
  return features.some(({ name }) => name === COPY_FEATURE.name)
}

/** Says which registered nodes, running or not, lack the feature. Returns null if all have it. */
export function copySupportProblem({ brokers, controllers }: ClusterImage): string | null {
  // Judge a node with both roles as a broker: after an upgrade, it may serve before it registers as a controller.
  const nodes = [...brokers.values(), ...[...controllers.values()].filter(({ id }) => !brokers.has(id))]
  const ids = nodes.filter(node => !supportsCopies(node)).map(({ id }) => id)
  if (ids.length === 0) return null
  return (
    `These nodes run Apache Kafka or an Ottla version without restored and mirrored topics: ${ids.join(', ')}. ` +
    'Upgrade them, or unregister those that are gone.'
  )
}
