import { type Certificate, EXTENSION, entriesOf, extensionOf, isSelfIssued } from './certificate.js'
import { childOf, childrenOf, integerOf, oidOf, TAG } from './der.js'

const ANY_POLICY = '2.5.29.32.0'

/**
 * Checks the certificate policies of a path (RFC 5280, section 6.1). Java makes this check, but Node.js does not.
 * `path` runs from just below the trusted certificate to the peer's certificate.
 *
 * We require no particular policy, so the set `expected` can replace the RFC's policy tree. The three counters are the
 * RFC's explicit_policy, policy_mapping and inhibit_anyPolicy.
 */
export function satisfiesPolicies(path: readonly Certificate[]): boolean {
  let expected = new Set([ANY_POLICY])
  let [withoutPolicy, withMappings, withAnyPolicy] = [Infinity, Infinity, Infinity]
  for (const certificate of path) {
    const isLast = certificate === path.at(-1)
    const counts = isLast || !isSelfIssued(certificate)
    const entries = entriesOf(certificate, EXTENSION.policies).map(childrenOf)
    const listed = entries.map(([id]) => oidOf(id))
    const common = listed.filter(oid => oid !== ANY_POLICY && (expected.has(oid) || expected.has(ANY_POLICY)))
    if (listed.includes(ANY_POLICY) && (withAnyPolicy > 0 || !counts)) common.push(...expected)
    // Like Java, refuse a critical policy that has a qualifier such as a user notice, because we cannot act on it.
    const isCritical = certificate.extensions.get(EXTENSION.policies)?.isCritical === true
    if (isCritical && expected.size > 0 && entries.some(entry => entry.length > 1)) return false
    const mappings = isLast ? [] : entriesOf(certificate, EXTENSION.policyMappings).flatMap(childrenOf)
    if (mappings.some(id => oidOf(id) === ANY_POLICY)) return false
    expected = isLast ? new Set(common) : mapped(new Set(common), certificate, withMappings > 0)
    const step = counts ? 1 : 0
    // Java ignores inhibitAnyPolicy unless it is marked as critical.
    const inhibits = certificate.extensions.get(EXTENSION.inhibitAnyPolicy)?.isCritical === true
    const inhibit = inhibits ? extensionOf(certificate, EXTENSION.inhibitAnyPolicy) : null
    withoutPolicy = Math.min(withoutPolicy - step, constraintOf(certificate, 0))
    withMappings = Math.min(withMappings - step, constraintOf(certificate, 1))
    withAnyPolicy = Math.min(withAnyPolicy - step, inhibit === null ? Infinity : integerOf(inhibit))
  }
  return withoutPolicy > 0 || expected.size > 0
}

/** Applies the certificate's policy mappings. If mapping is not allowed, the mapped policies are dropped. */
function mapped(policies: ReadonlySet<string>, certificate: Certificate, isAllowed: boolean): Set<string> {
  const result = new Set(policies)
  const pairs = entriesOf(certificate, EXTENSION.policyMappings).map(pair => ({
    from: oidOf(childOf(pair, 0)),
    to: oidOf(childOf(pair, 1)),
  }))
  for (const { from } of pairs) result.delete(from)
  for (const { from, to } of pairs) if (isAllowed && policies.has(from)) result.add(to)
  return result
}

/** Reads a policy constraint. `field` is 0 for requireExplicitPolicy, and 1 for inhibitPolicyMapping. */
function constraintOf(certificate: Certificate, field: number): number {
  const found = entriesOf(certificate, EXTENSION.policyConstraints).find(({ tag }) => tag === TAG.implicit + field)
  return found === undefined ? Infinity : integerOf(found, found.tag)
}
