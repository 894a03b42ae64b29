import { unique } from '../../base/lists.js'
import {
  type Acl,
  createAcls,
  deleteAcls,
  findAcls,
  inWords,
  type Pattern,
  parseHost,
  principalOf,
  wordOf,
} from '../../kafka-client/admin/acls.js'
import type { Client } from '../../kafka-client/client.js'
import { suggestion, usage } from '../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  CLUSTER_NAME,
  MATCH,
  PatternType,
  PermissionType,
  WILDCARD,
} from '../../metadata/acl/acl-codes.js'
import type { AdminSession } from './session.js'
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

const { TOPIC, GROUP, TRANSACTIONAL_ID, CLUSTER } = AclResourceType
const { READ, WRITE, DESCRIBE, CREATE } = AclOperation
/** The operations that --producer and --consumer grant on each resource type, as in kafka-acls. */
export const ROLES: Readonly<Record<'producer' | 'consumer', Readonly<Record<number, readonly number[]>>>> = {
  producer: { [TOPIC]: [WRITE, DESCRIBE, CREATE], [TRANSACTIONAL_ID]: [WRITE, DESCRIBE] },
  consumer: { [TOPIC]: [READ, DESCRIBE], [GROUP]: [READ] },
}

export async function list(session: AdminSession, options: AclOptions): Promise<void> {
  // Use MATCH to include wildcard and prefix ACLs, because they also control access to the resource.
  const patterns = patternsOf(options).map(one => (options.prefixed ? one : { ...one, patternType: MATCH }))
  const { rows, lines } = shown(await matching(session.client, options, patterns))
  await session.show(rows, lines)
}

export async function create(
  session: AdminSession,
  options: AclOptions & { readonly principal: string },
): Promise<void> {
  const patterns = patternsOf(options)
  if (patterns.length === 0) throw usage('add --topic, --group, --transactional-id or --cluster')
  if (options.consumer && !(options.topic && options.group)) throw usage('--consumer needs --topic and --group')
  const subject = {
    principal: principalOf(options.principal),
    host: parseHost(options.host ?? WILDCARD, '--host'),
    permissionType: options.deny ? PermissionType.DENY : PermissionType.ALLOW,
  }
  const roles = (['producer', 'consumer'] as const).filter(role => options[role])
  const acls = patterns.flatMap(pattern => {
    const ofRoles = roles.flatMap(role => ROLES[role][pattern.resourceType] ?? [])
    const operations = unique([...(options.operation ?? []).map(parseOperation), ...ofRoles])
    if (operations.length === 0) throw usage(`no operation for '${pattern.resourceName}'; add --operation`)
    return operations.map(operation => ({ ...pattern, ...subject, operation }))
  })
  await createAcls(session.client, acls)
  const { rows, lines } = shown(acls)
  await session.show(rows, [...lines, `Created ${counted(rows.length, 'ACL')}.`])
}

export async function remove(session: AdminSession, options: AclOptions): Promise<void> {
  const patterns = patternsOf(options)
  if (patterns.length === 0 && options.principal === undefined) {
    throw usage('add --principal, --topic, --group, --transactional-id or --cluster')
  }
  const acls = await matching(session.client, options, patterns)
  if (acls.length === 0) return session.show([], ['There is nothing to delete.'])
  const { rows, lines } = shown(acls)
  if (!(await session.confirm(`delete ${counted(rows.length, 'ACL')}`, rows, lines))) return
  await deleteAcls(session.client, acls)
  await session.show(rows, [...lines, `Deleted ${counted(rows.length, 'ACL')}.`])
}

async function matching(client: Client, options: AclOptions, patterns: readonly Pattern[]): Promise<Acl[]> {
  const operations = options.operation?.map(parseOperation)
  const wanted = {
    ...(options.principal && { principal: principalOf(options.principal) }),
    ...(options.host && { host: parseHost(options.host, '--host') }),
    ...(options.allow && { permissionType: PermissionType.ALLOW }),
    ...(options.deny && { permissionType: PermissionType.DENY }),
    ...(options.prefixed && { patternType: PatternType.PREFIXED }),
  }
  const found = new Map<string, Acl>()
  for (const pattern of patterns.length > 0 ? patterns : [{}]) {
    const all = await findAcls(client, { ...wanted, ...pattern })
    for (const acl of all) if (operations?.includes(acl.operation) ?? true) found.set(JSON.stringify(acl), acl)
  }
  return [...found.values()]
}

function patternsOf({ topic, group, transactionalId, cluster, prefixed }: AclOptions): Pattern[] {
  const patternType = prefixed ? PatternType.PREFIXED : PatternType.LITERAL
  const of = (resourceType: number, names: readonly string[] = []) =>
    unique(names).map(resourceName => ({ resourceType, resourceName, patternType }))
  const whole = cluster ? [{ resourceType: CLUSTER, resourceName: CLUSTER_NAME, patternType: PatternType.LITERAL }] : []
  return [...of(TOPIC, topic), ...of(GROUP, group), ...of(TRANSACTIONAL_ID, transactionalId), ...whole]
}

/** Parses the name of an ACL operation in any spelling: describe-configs, DescribeConfigs or DESCRIBE_CONFIGS. */
export function parseOperation(text: string): number {
  const letters = (name: string) => name.toLowerCase().replace(/[-_]/g, '')
  const found = Object.entries(AclOperation).find(([name]) => letters(name) === letters(text))
  if (found !== undefined) return found[1]
  const names = Object.values(AclOperation).map(code => wordOf(AclOperation, code))
  throw usage(`there is no operation '${text}'${suggestion(text, names) || `; allowed are ${names.join(', ')}`}`)
}

function shown(acls: readonly Acl[]) {
  const rows = inWords(acls)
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
