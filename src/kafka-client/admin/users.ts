import {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
} from '#protocol/messages/alter-user-scram-credentials.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeUserScramCredentials } from '#protocol/messages/describe-user-scram-credentials.js'
import { FORCE_TAG, NODE_LOGINS_TAG } from '#protocol/ottla/node-logins-tag.js'
import { sortedBy } from '../../base/lists.js'
import { SCRAM_MECHANISMS, type ScramMechanism, toUpsertion } from '../../metadata/scram-keys.js'
import { ROTATION_GUIDE } from '../../security/node-login.js'
import type { Client } from '../client.js'
import { checked, nullIfFailure, shellWord, usage } from '../failure.js'
import { BROKER_LOGINS_REQUEST } from './registrations.js'

export interface Credential {
  readonly user: string
  readonly mechanism: string
  readonly iterations: number
}

type Named = Pick<Credential, 'user' | 'mechanism'>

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
 * Explains why the client's user could no longer log in without the `deleted` credentials, or returns null if it could.
 * Another credential among `existing` helps only if the listener accepts its mechanism.
 */
export async function findOwnLockout(
  client: Client,
  deleted: readonly Named[],
  existing: readonly Named[],
): Promise<string | null> {
  const own = deleted.find(row => isOwnCredential(client, row))
  if (own === undefined) return null
  const isOwn = ({ user, mechanism }: Named, name: string) => user === own.user && mechanism === name
  const remains = (name: string) => existing.some(row => isOwn(row, name)) && !deleted.some(row => isOwn(row, name))
  if (client.mechanism?.offered?.().some(remains)) return null

  // Whoever overrides this refusal may override that of the cluster too, so it names both consequences.
  const isOfNodes = (await readNodeLogins(client)).some(login => isOwn(login, own.mechanism))
  return (
    `you are logged in with the ${own.mechanism} password of ${own.user}, and could not log in again without it` +
    (isOfNodes ? `. Nodes use it to log in to each other, too: ${ROTATION_GUIDE}` : '')
  )
}

/** Says which passwords among `existing` still work, although another one of the same user is among `changed`. */
export function describeUnchanged(client: Client, changed: readonly Named[], existing: readonly Named[]): string[] {
  const lines = existing.flatMap(({ user, mechanism }) => {
    const ofUser = changed.filter(row => row.user === user)
    if (ofUser.length === 0 || ofUser.some(row => row.mechanism === mechanism)) return []
    return (
      `Warning: the ${mechanism} password of ${user} is unchanged, and stays valid. ` +
      `To remove it: ottla users delete ${shellWord(user)} --mechanism ${mechanism}`
    )
  })
  // The cluster does not list its PLAIN users, so only the client's own is known.
  const plain = changed.find(({ user }) => isOwnCredential(client, { user, mechanism: 'PLAIN' }))
  if (plain === undefined) return lines
  return [...lines, `Warning: the PLAIN password of ${plain.user} stays valid. It is in the JAAS config of the nodes.`]
}

/** Returns the credentials with which the nodes log in to each other. Apache Kafka does not tell them. */
export async function readNodeLogins(client: Client): Promise<readonly Named[]> {
  const response = await client.toAny(DescribeCluster, BROKER_LOGINS_REQUEST).catch(nullIfFailure)
  return NODE_LOGINS_TAG.read(response ?? {})?.logins ?? []
}

/**
 * Sorts credentials for changes that take one request each. The nodes' mechanism comes first, so that a refusal leaves
 * a user unchanged. The client's own credential comes last, because it cannot log in after that change.
 */
export async function sortForChange<T extends Named>(client: Client, rows: readonly T[], force = false): Promise<T[]> {
  const logins = force || rows.length < 2 ? [] : await readNodeLogins(client)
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
  scram: ScramMechanism,
  iterations: number,
  force = false,
): Promise<Credential> {
  const request = { deletions: [], upsertions: [await toUpsertion(user, password, scram, iterations)] }
  await alter(client, user, request, force)
  return { user, mechanism: scram.name, iterations }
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

/** Refuses to replace a password with one that may be a mistake. `doubt` says why it may be. */
export async function expectNewUser(client: Client, name: string, doubt: string): Promise<void> {
  const mayExist = (await credentials(client).catch(nullIfFailure))?.some(({ user }) => user === name) ?? true
  if (mayExist) throw usage(`nothing was changed: ${doubt}. To replace the password of ${name} with it, add --force`)
}

/** Explains why a name is probably not the one that its author meant, or returns null. */
export function findNameDoubt(user: string): string | null {
  return user.startsWith('User:') ? `only ACLs have the prefix User:, so write '${user.slice('User:'.length)}'` : null
}

export function findPasswordDoubt(password: string): string | null {
  return password === password.trim() ? null : 'the password begins or ends with a space, which is part of it'
}
