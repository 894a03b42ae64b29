/**
 * Predicts whether a change of ACLs locks out the user who makes it, or Kafka's nodes. Only the ACLs of the
 * cluster resource can do that, so the authorizer's own decision is run on them before and after the change.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import { CALLER_TAG } from '#protocol/ottla/caller-tag.js'
import { unique } from '../../../base/lists.js'
import { AclOperation, AclResourceType, WILDCARD_PRINCIPAL } from '../../../metadata/acl/acl-codes.js'
import { abridged } from '../../../runtime/text.js'
import { type Caller, type ClusterJudge, judgeBy } from '../../../security/acl/cluster-judge.js'
import type { Client } from '../../client.js'
import { type Acl, aclKey, aclsOf, toAclFilter } from '../acls.js'
import { readAuthorizerSettings } from './authorizer-settings.js'

export interface LockOut {
  /** Says who loses what, and how to avoid it. It has no final period. */
  readonly message: string
  /** False if those who lose a permission may not need it, or may be super users. */
  readonly isCertain: boolean
}

const { CLUSTER } = AclResourceType
const { ALTER, DESCRIBE, CLUSTER_ACTION } = AclOperation
/** Stands for all clients that no ACL names. */
const ANYBODY: Caller = { principal: WILDCARD_PRINCIPAL, address: '' }

/** Returns null if the change is harmless, or if the user may not read the ACLs. */
export async function findLockOut(
  client: Client,
  created: readonly Acl[],
  deleted: readonly Acl[],
): Promise<LockOut | null> {
  const isOfCluster = ({ resourceType }: Acl) => resourceType === CLUSTER
  if (![...created, ...deleted].some(isOfCluster)) return null
  const response = await client.toAny(DescribeAcls, {
    ...toAclFilter({ resourceType: CLUSTER }),
    ...CALLER_TAG.request,
  })
  if (response.errorCode !== ErrorCode.NONE) return null
  // Apache Kafka does not say who is calling.
  const caller = CALLER_TAG.read(response)
  const { superUsers, mayAllowEveryone, isDenied } = await readAuthorizerSettings(client)

  const before = aclsOf(response)
  const gone = new Set(deleted.map(aclKey))
  const after = [...before.filter(acl => !gone.has(aclKey(acl))), ...created.filter(isOfCluster)]
  const [allowedBefore, allowedAfter] = [before, after].map(acls => judgeBy(acls, mayAllowEveryone && !isDenied))
  const named = [...before, ...after].map(({ principal, host }) => ({ principal, address: host.split('/')[0]! }))
  const ordinary = (callers: readonly Caller[]) => callers.filter(({ principal }) => !superUsers?.includes(principal))
  const everybody = ordinary([...named, ANYBODY])
  const losing = (callers: readonly Caller[], ...operations: readonly number[]) => {
    const has = (allows: ClusterJudge, one: Caller) => operations.every(operation => allows(one, operation))
    return callers.filter(one => has(allowedBefore!, one) && !has(allowedAfter!, one))
  }
  const cause =
    before.length === 0 ? 'the first ACL of the cluster resource ends its allow.everyone.if.no.acl.found, so ' : ''

  const found: LockOut[] = []
  const administrators = losing(caller === null ? everybody : ordinary([caller]), ALTER, DESCRIBE)
  if (administrators.length > 0) {
    const isCertain = caller !== null && (superUsers !== null || isDenied)
    const who = isCertain ? `you (${caller.principal})` : namesOf(administrators)
    const rescue = superUsers?.length === 0 ? 'A restart with super.users' : 'Another administrator or a super user'
    const effect = isCertain
      ? `${rescue} would have to undo that`
      : 'That locks you out if it includes you, unless you are a super user'
    const advice = 'To manage ACLs, a user needs alter and describe on the cluster'
    found.push({ isCertain, message: `${who} could no longer manage ACLs. ${effect}. ${advice}` })
  }

  // Ottla's nodes refuse such a change themselves, because they know as which principals they connect.
  const nodes = caller === null ? losing(everybody, CLUSTER_ACTION) : []
  if (nodes.length > 0) {
    const effect = 'Nodes that are not super users need it, or they drop out of the cluster'
    found.push({ isCertain: false, message: `${namesOf(nodes)} would lose cluster-action on the cluster. ${effect}` })
  }
  if (found.length === 0) return null
  return {
    message: cause + found.map(({ message }) => message).join('. Besides, '),
    isCertain: found.some(({ isCertain }) => isCertain),
  }
}

function namesOf(callers: readonly Caller[]): string {
  const names = unique(callers.map(({ principal }) => principal))
  return names.includes(WILDCARD_PRINCIPAL) ? 'all users without an ACL of their own' : abridged(names)
}
