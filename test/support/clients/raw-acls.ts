import { type Acl, createAcls } from '#src/kafka-client/admin/acls.js'
import type { Client } from '#src/kafka-client/client.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'

const DENIAL: Acl = {
  principal: 'User:bob',
  host: '*',
  resourceType: AclResourceType.TOPIC,
  resourceName: 'orders',
  patternType: PatternType.LITERAL,
  operation: AclOperation.READ,
  permissionType: PermissionType.DENY,
}

/** Stores ACLs unchecked, as Kafka's admin clients do. Each is a variation of "bob may not read the topic orders". */
export function storeRawAcls(client: Client, ...variations: readonly Partial<Acl>[]): Promise<void> {
  return createAcls(
    client,
    variations.map(variation => ({ ...DENIAL, ...variation })),
  )
}
