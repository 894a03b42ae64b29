/*
 * Checks that a partition's log has not diverged from our saved log.
 *
 * A partition loses its tail in an unclean election, or in a crash before a sync, and then gets other records at the
 * same offsets. Both raise its leader epoch. So two logs of one topic that have a batch of the same epoch at an offset
 * have the same history up to that offset. The backup fetches the last saved offset, and looks at the first batch:
 *
 *   - The batch has that offset. Then it must be the last saved batch, or what compaction has left of it.
 *   - The batch is later, or there is none, because compaction has removed the offset. Then the leader epoch of the
 *     partition must be unchanged, or the batch must be from an epoch whose leader had the saved records.
 *
 * Epochs can repeat if the whole cluster is rolled back to a disk snapshot. That also removes the mark (the group
 * offsets) that the previous backup committed. So if the mark is missing, we accept only an unchanged last batch.
 *
 * OffsetForLeaderEpoch would prove no more. A broker that recovers or copies a compacted log learns the epochs from the
 * remaining batches, so it may place the start of an epoch after the records that have replaced the saved ones.
 */
import * as batch from '#protocol/records/batch.js'
import { isThinned } from '../../../kafka-client/gaps.js'
import type { LastBatch, SavedPartition } from '../saved.js'

/**
 * Why a saved log cannot be continued: the source's log has diverged, nothing proves that it has not, or the source has
 * records where an earlier backup has seen a gap.
 */
export type OtherHistory = 'diverged' | 'unproven' | 'skipped'

export interface SourceBatch extends LastBatch {
  readonly baseOffset: number
  /** Whether compaction may have rewritten the batch. */
  readonly isRewritten: boolean
}

interface SourceLog {
  readonly knownTopicId: string | null
  readonly leaderEpoch: number
  readonly isCompacted: boolean
  readonly mayBeRolledBack: boolean
}

/** Checks that the source's log continues the saved one. `found` is the batch fetched at the last saved offset. */
export function compareHistory(
  { endOffset, leaderEpoch, lastBatch }: Pick<SavedPartition, 'endOffset' | 'leaderEpoch' | 'lastBatch'>,
  source: SourceLog,
  found: SourceBatch | null,
): 'same' | OtherHistory {
  const last = lastBatch?.endOffset === endOffset ? lastBatch : null
  // Matching leader epochs prove nothing if epochs may have been reused. That happens after a cluster rollback, or when
  // a topic is re-created, which we cannot detect without topic ids.
  const mayRepeatEpochs = source.knownTopicId === null || source.mayBeRolledBack
  const trustsEpochs = source.isCompacted && !mayRepeatEpochs && source.leaderEpoch >= leaderEpoch
  const isProof = (epoch = -1) => trustsEpochs && epoch >= 0 && (epoch === leaderEpoch || epoch === last?.leaderEpoch)
  if (found !== null && found.baseOffset < endOffset) {
    if (found.endOffset !== last?.endOffset || found.leaderEpoch !== last.leaderEpoch) return 'diverged'
    if (found.crc === last.crc) return 'same'
    if (!found.isRewritten) return 'diverged'
  }
  return isProof(source.leaderEpoch) || isProof(found?.leaderEpoch) ? 'same' : 'unproven'
}

/** Reads the header of a batch. For magic 0 and 1, only the offset of the last record is known. */
export function describeBatch(bytes: Uint8Array, at: number): SourceBatch {
  const baseOffset = batch.baseOffset(bytes, at)
  if (batch.magic(bytes, at) < batch.CURRENT_MAGIC) {
    const crc = batch.readInt32(bytes, at + 12) >>> 0
    return { baseOffset, endOffset: baseOffset + 1, leaderEpoch: -1, crc, isRewritten: true }
  }
  return {
    baseOffset,
    endOffset: batch.lastOffset(bytes, at) + 1,
    leaderEpoch: batch.partitionLeaderEpoch(bytes, at),
    crc: batch.storedCrc(bytes, at),
    isRewritten: isThinned(bytes, at) || batch.hasDeleteHorizon(bytes, at),
  }
}
