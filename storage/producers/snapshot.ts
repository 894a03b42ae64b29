import { readInt16, readInt32, readInt64, writeInt16, writeInt32, writeInt64 } from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { ProducerEntry } from './producer-entry.js'
import { ProducerState } from './producer-state.js'

/*
 * Snapshots of the producer state, `<offset>.snapshot`: the state when the log ended at that offset.
 *
 *   i16 version 1 | u32 crc (CRC-32C of all that follows) | i32 count | entries of 46 bytes:
 *   i64 producerId | i16 epoch | i32 lastSequence | i64 lastOffset | i32 offsetDelta | i64 timestamp
 *   | i32 coordinatorEpoch | i64 first offset of the open transaction or -1
 *
 * A snapshot has only the last batch of each producer. See producer-loader.ts for earlier ones.
 */

const VERSION = 1
const HEADER_BYTES = 10
const CRC_START = 6
const ENTRY_BYTES = 46

export function encodeSnapshot(state: ProducerState): Buffer {
  const buffer = Buffer.alloc(HEADER_BYTES + state.count * ENTRY_BYTES)
  writeInt16(buffer, 0, VERSION)
  writeInt32(buffer, 6, state.count)
  let at = HEADER_BYTES
  // The order in memory depends on the clock, but a rebuilt snapshot must have the same bytes.
  for (const entry of [...state.entries()].sort((left, right) => left.producerId - right.producerId)) {
    writeInt64(buffer, at, entry.producerId)
    writeInt16(buffer, at + 8, entry.epoch)
    writeInt32(buffer, at + 10, entry.lastSequence)
    writeInt64(buffer, at + 14, entry.lastOffset)
    writeInt32(buffer, at + 22, entry.lastOffsetDelta)
    writeInt64(buffer, at + 26, entry.lastTimestamp)
    writeInt32(buffer, at + 34, entry.coordinatorEpoch)
    writeInt64(buffer, at + 38, entry.transactionStart)
    at += ENTRY_BYTES
  }
  writeInt32(buffer, 2, crc32c(buffer, CRC_START, buffer.length) | 0)
  return buffer
}

export function checksumOfSnapshot(buffer: Buffer): number {
  return readInt32(buffer, 2) >>> 0
}

/**
 * Decodes the snapshot for `offset`. Returns null if it is damaged, or if it names a batch at or after that offset.
 * Keeps only the `countMax` producers with the latest batches, and those with an open transaction.
 */
export function decodeSnapshot(buffer: Buffer, offset: number, countMax = Infinity): ProducerState | null {
  if (buffer.length < HEADER_BYTES || readInt16(buffer, 0) !== VERSION) return null
  if (checksumOfSnapshot(buffer) !== crc32c(buffer, CRC_START, buffer.length)) return null
  const count = readInt32(buffer, 6)
  if (count < 0 || HEADER_BYTES + count * ENTRY_BYTES !== buffer.length) return null
  const state = new ProducerState(offset)
  const isEvicted = count > countMax ? findOldest(buffer, count, count - countMax) : null
  if (isEvicted !== null) state.evictedBelow = offset
  for (let index = 0; index < count; index++) {
    const at = HEADER_BYTES + index * ENTRY_BYTES
    const epoch = readInt16(buffer, at + 8)
    const lastOffset = readInt64(buffer, at + 14)
    const timestamp = readInt64(buffer, at + 26)
    if (lastOffset >= offset) return null
    if (isEvicted?.(lastOffset) === true && readInt64(buffer, at + 38) < 0) {
      state.droppedIdMax = Math.max(state.droppedIdMax, readInt64(buffer, at))
      continue
    }
    const entry = new ProducerEntry(readInt64(buffer, at))
    entry.epoch = epoch
    if (lastOffset >= 0) {
      entry.addBatch(epoch, readInt32(buffer, at + 10), lastOffset, readInt32(buffer, at + 22), timestamp)
    }
    entry.lastTimestamp = timestamp
    entry.coordinatorEpoch = readInt32(buffer, at + 34)
    entry.transactionStart = readInt64(buffer, at + 38)
    state.load(entry)
  }
  state.sortOpen()
  return state
}

/** Returns a function that is true for the `oldestCount` lowest last offsets. Call it once for each entry. */
function findOldest(buffer: Buffer, count: number, oldestCount: number): (lastOffset: number) => boolean {
  const offsets = new Float64Array(count)
  for (let index = 0; index < count; index++)
    offsets[index] = readInt64(buffer, HEADER_BYTES + index * ENTRY_BYTES + 14)
  const last = offsets.sort()[oldestCount - 1]!
  let ties = oldestCount - offsets.indexOf(last)
  return lastOffset => lastOffset < last || (lastOffset === last && ties-- > 0)
}
