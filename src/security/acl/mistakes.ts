/**
 * Finds ACLs that do not match what their author meant. Kafka stores them without complaint, and a DENY of this kind
 * protects nothing. The tools that create ACLs refuse them. CreateAcls does not, because copies must be exact.
 */

import { canonicalHost } from '../../config/ip-address.js'
import {
  AclOperation,
  AclResourceType,
  CLUSTER_NAME,
  nameOfCode,
  PatternType,
  WILDCARD,
  WILDCARD_PRINCIPAL,
} from '../../metadata/acl/acl-codes.js'
import { addressBits, parseRange } from '../../metadata/acl/acl-hosts.js'
import type { AclEntry } from '../../metadata/image.js'
import { abridged } from '../../runtime/text.js'
import { operationBits, SUPPORTED_OPERATIONS } from './authorizer.js'

type Acl = Omit<AclEntry, 'id'>

export interface AclMistake {
  readonly kind: 'principal-type' | 'principal' | 'name' | 'operation' | 'host'
  /** False if the ACL could match an unusual name, such as a group whose id contains a comma. */
  readonly isCertain: boolean
  /** Says what is wrong, and then what to write instead. It has no final period. */
  readonly message: string
}

export interface MistakeOptions {
  /** Tells the user how to write a prefix in their tool. */
  readonly prefixAdvice?: (prefix: string) => string
  /** False if the cluster compares a host such as 10.0.0.0/8 as text, as Kafka does before version 4.4. */
  readonly hasRanges?: boolean
}

const USER = 'User:'
const TOPIC_LENGTH_MAX = 249
const SHOWN_LENGTH_MAX = 100
/** Spaces and invisible characters, which get into a name when it is pasted. */
const BLANK = /[\s\p{Cc}\p{Cf}]/u

/** Returns the first reason why an ACL matches nothing, or null if it is sound. */
export function findAclMistake(acl: Acl, options: MistakeOptions = {}): AclMistake | null {
  return (
    findInPrincipal(acl.principal) ??
    findInName(acl, options) ??
    findInOperation(acl) ??
    findInHost(acl.host, options.hasRanges ?? true)
  )
}

/** Whether any request needs this operation on this type of resource. */
export function hasOperation({ resourceType, operation }: Pick<Acl, 'resourceType' | 'operation'>): boolean {
  const type = nameOfCode(AclResourceType, resourceType) as AclResourceType | undefined
  // A newer Kafka may have types and operations that we do not know.
  if (type === undefined || nameOfCode(AclOperation, operation) === undefined) return true
  // DELETE on the cluster allows deleting any topic, although Kafka omits it from the authorized operations.
  const bits = SUPPORTED_OPERATIONS[type] | (type === 'CLUSTER' ? operationBits('DELETE') : 0)
  return operation === AclOperation.ALL || (bits & (1 << operation)) !== 0
}

/**
 * Takes the ACLs of a rule that names several operations and resources, and drops the pairs that do not exist, such as
 * WRITE on the group in "read and write this topic and this group". An operation or a resource that has no sound pair
 * keeps its pairs, so that `findAclMistake` reports it.
 */
export function withoutIdlePairs<T extends Pick<Acl, 'resourceType' | 'operation' | 'permissionType'>>(
  acls: readonly T[],
): T[] {
  const sound = acls.filter(hasOperation)
  return acls.filter(acl => {
    const alike = sound.filter(({ permissionType }) => permissionType === acl.permissionType)
    const isUsed = (field: 'resourceType' | 'operation') => alike.some(other => other[field] === acl[field])
    return hasOperation(acl) || !isUsed('resourceType') || !isUsed('operation')
  })
}

function findInPrincipal(principal: string): AclMistake | null {
  const mistake = (isCertain: boolean, text: string, kind: AclMistake['kind'] = 'principal') => ({
    kind,
    isCertain,
    message: `the principal ${quoted(principal)} ${text}`,
  })
  const colon = principal.indexOf(':')
  const type = trimmed(principal.slice(0, Math.max(colon, 0)))
  const name = trimmed(principal.slice(colon + 1))
  const instead = (right: string) => `Write ${quoted(USER + right)}`
  if (name === '') return mistake(true, `has no name. ${instead('NAME')}, or '${WILDCARD_PRINCIPAL}' for all users`)
  if (/[,;]\s*User:/i.test(name)) return mistake(true, 'is a list. Create one ACL for each principal')
  if (!/^(users?|\*|)$/i.test(type)) {
    const text = `matches nobody, unless the cluster has a custom principal builder or authorizer. For a user, write`
    return mistake(false, `${text} ${quoted(`${USER}NAME`)}`, 'principal-type')
  }
  if (!principal.startsWith(USER)) return mistake(true, `matches nobody: its type must be 'User'. ${instead(name)}`)
  if (principal !== USER + name) return mistake(true, `has a space or an invisible character. ${instead(name)}`)

  if (/^User:/i.test(name)) return mistake(false, `has its type twice. ${instead(trimmed(name.slice(USER.length)))}`)
  if (name !== 'ANONYMOUS' && name.toUpperCase() === 'ANONYMOUS') {
    return mistake(false, `does not match unauthenticated clients. ${instead('ANONYMOUS')}`)
  }
  // The name of a wildcard certificate, such as CN=*.example.com, really contains a star.
  if (name !== WILDCARD && name.replace(/(^|=)\*\./g, '').includes('*')) {
    const advice = `Create one ACL for each user, or write '${WILDCARD_PRINCIPAL}' for all`
    return mistake(false, `is no pattern: it matches only a user whose name contains the '*'. ${advice}`)
  }
  // The name from a certificate has commas, but no spaces after them.
  if (!name.includes('=')) {
    return /[,;]/.test(name) ? mistake(false, 'is one name, not a list. Create one ACL for each principal') : null
  }
  const compact = name.replace(/(?<!\\), +(?=[A-Z]+=)/g, ',')
  return compact === name ? null : mistake(false, `matches no certificate, because of its spaces. ${instead(compact)}`)
}

