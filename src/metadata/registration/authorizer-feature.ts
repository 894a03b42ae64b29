/** A node that would stop at the first ACL says so in its registration, so that the controller refuses that ACL. */

import { ascending, unique } from '../../base/lists.js'
import type { ClusterImage } from '../image.js'
import { flagFeature, hasFeature } from './flag-features.js'

export const NO_AUTHORIZER_FEATURE = flagFeature('ottla.no.authorizer')

/**
 * Lists the running nodes that can neither enforce nor ignore ACLs. A controller's registration outlives its process,
 * so it counts only if that node is among those `connected` to the active controller.
 */
export function findNodesWithoutAuthorizer(
  { brokers, controllers }: ClusterImage,
  connected: readonly number[],
): number[] {
  const serving = [...brokers.values()].filter(({ fenced }) => !fenced)
  // A node may have changed its roles, so the registration of an unfenced broker is the more reliable one.
  const others = connected.filter(id => brokers.get(id)?.fenced !== false)
  const running = [...serving, ...others.flatMap(id => controllers.get(id) ?? brokers.get(id) ?? [])]
  const without = running.filter(node => hasFeature(node, NO_AUTHORIZER_FEATURE))
  return ascending(unique(without.map(({ id }) => id)))
}
