import { isDeepStrictEqual } from 'node:util'
import { HttpError } from '../../../../base/http.js'
import { canonicalHost } from '../../../../config/ip-address.js'
import { allQuotas, alterQuotas, QUOTAS } from '../../../../kafka-client/admin/quotas.js'
import { addressBits } from '../../../../metadata/acl/acl-hosts.js'
import type { HttpRequest } from '../../../http/route.js'
import type { ConsoleContext } from '../../route.js'
import { type Check, flag, nonEmpty, nullable, object, optional, parseBody } from '../fields.js'
import { untilVisible } from '../waiting.js'
import type { QuotaRow } from './types.js'

const positive: Check<number> = (value, place) => {
  if (typeof value === 'number' && Number.isFinite(value) && value > 0) return value
  throw place.error('expected a positive number')
}

/** Validates an object that has at least one of `keys`, and returns its entries. Values may be null. */
function someOf<T>(keys: readonly string[], check: Check<T>): Check<[string, T | null][]> {
  const all = object(Object.fromEntries(keys.map(key => [key, optional(nullable(check))])))
  return (value, place) => {
    const given = Object.entries(all(value, place)).filter((entry): entry is [string, T] => entry[1] !== undefined)
    if (given.length === 0) throw place.error(`expected one of ${keys.join(', ')}`)
    return given
  }
}

export function listQuotas(_request: HttpRequest, { client }: ConsoleContext): Promise<QuotaRow[]> {
  return allQuotas(client)
}

/** Sets the limits of a quota. A null value removes a limit. Limits that the request omits are unchanged. */
export async function saveQuota(request: HttpRequest, { client }: ConsoleContext): Promise<void> {
  const {
    entity: parts,
    values,
    isNew,
  } = await parseBody(request, {
    entity: someOf(['user', 'client-id', 'ip'], nonEmpty),
    values: someOf([...QUOTAS, 'connection_creation_rate'], positive),
    isNew: flag,
  })
  const owner = Object.fromEntries(parts)
  const find = async () => (await allQuotas(client)).find(quota => isDeepStrictEqual(quota.entity, owner))
  // A new IP quota needs an IP address. Refuse host names, because Apache Kafka would resolve them through DNS.
  if (owner.ip && addressBits(owner.ip) === null && (await find()) === undefined) {
    throw new HttpError(400, 'entity.ip: expected an IP address')
  }
  // Brokers treat two spellings of an IP address as one.
  const canonical = (entity: QuotaRow['entity']) => (entity.ip ? { ip: canonicalHost(entity.ip) } : entity)
  if (isNew && (await allQuotas(client)).some(quota => isDeepStrictEqual(canonical(quota.entity), canonical(owner)))) {
    throw new HttpError(409, 'This quota exists already. To change its limits, edit it in the list.')
  }
  const entity = parts.map(([entityType, entityName]) => ({ entityType, entityName }))
  const ops = values.map(([key, value]) => ({ key, value: value ?? 0, remove: value === null }))
  await alterQuotas(client, 'the quota', { entity, ops }, false)
  await untilVisible(async () => {
    const stored = await find()
    return values.every(([key, value]) => (stored?.values[key] ?? null) === value)
  })
}
