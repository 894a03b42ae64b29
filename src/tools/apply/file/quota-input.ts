import { type Place, shown } from '../../../base/place.js'
import type { ConfigMap } from '../../../config/layers.js'
import { withoutUnit } from '../../../config/units.js'
import {
  IP_QUOTAS,
  isQuotaAddress,
  QUOTAS,
  type QuotaOwner,
  quotaEntity,
  quotaOperation,
} from '../../../kafka-client/admin/quotas.js'
import { expectName } from './topic-input.js'

export interface InputQuota {
  /** The owner in words, such as 'user alice with client-id billing'. */
  readonly name: string
  readonly owner: QuotaOwner
  readonly config: ConfigMap
  readonly place: Place
}

export const OWNER_FIELDS = ['user', 'client', 'ip'] as const

/** Identifies the owner of quotas in maps. */
export function quotaKey({ user, client, ip }: QuotaOwner): string {
  return JSON.stringify([ip, user, client])
}

/** Whether a name is written as for an ACL. A quota would apply only to a user or client with these very characters. */
export function looksLikePattern(name: string): boolean {
  return name.includes('*') || name.startsWith('User:')
}

/** Validates the section `quotas` of a file. */
export function parseQuotas(given: unknown, root: Place): InputQuota[] {
  const seen = new Set<string>()
  return root.list(given).map((entry, index) => {
    const place = root.at(index)
    const { user, client, ip, force, ...values } = place.fields(entry, [
      ...OWNER_FIELDS,
      ...QUOTAS,
      ...IP_QUOTAS,
      'force',
    ])
    const parts = Object.entries({ user, client, ip }).filter(([, name]) => name !== undefined)
    for (const [field, name] of parts) {
      if (!looksLikePattern(expectName(name, place.at(field))) || place.at('force').flag(force)) continue
      throw place
        .at(field)
        .error("expected one name without 'User:' and '*', or <default> for all. If you mean it, add force: true")
    }
    const owner: QuotaOwner = Object.fromEntries(parts)
    if (parts.length === 0 || (ip !== undefined && parts.length > 1))
      throw place.error('expected user, client, both or ip')
    if (owner.ip !== undefined && !isQuotaAddress(owner.ip))
      throw place.at('ip').error('expected an IP address or <default>')
    if (seen.has(quotaKey(owner))) throw place.error('an earlier entry has the same user, client and ip')
    seen.add(quotaKey(owner))

    const { known, subject } = quotaEntity(owner)
    const config = Object.entries(values).map(([name, value]) => {
      const plain = withoutUnit(name, String(value))
      try {
        if (!plain.ok) throw new Error(plain.message)
        return [name, String(quotaOperation({ name, value: plain.text }, known).value)] as const
      } catch (error) {
        throw place.at(name).error(shown((error as Error).message))
      }
    })
    return { name: subject, owner, config: new Map(config), place }
  })
}
