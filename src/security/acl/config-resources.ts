import type { AclResourceType } from '../../metadata/acl/acl-codes.js'
import { ResourceType } from '../../metadata/image.js'
import { DENIALS, type Denial, type Permissions } from './authorizer.js'

const NAMED_TYPES: ReadonlyMap<number, AclResourceType> = new Map([
  [ResourceType.TOPIC, 'TOPIC'],
  [ResourceType.GROUP, 'GROUP'],
])

/**
 * Checks whether a client may read or change a resource's options. Returns the error, or null if it may. Topics and
 * groups have their own ACLs; for all other resources, the cluster's ACLs apply.
 */
export function configDenial(
  permissions: Permissions,
  operation: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS',
  { resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string },
): Denial | null {
  const type = NAMED_TYPES.get(resourceType)
  if (type === undefined) return permissions.allows(operation, 'CLUSTER') ? null : DENIALS.CLUSTER
  return permissions.allows(operation, type, resourceName) ? null : DENIALS[type]
}
