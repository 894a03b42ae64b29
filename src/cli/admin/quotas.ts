import { sortedBy } from '../../base/lists.js'
import { allQuotas, quotaOwner } from '../../kafka-client/admin/quotas.js'
import type { AdminSession } from './session.js'

/** Lists all quotas. Users, clients and quotas are named as in the arguments of `ottla configs`. */
export async function list(session: AdminSession): Promise<void> {
  const all = (await allQuotas(session.client)).flatMap(({ entity, values }) => {
    const { user = null, client = null, ip = null } = quotaOwner(entity)
    return Object.entries(values).map(([name, value]) => ({ user, client, ip, name, value }))
  })
  const rows = sortedBy(all, ({ user, client, ip, name }) => [ip, user, client, name].join('\0'))
  await session.showTable(rows, { USER: 'user', CLIENT: 'client', IP: 'ip', QUOTA: 'name', VALUE: 'value' })
}
