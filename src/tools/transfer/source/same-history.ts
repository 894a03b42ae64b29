/*
 * Checks that a partition's log has not diverged from the records that we have saved.
 *
 * A partition can lose its last records in an unclean election, or in a crash before a sync, and then get other records
 * at the same offsets. Both events raise its leader epoch. So if two logs of a partition have the same epoch at an
 * offset, they are the same up to that offset. We fetch the last saved offset, and look at the first batch returned:
 *
 *   - If the batch contains that offset, it must be the last saved batch, or what compaction has left of it.
 *   - If the batch is later, or there is none, compaction has removed the offset. Then the leader epoch of the
 *     partition must be unchanged, or the batch must be from an epoch whose leader had the saved records.
 *
 * Epochs can repeat if the whole cluster is rolled back to a disk snapshot. To detect a rollback, each backup commits
 * group offsets of its own in the source. If these offsets are gone, we accept only an unchanged last batch.
 *
 * We do not use OffsetForLeaderEpoch, because it is unreliable for compacted logs. A broker that recovers or replicates
 * such a log infers the epochs from the remaining batches. It may thus report that an epoch began later than it did,
 * which would hide that the saved records were overwritten.
 */
import * as batch from '#protocol/records/batch.js'
import { isThinned } from '../../../kafka-client/gaps.js'
import type { LastBatch, SavedPartition } from '../saved.js'

/**
 * Why we cannot append to the records that are already saved for a partition:
 * - 'diverged': the source's log has diverged from them.
 * - 'unproven': we cannot rule out that it has diverged.
 * - 'skipped': the source has records at offsets that an earlier backup took for a gap.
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
