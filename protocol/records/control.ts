import {
  BATCH_HEADER_BYTES,
  isControl,
  NO_PARTITION_LEADER_EPOCH,
  readInt16,
  readInt32,
  stampCrc,
  writeInt16,
  writeInt32,
  writeInt64,
} from './batch.js'
import { type BatchHeaderOptions, buildBatch } from './build.js'
import { invalid } from './error.js'
import { openRecords } from './reader.js'
import { readRecord, recordCursor, recordKey, recordValue } from './record.js'

/**
 * The types of control records; the index is the stored number. ABORT and COMMIT end a transaction on a partition. The
 * others belong to the raft quorum (KIP-595, KIP-630, KIP-853); their values are declared in protocol/internal.
 */
export const controlRecordTypes = [
  'ABORT',
  'COMMIT',
  'LEADER_CHANGE',
  'SNAPSHOT_HEADER',
  'SNAPSHOT_FOOTER',
  'KRAFT_VERSION',
  'KRAFT_VOTERS',
] as const
export type ControlRecordType = (typeof controlRecordTypes)[number]

const KEY_VERSION = 0
const KEY_BYTES = 4

/** The key of a control record: version i16, type i16. */
export function controlKey(type: ControlRecordType): Buffer {
  const key = Buffer.alloc(KEY_BYTES)
  writeInt16(key, 0, KEY_VERSION)
  writeInt16(key, 2, controlRecordTypes.indexOf(type))
  return key
}

/**
 * The type in the key of a control record. 'UNKNOWN' is a type of a later Kafka version, which readers skip. Throws
 * INVALID_RECORD for an invalid key.
 */
export function controlTypeOf(key: Uint8Array | null): ControlRecordType | 'UNKNOWN' {
  const bytes = key === null ? 0 : key.length
  if (key === null || bytes < KEY_BYTES) {
    const text = 'Invalid value size found for control record key. '
    throw invalid(`${text}Must have at least ${KEY_BYTES} bytes, but found only ${bytes}`)
  }
  const version = readInt16(key, 0)
  if (version < 0) {
    const text = `Invalid version found for control record: ${version}. May indicate data corruption`
    throw invalid(text)
  }
  return controlRecordTypes[readInt16(key, 2)] ?? 'UNKNOWN'
}

const MARKER_VALUE_VERSION = 0
const MARKER_VALUE_BYTES = 6

/** The value of an ABORT or COMMIT record: version i16, epoch of the transaction coordinator i32. */
export function endTransactionMarkerValue(coordinatorEpoch: number): Buffer {
  const value = Buffer.alloc(MARKER_VALUE_BYTES)
  writeInt16(value, 0, MARKER_VALUE_VERSION)
  writeInt32(value, 2, coordinatorEpoch)
  return value
}

/** The epoch of the coordinator that wrote a marker. Throws INVALID_RECORD for an invalid value. */
export function coordinatorEpochOf(value: Uint8Array | null): number {
  if (value === null || value.length < MARKER_VALUE_BYTES) {
    throw invalid('Found an end transaction marker with a value that is too short')
  }
  const version = readInt16(value, 0)
  if (version < 0) {
    const text = `Invalid version found for end transaction marker: ${version}. May indicate data corruption`
    throw invalid(text)
  }
  return readInt32(value, 2)
}

export interface ControlRecord {
  readonly type: ControlRecordType
  readonly value: Uint8Array
}

/** Builds a batch of control records with one timestamp (ms). It is never compressed. */
export function buildControlBatch(
  records: readonly ControlRecord[],
  timestamp: number,
  options: Omit<BatchHeaderOptions, 'isControl' | 'compression'> = {},
): Buffer {
  const plain = records.map(({ type, value }) => ({ timestamp, key: controlKey(type), value }))
  return buildBatch({ ...options, records: plain, isControl: true })
}

/** Position of the coordinator epoch in the batch of a marker. */
const COORDINATOR_EPOCH_AT = 73
const markerTemplates = new Map<'ABORT' | 'COMMIT', Buffer>()

/** Returns a cached marker batch. The caller copies it, and fills in the producer, epochs and timestamps. */
function markerTemplate(type: 'ABORT' | 'COMMIT'): Buffer {
  let template = markerTemplates.get(type)
  if (template === undefined) {
    template = buildControlBatch([{ type, value: endTransactionMarkerValue(0) }], 0, { isTransactional: true })
    markerTemplates.set(type, template)
  }
  return template
}

/** The marker that ends a transaction of a producer on a partition. `timestamp` is in ms. */
export function buildEndTransactionMarker(options: {
  readonly type: 'ABORT' | 'COMMIT'
  readonly coordinatorEpoch: number
  readonly producerId: number
  readonly producerEpoch: number
  readonly timestamp: number
  readonly baseOffset?: number
  readonly partitionLeaderEpoch?: number
}): Buffer {
  const marker = Buffer.from(markerTemplate(options.type))
  writeInt64(marker, 0, options.baseOffset ?? 0)
  writeInt32(marker, 12, options.partitionLeaderEpoch ?? NO_PARTITION_LEADER_EPOCH)
  writeInt64(marker, 27, options.timestamp)
  writeInt64(marker, 35, options.timestamp)
  writeInt64(marker, 43, options.producerId)
  writeInt16(marker, 51, options.producerEpoch)
  writeInt32(marker, COORDINATOR_EPOCH_AT, options.coordinatorEpoch)
  stampCrc(marker, 0)
  return marker
}

/** The type and value of the first record of a control batch. The value is a view of the buffer. */
export interface ControlMarker {
  readonly type: ControlRecordType | 'UNKNOWN'
  readonly value: Uint8Array | null
}

/** Reads the first record of the control batch at `position`; null if the batch is empty or not a control batch. */
export function readControlMarker(buffer: Uint8Array, position: number): ControlMarker | null {
  if (!isControl(buffer, position) || readInt32(buffer, position + 57) < 1) return null
  const cursor = recordCursor(buffer, position, position + BATCH_HEADER_BYTES)
  openRecords(cursor, buffer, position, MARKER_BATCH_BYTES_MAX, false)
  readRecord(cursor)
  return { type: controlTypeOf(recordKey(cursor)), value: recordValue(cursor) }
}

/** The limit for decompressing a control batch. Valid control batches are never compressed. */
const MARKER_BATCH_BYTES_MAX = 1024 * 1024
