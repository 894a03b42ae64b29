import { unique } from '../../base/lists.js'
import { canonicalHost } from '../../config/ip-address.js'
import { isKnownSuperUser, supportsRanges } from '../../kafka-client/admin/access/authorizer-settings.js'
import { findLockOut } from '../../kafka-client/admin/access/lock-out.js'
import {
  type Acl,
  appliesTo,
  createAcls,
  deleteAcls,
  findAcls,
  inWords,
  type Pattern,
  principalOf,
  wordOf,
} from '../../kafka-client/admin/acls.js'
import type { Client } from '../../kafka-client/client.js'
import { shellWord, suggestion, usage } from '../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  CLUSTER_NAME,
  MATCH,
  PatternType,
  PermissionType,
  WILDCARD,
} from '../../metadata/acl/acl-codes.js'
import { findAclMistake, withoutIdlePairs } from '../../security/acl/mistakes.js'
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
  readonly force?: boolean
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
  const { client, terminal } = session
  const { principal: name, ...others } = options
  const principal = name === undefined ? null : principalOf(name)
  const acls = (await matching(client, others, patterns)).filter(acl => principal === null || appliesTo(acl, principal))
  const { rows, lines } = shown(acls)
  await session.show(rows, lines)

  const hasRanges = await supportsRanges(client, acls)
  for (const message of unique(acls.flatMap(acl => findAclMistake(acl, { hasRanges, prefixAdvice })?.message ?? []))) {
    terminal.note(`Warning: ${message}.`)
  }
  if (principal !== null && (await isKnownSuperUser(client, principal))) {
    terminal.note(`${principal} is a super user, and may do everything whatever the ACLs say.`)
  }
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
    host: canonicalHost(options.host ?? WILDCARD),
    permissionType: options.deny ? PermissionType.DENY : PermissionType.ALLOW,
  }
  const roles = (['producer', 'consumer'] as const).filter(role => options[role])
  const pairs = patterns.flatMap(pattern => {
    const ofRoles = roles.flatMap(role => ROLES[role][pattern.resourceType] ?? [])
    const operations = unique([...(options.operation ?? []).map(parseOperation), ...ofRoles])
    if (operations.length === 0) throw usage(`no operation for '${pattern.resourceName}'; add --operation`)
    return operations.map(operation => ({ ...pattern, ...subject, operation }))
  })
  const acls = withoutIdlePairs(pairs)
  const { rows, lines } = shown(acls)
  if (!options.force) {
    await expectNoMistake(session.client, acls)
    const isRisky = await checkLockOut(session, acls, [])
    if (isRisky) await session.confirm(`create ${counted(rows.length, 'ACL')}`, rows, lines)
  }
  await createAcls(session.client, acls)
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
  if (!options.force) await checkLockOut(session, [], acls)
  if (!(await session.confirm(`delete ${counted(rows.length, 'ACL')}`, rows, lines))) return
  await deleteAcls(session.client, acls)
  await session.show(rows, [...lines, `Deleted ${counted(rows.length, 'ACL')}.`])
}

function prefixAdvice(prefix: string): string {
  return `Write ${shellWord(prefix)}, and add --prefixed`
}

async function expectNoMistake(client: Client, acls: readonly Acl[]): Promise<void> {
  const hasRanges = await supportsRanges(client, acls)
  for (const acl of acls) {
    const mistake = findAclMistake(acl, { hasRanges, prefixAdvice })
    if (mistake !== null) throw usage(mistake.message + (mistake.isCertain ? '' : '. If you mean it, add --force'))
  }
}

/**
 * Refuses a change that locks out the user. --yes does not allow it, because scripts pass that flag to
 * every change. If a lock-out is only possible, prints a warning and returns true.
 */
async function checkLockOut(session: AdminSession, created: readonly Acl[], deleted: readonly Acl[]): Promise<boolean> {
  const lockOut = await findLockOut(session.client, created, deleted)
  if (lockOut === null) return false
  if (lockOut.isCertain) throw usage(`nothing was changed: ${lockOut.message}. If you mean it, add --force`)
  session.terminal.note(`Warning: ${lockOut.message}.`)
  return true
}

async function matching(client: Client, options: AclOptions, patterns: readonly Pattern[]): Promise<Acl[]> {
  const operations = options.operation?.map(parseOperation)
  // Other tools may have stored the host as it is typed here, in a form that matches no client.
  const hosts = options.host === undefined ? undefined : [options.host, canonicalHost(options.host)]
  const wanted = {
    ...(options.principal && { principal: principalOf(options.principal) }),
    ...(options.allow && { permissionType: PermissionType.ALLOW }),
    ...(options.deny && { permissionType: PermissionType.DENY }),
    ...(options.prefixed && { patternType: PatternType.PREFIXED }),
  }
  const found = new Map<string, Acl>()
  for (const pattern of patterns.length > 0 ? patterns : [{}]) {
    const all = await findAcls(client, { ...wanted, ...pattern })
    for (const acl of all) {
      const fits = (operations?.includes(acl.operation) ?? true) && (hosts?.includes(acl.host) ?? true)
      if (fits) found.set(JSON.stringify(acl), acl)
    }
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
    PRINCIPAL: 'principal',
    RESOURCE: 'resourceType',
    NAME: 'name',
    PATTERN: 'pattern',
    PERMISSION: 'permission',
    OPERATION: 'operation',
    HOST: 'host',
  })
  return { rows, lines }
}
