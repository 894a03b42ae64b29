import type { Acl } from '#src/kafka-client/admin/acls.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'

/** Parses words such as 'ALLOW ann READ TOPIC a'. A name that ends with + is a prefix. */
export function aclOf(text: string): Acl {
  const [permission, user, operation, type, name = ''] = text.split(' ') as [never, string, never, never, string?]
  const patternType = name.endsWith('+') ? PatternType.PREFIXED : PatternType.LITERAL
  const resource = { resourceType: AclResourceType[type], patternType, resourceName: name.replace('+', '') }
  const rule = { operation: AclOperation[operation], permissionType: PermissionType[permission] }
  return { ...resource, ...rule, principal: `User:${user}`, host: '*' }
}
