import { CreateAcls } from '#protocol/messages/create-acls.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import type { Client } from '../../admin/client.js'
import { checked, suggestion, usage } from '../../admin/failure.js'
import { sortedBy, unique } from '../../admin/lists.js'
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
} from '../../metadata/acl-codes.js'
import { addressBits, hostText } from '../../metadata/acl-hosts.js'
import type { Session } from './session.js'
import { counted, table } from './table.js'

interface AclOptions {
  readonly principal?: string
  readonly host?: string
  readonly operation?: readonly string[]
  readonly topic?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
  readonly cluster?: boolean
  readonly prefixed?: boolean
  readonly allow?: boolean
  readonly deny?: boolean
  readonly producer?: boolean
  readonly consumer?: boolean
}

interface Pattern {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
}

interface Acl extends Pattern {
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

const { TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER } = AclResourceType
const { READ, WRITE, DESCRIBE, CREATE } = AclOperation
/** The operations of the roles by resource type, as in kafka-acls. */
const ROLES: Readonly<Record<'producer' | 'consumer', Readonly<Record<number, readonly number[]>>>> = {
  producer: { [TOPIC]: [WRITE, DESCRIBE, CREATE], [TRANSACTIONAL_ID]: [WRITE, DESCRIBE] },
  consumer: { [TOPIC]: [READ, DESCRIBE], [GROUP]: [READ] },
}

export async function list(session: Session, options: AclOptions): Promise<void> {
  // Wildcards and prefixes also decide who may use a resource.
  const patterns = patternsOf(options).map(one => (options.prefixed ? one : { ...one, patternType: MATCH }))
  const { rows, lines } = shown(await matching(session.client, options, patterns))
  await session.show(rows, lines)
}

export async function create(session: Session, options: AclOptions & { readonly principal: string }): Promise<void> {
  const patterns = patternsOf(options)
  if (patterns.length === 0) throw usage('add --topic, --group, --transactional-id or --cluster')
  if (options.consumer && !(options.topic && options.group)) throw usage('--consumer needs --topic and --group')
  const subject = {
    principal: principalOf(options.principal),
    host: hostOf(options.host ?? WILDCARD),
    permissionType: options.deny ? PermissionType.DENY : PermissionType.ALLOW,
  }
  const roles = (['producer', 'consumer'] as const).filter(role => options[role])
  const acls = patterns.flatMap(pattern => {
    const ofRoles = roles.flatMap(role => ROLES[role][pattern.resourceType] ?? [])
    const operations = unique([...(options.operation ?? []).map(operationOf), ...ofRoles])
    if (operations.length === 0) throw usage(`no operation for '${pattern.resourceName}'; add --operation`)
    return operations.map(operation => ({ ...pattern, ...subject, operation }))
  })
  const creations = acls.map(acl => ({ ...acl, resourcePatternType: acl.patternType }))
  await session.client.toController('ACLs', CreateAcls, { creations }, ({ results }) => results)
  const { rows, lines } = shown(acls)
  await session.show(rows, [...lines, `Created ${counted(rows.length, 'ACL')}.`])
}

export async function remove(session: Session, options: AclOptions): Promise<void> {
  const patterns = patternsOf(options)
  if (patterns.length === 0 && options.principal === undefined) {
    throw usage('add --principal, --topic, --group, --transactional-id or --cluster')
  }
  const acls = await matching(session.client, options, patterns)
  if (acls.length === 0) return session.show([], ['There is nothing to delete.'])
  const { rows, lines } = shown(acls)
  if (!(await session.confirm(`delete ${counted(rows.length, 'ACL')}`, rows, lines))) return
  // One exact filter for each ACL that the user saw, so that no newer one is deleted.
  await session.client.toController('ACLs', DeleteAcls, { filters: acls.map(filterOf) }, ({ filterResults }) =>
    filterResults.flatMap(result => [result, ...result.matchingAcls]),
  )
  await session.show(rows, [...lines, `Deleted ${counted(rows.length, 'ACL')}.`])
}

async function matching(client: Client, options: AclOptions, patterns: readonly Pattern[]): Promise<Acl[]> {
  const operations = options.operation?.map(operationOf)
  const wanted = {
    ...(options.principal && { principal: principalOf(options.principal) }),
    ...(options.host && { host: hostOf(options.host) }),
    ...(options.allow && { permissionType: PermissionType.ALLOW }),
    ...(options.deny && { permissionType: PermissionType.DENY }),
    ...(options.prefixed && { patternType: PatternType.PREFIXED }),
  }
  const found = new Map<string, Acl>()
  for (const pattern of patterns.length > 0 ? patterns : [{}]) {
    const { resources } = checked(await client.toAny(DescribeAcls, filterOf({ ...wanted, ...pattern })), 'ACLs')
    const all = resources.flatMap(({ acls, ...resource }) => acls.map(acl => ({ ...resource, ...acl })))
    for (const acl of all) if (operations?.includes(acl.operation) ?? true) found.set(JSON.stringify(acl), acl)
  }
  return [...found.values()]
}

function filterOf(acl: Partial<Acl>) {
  return {
    resourceTypeFilter: acl.resourceType ?? ANY,
    resourceNameFilter: acl.resourceName ?? null,
    patternTypeFilter: acl.patternType ?? ANY,
    principalFilter: acl.principal ?? null,
    hostFilter: acl.host ?? null,
    operation: acl.operation ?? ANY,
    permissionType: acl.permissionType ?? ANY,
  }
}

function patternsOf({ topic, group, transactionalId, cluster, prefixed }: AclOptions): Pattern[] {
  const patternType = prefixed ? PatternType.PREFIXED : PatternType.LITERAL
  const of = (resourceType: number, names: readonly string[] = []) =>
    unique(names).map(resourceName => ({ resourceType, resourceName, patternType }))
  const whole = cluster ? [{ resourceType: CLUSTER, resourceName: CLUSTER_NAME, patternType: PatternType.LITERAL }] : []
  return [...of(TOPIC, topic), ...of(GROUP, group), ...of(TRANSACTIONAL_ID, transactionalId), ...whole]
}

function principalOf(name: string): string {
  return name.includes(':') ? name : `User:${name}`
}

/** Brokers compare the text with the client's address, so a host name would never match. */
function hostOf(text: string): string {
  if (text === WILDCARD || text.includes('/')) return text
  const bits = addressBits(text)
  if (bits === null) throw usage(`--host '${text}': allowed is an IP address, a range such as 10.0.0.0/8, or *`)
  return hostText(bits)
}

/** Accepts describe-configs, DescribeConfigs and DESCRIBE_CONFIGS. */
function operationOf(text: string): number {
  const letters = (name: string) => name.toLowerCase().replace(/[-_]/g, '')
  const found = Object.entries(AclOperation).find(([name]) => letters(name) === letters(text))
  if (found !== undefined) return found[1]
  const names = Object.values(AclOperation).map(code => wordOf(AclOperation, code))
  throw usage(`there is no operation '${text}'${suggestion(text, names) || `; allowed are ${names.join(', ')}`}`)
}

function wordOf(codes: Readonly<Record<string, number>>, code: number): string {
  return nameOfCode(codes, code)?.toLowerCase().replaceAll('_', '-') ?? String(code)
}

function shown(acls: readonly Acl[]) {
  const named = acls.map(acl => ({
    principal: acl.principal,
    resourceType: wordOf(AclResourceType, acl.resourceType),
    name: acl.resourceName,
    pattern: wordOf(PatternType, acl.patternType),
    permission: wordOf(PermissionType, acl.permissionType),
    operation: wordOf(AclOperation, acl.operation),
    host: acl.host,
  }))
  const rows = sortedBy(named, row => Object.values(row).join('\0'))
  const lines = table(rows, {
    PRINCIPAL: row => row.principal,
    RESOURCE: row => row.resourceType,
    NAME: row => row.name,
    PATTERN: row => row.pattern,
    PERMISSION: row => row.permission,
    OPERATION: row => row.operation,
    HOST: row => row.host,
  })
  return { rows, lines }
}
