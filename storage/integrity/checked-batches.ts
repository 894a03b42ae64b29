import { batchSizeAt, LOG_OVERHEAD_BYTES } from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { logSuffix } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import { LogError } from '../log/log-error.js'
import type { ReadResult } from '../log/log-types.js'
import { readRecordsUnblocked } from '../log/unblocked-read.js'
import { baseOffsetAt, HEADER_BYTES_MAX, isIntactAt, lastOffsetAt, leaderEpochAt } from '../segment/any-batch.js'

/** The offset at which a read began, and the offset from which the log that was read has no gaps. */
export interface KnownOrder {
  readonly fromOffset: number
  readonly gapsBelow: number
  /** The leader epoch before `fromOffset`. Old versions of Kafka let epochs fall, but only below `gapsBelow`. */
  readonly epochMin?: number
  /** The exact leader epoch of an offset, if the log is at hand; -1 if it is unknown. */
  readonly epochOf?: (offset: number) => number
}

const ANY_GAPS: KnownOrder = { fromOffset: 0, gapsBelow: Infinity }

/**
 * Checks batches that were read from a log, and returns the size of those that can be used. It stops at a batch that is
 * incomplete or has a later epoch than `epochMax`. Throws LogError CORRUPT_MESSAGE if a batch is damaged.
 *
 * A damaged base offset looks like a gap, until the next batch goes backwards. So a batch after a gap is left for the
 * next read if its successor is not here. The last batch of a log has none, so `gaps` must explain each gap too.
 */
export function checkBatches(records: Buffer, epochMax = Infinity, gaps = ANY_GAPS): number {
  let at = 0
  let nextOffset = -1
  let lastEpoch = -1
  for (let size = sizeAt(records, 0); size > 0; size = sizeAt(records, at)) {
    const first = baseOffsetAt(records, at)
    const epoch = leaderEpochAt(records, at)
    if (epoch > epochMax) break
    if (!isIntactAt(records, at)) throw damaged(first, 'its checksum does not match')
    if (first > Math.max(nextOffset, gaps.fromOffset, gaps.gapsBelow))
      throw damaged(first, 'the log has no gap before it')
    const known = gaps.epochOf?.(first) ?? -1
    const isEpochWrong = known >= 0 ? epoch !== known : epoch < Math.max(lastEpoch, gaps.epochMin ?? -1)
    if (isEpochWrong && first >= gaps.gapsBelow) throw damaged(first, `its leader epoch ${epoch} does not fit the log`)

    const following = records.length - at - size
    if (at > 0 && first > nextOffset && following < LOG_OVERHEAD_BYTES) break
    const nextFirst = following < LOG_OVERHEAD_BYTES ? Infinity : baseOffsetAt(records, at + size)
    nextOffset = lastOffsetAt(records, at) + 1
    if (nextFirst < nextOffset) throw damaged(first, `the next batch begins at offset ${nextFirst}`)
    const nextEpoch = following < HEADER_BYTES_MAX ? epoch : leaderEpochAt(records, at + size)
    const isOutlier = lastEpoch >= 0 && nextEpoch >= lastEpoch && (epoch < lastEpoch || epoch > nextEpoch)
    if (isOutlier) throw damaged(first, `its leader epoch ${epoch} does not fit its neighbours`)
    lastEpoch = epoch
    at += size
  }
  return at
}

function sizeAt(records: Buffer, at: number): number {
  try {
    return batchSizeAt(records, at, records.length)
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    throw new LogError('CORRUPT_MESSAGE', error.message, { cause: error })
  }
}

function damaged(offset: number, problem: string): LogError {
  return new LogError('CORRUPT_MESSAGE', `the batch at offset ${offset} is damaged: ${problem}`)
}

/** Like `readRecordsUnblocked` up to the log end, for readers that act on the records. It checks the batches. */
export function readChecked(
  log: PartitionLog,
  offset: number,
  maxBytes: number,
): ReadResult | null | Promise<ReadResult | null> {
  const check = (found: ReadResult | null): ReadResult | null => {
    try {
      if (found === null) return null
      const epochOf = (first: number): number => (log.areEpochsLoaded ? log.epochOf(first) : -1)
      const size = checkBatches(found.buffer, Infinity, {
        fromOffset: offset,
        gapsBelow: log.state.integrity.gapsEnd,
        epochOf,
      })
      if (size === 0) throw damaged(offset, 'it is incomplete')
      return { ...found, buffer: found.buffer.subarray(0, size) }
    } catch (error) {
      suspectOffset(log, offset)
      throw error
    }
  }
  const found = readRecordsUnblocked(log, offset, maxBytes, log.logEndOffset)
  return found instanceof Promise ? found.then(check) : check(found)
}

/** Has the segments examined from which a read at `offset` may have got its batches. */
export function suspectOffset({ state }: PartitionLog, offset: number): void {
  const index = Math.max(0, state.segmentIndexOf(offset))
  for (const segment of state.segments.slice(index, index + 2)) state.environment.suspect(segment.pathOf(logSuffix))
}
