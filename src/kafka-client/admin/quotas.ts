import { AlterClientQuotas, type AlterClientQuotasRequest } from '#protocol/messages/alter-client-quotas.js'
import { DescribeClientQuotas } from '#protocol/messages/describe-client-quotas.js'
import { sortedBy } from '../../base/lists.js'
import { addressBits } from '../../metadata/acl/acl-hosts.js'
import type { Client } from '../client.js'
import { checked, suggestion, usage } from '../failure.js'
import type { ConfigChange, ConfigTarget } from './configs.js'

export interface QuotaOwner {
  readonly user?: string
  readonly client?: string
  readonly ip?: string
}

/** The name of the default entity, whose quota applies to users, clients or addresses without their own. */
export const DEFAULT_NAME = '<default>'
const Match = { EXACT: 0, DEFAULT: 1 } as const
export const QUOTAS = ['producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate']
const IP_QUOTAS = ['connection_creation_rate']

/** Presents the quotas of an entity as options, so that `ottla configs` can read and change them. */
export function quotaResource(client: Client, owner: QuotaOwner): ConfigTarget {
  const { user, client: clientId, ip } = owner
  // Accept only IP addresses, because Apache Kafka would resolve a host name.
  if (ip !== undefined && ip !== DEFAULT_NAME && addressBits(ip) === null)
    throw usage(`--ip ${ip}: allowed is an IP address`)
  const known = ip === undefined ? QUOTAS : IP_QUOTAS
  const parts = Object.entries({ user, 'client-id': clientId, ip }).filter(([, name]) => name !== undefined)
  const subject = parts.map(part => part.join(' ')).join(' with ')
  const entity = parts.map(([entityType, name]) => ({ entityType, entityName: name === DEFAULT_NAME ? null : name! }))
  const source = 'quota'
  return {
    subject,
    source,
    read: async () => {
      const components = entity.map(({ entityType, entityName: match }) => ({
        entityType,
        matchType: match === null ? Match.DEFAULT : Match.EXACT,
        match,
      }))
      const { entries } = checked(await client.toAny(DescribeClientQuotas, { components, strict: true }), subject)
      const values = sortedBy(entries?.[0]?.values ?? [], ({ key }) => key)
      return values.map(({ key, value }) => ({ name: key, value: String(value), source, sensitive: false }))
    },
    change: (changes, validateOnly) =>
      alterQuotas(client, subject, { entity, ops: changes.map(one => operationOf(one, known)) }, validateOnly),
  }
}

/** Reads all quotas of the cluster. A default entity has the name null. */
export async function allQuotas(client: Client) {
  const { entries } = checked(await client.toAny(DescribeClientQuotas, { components: [], strict: false }), 'quotas')
  return (entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }))
}

export async function alterQuotas(
  client: Client,
  subject: string,
  entry: AlterClientQuotasRequest['entries'][number],
  validateOnly: boolean,
): Promise<void> {
  await client.toController(subject, AlterClientQuotas, { entries: [entry], validateOnly }, ({ entries }) => entries)
}

function operationOf({ name, value }: ConfigChange, known: readonly string[]) {
  if (!known.includes(name))
    throw usage(`there is no quota '${name}'${suggestion(name, known) || `, only ${known.join(', ')}`}`)
  if (value !== null && !/^\d+(\.\d+)?$/.test(value)) throw usage(`${name}=${value}: allowed is a positive number`)
  return { key: name, value: Number(value), remove: value === null }
}
