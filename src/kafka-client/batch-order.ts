/*
 * Checks the offsets of fetched batches.
 *
 * The checksum of a batch does not cover its base offset. So one flipped bit makes an intact batch claim other offsets,
 * and a reader that believes it skips all records in between. Only the neighbours of the batch show the damage:
 *
 *   intact    990-999 | 1000-1009 | 1010-1019
 *   damaged   990-999 | 2024-2033 | 1010-1019
 *
 * A batch after a gap is therefore trusted only if the header of its successor fits it. If the response has no
 * successor, a second fetch at the claimed offset must return the same batch.
 */
import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { isIntactAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import { Failure } from './failure.js'
import { type FetchPosition, fetchOne, type LeaderFetch, type LeaderTransport } from './leader-requests.js'
import { nameOf } from './partitions.js'

const OFFSET_BYTES = 8

/** The source has sent a batch with a wrong checksum or wrong offsets. Asking the same replica again does not help. */
export class DamagedBatch extends Failure {}

export interface TrustedBatches {
  /** The whole batches at the start of the response that are intact and in order. */
  readonly records: Uint8Array
  /** What is wrong with the batch after them, or null. */
  readonly damage: DamagedBatch | null
}

/** Checks the response to a fetch at `position`. Rejects only if a second fetch gets no response. */
export async function trustBatches(
  transport: LeaderTransport,
  position: FetchPosition,
  { records, highWatermark }: LeaderFetch,
): Promise<TrustedBatches> {
  const cutAt = (at: number, offset: number, fault: string | null): TrustedBatches => ({
    records: records.subarray(0, at),
    damage: fault === null ? null : new DamagedBatch(`${nameOf(position)}: the batch at offset ${offset} ${fault}`),
  })
  let [end, next] = [0, position.offset]
  /** The last batch, if it follows a gap: its position in the response, and the offset that was expected. */
  let jump: { readonly at: number; readonly offset: number } | null = null
  const cutAtDisorder = () => cutAt(jump?.at ?? end, jump?.offset ?? next, 'has a wrong base offset')

  for (const at of batch.batchPositions(records)) {
    const [baseOffset, endOffset] = [batch.baseOffset(records, at), lastOffsetAt(records, at) + 1]
    if (next > position.offset && baseOffset < next) return cutAtDisorder()
    if (!isIntactAt(records, at)) return cutAt(at, next, 'has a wrong checksum')
    jump = baseOffset > next ? { at, offset: next } : null
    if (!Number.isSafeInteger(endOffset) || endOffset <= baseOffset) return cutAtDisorder()
    next = Math.max(next, endOffset)
    end = at + batch.sizeInBytes(records, at)
  }

  // A broker may cut the last batch of a response short. Its offset still shows whether the one before it fits.
  const hasSuccessor = next > position.offset && records.length >= end + OFFSET_BYTES
  if (hasSuccessor && batch.baseOffset(records, end) < next) return cutAtDisorder()
  if (hasSuccessor || jump === null) return cutAt(end, next, null)

  const claimed = records.subarray(jump.at, end)
  const verdict = judge(claimed, await fetchOne(transport, position, batch.baseOffset(claimed, 0)), highWatermark)
  return verdict === 'wrong' ? cutAtDisorder() : cutAt(verdict === 'right' ? end : jump.at, next, null)
}

/** Compares a batch with the response to a fetch at its base offset. */
function judge(claimed: Uint8Array, probe: LeaderFetch, highWatermark: number): 'right' | 'wrong' | 'unknown' {
  const offset = batch.baseOffset(claimed, 0)
  if (probe.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return offset >= highWatermark ? 'wrong' : 'unknown'
  for (const at of batch.batchPositions(probe.records)) {
    if (lastOffsetAt(probe.records, at) < offset) continue
    const found = probe.records.subarray(at, at + batch.sizeInBytes(probe.records, at))
    if (Buffer.compare(found, claimed) === 0) return 'right'
    // Compaction may have rewritten or removed the batch between the two fetches. It never lowers a base offset.
    return batch.baseOffset(found, 0) < offset ? 'wrong' : 'unknown'
  }
  return 'unknown'
}
