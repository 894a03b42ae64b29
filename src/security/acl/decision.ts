import { AclOperation, PatternType, PermissionType, WILDCARD } from '../../metadata/acl/acl-codes.js'
import type { AclLookup, PatternAcls } from '../../metadata/acl/acl-index.js'
import type { AclEntry } from '../../metadata/image.js'
import { operationBits } from './authorizer.js'

/** The reason for an authorization result: an ACL, or a built-in rule, named as in Kafka's authorizer log. */
export type DecidingRule = AclEntry | 'SuperUser' | 'DefaultAllow' | 'DefaultDeny'

export function isAllowing(rule: DecidingRule): boolean {
  return typeof rule === 'string' ? rule !== 'DefaultDeny' : rule.permissionType === PermissionType.ALLOW
}

/** For each operation, the operations that imply it: allowing READ also allows DESCRIBE. Denials imply nothing. */
const IMPLIED_BY: ReadonlyMap<number, number> = new Map([
  [AclOperation.DESCRIBE, operationBits('READ', 'WRITE', 'DELETE', 'ALTER')],
  [AclOperation.DESCRIBE_CONFIGS, operationBits('ALTER_CONFIGS')],
])

/** Finds the ACL that decides an operation, or null if none matches. A DENY takes precedence over an ALLOW. */
export function decidingAcl(
  patterns: readonly PatternAcls[],
  subjects: readonly string[],
  operation: number,
): AclEntry | null {
  const implying = IMPLIED_BY.get(operation) ?? 0
  let allowing: AclEntry | null = null
  for (const pattern of patterns) {
    for (const subject of subjects) {
      for (const acl of pattern.get(subject) ?? []) {
        const isNamed = acl.operation === operation || acl.operation === AclOperation.ALL
        if (isNamed && !isAllowing(acl)) return acl
        if (isAllowing(acl) && (isNamed || (implying & (2 ** acl.operation)) !== 0)) allowing = acl
      }
    }
  }
  return allowing
}

/** Finds an ACL that allows the operation on at least one resource that no DENY covers. Null if there is none. */
export function usableGrant(
  index: AclLookup,
  subjects: readonly string[],
  operation: number,
  resourceType: number,
): AclEntry | null {
  for (const subject of subjects) {
    for (const named of [operation, AclOperation.ALL]) {
      for (const grant of index.grants(resourceType, named, subject)) {
        if (isAllowing(decidingAcl(coveringPatterns(index, grant), subjects, operation) ?? 'DefaultDeny')) return grant
      }
    }
  }
  return null
}

/** Returns the patterns that cover all of this ACL's resources. For example, prefix 'a' covers prefix 'ab'. */
function coveringPatterns(index: AclLookup, { resourceType, patternType, resourceName }: AclEntry): PatternAcls[] {
  if (patternType === PatternType.PREFIXED) return index.patternsForPrefix(resourceType, resourceName)
  if (resourceName === WILDCARD) return index.patternsForPrefix(resourceType, '')
  return index.patternsFor(resourceType, resourceName)
}
