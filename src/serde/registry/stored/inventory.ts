import { contextOf, qualify } from '../state/subject-name.js'
import type { Unreadable } from './decode.js'
import { type EncodedRecord, encodeKey, encodeRecord } from './encode.js'
import type { RegistryRecord } from './records.js'

/** The estimated memory overhead per record, for its objects and index entries. */
const RECORD_OVERHEAD_BYTES = 500
/** The maximum number of USED_ID records that one write adds for the contexts in `#unsaved`. */
const SAVED_IDS_MAX = 100

/** Tracks what compaction leaves in the schemas topic: its size, the variants of each key, and the highest ids. */
export class Inventory {
  /** An estimate of the memory of the live records. */
  bytes = 0
  readonly #sizes = new Map<string, number>()
  /** Maps a record key, as we serialize it, to its variants in the topic, which differ in field order or `magic`. */
  readonly #spellings = new Map<string, Set<string>>()
  readonly #highestIds = new Map<string, number>()
  /** Contexts that need a USED_ID record, because compaction may remove all records with their highest id. */
  readonly #unsaved = new Set<string>()

  add(record: RegistryRecord, key: string, valueBytes: number): void {
    if (record.type === 'USED_ID') {
      const context = prefixOf(record.subject)
      if (this.#raise(context, record.id) === record.id) this.#unsaved.delete(context)
    } else if (record.type === 'SCHEMA') {
      const context = prefixOf(record.subject)
      if (record.value !== null) this.#raise(context, record.value.id)
      else if (this.#highestIds.has(context)) this.#unsaved.add(context)
    }
    if (!takesMemory(record)) return
    const size = sizeOf(record, key.length + valueBytes)
    this.bytes += size - (this.#sizes.get(key) ?? 0)
    if (size === 0) this.#sizes.delete(key)
    else this.#sizes.set(key, size)
    const ownKey = encodeKey(record)
    if (key === ownKey) return
    const spellings = this.#spellings.get(ownKey) ?? new Set()
    if (size === 0) spellings.delete(key)
    else spellings.add(key)
    if (spellings.size === 0) this.#spellings.delete(ownKey)
    else this.#spellings.set(ownKey, spellings)
  }

  /** Reserves the id of a lost schema. If the id is unknown, reserves the next id, because ids are sequential. */
  reserve({ subject, id }: Pick<Unreadable, 'subject' | 'id'>): RegistryRecord | null {
    if (id === 'none') return null
    const context = prefixOf(subject)
    this.#raise(context, id === 'unknown' ? (this.#highestIds.get(context) ?? 0) + 1 : id)
    this.#unsaved.add(context)
    return this.#usedId(context)
  }

  get usedIds(): { readonly subject: string; readonly id: number }[] {
    return [...this.#highestIds].map(([subject, id]) => ({ subject, id }))
  }

  /**
   * Encodes the records of a write. If the write deletes or replaces a schema, compaction may erase the highest schema
   * id from the topic. So a USED_ID record with that id is added, to keep the id from being assigned again.
   */
  prepare(records: readonly RegistryRecord[]): { readonly encoded: EncodedRecord[]; readonly addedBytes: number } {
    const encoded: EncodedRecord[] = []
    const contexts = new Set([...this.#unsaved].slice(0, SAVED_IDS_MAX))
    let addedBytes = 0
    for (const record of records) {
      const { key, value } = encodeRecord(record)
      const keyText = key.toString()
      encoded.push({ key, value })
      // Other registries may have serialized the same key differently, and compaction compares keys byte by byte. So
      // write a tombstone for each variant. Otherwise the deleted record would come back when our tombstone expires.
      const spellings = value === null ? this.#spellings.get(keyText) : undefined
      for (const spelling of spellings ?? []) encoded.push({ key: Buffer.from(spelling), value })
      if (!takesMemory(record) || (record.type === 'SCHEMA' && record.value?.deleted && this.#has(keyText))) continue
      if (record.type === 'SCHEMA' && this.#has(keyText)) contexts.add(prefixOf(record.subject))
      addedBytes += sizeOf(record, keyText.length + (value?.length ?? 0)) - (this.#sizes.get(keyText) ?? 0)
    }
    for (const context of contexts) encoded.push(encodeRecord(this.#usedId(context)))
    return { encoded, addedBytes }
  }

  #has(key: string): boolean {
    return this.#sizes.has(key) || this.#spellings.has(key)
  }

  #usedId(context: string): RegistryRecord {
    return { type: 'USED_ID', subject: context, id: this.#highestIds.get(context)! }
  }

  #raise(context: string, id: number): number {
    const before = this.#highestIds.get(context)
    if (before === undefined) this.bytes += RECORD_OVERHEAD_BYTES + context.length
    const highest = Math.max(before ?? 0, id)
    this.#highestIds.set(context, highest)
    return highest
  }
}

function takesMemory({ type }: RegistryRecord): boolean {
  return type === 'SCHEMA' || type === 'CONFIG' || type === 'MODE' || type === 'CONTEXT' || type === 'UNKNOWN'
}

function sizeOf(record: RegistryRecord, textBytes: number): number {
  const isTombstone = record.type === 'CONTEXT' ? !record.exists : 'value' in record && record.value === null
  return isTombstone ? 0 : textBytes + RECORD_OVERHEAD_BYTES
}

/** Returns the context prefix of a subject: `:.name:`, or the empty string for the default context. */
function prefixOf(subject: string): string {
  return qualify('', contextOf(subject))
}
