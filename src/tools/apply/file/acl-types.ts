export type AclOperationName =
  | 'all'
  | 'read'
  | 'write'
  | 'create'
  | 'delete'
  | 'alter'
  | 'describe'
  | 'clusterAction'
  | 'describeConfigs'
  | 'alterConfigs'
  | 'idempotentWrite'

/**
 * Allows or denies operations on each resource that the rule names. A name that ends with `*` is a prefix.
 *
 *     { user: 'alice', allow: ['read', 'write'], topic: 'orders-*', group: 'billing' }
 */
export interface AclRule {
  /** The user's name: `*` for everybody, or `ANONYMOUS` for clients with neither credentials nor a certificate. */
  readonly user: string
  readonly allow?: AclOperationName | readonly AclOperationName[]
  /** The operations to forbid. A denial wins over every rule that allows them. */
  readonly deny?: AclOperationName | readonly AclOperationName[]
  readonly topic?: string
  readonly group?: string
  readonly transactionalId?: string
  /** Applies the rule to the cluster resource, for example for creating any topic or altering broker configs. */
  readonly cluster?: boolean
  /** The client's IP address, or a range such as 127.0.0.0/8. Default: any address. */
  readonly host?: string
  /** Accepts a name that looks like a mistake, such as a group id with a comma. */
  readonly force?: boolean
}
