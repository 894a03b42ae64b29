/** kafka-acls with --list, --add and --remove. */
import { groupBy } from '../../../base/lists.js'
import { supportsRanges } from '../../../kafka-client/admin/access/authorizer-settings.js'
import { findLockOut } from '../../../kafka-client/admin/access/lock-out.js'
import { type Acl, createAcls, deleteAcls, findAcls, type Pattern } from '../../../kafka-client/admin/acls.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, nullIfFailure, usage } from '../../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  nameOfCode,
  PatternType,
  PermissionType,
} from '../../../metadata/acl/acl-codes.js'
import { printable } from '../../../runtime/text.js'
import { findAclMistake } from '../../../security/acl/mistakes.js'
import type { Terminal } from '../../admin/terminal.js'
import {
  ENTRY_OPTIONS,
  NAMED_RESOURCES,
  PATTERN_TYPES,
  patternsOf,
  principalsOf,
  ROLE_OPTIONS,
  type Selection,
  selectionsOf,
} from './acl-arguments.js'
import type { Tool, ToolArguments, ToolTask } from './tool.js'

export const kafkaAcls: Tool = {
  options: {
    flags: ['list', 'add', 'remove', 'force', ...ROLE_OPTIONS],
    values: ['bootstrap-controller', 'principal', 'resource-pattern-type', ...NAMED_RESOURCES, ...ENTRY_OPTIONS],
    // Many scripts write `--cluster kafka-cluster`. There is only one cluster, so Kafka's tool ignores the name.
    optional: ['cluster'],
  },
  supported: '--list, --add and --remove',
  instead: 'ottla acls',
  taskOf: args => {
    args.expectOperands()
    const action = args.action('list', 'add', 'remove')
    args.expectNoneWith(action, ...(action === 'list' ? [...ENTRY_OPTIONS, ...ROLE_OPTIONS] : ['principal']))
    return { list, add, remove }[action](args)
  },
}

function list(args: ToolArguments): ToolTask {
  const [patterns, principals] = [patternsOf(args), principalsOf(args, 'principal')]
  const run = async (client: Client): Promise<string[]> => {
    const found = await Promise.all((patterns.length === 0 ? [{}] : patterns).map(one => findAcls(client, one)))
    if (principals.length === 0) return aclLines(found.flat())
    return principals.flatMap(name => [
      printable(`ACLs for principal \`${name}\``),
      ...aclLines(found.flat().filter(({ principal }) => principal === name)),
    ])
  }
  return { run }
}

function add(args: ToolArguments): ToolTask {
  const { selections, warnings } = selectionsOf(args)
  if (selections.some(({ pattern }) => nameOfCode(PatternType, pattern.patternType) === undefined)) {
    throw usage('--add needs the pattern type literal or prefixed')
  }
  const run: ToolTask['run'] = async (client, _, terminal) => {
    const all = selections.flatMap(({ acls }) => acls)
    const hasRanges = await supportsRanges(client, all)
    const mistakes = all.flatMap(acl => checkAcl(acl, hasRanges, args.has('force')))
    for (const line of new Set([...warnings, ...mistakes])) terminal.note(line)

    const lines: string[] = []
    const missing: Acl[] = []
    for (const { pattern, acls } of selections) {
      const existing = new Set((await findAcls(client, pattern)).map(entryText))
      const added = acls.filter(acl => !existing.has(entryText(acl)))
      for (const acl of acls.filter(one => !added.includes(one))) {
        lines.push(`Acl (pattern=${patternText(pattern)}, entry=${entryText(acl)}) already exists.`)
      }
      if (added.length > 0) lines.push(`Adding ACLs for resource \`${patternText(pattern)}\`: `, entryList(added), '')
      missing.push(...added)
    }

    const mayRefuse = !args.has('force') && missing.some(acl => acl.permissionType === PermissionType.DENY)
    const lockOut = await findLockOut(client, missing, []).catch(nullIfFailure)
    if (lockOut?.isCertain && mayRefuse) {
      throw new Failure(`nothing was added: ${lockOut.message}. If you mean it, add --force`)
    }
    if (lockOut !== null) terminal.note(`Warning: ${lockOut.message}.`)
    // Send one request, so that a lost connection cannot leave the Allow ACLs of this command without its Deny ACLs.
    if (missing.length > 0) await createAcls(client, missing)
    return lines
  }
  return { run }
}

