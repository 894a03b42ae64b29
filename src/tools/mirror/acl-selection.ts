/** Decides which ACLs of the source a mirror copies. */
import type { Acl } from '../../kafka-client/admin/acls.js'
import { mirrorGroupOf, mirrorTopicOf } from '../../kafka-client/admin/mirror-marks.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import {
  AclOperation,
  AclResourceType,
  PatternType,
  PermissionType,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from '../../metadata/acl/acl-codes.js'
import { isSelected, matches, type TopicSelection } from '../transfer/source/selection.js'

const { TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID } = AclResourceType

/**
 * Selects the ACLs that can apply to a selected topic, and the ACLs for groups and transactional ids of the same
 * principals. An ALLOW comes with each DENY that restricts it. ACLs of the cluster are never selected, because
 * they would make the source's operators those of the target.
 */
export function selectAcls(acls: readonly Acl[], selection: TopicSelection): Acl[] {
  const ofTopics = acls.filter(acl => acl.resourceType === TOPIC && appliesToSelection(acl, selection))
  const principals = new Set(ofTopics.map(({ principal }) => principal))
  const takesAll = selection.topics.length + selection.exclude.length === 0 || principals.has(WILDCARD_PRINCIPAL)
  const others = acls
    .filter(({ resourceType }) => resourceType === GROUP || resourceType === TRANSACTIONAL_ID)
    .filter(({ resourceName }) => !resourceName.startsWith(mirrorGroupOf('')))
    .filter(acl => takesAll || acl.principal === WILDCARD_PRINCIPAL || principals.has(acl.principal))
  const selected = new Set([...ofTopics, ...others])
  const chosen = [...selected]
  return acls.filter(acl => selected.has(acl) || (isDeny(acl) && chosen.some(allow => restricts(acl, allow))))
}

function appliesToSelection(acl: Acl, selection: TopicSelection): boolean {
  const name = acl.resourceName
  // These topics are the target's own.
  if (name === SCHEMAS_TOPIC || name.startsWith(mirrorTopicOf(''))) return false
  const prefix = findPrefix(acl)
  if (prefix === null) return isSelected(selection, name)
  if (selection.exclude.some(pattern => pattern.endsWith('*') && matches(pattern, prefix))) return false
  const canMatch = (pattern: string) =>
    pattern.startsWith(prefix) || (pattern.includes('*') && prefix.startsWith(pattern.split('*')[0]!))
  return selection.topics.length === 0 || selection.topics.some(canMatch)
}

/**
 * Finds the ACLs among `wanted` that could take a right from the mirror, unless its user is a super user. The protocol
 * does not tell a client its principal. But the mirror may alter the cluster, so it is one of the principals to which
 * the target's own ACLs allow that. If these have no ACL for topics, or none for groups, the mirror relies on
 * allow.everyone.if.no.acl.found, and then any ACL can lock it out.
 */
export function findLockouts(wanted: readonly Acl[], ofTarget: readonly Acl[]): Acl[] {
  const grants = ofTarget.filter(acl => !isDeny(acl))
  const operators = grants.filter(acl => acl.resourceType === CLUSTER && covers(acl, AclOperation.ALTER))
  const mayBeMirror = (acl: Acl) => operators.some(operator => sharePrincipal(acl, operator))
  return [TOPIC, GROUP].flatMap(type => {
    const hasGrant = grants.some(acl => acl.resourceType === type && mayBeMirror(acl))
    return wanted.filter(acl => acl.resourceType === type && (!hasGrant || (isDeny(acl) && mayBeMirror(acl))))
  })
}

/** Whether `deny` is a DENY that takes away a part of what the ALLOW `allow` grants, for some host. */
export function restricts(deny: Acl, allow: Acl): boolean {
  if (!isDeny(deny) || isDeny(allow) || deny.resourceType !== allow.resourceType) return false
  const isImplied = deny.operation === AclOperation.DESCRIBE || deny.operation === AclOperation.DESCRIBE_CONFIGS
  const shareOperation = isImplied || covers(deny, allow.operation) || covers(allow, deny.operation)
  return (
    shareOperation &&
    sharePrincipal(deny, allow) &&
    (hasName(deny, allow.resourceName) || hasName(allow, deny.resourceName))
  )
}

export function isDeny({ permissionType }: Acl): boolean {
  return permissionType === PermissionType.DENY
}

function covers(acl: Acl, operation: number): boolean {
  return acl.operation === operation || acl.operation === AclOperation.ALL
}

function sharePrincipal({ principal: one }: Acl, { principal: other }: Acl): boolean {
  return one === other || one === WILDCARD_PRINCIPAL || other === WILDCARD_PRINCIPAL
}

function hasName(acl: Acl, name: string): boolean {
  const prefix = findPrefix(acl)
  return prefix === null ? name === acl.resourceName : name.startsWith(prefix)
}

/** The prefix of all names to which the ACL applies, or null if it applies to one name. */
function findPrefix({ patternType, resourceName }: Acl): string | null {
  if (patternType === PatternType.PREFIXED) return resourceName
  return resourceName === WILDCARD ? '' : null
}
