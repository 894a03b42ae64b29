import type { ClientQuotaEntry, ClientQuotasImage, QuotaEntityPart } from '../image.js'
import type { MetadataRecordValues } from '../record.js'

/** Client quotas, built by replaying records. */
export class ClientQuotasState implements ClientQuotasImage {
  readonly #byEntity = new Map<string, ClientQuotaEntry>()

  all(): IterableIterator<ClientQuotaEntry> {
    return this.#byEntity.values()
  }

  of(entity: readonly QuotaEntityPart[]): ClientQuotaEntry | undefined {
    return this.#byEntity.get(quotaEntityKey(entity))
  }

  replayClientQuota({ entity, key, value, remove }: MetadataRecordValues['ClientQuotaRecord']): void {
    const parts = entity.map(({ entityType, entityName }) => ({ entityType, entityName }))
    const entityKey = quotaEntityKey(parts)
    const before = this.#byEntity.get(entityKey)
    const quotas = new Map(before?.quotas)
    if (remove) quotas.delete(key)
    else quotas.set(key, value)
    if (quotas.size === 0) this.#byEntity.delete(entityKey)
    else this.#byEntity.set(entityKey, { entity: before?.entity ?? parts, quotas })
  }

  copyFrom(other: ClientQuotasImage): void {
    this.#byEntity.clear()
    for (const entry of other.all()) this.#byEntity.set(quotaEntityKey(entry.entity), entry)
  }
}

/** Builds the map key of a quota entity. The order of its parts does not matter. */
export function quotaEntityKey(parts: readonly QuotaEntityPart[]): string {
  return JSON.stringify(parts.map(part => [part.entityType, part.entityName]).sort((a, b) => (a[0]! < b[0]! ? -1 : 1)))
}
