import { addCount, entryOf } from '../../base/lists.js'
import { canonicalHost } from '../../config/ip-address.js'
import type { AclEntry } from '../image.js'
import { PatternType, PermissionType, WILDCARD, WILDCARD_PRINCIPAL } from './acl-codes.js'
import { addressBits, parseRange, rangeKey } from './acl-hosts.js'

/** The ACLs of one resource pattern by subject. A subject is a principal together with a host. */
export type PatternAcls = ReadonlyMap<string, readonly AclEntry[]>

/** An AclIndex without the methods that change it. */
export type AclLookup = Omit<AclIndex, 'add' | 'remove' | 'clear'>

interface Patterns {
  readonly byName: Map<string, Map<string, AclEntry[]>>
  /** How many ACLs have a resource name of each length. A prefix lookup needs to try only these lengths. */
  readonly lengths: Map<number, number>
}

/**
 * Finds ACLs with hash lookups, so that checks and updates do not slow down as the number of ACLs grows:
 *
 *   resource type, pattern type -> name -> subject -> one ACL per operation and permission type
 *
 * Prefixed patterns and CIDR ranges take one lookup for each distinct prefix length among the ACLs.
 */
export class AclIndex {
  readonly #patterns = new Map<number, Patterns>()
  /** The ALLOW entries, by resource type, operation and subject. */
  readonly #grants = new Map<string, Set<AclEntry>>()
  /** The number of ACLs for each prefix length of an address range. */
  readonly #rangeLengths = new Map<number, number>()
  #changeNumber = 0

  /** A number that increases whenever the ACLs change. Use it as a cache key. */
  get changeNumber(): number {
    return this.#changeNumber
  }

  add(acl: AclEntry): void {
    const subject = subjectOf(acl.principal, acl.host)
    const key = patternsKey(acl.resourceType, acl.patternType)
    const patterns = entryOf(this.#patterns, key, (): Patterns => ({ byName: new Map(), lengths: new Map() }))
    const pattern = entryOf(patterns.byName, acl.resourceName, () => new Map<string, AclEntry[]>())
    pattern.set(subject, (pattern.get(subject) ?? []).concat(acl))
    if (acl.permissionType === PermissionType.ALLOW) {
      entryOf(this.#grants, grantsKey(acl.resourceType, acl.operation, subject), () => new Set<AclEntry>()).add(acl)
    }
    this.#count(acl, patterns, 1)
  }

  /** Removes an ACL. Pass the same object that was given to `add`. */
  remove(acl: AclEntry): void {
    const subject = subjectOf(acl.principal, acl.host)
    const patterns = this.#patterns.get(patternsKey(acl.resourceType, acl.patternType))!
    const pattern = patterns.byName.get(acl.resourceName)!
    const others = pattern.get(subject)!.filter(other => other !== acl)
    if (others.length > 0) pattern.set(subject, others)
    else pattern.delete(subject)
    if (pattern.size === 0) patterns.byName.delete(acl.resourceName)
    const key = grantsKey(acl.resourceType, acl.operation, subject)
    const grants = this.#grants.get(key)
    if (grants?.delete(acl) && grants.size === 0) this.#grants.delete(key)
    this.#count(acl, patterns, -1)
  }

  clear(): void {
    this.#patterns.clear()
    this.#grants.clear()
    this.#rangeLengths.clear()
    this.#changeNumber++
  }

  /** Returns the principal/host keys whose ACLs apply to a client. The result is valid until the ACLs change. */
  subjectsOf(principal: string, address: string): string[] {
    const bits = addressBits(address)
    const hosts = [WILDCARD]
    if (bits !== null) {
      hosts.push(canonicalHost(address))
      for (const length of this.#rangeLengths.keys()) if (length <= bits.length) hosts.push(rangeKey({ bits, length }))
    }
    return hosts.flatMap(host => [subjectKey(principal, host), subjectKey(WILDCARD_PRINCIPAL, host)])
  }

  /** The ACLs of exactly this pattern. */
  pattern(resourceType: number, patternType: number, name: string): PatternAcls | undefined {
    return this.#patterns.get(patternsKey(resourceType, patternType))?.byName.get(name)
  }

  /** The patterns that apply to a resource. */
  patternsFor(resourceType: number, name: string): PatternAcls[] {
    const found = this.patternsForPrefix(resourceType, name)
    const literal = name === WILDCARD ? undefined : this.pattern(resourceType, PatternType.LITERAL, name)
    if (literal !== undefined) found.push(literal)
    return found
  }

  /** The patterns that apply to all resources whose names begin with `prefix`. */
  patternsForPrefix(resourceType: number, prefix: string): PatternAcls[] {
    const wildcard = this.pattern(resourceType, PatternType.LITERAL, WILDCARD)
    const found = wildcard === undefined ? [] : [wildcard]
    const prefixed = this.#patterns.get(patternsKey(resourceType, PatternType.PREFIXED))
    if (prefixed === undefined) return found
    for (const length of prefixed.lengths.keys()) {
      const pattern = length <= prefix.length ? prefixed.byName.get(prefix.slice(0, length)) : undefined
      if (pattern !== undefined) found.push(pattern)
    }
    return found
  }

  /** Returns the ALLOW entries for exactly this operation and subject (principal and host). */
  grants(resourceType: number, operation: number, subject: string): Iterable<AclEntry> {
    return this.#grants.get(grantsKey(resourceType, operation, subject)) ?? []
  }

  #count({ resourceName, host }: AclEntry, { lengths }: Patterns, change: number): void {
    addCount(lengths, resourceName.length, change)
    const range = parseRange(host)
    if (typeof range !== 'string') addCount(this.#rangeLengths, range.length, change)
    this.#changeNumber++
  }
}

/** Builds the lookup key for an ACL's principal and host. An invalid address range gets a key that never matches. */
export function subjectOf(principal: string, host: string): string {
  if (!host.includes('/')) return subjectKey(principal, host)
  const range = parseRange(host)
  return subjectKey(principal, typeof range === 'string' ? '/' : rangeKey(range))
}

/** Joins a principal and a host into a key. It uses a length prefix, as both may contain any separator. */
function subjectKey(principal: string, host: string): string {
  return `${host.length} ${host}${principal}`
}

function patternsKey(resourceType: number, patternType: number): number {
  return resourceType * 256 + patternType
}

function grantsKey(resourceType: number, operation: number, subject: string): string {
  return `${resourceType} ${operation} ${subject}`
}
