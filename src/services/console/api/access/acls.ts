import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { HttpError } from '../../../../base/http.js'
import {
  type Acl,
  createAcls,
  deleteAcls,
  findAcls,
  inWords,
  parseHost,
  principalOf,
  wordOf,
} from '../../../../kafka-client/admin/acls.js'
import type { Client } from '../../../../kafka-client/client.js'
import { Failure, hasCode } from '../../../../kafka-client/failure.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '../../../../metadata/acl/acl-codes.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import { type Check, nonEmpty, object, oneOf, optional, parseBody, setOf, text } from '../fields.js'
import { untilVisible } from '../waiting.js'
import type { AclListing } from './types.js'

const CREATED_MAX = 100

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

export async function listAcls(_request: HttpRequest, { client }: ConsoleContext): Promise<AclListing> {
  try {
    return { hasAuthorizer: true, acls: inWords(await findAcls(client, {})) }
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
  const body = await parseBody(request, { acls: setOf(exactAcl, CREATED_MAX), replaces: optional(exactAcl) })
  const acls = body.acls.map(acl => ({
    ...acl,
    principal: principalOf(acl.principal),
    host: parseHost(acl.host, 'host'),
  }))
  await createAcls(client, acls)
  await untilVisible(async () => (await findAcls(client, acls.at(-1)!)).length > 0)
  if (body.replaces === undefined || acls.some(acl => isDeepStrictEqual(acl, body.replaces))) return
  await remove(client, body.replaces).catch(error => {
    if (!(error instanceof Failure)) throw error
    throw new Failure(`The new ACL exists, but deleting the old one failed: ${error.message}`, error.status, error.code)
  })
}

export async function deleteAcl(request: HttpRequest, { client }: ConsoleContext): Promise<void> {
  const { acl } = await parseBody(request, { acl: exactAcl })
  if (!(await remove(client, acl))) throw new HttpError(404, 'this ACL does not exist')
}

async function remove(client: Client, acl: Acl): Promise<boolean> {
  const count = await deleteAcls(client, [acl])
  await untilVisible(async () => (await findAcls(client, acl)).length === 0)
  return count > 0
}
