import { CURRENT_MAGIC, exactBaseTimestamp } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { addLongs } from '#protocol/records/long.js'
import { type BatchDescription, openRecords, readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { readRecord, recordCursor, recordHeaders, recordKey, recordValue } from '#protocol/records/record.js'
import { availableMemory } from '../../../../runtime/node/memory.js'
import type { MessageRow } from './types.js'

const MIB = 1024 * 1024
export const HEADERS_MAX = 10_000

export interface Batch {
  readonly topic: string
  readonly partition: number
  /** All fetched bytes of the partition. This batch starts at `header.position`. */
  readonly bytes: Uint8Array
  readonly header: BatchDescription
  readonly transaction: MessageRow['transaction']
}

export interface BatchRecord extends Omit<StoredRecord, 'sequence'> {
  readonly topic: string
  readonly partition: number
  /** The total number of headers. `headers` is cut to HEADERS_MAX, because a record can have millions. */
  readonly headerCount: number
}

let memoryBytes: number | undefined

/** A page of the largest batches takes about ten times their size, because garbage buffers are collected late. */
function inflatedBytesMax(): number {
  memoryBytes ??= availableMemory()
  return (memoryBytes < 512 * MIB ? 4 : 32) * MIB
}

/** The records with offsets in [from, to). Throws InvalidRecordError. */
export function* batchRecords(batch: Batch, from: number, to: number): Generator<BatchRecord> {
  const { topic, partition, bytes, header } = batch
  if (!header.isValid) throw new InvalidRecordError('CORRUPT_MESSAGE', 'The checksum is wrong')
  if (header.isControl || header.recordsCount === 0) return
  if (header.magic < CURRENT_MAGIC) {
    for (const record of readRecords(bytes, header.position, inflatedBytesMax())) {
      if (record.offset >= from && record.offset < to) yield { ...record, topic, partition, headerCount: 0 }
    }
    return
  }
  const cursor = recordCursor(bytes, 0, 0)
  openRecords(cursor, bytes, header.position, inflatedBytesMax(), false)
  const baseTimeMs = exactBaseTimestamp(bytes, header.position)
  for (let index = 0; index < header.recordsCount!; index++) {
    readRecord(cursor)
    const offset = header.baseOffset + cursor.offsetDelta
    if (offset >= to) return
    if (offset < from) continue
    const headerCount = cursor.headersCount
    yield {
      topic,
      partition,
      offset,
      timestamp:
        header.timestampType === 'LogAppendTime'
          ? header.maxTimestamp
          : Number(addLongs(baseTimeMs, cursor.timestampDelta)),
      key: recordKey(cursor),
      value: recordValue(cursor),
      headers: recordHeaders(headerCount > HEADERS_MAX ? { ...cursor, headersCount: HEADERS_MAX } : cursor),
      headerCount,
    }
  }
}

/** Returns the text that the user sees for an InvalidRecordError. Rethrows other errors. */
export function unreadable({ header }: Batch, error: unknown): string {
  if (!(error instanceof InvalidRecordError)) throw error
  return `The batch with offsets ${header.baseOffset} to ${header.lastOffset} cannot be shown. ${error.message}.`
}

/** The offset after the last batch. */
export function endOf(batches: readonly Batch[]): number {
  return batches.at(-1)!.header.lastOffset + 1
}