function findInName(acl: Acl, { prefixAdvice = defaultPrefixAdvice }: MistakeOptions): AclMistake | null {
  const { resourceType, resourceName: name } = acl
  const isPrefix = acl.patternType === PatternType.PREFIXED
  const isTopic = resourceType === AclResourceType.TOPIC
  const noun = nounOf(resourceType)
  const mistake = (isCertain: boolean, text: string): AclMistake => ({
    kind: 'name',
    isCertain,
    message: `the ${noun} ${isPrefix ? 'prefix ' : ''}${quoted(name)} ${text}`,
  })
  const all = `For all names, write '*' as the whole name`
  const bare = trimmed(name)
  if (name === WILDCARD && !isPrefix) return null
  if (resourceType === AclResourceType.CLUSTER) {
    const isMatch = isPrefix ? CLUSTER_NAME.startsWith(name) : name === CLUSTER_NAME
    return isMatch ? null : mistake(true, `does not exist. The cluster resource is always named '${CLUSTER_NAME}'`)
  }
  if (bare === '') return mistake(true, `is empty. ${all}`)
  if (bare !== name) return mistake(isTopic, `has a space or an invisible character at one end. Write ${quoted(bare)}`)
  if (resourceType === AclResourceType.USER) {
    if (isPrefix ? name.startsWith(USER) || USER.startsWith(name) : name.includes(':')) {
      return isPrefix && !name.includes('*') ? null : findInPrincipal(name)
    }
    return mistake(true, `is no principal. Write ${quoted(USER + name)}`)
  }

  // The ids of groups and transactions may contain any character.
  const effect = isTopic ? 'matches no topic' : `matches only a ${noun} that has these very characters`
  if (/[,;]/.test(name)) {
    const items = name.split(/[,;]/).map(trimmed).filter(Boolean).map(quoted)
    return mistake(isTopic, `is no list, and ${effect}. Create one ACL for each: ${abridged(items)}`)
  }
  if (name.includes('*')) {
    const start = name.slice(0, name.indexOf('*'))
    const advice = /^\.?\*+$/.test(name) ? all : start === '' ? 'Only a prefix can be matched' : prefixAdvice(start)
    return mistake(isTopic, `${effect}, because '*' is a wildcard only if it is the whole name. ${advice}`)
  }
  // The schema registry authorizes a subject, such as shop/money.proto, with the ACLs of a topic of that name.
  if (!isTopic || /^[\w./-]+\.proto$/.test(name)) return null
  if (name.length > TOPIC_LENGTH_MAX) return mistake(true, `is longer than ${TOPIC_LENGTH_MAX} characters`)
  if (!isPrefix && /^\.\.?$/.test(name)) return mistake(true, 'is not a valid topic name')
  if (/^[\w.-]+$/.test(name)) return null
  const rule = "The name of a topic has only ASCII letters, digits, '.', '_' and '-'"
  return mistake(BLANK.test(name), `matches no topic. ${rule}`)
}

function defaultPrefixAdvice(prefix: string): string {
  return `Write ${quoted(prefix)}, and match it as a prefix (the pattern type 'prefixed')`
}

function findInOperation(acl: Acl): AclMistake | null {
  if (hasOperation(acl)) return null
  const { resourceType } = acl
  const own = Object.values(AclOperation).filter(operation => hasOperation({ resourceType, operation }))
  const wordOf = (code: number) => nameOfCode(AclOperation, code)!.toLowerCase().replaceAll('_', '-')
  const message = `a ${nounOf(resourceType)} has no operation '${wordOf(acl.operation)}'. It has`
  return { kind: 'operation', isCertain: true, message: `${message} ${own.map(wordOf).join(', ')}` }
}

function findInHost(host: string, hasRanges: boolean): AclMistake | null {
  const mistake = (text: string): AclMistake => ({
    kind: 'host',
    isCertain: true,
    message: `the host ${quoted(host)} matches no client. ${text}`,
  })
  if (host === WILDCARD) return null
  if (host.includes('/')) {
    const range = parseRange(host)
    if (typeof range === 'string') return mistake('Write one range of IP addresses, such as 10.0.0.0/8')
    return hasRanges ? null : mistake('Ranges need metadata.version 4.4-IV1, so create one ACL for each IP address')
  }
  const address = canonicalHost(trimmed(host).replace(/^\[(.*)\]$/, '$1'))
  if (addressBits(address) === null) {
    if (host.toLowerCase() === 'localhost') return mistake('Write its IP address: 127.0.0.1 or 0:0:0:0:0:0:0:1')
    return mistake("Write one IP address, a range such as 10.0.0.0/8, or '*'")
  }
  if (/^[0.:]+$/.test(address)) return mistake("For all addresses, write '*'")
  return address === host ? null : mistake(`Brokers compare the IP address as text, so write ${quoted(address)}`)
}

function nounOf(resourceType: number): string {
  return nameOfCode(AclResourceType, resourceType)?.toLowerCase().replace('_', ' ') ?? 'resource'
}

function trimmed(text: string): string {
  const characters = [...text]
  const isVisible = (character: string) => !BLANK.test(character)
  return characters
    .slice(Math.max(characters.findIndex(isVisible), 0), characters.findLastIndex(isVisible) + 1)
    .join('')
}

function quoted(text: string): string {
  return `'${text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}...` : text}'`
}
