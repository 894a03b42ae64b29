import type { CreateAclsRequest } from '#protocol/messages/create-acls.js'
import { type Place, shown } from '../../../base/place.js'
import { canonicalHost } from '../../../config/ip-address.js'
import { type Acl, aclKey } from '../../../kafka-client/admin/acls.js'
import {
  AclOperation,
  AclResourceType,
  CLUSTER_NAME,
  PatternType,
  PermissionType,
} from '../../../metadata/acl/acl-codes.js'
import { parseRange } from '../../../metadata/acl/acl-hosts.js'
import { findAclMistake, withoutIdlePairs } from '../../../security/acl/mistakes.js'
import type { AclOperationName, AclRule } from './acl-types.js'
import { expectName } from './topic-input.js'

export interface InputAcl {
  readonly acl: Acl
  readonly place: Place
}

type Creation = CreateAclsRequest['creations'][number]

/** Maps the operation names of an `AclRule` to Kafka's codes. */
const OPERATIONS: Readonly<Record<AclOperationName, number>> = {
  all: AclOperation.ALL,
  read: AclOperation.READ,
  write: AclOperation.WRITE,
  create: AclOperation.CREATE,
  delete: AclOperation.DELETE,
  alter: AclOperation.ALTER,
  describe: AclOperation.DESCRIBE,
  clusterAction: AclOperation.CLUSTER_ACTION,
  describeConfigs: AclOperation.DESCRIBE_CONFIGS,
  alterConfigs: AclOperation.ALTER_CONFIGS,
  idempotentWrite: AclOperation.IDEMPOTENT_WRITE,
}
const RESOURCES = {
  topic: AclResourceType.TOPIC,
  group: AclResourceType.GROUP,
  cluster: AclResourceType.CLUSTER,
  transactionalId: AclResourceType.TRANSACTIONAL_ID,
} as const
const PERMISSIONS = { deny: PermissionType.DENY, allow: PermissionType.ALLOW } as const
const RULE_FIELDS = ['user', ...Object.keys(PERMISSIONS), ...Object.keys(RESOURCES), 'host', 'force']

/** Converts the option `acls` to Kafka ACLs. An invalid rule throws TypeError, as skipping it could allow too much. */
export function parseAclRules(rules: readonly AclRule[]): Creation[] {
  if (!Array.isArray(rules)) throw new TypeError('acls: allowed is a list of rules')
  return rules.flatMap((rule: AclRule, index) => {
    try {
      return parseAclRule(rule)
    } catch (error) {
      throw new TypeError(`acls[${index}]: ${(error as Error).message}`)
    }
  })
}

/** Validates the section `acls` of a file. */
export function parseAcls(given: unknown, root: Place): InputAcl[] {
  return root.list(given).flatMap((entry, index) => {
    const place = root.at(index)
    const rule = { ...place.fields(entry, RULE_FIELDS) }
    for (const [field, value] of Object.entries(rule)) {
      if (field === 'cluster' || field === 'force') rule[field] = place.at(field).flag(value)
      else for (const name of [value].flat()) expectName(name, place.at(field))
    }
    const range = typeof rule.host === 'string' && rule.host.includes('/') ? parseRange(rule.host) : null
    if (typeof range === 'string') throw place.at('host').error(shown(range))
    try {
      return parseAclRule(rule as unknown as AclRule).map(creation => ({ acl: toAcl(creation), place }))
    } catch (error) {
      throw place.error(shown((error as Error).message))
    }
  })
}

function toAcl({ resourcePatternType: patternType, ...rest }: Creation): Acl {
  return { ...rest, patternType }
}

/** Returns the user and the resource of an ACL as a rule names them, such as `{ user: 'alice', topic: 'orders*' }`. */
export function namesInAcl({ principal, resourceType, resourceName, patternType }: Acl): Record<string, string> {
  const [kind = 'resource'] = entriesOf(RESOURCES).find(([, type]) => type === resourceType) ?? []
  return {
    user: principal.replace(/^User:/, ''),
    [kind]: resourceName + (patternType === PatternType.PREFIXED ? '*' : ''),
  }
}

