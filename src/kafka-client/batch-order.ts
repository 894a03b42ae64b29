/*
 * Checks fetched batches by the rule of `judgeBatch`. One flipped bit makes an intact batch claim other offsets, and a
 * reader that believes it skips all records in between.
 *
 * If the response has no successor that confirms a batch after a gap, a second fetch at the claimed offsets must return
 * the same batch. A first batch that begins before the fetched offset is checked likewise, because a flipped bit may
 * also lower an offset.
 */
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { readLegacyRecords } from '#protocol/records/legacy.js'
import { completeSizeAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import { isDamaged, judgeBatch, placeFrom } from '#storage/segment/batch-rule.js'
import { Failure, refusal } from './failure.js'
import { INFLATED_BYTES_MAX } from './gaps.js'
import { type FetchPosition, fetchFromLeader, type LeaderFetch, type LeaderTransport } from './leader-requests.js'
import { nameOf } from './partitions.js'

const OFFSET_BYTES = 8
/** A confirming fetch asks for the batch plus this many bytes, so that it also gets the header of the next batch. */
const SUCCESSOR_BYTES = 1024
/**
 * The maximum wait of a confirming fetch. A broker normally answers at once, but may need this time to read from a cold
 * disk or an object store.
 */
const PROBE_WAIT_MS = 500
const LOG_CHANGES: readonly number[] = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]
const WRONG_OFFSET = 'has a wrong base offset'

export interface TrustedBatches {
  /** The whole batches at the start of the response that are intact and in order. */
  readonly records: Uint8Array
  /**
   * The damage in the batch that follows `records`, or null. One more fetch that begins at this batch is worthwhile,
   * because Ottla checks the header of the first batch of a response, and repairs it from another replica.
   */
  readonly damage: Failure | null
}

/** A batch in a response, with the offsets that it claims. */
interface PlacedBatch {
  readonly at: number
  readonly bytes: Uint8Array
  readonly baseOffset: number
  readonly endOffset: number
  /** Where the batch would begin in a log without gaps. */
  readonly expectedOffset: number
}

/**
 * Returns the batches of a fetch response that are intact and in order. It may send further fetches to confirm offsets,
 * and rejects only if those cannot reach the log. Unconfirmed batches are left out without reporting damage, and the
 * caller must fetch them again. `previousEndOffset` is the end of the batch that these must follow, if it is known.
 */
export async function trustBatches(
  transport: LeaderTransport,
  position: FetchPosition,
  { records }: LeaderFetch,
  previousEndOffset = 0,
): Promise<TrustedBatches> {
  const cutAt = ({ at, expectedOffset }: Pick<PlacedBatch, 'at' | 'expectedOffset'>, fault: string | null) => ({
    records: records.subarray(0, at),
    damage: fault === null ? null : new Failure(`${nameOf(position)}: the batch at offset ${expectedOffset} ${fault}`),
  })
  const { first, last, rest, fault } = scan(records, position.offset)
  if (first === null || last === null) return cutAt(rest, fault)
  if (first.baseOffset < previousEndOffset) return cutAt(first, WRONG_OFFSET)

  // It is normal for the first batch to begin before the fetched offset. But if a gap follows that batch, corruption
  // may have lowered its base offset, so we confirm it.
  if (first.baseOffset < position.offset && offsetAfter(records, first.at + first.bytes.length) !== first.endOffset) {
    const verdict = await probe(transport, position, first, first.baseOffset)
    if (verdict !== 'right') return cutAt(first, verdict === 'wrong' ? WRONG_OFFSET : null)
  }

  const followsGap = last.baseOffset > last.expectedOffset
  const successorOffset = offsetAfter(records, rest.at)
  if (successorOffset !== null && successorOffset < last.endOffset) return cutAt(followsGap ? last : rest, WRONG_OFFSET)
  if (successorOffset !== null || !followsGap) return cutAt(rest, fault)
  const verdict = await probe(transport, position, last, last.endOffset - 1)
  return cutAt(verdict === 'right' ? rest : last, verdict === 'wrong' ? WRONG_OFFSET : null)
}

/**
 * Scans batches while they are intact and their offsets rise. In the result, `first` and `last` are the first and last
 * good batch that has records at or after `offset`.
 */
