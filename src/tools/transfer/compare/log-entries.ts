import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { foreignProducerIdAt, isFiller, isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { describeBatch, readRecords, type StoredRecord } from '#protocol/records/reader.js'

/** Copying changes only the bits of a producer id from here on. */
const KEPT_IDS = 2 ** 44
/** The byte ranges of a v2 batch that copying preserves: all but the leader epoch, checksum and producer id. */
const KEPT_BYTES = [[0, 12], [21, 43], [51]]

/** A record or a transaction marker. Compaction may rewrite its batch, but changes none of these fields. */
export interface LogEntry {
  readonly record: StoredRecord
  /** The producer of a transactional entry, or null outside of transactions. */
  readonly producerId: number | null
  /**
   * The type of a control record, such as COMMIT. FILLER is a dummy marker that only takes up an offset. Null for data
   * records.
   */
  readonly marker: string | null
  /** Whether a broker has set the timestamp. Timestamps of producers cannot be trusted. */
  readonly hasBrokerTime: boolean
  /** Whether the producer id shows that a restore or a mirror has brought the entry here, later than its timestamp. */
  readonly isCopied: boolean
}

/** Identifies the producer of a batch in a way that is the same in a topic and in its copies. */
export function readProducer(bytes: Uint8Array): number {
  return foreignProducerIdAt(bytes, 0) % KEPT_IDS
}

/** Decodes a batch's entries with offsets from `start` (inclusive) to `end` (exclusive). */
export function readEntries(bytes: Uint8Array, start: number, end: number): LogEntry[] {
  const header = describeBatch(bytes, 0)
  const producerId = header.isTransactional ? readProducer(bytes) : null
  const type = header.isControl ? (readControlMarker(bytes, 0)?.type ?? 'UNKNOWN') : null
  const marker = isFiller(bytes, 0) ? 'FILLER' : type
  const hasBrokerTime = header.isControl || header.timestampType === 'LogAppendTime'
  const isCopied = isForeignProducerId(header.producerId)
  return [...readRecords(bytes, 0)]
    .filter(({ offset }) => offset >= start && offset < end)
    .map(record => ({ record, producerId, marker, hasBrokerTime, isCopied }))
}

/** Whether two batches have the current format, and the same entries in the same encoding. */
export function isSameBatch(one: Uint8Array, other: Uint8Array): boolean {
  if ([one, other].some(bytes => batch.magic(bytes, 0) !== batch.CURRENT_MAGIC)) return false
  const isKept = ([from, to]: number[]) => isSameBytes(one.subarray(from, to), other.subarray(from, to))
  return readProducer(one) === readProducer(other) && KEPT_BYTES.every(isKept)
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

function isSameBytes(one: Uint8Array | null, other: Uint8Array | null): boolean {
  return one === null || other === null ? one === other : Buffer.compare(one, other) === 0
}
