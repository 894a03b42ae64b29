import { loadCompression } from '#protocol/records/compression/compression.js'
import { readControlMarker } from '#protocol/records/control.js'
import { foreignProducerIdAt, isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { describeBatch, readRecords, type StoredRecord } from '#protocol/records/reader.js'

/** Copying changes only the bits of a producer id from here on. */
const KEPT_IDS = 2 ** 44

/** A record or a transaction marker. Compaction may rewrite its batch, but changes none of these fields. */
export interface LogEntry {
  readonly record: StoredRecord
  /** The producer of a transactional entry, or null outside of transactions. */
  readonly producerId: number | null
  /** The type of a control record, such as COMMIT. Null for data. */
  readonly marker: string | null
  /** Whether a broker has set the timestamp. Timestamps of producers cannot be trusted. */
  readonly hasBrokerTime: boolean
  /** Whether the producer id shows that a restore or a mirror has brought the entry here, later than its timestamp. */
  readonly isCopied: boolean
}

/** Identifies the producer of a batch in a way that is the same in a topic and in its copies. */
export function readProducer(batch: Uint8Array): number {
  return foreignProducerIdAt(batch, 0) % KEPT_IDS
}

/** Decodes a batch's entries with offsets from `start` (inclusive) to `end` (exclusive). */
export async function readEntries(batch: Uint8Array, start: number, end: number): Promise<LogEntry[]> {
  const header = describeBatch(batch, 0)
  await loadCompression(header.compressionType)
  const producerId = header.isTransactional ? readProducer(batch) : null
  const marker = header.isControl ? (readControlMarker(batch, 0)?.type ?? 'UNKNOWN') : null
  const hasBrokerTime = header.isControl || header.timestampType === 'LogAppendTime'
  const isCopied = isForeignProducerId(header.producerId)
  return [...readRecords(batch, 0)]
    .filter(({ offset }) => offset >= start && offset < end)
    .map(record => ({ record, producerId, marker, hasBrokerTime, isCopied }))
}

export function isSameEntry(one: LogEntry, other: LogEntry): boolean {
  if (one.producerId !== other.producerId || one.marker !== other.marker) return false
  if (one.marker !== null) return true
  const [a, b] = [one.record, other.record]
  return (
    a.timestamp === b.timestamp &&
    isSameBytes(a.key, b.key) &&
    isSameBytes(a.value, b.value) &&
    a.headers.length === b.headers.length &&
    a.headers.every(({ key, value }, at) => key === b.headers[at]!.key && isSameBytes(value, b.headers[at]!.value))
  )
}

export function isSameBytes(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0
}
