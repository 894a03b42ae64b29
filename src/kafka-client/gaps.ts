/*
 * Finds the offsets that a log lacks between its batches, and tells their cause.
 *
 * Compaction leaves gaps. So do transactions on some brokers: Redpanda gives one offset to the start of each
 * transaction, and sends no batch for it. Any other gap means that records are missing, as when a segment was deleted.
 */
import * as batch from '#protocol/records/batch.js'
import { isFiller } from '#protocol/records/foreign-producers.js'
import { readLegacyRecords } from '#protocol/records/legacy.js'

/** The most transactional producers that we track. This is also the longest gap that transactions can explain. */
const PRODUCERS_MAX = 64
export const INFLATED_BYTES_MAX = 256 * 1024 * 1024

export interface OffsetRange {
  readonly startOffset: number
  readonly endOffset: number
}

export interface Gap extends OffsetRange {
  /** 'unknown' means that records were lost, unless the topic is compacted. */
  readonly cause: 'compaction' | 'transactions' | 'unknown'
}

/** Whether compaction has removed records from a batch of the current format. */
export function isThinned(bytes: Uint8Array, at: number): boolean {
  return batch.recordsCount(bytes, at) <= batch.lastOffsetDelta(bytes, at)
}

/** Finds the gaps in the successive fetch responses of one partition. */
export class GapFinder {
  /** Whether a batch has shown that the log was compacted at some time, whatever the topic's configs say now. */
  #wasCompacted = false
  #endsWithTransaction = false
  #producers: Set<number> | null = null

  /**
   * Lists the gaps in intact batches fetched from `offset`. A batch that compaction has thinned also counts as a gap.
   */
  find(bytes: Uint8Array, offset: number): Gap[] {
    const found: (OffsetRange & { readonly isThinned?: true; readonly isBesideTransaction?: boolean })[] = []
    let next = offset
    const see = (startOffset: number, endOffset: number, isTransactional: boolean) => {
      const isBesideTransaction = isTransactional || this.#endsWithTransaction
      if (startOffset > next) found.push({ startOffset: next, endOffset: startOffset, isBesideTransaction })
      next = Math.max(next, endOffset)
      this.#endsWithTransaction = isTransactional
    }
    for (const at of batch.batchPositions(bytes)) {
      if (batch.magic(bytes, at) < batch.CURRENT_MAGIC) {
        for (const { offset } of readLegacyRecords(bytes, at, INFLATED_BYTES_MAX)) see(offset, offset + 1, false)
        continue
      }
      const [startOffset, endOffset] = [Math.max(offset, batch.baseOffset(bytes, at)), batch.lastOffset(bytes, at) + 1]
      const isTransactional = batch.isTransactional(bytes, at) && !isFiller(bytes, at)
      see(startOffset, endOffset, isTransactional)
      if (isThinned(bytes, at) && endOffset > offset) found.push({ startOffset, endOffset, isThinned: true })
      this.#wasCompacted ||= isThinned(bytes, at) || batch.hasDeleteHorizon(bytes, at)
      if (!isTransactional || this.#producers?.size === PRODUCERS_MAX) continue
      this.#producers = (this.#producers ?? new Set<number>()).add(batch.producerId(bytes, at))
    }
    return found.map(({ isThinned, isBesideTransaction, ...range }) =>
      isThinned ? { ...range, cause: 'compaction' } : this.explain(range, isBesideTransaction),
    )
  }

  /**
   * Determines the cause of a gap. On some brokers, beginning a transaction uses up one offset. So transactions explain
   * a gap of at most one offset per transactional producer. If neither batch next to the gap is transactional, they
   * explain at most one offset. `isBesideTransaction` defaults to whether the last batch seen was transactional.
   */
  explain(range: OffsetRange, isBesideTransaction = this.#endsWithTransaction): Gap {
    const offsetsMax = Math.min(this.#producers?.size ?? 0, isBesideTransaction ? Infinity : 1)
    if (range.endOffset - range.startOffset <= offsetsMax) return { ...range, cause: 'transactions' }
    return { ...range, cause: this.#wasCompacted ? 'compaction' : 'unknown' }
  }
}
