import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { HttpError } from '../../../../base/http.js'
import { canonicalHost } from '../../../../config/ip-address.js'
import { isKnownSuperUser, supportsRanges } from '../../../../kafka-client/admin/access/authorizer-settings.js'
import { findLockOut } from '../../../../kafka-client/admin/access/lock-out.js'
import {
  type Acl,
  appliesTo,
  createAcls,
  deleteAcls,
  findAcls,
  inWords,
  principalOf,
  wordOf,
} from '../../../../kafka-client/admin/acls.js'
import type { Client } from '../../../../kafka-client/client.js'
import { Failure, hasCode } from '../../../../kafka-client/failure.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '../../../../metadata/acl/acl-codes.js'
import { findAclMistake } from '../../../../security/acl/mistakes.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import { type Check, flag, nonEmpty, object, oneOf, optional, parseBody, parseQuery, setOf, text } from '../fields.js'
import { untilVisible } from '../waiting.js'
import type { AclListing } from './types.js'

const CREATED_MAX = 100
/** The status of a change that is made only if the request has `force: true`. */
const NEEDS_FORCE = 409

/** Validates an ACL. Refuses the wildcards 'any' and 'match', so deleting the result cannot delete other ACLs. */
const exactAcl: Check<Acl> = (value, place) => {
  const { name, pattern, permission, ...rest } = object({
    principal: nonEmpty,
    resourceType: codeIn(AclResourceType),
    name: nonEmpty,
    pattern: codeIn(PatternType),
    permission: codeIn(PermissionType),
    operation: codeIn(AclOperation),
    host: text,
  })(value, place)
  return { ...rest, resourceName: name, patternType: pattern, permissionType: permission }
}

function codeIn(table: Readonly<Record<string, number>>): Check<number> {
  const codes = new Map(Object.values(table).map(code => [wordOf(table, code), code]))
  return (value, place) => codes.get(oneOf([...codes.keys()])(value, place))!
}

/** Lists all ACLs, or those that apply to the query's `principal`. */
export async function listAcls(request: HttpRequest, { client }: ConsoleContext): Promise<AclListing> {
  const query = parseQuery(request, { principal: optional(nonEmpty) })
  const principal = query.principal === undefined ? null : principalOf(query.principal)
  try {
    const acls = (await findAcls(client, {})).filter(acl => principal === null || appliesTo(acl, principal))
    const hasRanges = await supportsRanges(client, acls)
    const mistakes = acls.flatMap(acl => {
      const mistake = findAclMistake(acl, { hasRanges })
      if (mistake === null) return []
      return { acl: inWords([acl])[0]!, isCertain: mistake.isCertain, message: asSentence(mistake.message) }
    })
    const isSuperUser = principal !== null && (await isKnownSuperUser(client, principal))
    return { hasAuthorizer: true, acls: inWords(acls), mistakes, isSuperUser }
  } catch (error) {
    if (hasCode(error, ErrorCode.SECURITY_DISABLED)) return { hasAuthorizer: false, acls: [] }
    throw error
  }
}

/**
 * Creates ACLs, and then deletes the ACL that they replace, because Kafka's protocol cannot edit an ACL. In this order,
 * the old ACL stays if the broker refuses the new ones.
 */
export async function saveAcls(request: HttpRequest, { client }: ConsoleContext): Promise<void> {
  const body = await parseBody(request, {
    acls: setOf(exactAcl, CREATED_MAX),
    replaces: optional(exactAcl),
    force: flag,
  })
  const acls = body.acls.map(acl => ({
    ...acl,
    principal: principalOf(acl.principal),
    host: acl.host === body.replaces?.host ? acl.host : canonicalHost(acl.host),
  }))
  if (!body.force) await expectHarmless(client, acls, body.replaces === undefined ? [] : [body.replaces])
  await createAcls(client, acls)
  await untilVisible(async () => (await findAcls(client, acls.at(-1)!)).length > 0)
  if (body.replaces === undefined || acls.some(acl => isDeepStrictEqual(acl, body.replaces))) return
  await remove(client, body.replaces).catch(error => {
    if (!(error instanceof Failure)) throw error
    throw new Failure(`The new ACL exists, but deleting the old one failed: ${error.message}`, error.status, error.code)
  })
}

export async function deleteAcl(request: HttpRequest, { client }: ConsoleContext): Promise<void> {
  const { acl, force } = await parseBody(request, { acl: exactAcl, force: flag })
  if (!force) await expectHarmless(client, [], [acl])
  if (!(await remove(client, acl))) throw new HttpError(404, 'this ACL does not exist')
}

/** Refuses mistakes and lock-outs. One response names both, because one `force` overrides both. */
async function expectHarmless(client: Client, created: readonly Acl[], deleted: readonly Acl[]): Promise<void> {
  const hasRanges = await supportsRanges(client, created)
  const mistakes = created.flatMap(acl => findAclMistake(acl, { hasRanges }) ?? [])
  const certain = mistakes.find(({ isCertain }) => isCertain)
  if (certain !== undefined) throw new HttpError(400, asSentence(certain.message))
  const doubts = [mistakes[0], await findLockOut(client, created, deleted)].flatMap(one => one?.message ?? [])
  if (doubts.length > 0) throw new HttpError(NEEDS_FORCE, doubts.map(asSentence).join(' '))
}

function asSentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
}

async function remove(client: Client, acl: Acl): Promise<boolean> {
  const count = await deleteAcls(client, [acl])
  await untilVisible(async () => (await findAcls(client, acl)).length === 0)
  return count > 0
}
