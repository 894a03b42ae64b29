import { AclResourceType, CLUSTER_NAME } from '../../metadata/acl/acl-codes.js'
import { AclIndex } from '../../metadata/acl/acl-index.js'
import type { AclEntry } from '../../metadata/image.js'
import { decidingAcl, isAllowing } from './decision.js'

export interface Caller {
  readonly principal: string
  readonly address: string
}

export type ClusterJudge = (caller: Caller, operation: number) => boolean

/** Decides about the cluster resource as the authorizer would with these ACLs, for a user who is not a super user. */
export function judgeBy(acls: readonly Omit<AclEntry, 'id'>[], allowsEveryone: boolean): ClusterJudge {
  const index = new AclIndex()
  for (const acl of acls) index.add({ ...acl, id: '' })
  const patterns = index.patternsFor(AclResourceType.CLUSTER, CLUSTER_NAME)
  return ({ principal, address }, operation) => {
    if (patterns.length === 0) return allowsEveryone
    return isAllowing(decidingAcl(patterns, index.subjectsOf(principal, address), operation) ?? 'DefaultDeny')
  }
}
