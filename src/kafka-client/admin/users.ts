import { pbkdf2, randomBytes } from 'node:crypto'
import { promisify } from 'node:util'
import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeUserScramCredentials } from '#protocol/messages/describe-user-scram-credentials.js'
import { FORCE_TAG, NODE_LOGINS_TAG } from '#protocol/ottla/node-logins-tag.js'
import { sortedBy } from '../../base/lists.js'
import { SCRAM_MECHANISMS, type ScramMechanism, textSalt } from '../../metadata/scram-keys.js'
import type { Client } from '../client.js'
import { checked, nullIfFailure } from '../failure.js'
import { BROKER_LOGINS_REQUEST } from './registrations.js'

export interface Credential {
  readonly user: string
  readonly mechanism: string
  readonly iterations: number
}

type Named = Pick<Credential, 'user' | 'mechanism'>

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

export function isOwnCredential({ mechanism: own }: Client, { user, mechanism }: Named): boolean {
  return own?.user === user && own.name === mechanism
}

/**
 * Sorts credentials for changes that take one request each. The nodes' mechanism comes first, so that a refusal leaves
 * a user unchanged. The client's own credential comes last, because it cannot log in after that change.
 */
export async function sortForChange<T extends Named>(client: Client, rows: readonly T[], force = false): Promise<T[]> {
  const response =
    force || rows.length < 2 ? null : await client.toAny(DescribeCluster, BROKER_LOGINS_REQUEST).catch(nullIfFailure)
  const logins = NODE_LOGINS_TAG.read(response ?? {})?.logins ?? []
  return sortedBy(rows, row => {
    const same = logins.filter(({ mechanism }) => mechanism === row.mechanism)
    if (same.some(({ user }) => user === row.user)) return 0
    return isOwnCredential(client, row) ? 3 : same.length > 0 ? 1 : 2
  })
}

/**
 * Sets a user's password for one SCRAM mechanism. The API does not allow several mechanisms in one request. With
 * `force`, the cluster accepts a change that locks its nodes out.
 */
export async function setPassword(
  client: Client,
  user: string,
  password: string,
  { name, type, hash, bytes }: ScramMechanism,
  iterations: number,
  force = false,
): Promise<Credential> {
  const salt = textSalt(randomBytes(SALT_BYTES))
  const saltedPassword = await promisify(pbkdf2)(password, salt, iterations, bytes, hash)
  const request = { deletions: [], upsertions: [{ name: user, mechanism: type, iterations, salt, saltedPassword }] }
  await alter(client, user, request, force)
  return { user, mechanism: name, iterations }
}

export async function deleteCredential(client: Client, { user, mechanism }: Named, force = false): Promise<void> {
  const type = SCRAM_MECHANISMS.find(({ name }) => name === mechanism)?.type ?? Number(mechanism)
  const request = { deletions: [{ name: user, mechanism: type }], upsertions: [] }
  await alter(client, user, request, force)
}

async function alter(client: Client, user: string, changes: AlterUserScramCredentialsRequest, force: boolean) {
  const request = { ...changes, ...(force && FORCE_TAG.request) }
  await client.toController(`user '${user}'`, AlterUserScramCredentials, request, ({ results }) => results)
}
