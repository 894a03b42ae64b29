import { HttpError } from '../../../../base/http.js'
import { groupBy } from '../../../../base/lists.js'
import {
  credentials,
  deleteCredential,
  findOwnLockout,
  isOwnCredential,
  setPassword,
  sortForChange,
} from '../../../../kafka-client/admin/users.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../../../metadata/scram-keys.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import { flag, integer, nonEmpty, oneOf, optional, parseBody, setOf } from '../fields.js'
import { untilVisible } from '../waiting.js'
import type { ScramUser } from './types.js'

const USER = {
  user: nonEmpty,
  password: nonEmpty,
  mechanisms: setOf(oneOf(SCRAM_MECHANISMS.map(({ name }) => name)), SCRAM_MECHANISMS.length),
  /** By default, each mechanism keeps its count, and a further mechanism gets the highest one. */
  iterations: optional(integer(SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX)),
  isNew: flag,
}

export async function listUsers(_request: HttpRequest, { client }: ConsoleContext): Promise<ScramUser[]> {
  return [...groupBy(await credentials(client), ({ user }) => user)].map(([user, own]) => ({
    user,
    credentials: own.map(({ mechanism, iterations }) => ({ mechanism, iterations })),
  }))
}

export async function saveUser(request: HttpRequest, context: ConsoleContext): Promise<void> {
  const { user, password, mechanisms, iterations, isNew } = await parseBody(request, USER)
  const before = await readUserCredentials(context, user)
  if (isNew && before.length > 0) throw new HttpError(409, `user '${user}' exists already`)

  // Delete the credentials of the other SCRAM mechanisms, which would still accept the old password. The new ones come
  // first, because a user who has no credential for a moment loses its delegation tokens.
  const { client } = context
  const rows = SCRAM_MECHANISMS.map(scram => ({ user, mechanism: scram.name, scram }))
  const kept = rows.filter(({ mechanism }) => mechanisms.includes(mechanism))
  const dropped = before.filter(({ mechanism }) => !mechanisms.includes(mechanism))
  const lockout = await findOwnLockout(client, dropped, kept)
  if (lockout !== null) throw new HttpError(400, `Keep your mechanism: ${lockout}.`)
  const highest = Math.max(SCRAM_ITERATIONS_MIN, ...before.map(one => one.iterations))
  const countOf = (name: string) => iterations ?? before.find(one => one.mechanism === name)?.iterations ?? highest
  for (const { scram } of await sortForChange(client, kept))
    await setPassword(client, user, password, scram, countOf(scram.name))
  for (const old of dropped) await deleteCredential(client, old)
  if (dropped.some(old => isOwnCredential(client, old))) return
  await untilVisible(async () => {
    const after = await readUserCredentials(context, user)
    return after.length === mechanisms.length && after.every(one => one.iterations === countOf(one.mechanism))
  })
}

export async function deleteUser(request: HttpRequest, context: ConsoleContext): Promise<void> {
  const { user, force } = await parseBody(request, { user: nonEmpty, force: flag })
  const own = await readUserCredentials(context, user)
  if (own.length === 0) throw new HttpError(404, `user '${user}' does not exist`)
  const lockout = force ? null : await findOwnLockout(context.client, own, own)
  if (lockout !== null) throw new HttpError(409, `This is your own user: ${lockout}.`)
  for (const credential of await sortForChange(context.client, own)) await deleteCredential(context.client, credential)
  // A user who has deleted itself cannot look any more.
  if (own.some(credential => isOwnCredential(context.client, credential))) return
  await untilVisible(async () => (await readUserCredentials(context, user)).length === 0)
}

async function readUserCredentials({ client }: ConsoleContext, user: string) {
  return (await credentials(client)).filter(one => one.user === user)
}
