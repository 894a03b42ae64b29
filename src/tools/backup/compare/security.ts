/** Compares ACLs, quotas, and the names of SCRAM users. */
import { ErrorCode } from '#protocol/errors.js'
import { type Acl, findAcls, inWords } from '../../../kafka-client/admin/acls.js'
import { allQuotas, DEFAULT_NAME } from '../../../kafka-client/admin/quotas.js'
import { credentials } from '../../../kafka-client/admin/users.js'
import { hasCode } from '../../../kafka-client/failure.js'
import type { BackupManifest, SavedQuota } from '../format/manifest.js'
import type { Context } from './context.js'

export async function compareSecurity({ client, manifest, findings }: Context, without: readonly string[]) {
  const compare = async <T>(
    noun: string,
    saved: readonly T[],
    read: () => Promise<T[]>,
    describe: (items: readonly T[]) => string[],
  ) => {
    try {
      const [then, now] = [new Set(describe(saved)), new Set(describe(await client.retrying(read)))]
      for (const text of then) if (!now.has(text)) findings.add('changed', `Only the backup has the ${noun} ${text}.`)
      for (const text of now) if (!then.has(text)) findings.add('changed', `Only the cluster has the ${noun} ${text}.`)
    } catch (error) {
      const hasNone = hasCode(error, ErrorCode.SECURITY_DISABLED, ErrorCode.UNSUPPORTED_VERSION)
      if (!hasNone || saved.length > 0) findings.unreadable(`The ${noun}s`, error, !hasNone && saved.length > 0)
    }
  }
  if (!without.includes('acls')) await compare('ACL', manifest.acls, () => findAcls(client, {}), describeAcls)
  if (!without.includes('quotas')) await compare('quota', manifest.quotas, () => allQuotas(client), describeQuotas)
  if (!without.includes('users'))
    await compare('SCRAM user', manifest.scramUsers, () => credentials(client), describeUsers)
}

function describeAcls(acls: readonly Acl[]): string[] {
  return inWords(acls).map(
    ({ permission, principal, host, operation, pattern, resourceType, name }) =>
      `${permission} ${operation} on ${pattern} ${resourceType} '${name}' for ${principal} from ${host}`,
  )
}

function describeQuotas(quotas: readonly SavedQuota[]): string[] {
  return quotas.flatMap(({ entity, values }) => {
    const owners = Object.entries(entity).map(([type, name]) => `${type} ${name === null ? DEFAULT_NAME : `'${name}'`}`)
    const limits = Object.entries(values).filter(([, value]) => Number.isFinite(value))
    return limits.map(([name, value]) => `${name}=${value} of ${owners.sort().join(' and ')}`)
  })
}

function describeUsers(users: BackupManifest['scramUsers']): string[] {
  return users.map(({ user, mechanism }) => `'${user}' with ${mechanism}`)
}
