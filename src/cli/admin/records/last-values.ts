/** `ottla consume --table`: keeps the last record of each key, as compaction would. */
import { getHeapStatistics } from 'node:v8'
import type { StoredRecord } from '#protocol/records/reader.js'
import { entryOf } from '../../../base/lists.js'
import type { ConsumedBatch, PartitionCursor } from '../../../kafka-client/consumer.js'
import { Failure } from '../../../kafka-client/failure.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { bufferOf } from '../../../serde/plain.js'
import { counted, sizeText } from '../table.js'

const BYTES_MAX = 256 * 1024 * 1024
/** The memory that a row or a header takes besides its bytes. */
const OVERHEAD_BYTES = 200

/** A record whose bytes are Latin-1 strings. A small buffer would keep a whole slab of its pool in memory. */
interface Row extends Omit<StoredRecord, 'key' | 'value' | 'headers'> {
  readonly value: string
  readonly headers: readonly (readonly [string, string | null])[]
  readonly bytes: number
}

/** The rows of a partition by key, in the order of their offsets. */
interface Rows {
  readonly cursor: PartitionCursor
  readonly byKey: Map<string, Row>
}

export class LastValues {
  readonly #partitions = new Map<string, Rows>()
  readonly #bytesMax: number
  #bytes = 0
  #keyless = 0

  constructor(bytesMax = Math.min(BYTES_MAX, getHeapStatistics().heap_size_limit / 3)) {
    this.#bytesMax = bytesMax
  }

  /** Replaces or deletes the row of the record's key. Throws Failure if the table outgrows its memory. */
  add(cursor: PartitionCursor, record: StoredRecord): void {
    if (record.key === null) {
      this.#keyless++
      return
    }
    const { byKey } = entryOf(this.#partitions, nameOf(cursor), () => ({ cursor, byKey: new Map() }))
    const { key: keyBytes, value: valueBytes, ...rest } = record
    const key = textOf(keyBytes)
    this.#bytes -= byKey.get(key)?.bytes ?? 0
    byKey.delete(key)
    if (valueBytes === null) return

    const headers = record.headers.map(one => [one.key, one.value && textOf(one.value)] as const)
    let bytes = OVERHEAD_BYTES + key.length + valueBytes.length
    for (const [name, value] of headers) bytes += OVERHEAD_BYTES + name.length + (value?.length ?? 0)
    byKey.set(key, { ...rest, value: textOf(valueBytes), headers, bytes })
    this.#bytes += bytes
    if (this.#bytes <= this.#bytesMax) return
    const remedy = 'Print one --partition at a time, or one --key'
    throw new Failure(`the table needs more than ${sizeText(this.#bytesMax)} of memory. ${remedy}`)
  }

  /** Yields the rows of each partition as records. */
  async *portions(): AsyncGenerator<ConsumedBatch> {
    const all = [...this.#partitions.values()]
    all.sort(({ cursor: a }, { cursor: b }) => a.topic.localeCompare(b.topic) || a.partition - b.partition)
    for (const { cursor, byKey } of all) yield { cursor, records: recordsOf(byKey) }
  }

  *warnings(): Generator<string> {
    if (this.#keyless > 0) yield `the table leaves out ${counted(this.#keyless, 'record')} without a key`
    const seen = new Map<string, Set<string>>()
    let repeated = 0
    for (const { cursor, byKey } of this.#partitions.values()) {
      const keys = entryOf(seen, cursor.topic, () => new Set())
      for (const key of byKey.keys()) if (keys.size === keys.add(key).size) repeated++
    }
    if (repeated === 0) return
    yield `the table has ${counted(repeated, 'row')} whose key is also in another partition. Compaction keeps them all`
  }
}

function* recordsOf(byKey: Rows['byKey']): Generator<StoredRecord> {
  for (const [key, row] of byKey) {
    const headers = row.headers.map(([name, value]) => ({ key: name, value: value === null ? null : bytesOf(value) }))
    yield { ...row, key: bytesOf(key), value: bytesOf(row.value), headers }
  }
}

function textOf(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('latin1')
}

function bytesOf(text: string): Buffer {
  return Buffer.from(text, 'latin1')
}
