/**
 * Tells compaction from loss, before a backup gives up the saved records of a partition. Compaction removes the last
 * saved value of a key only if the key has a later record. If the source has neither, it has probably lost a segment,
 * and the backup has the last copy.
 */
import { createHash } from 'node:crypto'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readRecords } from '#protocol/records/reader.js'
import { entryOf } from '../../../base/lists.js'
import type { SavedLog } from '../../transfer/source/saved-log.js'
import { isDamage } from '../format/document.js'
import type { SavedBatches } from '../format/read-batches.js'

const KEYS_MAX = 1_000_000

/** Reads what the previous backup has of these topics. */
export type ReadSaved = (topics: ReadonlySet<string>) => AsyncIterable<SavedBatches>

/** Collects the saved values of each log. Returns none if the backup is damaged, because a new copy is better then. */
export async function readSavedValues(logs: readonly SavedLog[], read: ReadSaved): Promise<Map<SavedLog, SavedValues>> {
  const values = new Map(logs.map(log => [log, new SavedValues(log.startOffset, KEYS_MAX / logs.length)]))
  const byId = new Map([...values].map(([log, one]) => [log.id, one]))
  try {
    for await (const { chunk, bytes } of read(new Set(logs.map(({ topic }) => topic))))
      byId.get(chunk.log)?.addSaved(bytes)
  } catch (error) {
    if (!isDamage(error)) throw error
    values.clear()
  }
  return values
}

/** A record's key as a hash, and its offset. The offset of a tombstone is null. */
type Change = readonly [key: number, offset: number | null]

class SavedValues {
  /** The offset of each key's last committed value, until the source has shown that record or a later one. */
  readonly #offsets = new Map<number, number>()
  /** The changes of each producer's open transaction. */
  readonly #open = new Map<number, Change[]>()
  readonly #startOffset: number
  readonly #keysMax: number

  /** Only `keysMax` keys are checked. They are a sample of a larger table. */
  constructor(startOffset: number, keysMax: number) {
    this.#startOffset = startOffset
    this.#keysMax = keysMax
  }

  /** How many saved values are neither in the source nor replaced there. */
  get missingCount(): number {
    return this.#offsets.size
  }

  /** Call this with the saved batches, in order. */
  addSaved(bytes: Uint8Array): void {
    for (const at of batch.batchPositions(bytes)) {
      const isTransactional = batch.magic(bytes, at) === batch.CURRENT_MAGIC && batch.isTransactional(bytes, at)
      const producerId = isTransactional ? batch.producerId(bytes, at) : null
      if (producerId !== null && batch.isControl(bytes, at)) {
        if (readControlMarker(bytes, at)?.type === 'COMMIT') this.#apply(this.#open.get(producerId) ?? [])
        this.#open.delete(producerId)
        continue
      }
      const changes = producerId === null ? [] : entryOf(this.#open, producerId, () => [])
      for (const { key, value, offset } of recordsAt(bytes, at)) {
        if (key !== null && offset >= this.#startOffset) changes.push([hashOf(key), value === null ? null : offset])
      }
      if (producerId === null) this.#apply(changes)
    }
  }

  /** Call this with the source's batches, after all saved ones. */
  addSource(bytes: Uint8Array): void {
    for (const at of batch.batchPositions(bytes)) {
      for (const { key, offset } of recordsAt(bytes, at)) {
        const hash = key === null ? -1 : hashOf(key)
        if (offset >= (this.#offsets.get(hash) ?? Infinity)) this.#offsets.delete(hash)
      }
    }
  }

  #apply(changes: readonly Change[]): void {
    for (const [key, offset] of changes) {
      if (offset === null) this.#offsets.delete(key)
      else if (this.#offsets.size < this.#keysMax || this.#offsets.has(key)) this.#offsets.set(key, offset)
    }
  }
}

/** Returns no records for a batch that cannot be decoded. That must not fail a backup, which copies it unchanged. */
function recordsAt(bytes: Uint8Array, at: number) {
  if (batch.magic(bytes, at) === batch.CURRENT_MAGIC && batch.isControl(bytes, at)) return []
  try {
    return [...readRecords(bytes, at)]
  } catch (error) {
    if (error instanceof InvalidRecordError) return []
    throw error
  }
}

function hashOf(key: Uint8Array): number {
  return createHash('sha256').update(key).digest().readUIntBE(0, 6)
}
