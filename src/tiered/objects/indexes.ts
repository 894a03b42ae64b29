/**
 * Validates and searches the indexes of a remote segment, which have the same formats as local index files. A wrong
 * entry could hide records or expose aborted records, so a single invalid entry makes the whole index invalid.
 */

import { readInt16, readInt32, readInt64 } from '#protocol/records/batch.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import { bisect } from '../../base/lists.js'
import type { RemoteSegment } from '../remote-segment.js'
import { damaged } from './damage.js'

const OFFSET_ENTRY_BYTES = 8
const TIME_ENTRY_BYTES = 12
const ABORTED_ENTRY_BYTES = 34
/** The size of the smallest batch of any format. An index has at most one entry for each batch. */
const BATCH_BYTES_MIN = 26
/** The default of `segment.index.bytes`, which is the size of an index file that was not trimmed. */
const UNTRIMMED_BYTES = 10 * 1024 * 1024

interface IndexFormat {
  readonly title: string
  readonly entryBytes: number
  /** Whether the entry at `at` lies within the segment and is in order with the previous entry. */
  isSound(bytes: Buffer, at: number, segment: RemoteSegment): boolean
}

const FORMATS = {
  offsetIndex: {
    title: 'offset index',
    entryBytes: OFFSET_ENTRY_BYTES,
    isSound: (bytes, at, { startOffset, endOffset, size }) =>
      isWithin(readInt32(bytes, at), at === 0 ? 0 : readInt32(bytes, at - 8), endOffset - startOffset) &&
      isWithin(readInt32(bytes, at + 4), at === 0 ? 0 : readInt32(bytes, at - 4), size - 1),
  },
  timeIndex: {
    title: 'time index',
    entryBytes: TIME_ENTRY_BYTES,
    isSound: (bytes, at, { startOffset, endOffset }) =>
      (at === 0 || readInt64(bytes, at) >= readInt64(bytes, at - 12)) &&
      isWithin(readInt32(bytes, at + 8), at === 0 ? 0 : readInt32(bytes, at - 4), endOffset - startOffset),
  },
  transactionIndex: {
    title: 'transaction index',
    entryBytes: ABORTED_ENTRY_BYTES,
    isSound: (bytes, at, { startOffset, endOffset }) => {
      const { firstOffset, lastOffset } = abortedAt(bytes, at)
      const earliest = at === 0 ? startOffset : readInt64(bytes, at - ABORTED_ENTRY_BYTES + 18) + 1
      return readInt16(bytes, at) === 0 && isWithin(lastOffset, earliest, endOffset) && firstOffset <= lastOffset
    },
  },
} satisfies Record<string, IndexFormat>

export type IndexKind = keyof typeof FORMATS

function isWithin(value: number, min: number, max: number): boolean {
  return value >= min && value <= max
}

/** Throws StoreFailure if an index is implausibly large for its segment. Call this before allocating the index. */
export function checkIndexSize(kind: IndexKind, bytes: number, segment: RemoteSegment, name: string): void {
  const { title, entryBytes } = FORMATS[kind]
  const bytesMax = Math.max(UNTRIMMED_BYTES, Math.ceil(segment.size / BATCH_BYTES_MIN) * entryBytes)
  if (bytes > bytesMax || bytes % entryBytes !== 0) throw damaged(name, `its ${title} cannot have ${bytes} bytes`)
}

/** Validates an index, and returns it without the zero padding of an untrimmed file. Throws StoreFailure. */
export function checkedIndex(kind: IndexKind, bytes: Buffer, segment: RemoteSegment, name: string): Buffer {
  const { title, entryBytes, isSound } = FORMATS[kind]
  let end = bytes.length
  // Kafka does not preallocate transaction indexes, so trailing zeros there are damage and not padding.
  if (kind !== 'transactionIndex') while (end > 0 && bytes[end - 1] === 0) end--
  end = Math.ceil(end / entryBytes) * entryBytes
  for (let at = 0; at < end; at += entryBytes) {
    if (!isSound(bytes, at, segment)) throw damaged(name, `entry ${at / entryBytes} of its ${title} is impossible`)
  }
  return end === bytes.length ? bytes : Buffer.from(bytes.subarray(0, end))
}

/** The number of entries at the start of an index for which `isBefore` holds. */
function countWhile(index: Buffer, entryBytes: number, isBefore: (at: number) => boolean): number {
  return bisect(0, index.length / entryBytes, i => isBefore(i * entryBytes))
}

/** Uses the offset index to find the byte range in which the batch containing `offset` must start. */
export function positionsAround(index: Buffer, segment: RemoteSegment, offset: number): [from: number, to: number] {
  const relative = offset - segment.startOffset
  const next = countWhile(index, OFFSET_ENTRY_BYTES, at => readInt32(index, at) <= relative) * OFFSET_ENTRY_BYTES
  return [
    next === 0 ? 0 : readInt32(index, next - 4),
    next === index.length ? segment.size : readInt32(index, next + 4),
  ]
}

/** Returns the offset at which to start scanning for the first record with at least this timestamp. */
export function offsetBeforeTime(index: Buffer, segment: RemoteSegment, timestamp: number): number {
  const next = countWhile(index, TIME_ENTRY_BYTES, at => readInt64(index, at) <= timestamp) * TIME_ENTRY_BYTES
  return segment.startOffset + (next === 0 ? 0 : readInt32(index, next - 4))
}

/** The aborted transactions whose marker is at or after `from` and before `to`. */
export function* abortedBetween(index: Buffer, from: number, to: number): Generator<AbortedTransaction, void, void> {
  const first = countWhile(index, ABORTED_ENTRY_BYTES, at => readInt64(index, at + 18) < from)
  for (let at = first * ABORTED_ENTRY_BYTES; at < index.length; at += ABORTED_ENTRY_BYTES) {
    const transaction = abortedAt(index, at)
    if (transaction.lastOffset >= to) return
    yield transaction
  }
}

function abortedAt(index: Buffer, at: number): AbortedTransaction {
  return {
    producerId: readInt64(index, at + 2),
    firstOffset: readInt64(index, at + 10),
    lastOffset: readInt64(index, at + 18),
    lastStableOffset: readInt64(index, at + 26),
  }
}
