import { LOG_OVERHEAD_BYTES, sizeInBytes } from '#protocol/records/batch.js'
import { logSuffix } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import type { ReadResult } from '../log/log-types.js'
import { readRecordsUnblocked } from '../log/reading/unblocked-read.js'
import { LogError } from '../log-error.js'
import {
  baseOffsetAt,
  completeSizeAt,
  HEADER_BYTES_MAX,
  isIntactAt,
  lastOffsetAt,
  leaderEpochAt,
} from '../segment/any-batch.js'
import { isDamaged, judgeBatch, placeFrom } from '../segment/batch-rule.js'

/**
 * What the reader knows about the offsets and epochs that the batches must have. The read began at `fromOffset`, and
 * the log has no gaps from `gapsBelow` on.
 */
export interface KnownOrder {
  readonly fromOffset: number
  readonly gapsBelow: number
  /**
   * The leader epoch of the batch before `fromOffset`. A batch with a lower epoch counts as damaged. Batches below
   * `gapsBelow` are exempt, because old versions of Kafka may have written them with a lower epoch.
   */
  readonly epochMin?: number
  /** Returns the exact leader epoch of an offset, or -1 if it is unknown. Absent if the log is on another broker. */
  readonly epochOf?: (offset: number) => number
}

const ANY_GAPS: KnownOrder = { fromOffset: 0, gapsBelow: Infinity }

/**
 * Checks batches that were read from a log, and returns the total size of those that can be used. It stops at a batch
 * that is incomplete or has a later epoch than `epochMax`. Throws LogError CORRUPT_MESSAGE if a batch is damaged.
 *
 * A batch after a gap is left for the next read, unless it is the first, or the next header is in `records` too. The
 * last batch of a log has no next header, so only `gapsBelow` can show a raised base offset there.
 */
export function checkBatches(records: Buffer, epochMax = Infinity, known = ANY_GAPS): number {
  const { fromOffset, gapsBelow, epochMin = -1 } = known
  // The first batch may begin before the offset that was asked for.
  const firstOffset = records.length < LOG_OVERHEAD_BYTES ? 0 : Math.min(baseOffsetAt(records, 0), fromOffset)
  const epochOf = (offset: number): number => (offset < gapsBelow ? -1 : (known.epochOf?.(offset) ?? -1))
  const place = placeFrom(firstOffset, { gapsEnd: Math.max(fromOffset, gapsBelow), epochOf })
  let lastEpoch = -1
  for (let at = 0; ; at += sizeInBytes(records, at)) {
    const verdict = judgeBatch(records, at, place)
    if (verdict === 'cut off' || (verdict === 'unconfirmed' && at > 0)) return at
    const [first, epoch] = [baseOffsetAt(records, at), leaderEpochAt(records, at)]
    if (epoch > epochMax && verdict !== 'wrong length') return at
    if (isDamaged(verdict)) throw damaged(first, `it has a ${verdict}`)

    // Without the log's epochs, a batch's epoch must at least fit those of its neighbours.
    const next = at + sizeInBytes(records, at)
    const nextEpoch = records.length - next < HEADER_BYTES_MAX ? epoch : leaderEpochAt(records, next)
    const isOutlier = lastEpoch >= 0 && nextEpoch >= lastEpoch && (epoch < lastEpoch || epoch > nextEpoch)
    if (isOutlier || (first >= gapsBelow && epoch < Math.max(lastEpoch, epochMin)))
      throw damaged(first, 'it has a wrong leader epoch')
    lastEpoch = epoch
    place.nextOffset = lastOffsetAt(records, at) + 1
  }
}

/** Returns the batches up to the first one without a valid length. They share their memory with `bytes`. */
export function splitByLength(bytes: Buffer): Buffer[] {
  const batches: Buffer[] = []
  for (let at = 0, size = 0; (size = completeSizeAt(bytes, at, bytes.length - at)) > 0; at += size)
    batches.push(bytes.subarray(at, at + size))
  return batches
}

export function isWholeAndIntact(batches: readonly Buffer[], bytes: Buffer): boolean {
  const length = batches.reduce((sum, batch) => sum + batch.length, 0)
  return length === bytes.length && batches.every(batch => isIntactAt(batch, 0))
}

function damaged(offset: number, problem: string): LogError {
  return new LogError('CORRUPT_MESSAGE', `the batch at offset ${offset} is damaged: ${problem}`)
}

/**
 * Reads up to the log end like `readRecordsUnblocked`, and also checks the batches for damage. Use this function if the
 * broker itself interprets the records.
 */
export function readChecked(
  log: PartitionLog,
  offset: number,
  maxBytes: number,
): ReadResult | null | Promise<ReadResult | null> {
  // Only the epoch history can show a damaged leader epoch in the last batch of a read.
  const loading = log.areEpochsLoaded ? null : log.prepareEpochs()
  if (loading !== null) return loading.then(() => readChecked(log, offset, maxBytes))

  const check = (found: ReadResult | null): ReadResult | null => {
    try {
      if (found === null) return null
      const epochOf = (first: number): number => log.epochOf(first)
      const size = checkBatches(found.buffer, Infinity, {
        fromOffset: offset,
        gapsBelow: log.state.integrity.gapsEnd,
        epochOf,
      })
      if (size === 0) throw damaged(offset, 'it is incomplete')
      if (lastOffsetAt(found.buffer, 0) < offset) throw damaged(offset, 'an earlier batch is in its place')
      return { ...found, buffer: found.buffer.subarray(0, size) }
    } catch (error) {
      suspectOffset(log, offset)
      throw error
    }
  }
  const found = readRecordsUnblocked(log, offset, maxBytes, log.logEndOffset)
  return found instanceof Promise ? found.then(check) : check(found)
}

/**
 * Reports two segments as possibly damaged: the one that contains `offset`, and the next one. A read from `offset` may
 * have returned batches of either segment.
 */
export function suspectOffset({ state }: PartitionLog, offset: number): void {
  const index = Math.max(0, state.segmentIndexOf(offset))
  for (const segment of state.segments.slice(index, index + 2)) state.environment.suspect(segment.pathOf(logSuffix))
}
