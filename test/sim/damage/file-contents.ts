/** Reads the files of a replica without the code that a node uses to check them. */
import { batchPositions, isTransactional } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import type { LogFile } from '../checkers/logs.js'

/**
 * Returns whether an offset index is valid: each entry must point to the first byte of a batch, and the entry's offset
 * must be at least that batch's last offset.
 */
export function isOffsetIndexOf({ baseOffset, batches }: LogFile, index: Buffer): boolean {
  if (index.length % 8 !== 0) return false
  const lastOffsets = new Map(batches.map(({ end, size, lastOffset }) => [end - size, lastOffset]))
  for (let at = 0; at < index.length; at += 8) {
    const lastOffset = lastOffsets.get(index.readInt32BE(at + 4)) ?? Infinity
    if (baseOffset + index.readInt32BE(at) < lastOffset) return false
  }
  return true
}

/**
 * Returns whether a closed segment's time index is valid: each entry must have the largest timestamp of the batch at
 * its offset, and the last entry must have the largest timestamp of the segment.
 */
export function isTimeIndexOf({ baseOffset, batches }: LogFile, index: Buffer): boolean {
  if (index.length % 12 !== 0) return false
  let timestamp = -1
  for (let at = 0; at < index.length; at += 12) {
    timestamp = Number(index.readBigInt64BE(at))
    const offset = baseOffset + index.readInt32BE(at + 8)
    const found = batches.find(each => each.baseOffset <= offset && offset <= each.lastOffset)
    if (found?.maxTimestamp !== timestamp) return false
  }
  return batches.every(({ maxTimestamp }) => maxTimestamp <= timestamp)
}

/**
 * Returns the offset of the latest value of each key. Compaction does not change this list. Transactional records are
 * left out, because compaction removes the aborted ones.
 */
export function liveOffsets(segments: readonly Buffer[]): number[] {
  const offsets = new Map<string, number>()
  for (const bytes of segments) {
    for (const at of batchPositions(bytes)) {
      if (isTransactional(bytes, at)) continue
      for (const { key, value, offset } of readRecords(bytes, at)) {
        const name = Buffer.from(key ?? []).toString('latin1')
        offsets.delete(name)
        if (value !== null) offsets.set(name, offset)
      }
    }
  }
  return [...offsets.values()]
}

/** Whether a `quorum-state` file has its leader, epoch and vote. A wrong bit in a field that nobody reads is harmless. */
export function isQuorumState(content: Buffer): boolean {
  try {
    const { leaderId, leaderEpoch, votedId } = JSON.parse(String(content))
    return [leaderId, leaderEpoch, votedId].every(Number.isInteger)
  } catch {
    return false
  }
}
