import { pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import { AlterUserScramCredentials } from '#protocol/messages/alter-user-scram-credentials.js'
import { DescribeUserScramCredentials } from '#protocol/messages/describe-user-scram-credentials.js'
import { sortedBy } from '../../base/lists.js'
import { SCRAM_MECHANISMS, type ScramMechanism, textSalt } from '../../metadata/scram-keys.js'
import type { Client } from '../client.js'
import { checked } from '../failure.js'

export interface Credential {
  readonly user: string
  readonly mechanism: string
  readonly iterations: number
}

const SALT_BYTES = 32

export async function credentials(client: Client): Promise<Credential[]> {
  const { results } = checked(await client.toAny(DescribeUserScramCredentials, { users: null }), 'users')
  return sortedBy(results, ({ user }) => user).flatMap(({ user, credentialInfos }) =>
    sortedBy(credentialInfos, ({ mechanism }) => mechanism).map(({ mechanism, iterations }) => ({
      user,
      mechanism: SCRAM_MECHANISMS.find(({ type }) => type === mechanism)?.name ?? String(mechanism),
      iterations,
    })),
  )
}

/** Sets a user's password for one SCRAM mechanism. The API does not allow several mechanisms in one request. */
export async function setPassword(
  client: Client,
  user: string,
  password: string,
  { name, type, hash, bytes }: ScramMechanism,
  iterations: number,
): Promise<Credential> {
  const salt = textSalt(randomBytes(SALT_BYTES))
  const saltedPassword = await promisify(pbkdf2)(password, salt, iterations, bytes, hash)
  const request = { deletions: [], upsertions: [{ name: user, mechanism: type, iterations, salt, saltedPassword }] }
  await client.toController(`user '${user}'`, AlterUserScramCredentials, request, ({ results }) => results)
  return { user, mechanism: name, iterations }
}

export async function deleteCredential(
  client: Client,
  { user, mechanism }: Omit<Credential, 'iterations'>,
): Promise<void> {
  const type = SCRAM_MECHANISMS.find(({ name }) => name === mechanism)?.type ?? Number(mechanism)
  const request = { deletions: [{ name: user, mechanism: type }], upsertions: [] }
  await client.toController(`user '${user}'`, AlterUserScramCredentials, request, ({ results }) => results)
}