/**
 * Returns a warning if the ACL matches nothing. Kafka stores such an ACL, so an init container must survive it. But a
 * Deny of that kind would let in whom it should keep out, so we throw Failure.
 */
function checkAcl(acl: Acl, hasRanges: boolean, isForced: boolean): string[] {
  const prefixAdvice = (prefix: string) => `Write '${prefix}' with --resource-pattern-type prefixed`
  const mistake = findAclMistake(acl, { hasRanges, prefixAdvice })
  if (mistake === null) return []
  const { message, isCertain } = mistake
  if (acl.permissionType === PermissionType.ALLOW || (isForced && !isCertain)) return [`Warning: ${message}.`]
  const exception = isCertain ? '' : ' If you mean exactly this name, add --force.'
  throw new Failure(`nothing was added, because a Deny would protect nothing: ${message}.${exception}`)
}

function remove(args: ToolArguments): ToolTask {
  const { selections, warnings } = selectionsOf(args)
  const run: ToolTask['run'] = async (client, _, terminal) => {
    for (const line of warnings) terminal.note(line)
    for (const selection of selections) {
      const { pattern, acls } = selection
      const filters = acls.length === 0 ? [pattern] : acls
      if (pattern.resourceType === AclResourceType.CLUSTER)
        await warnOfLockOut(client, terminal, filters).catch(nullIfFailure)
      if (!args.has('force') && !(await confirmRemoval(terminal, selection))) continue
      const count = await deleteAcls(client, filters)
      // Like Kafka's tool, succeed in any case. But a user who mistypes a name must not believe that access is gone.
      if (count === 0) terminal.note(`Warning: no ACL of \`${patternText(pattern)}\` matches, so none was removed.`)
    }
    return []
  }
  return { run }
}

async function warnOfLockOut(client: Client, terminal: Terminal, filters: readonly Partial<Acl>[]): Promise<void> {
  const deleted = await Promise.all(filters.map(filter => findAcls(client, filter)))
  const lockOut = await findLockOut(client, [], deleted.flat())
  if (lockOut !== null) terminal.note(`Warning: ${lockOut.message}.`)
}

async function confirmRemoval(terminal: Terminal, { pattern, acls }: Selection): Promise<boolean> {
  const filter = `resource filter \`${patternText(pattern)}\`? (y/n)`
  const question =
    acls.length === 0 ? `delete all ACLs for ${filter}` : `remove ACLs: \n${entryList(acls)}\n from ${filter}`
  await terminal.write(`Are you sure you want to ${question}\n`)
  if (!terminal.stdio.stdin.isTTY) throw new Failure('nothing was removed: without a terminal, add --force')
  return /^y$/i.test((await terminal.ask('')).trim())
}

function aclLines(acls: readonly Acl[]): string[] {
  return [...groupBy(acls, patternText)].flatMap(([pattern, some]) => [
    `Current ACLs for resource \`${pattern}\`:`,
    ...new Set(some.map(acl => `\t${entryText(acl)}`)),
    '',
  ])
}

function patternText({ resourceType, resourceName, patternType }: Pattern): string {
  const [type, matching] = [nameOfCode(AclResourceType, resourceType), nameOfCode(PATTERN_TYPES, patternType)]
  return printable(`ResourcePattern(resourceType=${type}, name=${resourceName}, patternType=${matching})`)
}

function entryText({ principal, host, operation, permissionType }: Acl): string {
  const [action, permission] = [nameOfCode(AclOperation, operation), nameOfCode(PermissionType, permissionType)]
  return printable(`(principal=${principal}, host=${host}, operation=${action}, permissionType=${permission})`)
}

/** Kafka's tool prints a space before the first entry of a change. */
function entryList(acls: readonly Acl[]): string {
  return ` ${acls.map(acl => `\t${entryText(acl)}`).join('\n')}`
}
