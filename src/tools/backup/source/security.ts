/** Reads the cluster's ACLs, quotas and SCRAM user names for a backup. */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { findAcls } from '../../../kafka-client/admin/acls.js'
import { allQuotas } from '../../../kafka-client/admin/quotas.js'
import { credentials } from '../../../kafka-client/admin/users.js'
import type { Client } from '../../../kafka-client/client.js'
import { Failure, hasCode, isTemporary } from '../../../kafka-client/failure.js'
import type { Report } from '../../transfer/report.js'
import type { BackupManifest } from '../format/manifest.js'

export async function readSecurity(
  client: Client,
  without: readonly string[],
  report: Report,
): Promise<Pick<BackupManifest, 'acls' | 'quotas' | 'scramUsers' | 'isSecured'>> {
  const read = async <T>(part: string, subject: string, list: () => Promise<T[]>): Promise<T[]> => {
    try {
      return without.includes(part) ? [] : await client.retrying(list)
    } catch (error) {
      if (!(error instanceof Failure) || error.code === ErrorCode.NONE || isTemporary(error)) throw error
      if (hasCode(error, ErrorCode.SECURITY_DISABLED)) return []
      const sentence = `The ${subject} cannot be read: ${errorName(error.code)}.`
      // Brokers before Kafka 2.7 cannot list users. A note is enough, because a restore only prints their names.
      if (part === 'users' && hasCode(error, ErrorCode.UNSUPPORTED_VERSION)) report.noteStanding(sentence)
      else report.problem('security-not-copied', `${sentence} To do without them, add --without ${part}.`)
      return []
    }
  }
  const acls = await read('acls', 'ACLs', () => findAcls(client, {}))
  const quotas = await read('quotas', 'quotas', () => allQuotas(client))
  const users = await read('users', 'names of SCRAM users', () => credentials(client))
  if (users.length > 0) report.noteStanding('The protocol cannot read SCRAM passwords. Set them again after a restore.')
  // Drop infinite quotas, which JSON cannot store and which limit nothing.
  const finite = quotas.map(({ entity, values }) => {
    return { entity, values: Object.fromEntries(Object.entries(values).filter(([, value]) => Number.isFinite(value))) }
  })
  const scramUsers = users.map(({ user, mechanism }) => ({ user, mechanism }))
  return { acls, quotas: finite, scramUsers, ...(client.isSecured && { isSecured: true }) }
}
