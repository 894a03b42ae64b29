import { HttpError } from '../../../../base/http.js'
import { groupBy } from '../../../../base/lists.js'
import { credentials, deleteCredential, setPassword } from '../../../../kafka-client/admin/users.js'
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../../../metadata/scram-keys.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import { flag, integer, nonEmpty, oneOf, parseBody, setOf } from '../fields.js'
import { untilVisible } from '../waiting.js'
import type { ScramUser } from './types.js'

const USER = {
  user: nonEmpty,
  password: nonEmpty,
  mechanisms: setOf(oneOf(SCRAM_MECHANISMS.map(({ name }) => name)), SCRAM_MECHANISMS.length),
  iterations: integer(SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX),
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
  for (const mechanism of SCRAM_MECHANISMS) {
    if (mechanisms.includes(mechanism.name)) await setPassword(context.client, user, password, mechanism, iterations)
  }
  // Delete the credentials of the other SCRAM mechanisms, which would still accept the old password.
  for (const old of before) {
    if (!mechanisms.some(name => name === old.mechanism)) await deleteCredential(context.client, old)
  }
  await untilVisible(async () => {
    const after = await readUserCredentials(context, user)
    return after.length === mechanisms.length && after.every(one => one.iterations === iterations)
  })
}

export async function deleteUser(request: HttpRequest, context: ConsoleContext): Promise<void> {
  const { user } = await parseBody(request, { user: nonEmpty })
  const own = await readUserCredentials(context, user)
  if (own.length === 0) throw new HttpError(404, `user '${user}' does not exist`)
  for (const credential of own) await deleteCredential(context.client, credential)
  await untilVisible(async () => (await readUserCredentials(context, user)).length === 0)
}

async function readUserCredentials({ client }: ConsoleContext, user: string) {
  return (await credentials(client)).filter(one => one.user === user)
}
