import type { inWords } from '../../../../kafka-client/admin/acls.js'

export interface ScramUser {
  readonly user: string
  readonly credentials: readonly { readonly mechanism: string; readonly iterations: number }[]
}

/** An ACL with words instead of numeric codes, as in `ottla acls list`: 'prefixed', 'allow', 'describe-configs'. */
export type AclRow = ReturnType<typeof inWords>[number]

export interface AclListing {
  readonly hasAuthorizer: boolean
  readonly acls: readonly AclRow[]
  /** Those of the ACLs that match nothing, or, unless `isCertain`, only an unusual name. */
  readonly mistakes?: readonly { readonly acl: AclRow; readonly isCertain: boolean; readonly message: string }[]
  /** True if the request names a principal that is known to be a super user. */
  readonly isSuperUser?: boolean
}

export interface QuotaRow {
  /** Maps an entity type ('user', 'client-id' or 'ip') to a name. A null name means the default quota. */
  readonly entity: Readonly<Record<string, string | null>>
  readonly values: Readonly<Record<string, number>>
}