function scan(records: Uint8Array, offset: number) {
  let first = null as PlacedBatch | null
  let last = null as PlacedBatch | null
  const rest = { at: 0, expectedOffset: offset }
  const stop = (fault: string | null) => ({ first, last, rest, fault })
  for (;;) {
    const { at, expectedOffset } = rest
    // The first batch may begin before the fetched offset. `trustBatches` confirms a last batch that follows a gap.
    const nextOffset = last === null ? Math.max(0, Math.min(offsetAfter(records, at) ?? 0, offset)) : expectedOffset
    const verdict = judgeBatch(records, at, placeFrom(nextOffset))
    if (verdict === 'cut off') return stop(null)
    if (isDamaged(verdict)) return stop(`has a ${verdict}`)
    const [baseOffset, endOffset] = [claimedOffset(records, at), lastOffsetAt(records, at) + 1]
    if (baseOffset < nextOffset) return stop(WRONG_OFFSET)
    rest.at += batch.sizeInBytes(records, at)
    if (endOffset <= offset) continue
    last = { at, bytes: records.subarray(at, rest.at), baseOffset, endOffset, expectedOffset }
    first ??= last
    rest.expectedOffset = endOffset
  }
}

/** Returns the base offset of the batch at `at`, or null. This works even if the broker has truncated the batch. */
function offsetAfter(records: Uint8Array, at: number): number | null {
  return records.length >= at + OFFSET_BYTES ? claimedOffset(records, at) : null
}

/**
 * Returns the first offset of a batch. A compressed legacy message must be decoded, because its header has only the
 * last offset.
 */
function claimedOffset(records: Uint8Array, at: number): number {
  const offset = batch.baseOffset(records, at)
  if (completeSizeAt(records, at, records.length - at) === 0 || batch.magic(records, at) >= batch.CURRENT_MAGIC)
    return offset
  try {
    const offsets = Array.from(readLegacyRecords(records, at, INFLATED_BYTES_MAX), record => record.offset)
    return offset - (offsets.at(-1)! - offsets[0]!)
  } catch {
    // Ignore the decoding error here. The caller reports it when it reads the records.
    return offset
  }
}

/**
 * Confirms the offsets of the `claimed` batch: a fetch at `offset`, which lies within it, must return the same batch.
 */
async function probe(
  transport: LeaderTransport,
  position: FetchPosition,
  claimed: PlacedBatch,
  offset: number,
): Promise<'right' | 'wrong' | 'unknown'> {
  const fetch = async (offset: number) => {
    const limits = { isCommitted: false, waitMs: PROBE_WAIT_MS, partitionBytes: claimed.bytes.length + SUCCESSOR_BYTES }
    const [fetched] = await fetchFromLeader(transport, [{ ...position, offset, lastFetchedEpoch: -1 }], limits)
    // Pass these errors on. Without leader epochs, they are the reader's only sign that the leader may have changed.
    if (LOG_CHANGES.includes(fetched!.errorCode)) throw refusal(fetched!, nameOf(position))
    // The batch may now come with a successor that contradicts it, so that the scan stops at it.
    const { first, rest } = scan(fetched!.records, offset)
    const [at, size] = [(first ?? rest).at, claimed.bytes.length]
    const isSame = Buffer.compare(fetched!.records.subarray(at, at + size), claimed.bytes) === 0
    return { ...fetched!, first, isSame, successorOffset: offsetAfter(fetched!.records, at + size) ?? Infinity }
  }
  const { errorCode, highWatermark, first, isSame, successorOffset } = await fetch(offset)
  if (isSame) return successorOffset < claimed.endOffset ? 'wrong' : 'right'
  const isOutOfRange = errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
  // The log start offset may lie inside the batch, so an out-of-range error is no sign of damage here. But the log
  // may still have the offset just before the fetched one, which the batch claims too.
  if (isOutOfRange && offset < position.offset - 1) return probe(transport, position, claimed, position.offset - 1)
  if (isOutOfRange && offset < position.offset) return 'right'
  const isBeyondEnd = isOutOfRange || (errorCode === ErrorCode.NONE && offset >= highWatermark)
  if (first === null && !isBeyondEnd) return 'unknown'

  // The two fetches disagree. Compaction, retention or truncation may have removed the batch meanwhile, so we repeat
  // the first fetch. If it still returns the batch, the batch's offset is wrong.
  const again = await fetch(claimed.expectedOffset)
  return again.isSame && (first !== null || offset >= again.highWatermark) ? 'wrong' : 'unknown'
}

/**
 * Whether a fetch at a damaged batch has brought that batch, so that it was repaired. A broker skips a batch whose base
 * offset is too low, and the reader must not take that for a gap.
 */
export function isRepairedAt(offset: number, records: Uint8Array): boolean {
  return (scan(records, offset).first?.baseOffset ?? Infinity) <= offset
}