/** Returns the rule that stands for exactly these ACLs of one user, host and resource. Null if no rule does. */
export function toAclRule(acls: readonly Acl[]): AclRule | null {
  const { user, cluster, ...resource } = namesInAcl(acls[0]!)
  const permissions = entriesOf(PERMISSIONS).flatMap(([kind, type]) => {
    const codes = acls.filter(acl => acl.permissionType === type).map(acl => acl.operation)
    const names = entriesOf(OPERATIONS).flatMap(([name, code]) => (codes.includes(code) ? [name] : []))
    return names.length === 0 ? [] : [[kind, names.length === 1 ? names[0] : names]]
  })
  const { host } = acls[0]!
  const others = { ...resource, ...(cluster && { cluster: true }), ...(host !== '*' && { host }) }
  const plain: AclRule = { user, ...Object.fromEntries(permissions), ...others }
  const keysOf = (some: readonly Acl[]) => some.map(aclKey).sort().join()
  const isExact = (rule: AclRule): boolean => {
    try {
      return keysOf(parseAclRule(rule).map(toAcl)) === keysOf(acls)
    } catch {
      return false
    }
  }
  return [plain, { ...plain, force: true }].find(isExact) ?? null
}

function parseAclRule(rule: AclRule): Creation[] {
  const unknown = Object.keys(rule).find(name => !RULE_FIELDS.includes(name))
  if (unknown !== undefined) throw new Error(`${unknown} is not known; allowed are ${RULE_FIELDS.join(', ')}`)
  const client = {
    principal: principalOfUser(nameOf('user', rule.user)),
    host: canonicalHost(nameOf('host', rule.host ?? '*')),
  }
  const resources = entriesOf(RESOURCES).flatMap(([kind, resourceType]) => {
    const given = rule[kind]
    if (given === undefined || given === false) return []
    const name = kind === 'cluster' ? CLUSTER_NAME : nameOf(kind, given)
    const isPrefix = name.length > 1 && name.endsWith('*')
    return {
      resourceType,
      resourceName: isPrefix ? name.slice(0, -1) : name,
      resourcePatternType: isPrefix ? PatternType.PREFIXED : PatternType.LITERAL,
    }
  })
  const permissions = entriesOf(PERMISSIONS).flatMap(([kind, permissionType]) =>
    [rule[kind] ?? []].flat().map(name => ({ permissionType, operation: parseOperation(name) })),
  )
  if (resources.length === 0) throw new Error('a rule needs topic, group, transactionalId or cluster')
  if (permissions.length === 0) throw new Error('a rule needs allow or deny')
  const pairs = resources.flatMap(resource =>
    permissions.map(permission => ({ ...client, ...resource, ...permission })),
  )
  const creations = withoutIdlePairs(pairs)
  if (rule.force !== true) expectNoMistake(creations)
  return creations
}

function expectNoMistake(creations: readonly Creation[]): void {
  const prefixAdvice = (prefix: string) => `Only a final '*' makes a prefix, as in '${prefix}*'`
  const checked = creations.map(acl => ({
    ...acl,
    mistake: findAclMistake({ ...acl, patternType: acl.resourcePatternType }, { prefixAdvice }),
  }))
  for (const { mistake, operation, permissionType } of checked) {
    if (mistake === null) continue
    // A rule may allow nothing on one of its resources, as long as each operation is of use on another.
    const isOfUse = checked.some(other => other.operation === operation && other.mistake === null)
    if (mistake.kind === 'operation' && permissionType === PermissionType.ALLOW && isOfUse) continue
    throw new Error(mistake.message + (mistake.isCertain ? '' : '. If you mean it, add force: true to the rule'))
  }
}

/** Converts 'alice' to the principal 'User:alice'. A name that already has the prefix stays as it is. */
export function principalOfUser(user: string): string {
  return user.startsWith('User:') ? user : `User:${user}`
}

/** Returns Kafka's code for an operation in any spelling: describeConfigs, DescribeConfigs or DESCRIBE_CONFIGS. */
function parseOperation(name: string): number {
  const letters = String(name).replace(/[-_]/g, '').toLowerCase()
  const found = entriesOf(OPERATIONS).find(([known]) => known.toLowerCase() === letters)
  if (found === undefined) throw new Error(`${name} is no operation; allowed are ${Object.keys(OPERATIONS).join(', ')}`)
  return found[1]
}

function nameOf(property: string, value: unknown): string {
  if (typeof value !== 'string' || value === '') throw new Error(`${property} must be a name`)
  return value
}

function entriesOf<K extends string>(table: Readonly<Record<K, number>>): [K, number][] {
  return Object.entries(table) as [K, number][]
}
