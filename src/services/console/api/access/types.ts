export interface ScramUser {
  readonly user: string
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[]
}

/** Codes are words, as in `ottla acls list`: 'transactional-id', 'prefixed', 'allow', 'describe-configs'. */
export interface AclRow {
  readonly principal: string
  readonly resourceType: string
  readonly name: string
  readonly pattern: string
  readonly permission: string
  readonly operation: string
  readonly host: string
}

export interface AclListing {
  readonly hasAuthorizer: boolean
  readonly acls: readonly AclRow[]
}

export interface Quota {
  /** The names by entity type: 'user', 'client-id' or 'ip'. Null stands for every entity without a quota of its own. */
  readonly entity: Readonly<Record<string, string | null>>
  readonly values: Readonly<Record<string, number>>
}
