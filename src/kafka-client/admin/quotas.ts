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
export const IP_QUOTAS = ['connection_creation_rate']

/** Returns the entity of an owner as requests name it, the quotas that it can have, and its name for messages. */
export function quotaEntity({ user, client, ip }: QuotaOwner) {
  const parts = Object.entries({ user, 'client-id': client, ip }).filter(([, name]) => name !== undefined)
  return {
    entity: parts.map(([entityType, name]) => ({ entityType, entityName: name === DEFAULT_NAME ? null : name! })),
    known: ip === undefined ? QUOTAS : IP_QUOTAS,
    subject: parts.map(part => part.join(' ')).join(' with '),
  }
}

/** The reverse of `quotaEntity`. It takes the names by entity type. */
export function quotaOwner(entity: Readonly<Record<string, string | null>>): QuotaOwner {
  const parts = Object.entries({ user: entity.user, client: entity['client-id'], ip: entity.ip })
  return Object.fromEntries(
    parts.flatMap(([field, name]) => (name === undefined ? [] : [[field, name ?? DEFAULT_NAME]])),
  )
}

/** Refuses a host name, which Apache Kafka would resolve. */
export function isQuotaAddress(ip: string): boolean {
  return ip === DEFAULT_NAME || addressBits(ip) !== null
}

/** Presents the quotas of an entity as options, so that `ottla configs` can read and change them. */
export function quotaResource(client: Client, owner: QuotaOwner): ConfigTarget {
  if (!isQuotaAddress(owner.ip ?? DEFAULT_NAME)) throw usage(`--ip ${owner.ip}: allowed is an IP address`)
  const { entity, known, subject } = quotaEntity(owner)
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
      alterQuotas(client, subject, { entity, ops: changes.map(one => quotaOperation(one, known)) }, validateOnly),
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

export function quotaOperation({ name, value }: ConfigChange, known: readonly string[]) {
  if (!known.includes(name))
    throw usage(`there is no quota '${name}'${suggestion(name, known) || `, only ${known.join(', ')}`}`)
  if (value !== null && !/^\d+(\.\d+)?$/.test(value)) throw usage(`${name}=${value}: allowed is a positive number`)
  return { key: name, value: Number(value), remove: value === null }
}
