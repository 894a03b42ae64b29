/** The codes of ACLs in requests and records. */

/** In a filter, this code matches every resource type, pattern type, operation or permission type. */
export const ANY = 1
/** In a filter, this pattern type selects all literal, prefixed and wildcard patterns that match the name. */
export const MATCH = 2

export const AclResourceType = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const
export type AclResourceType = keyof typeof AclResourceType

export const PatternType = { LITERAL: 3, PREFIXED: 4 } as const

export const AclOperation = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const
/** An ACL operation that a request may require permission for. */
export type AclOperation = Exclude<keyof typeof AclOperation, 'ALL'>

export const PermissionType = { DENY: 2, ALLOW: 3 } as const

/** The name of the only resource of type CLUSTER. */
export const CLUSTER_NAME = 'kafka-cluster'
/** The wildcard that matches every resource name or every host. */
export const WILDCARD = '*'
/** The wildcard that matches every principal, of any type. */
export const WILDCARD_PRINCIPAL = 'User:*'

/** Looks up a code's name in a table such as `AclOperation`; undefined for an unknown code. */
export function nameOfCode(table: Readonly<Record<string, number>>, code: number): string | undefined {
  return Object.keys(table).find(name => table[name] === code)
}
