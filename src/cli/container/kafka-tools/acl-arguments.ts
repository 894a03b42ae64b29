/** Converts the arguments of kafka-acls to resource patterns and their entries. */

import { unique } from '../../../base/lists.js'
import { canonicalHost } from '../../../config/ip-address.js'
import type { Acl, Pattern } from '../../../kafka-client/admin/acls.js'
import { usage } from '../../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  CLUSTER_NAME,
  MATCH,
  nameOfCode,
  PatternType,
  PermissionType,
  WILDCARD,
} from '../../../metadata/acl/acl-codes.js'
import { hasOperation } from '../../../security/acl/mistakes.js'
import { parseOperation, ROLES } from '../../admin/acls.js'
import type { ToolArguments } from './tool.js'

const RESOURCE_OPTIONS = {
  topic: AclResourceType.TOPIC,
  group: AclResourceType.GROUP,
  cluster: AclResourceType.CLUSTER,
  'transactional-id': AclResourceType.TRANSACTIONAL_ID,
  'delegation-token': AclResourceType.DELEGATION_TOKEN,
  'user-principal': AclResourceType.USER,
} as const
const PERMISSIONS = { allow: PermissionType.ALLOW, deny: PermissionType.DENY } as const
const CLUSTER = { resourceType: AclResourceType.CLUSTER, resourceName: CLUSTER_NAME, patternType: PatternType.LITERAL }

export const PATTERN_TYPES: Readonly<Record<string, number>> = { ...PatternType, ANY, MATCH }
export const NAMED_RESOURCES = Object.keys(RESOURCE_OPTIONS).filter(name => name !== 'cluster')
export const ENTRY_OPTIONS = ['allow-principal', 'deny-principal', 'allow-host', 'deny-host', 'operation']
export const ROLE_OPTIONS = ['producer', 'consumer', 'idempotent']

/** A resource pattern and the ACLs that the command names for it. Without a principal, there are none. */
export interface Selection {
  readonly pattern: Pattern
  readonly acls: readonly Acl[]
}

export function patternsOf(args: ToolArguments): Pattern[] {
  const patternType = PATTERN_TYPES[args.one('resource-pattern-type')?.toUpperCase() ?? 'LITERAL']
  if (patternType === undefined) throw usage('--resource-pattern-type expects literal, prefixed, any or match')
  return Object.entries(RESOURCE_OPTIONS).flatMap(([option, resourceType]) => {
    const names = args.all(option).map(name => (option === 'cluster' ? CLUSTER_NAME : name.trim()))
    return unique(names).map(resourceName => ({ resourceType, resourceName, patternType }))
  })
}

export function principalsOf(args: ToolArguments, option: string): string[] {
  const principals = unique(args.all(option).map(principal => principal.trim()))
  const bare = principals.find(principal => !principal.includes(':'))
  if (bare !== undefined) throw usage(`--${option} '${bare}' lacks its type: write 'User:${bare}'`)
  return principals
}

/**
 * Returns what --add or --remove applies to. Kafka's tool silently skips some arguments. If that only grants less, we
 * skip them too, with `warnings`, because published scripts rely on it. If it could let someone in, or if the
 * command removes ACLs, we throw Failure.
 */
export function selectionsOf(args: ToolArguments): { selections: Selection[]; warnings: string[] } {
  checkRoles(args)
  const warnings: string[] = []
  const skip = (text: string, isDeny: boolean): [] => {
    if (isDeny || args.has('remove')) throw usage(text)
    warnings.push(`Warning: ${text}, so it is skipped.`)
    return []
  }

  const subjects = Object.entries(PERMISSIONS).flatMap(([word, permissionType]) => {
    const [principals, hosts] = [principalsOf(args, `${word}-principal`), hostsOf(args, `${word}-host`)]
    if (principals.length === 0 && args.has(`${word}-host`)) {
      return skip(`--${word}-host needs --${word}-principal`, word === 'deny')
    }
    return principals.flatMap(principal => hosts.map(host => ({ principal, host, permissionType })))
  })
  // Without a principal, Kafka's --remove ignores the other conditions, and deletes even the Deny ACLs of the resource.
  const isNarrowed = ['allow-host', ...ROLE_OPTIONS].some(name => args.has(name)) || !isForAllOperations(args)
  if (subjects.length === 0 && (args.has('add') || isNarrowed))
    throw usage('--allow-principal or --deny-principal is missing')

  const patterns = patternsOf(args).filter(
    ({ resourceType }) => !args.has('idempotent') || resourceType !== CLUSTER.resourceType,
  )
  const selections = [...patterns, ...(args.has('idempotent') ? [CLUSTER] : [])].flatMap(pattern => {
    if (pattern.resourceType === CLUSTER.resourceType && pattern.patternType !== CLUSTER.patternType) {
      const isOnly = patterns.length === 1
      return skip('--cluster needs the pattern type literal', isOnly || args.has('deny-principal'))
    }
    const operations = operationsOf(args, pattern)
    if (operations.length === 0) return skip(`the role has no ACL for the resource '${pattern.resourceName}'`, false)
    return { pattern, acls: operations.flatMap(operation => subjects.map(one => ({ ...pattern, ...one, operation }))) }
  })
  if (selections.length === 0) throw usage(`expected one of --${Object.keys(RESOURCE_OPTIONS).join(', --')}`)
  return { selections, warnings }
}

function checkRoles(args: ToolArguments): void {
  for (const role of Object.keys(ROLES)) {
    args.expectNoneWith(role, 'operation', 'deny-principal', 'deny-host')
    if (args.has(role) && !args.has('topic')) throw usage(`--${role} needs --topic`)
  }
  if (args.has('consumer') && !args.has('group')) throw usage('--consumer needs --group')
  if (args.has('producer')) return
  if (args.has('idempotent')) throw usage('--idempotent needs --producer')
  args.expectNoneWith('consumer', 'cluster', 'transactional-id')
}

/** Brokers compare hosts as text, so --add stores ::1 in their spelling. --remove also finds it as it was typed. */
function hostsOf(args: ToolArguments, option: string): string[] {
  const typed = args.has(option) ? args.all(option).map(host => host.trim()) : [WILDCARD]
  return unique([...(args.has('remove') ? typed : []), ...typed.map(canonicalHost)])
}

function namedOperations(args: ToolArguments): number[] {
  return args.has('operation')
    ? unique(args.all('operation').map(text => parseOperation(text.trim())))
    : [AclOperation.ALL]
}

function isForAllOperations(args: ToolArguments): boolean {
  return namedOperations(args).includes(AclOperation.ALL)
}

function operationsOf(args: ToolArguments, { resourceType }: Pattern): number[] {
  if (args.has('idempotent') && resourceType === CLUSTER.resourceType) return [AclOperation.IDEMPOTENT_WRITE]
  const roles = Object.entries(ROLES).filter(([role]) => args.has(role))
  if (roles.length > 0) return unique(roles.flatMap(([, operations]) => operations[resourceType] ?? []))

  const operations = namedOperations(args)
  if (operations.every(operation => hasOperation({ resourceType, operation }))) return operations
  const own = Object.entries(AclOperation).filter(([, operation]) => hasOperation({ resourceType, operation }))
  const names = own.map(([name]) => name).join(', ')
  throw usage(`ResourceType ${nameOfCode(AclResourceType, resourceType)} only supports operations [${names}]`)
}
