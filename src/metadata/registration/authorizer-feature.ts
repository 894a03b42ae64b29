/** A broker that would stop at the first ACL says so in its registration, so that the controller refuses that ACL. */
import type { ClusterImage, SupportedFeature } from '../image.js'

export const NO_AUTHORIZER_FEATURE: SupportedFeature = {
  name: 'ottla.no.authorizer',
  minSupportedVersion: 0,
  maxSupportedVersion: 0,
}

/** Lists the running brokers that can neither enforce nor ignore ACLs. */
export function findBrokersWithoutAuthorizer({ brokers }: ClusterImage): number[] {
  return [...brokers.values()]
    .filter(({ fenced, features }) => !fenced && features.some(({ name }) => name === NO_AUTHORIZER_FEATURE.name))
    .map(({ id }) => id)
}
