import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'

interface OngoingAborted {
  readonly transaction: AbortedTransaction
  /** Whether compaction has seen a batch of this transaction. If so, its marker is still needed. */
  hasBatches: boolean
}

/**
 * Tracks transactions while compaction reads a log, to tell which batches can be discarded: aborted records, and
 * markers whose transactions have no batches left.
 */
export class CompactionTransactions {
  /** Called for an aborted transaction whose marker stays, because the new segment must index it. */
  onMarkerKept: (transaction: AbortedTransaction) => void = () => {}
  /**
   * Called for an ABORT marker that no transaction index lists. Without the index entry, compaction has mistaken the
   * aborted batches for committed ones.
   */
  onUnindexed: (offset: number) => void = () => {}
  /** Aborted transactions that the scan has not reached yet, sorted by their first offset. */
  #ahead: AbortedTransaction[] = []
  readonly #aborted = new Map<number, OngoingAborted>()
  readonly #committed = new Set<number>()

  /** Adds the aborted transactions of the segments that are read next. */
  add(transactions: readonly AbortedTransaction[]): void {
    this.#ahead = this.#ahead.concat(transactions)
    this.#ahead.sort((left, right) => left.firstOffset - right.firstOffset)
  }

  /** Whether the batch is aborted data, or is a marker whose transaction's batches were all compacted away. */
  isDiscardable(buffer: Uint8Array, position: number): boolean {
    this.#enter(batch.lastOffset(buffer, position))
    const producerId = batch.producerId(buffer, position)
    if (batch.isControl(buffer, position)) return this.#isMarkerDiscardable(buffer, position, producerId)
    if (!batch.isTransactional(buffer, position)) return false
    const aborted = this.#aborted.get(producerId)
    if (aborted !== undefined) {
      aborted.hasBatches = true
      return true
    }
    this.#committed.add(producerId)
    return false
  }

  /** Passes over batches up to `endOffset` without reading them. They may belong to any aborted transaction. */
  skipTo(endOffset: number): void {
    this.#ahead = this.#ahead.filter(({ lastOffset }) => lastOffset >= endOffset)
    for (const [id, { transaction }] of this.#aborted) if (transaction.lastOffset < endOffset) this.#aborted.delete(id)
    this.#enter(endOffset - 1)
    for (const aborted of this.#aborted.values()) aborted.hasBatches = true
    this.#committed.clear()
  }

  #enter(offset: number): void {
    while (this.#ahead.length > 0 && this.#ahead[0]!.firstOffset <= offset) {
      const transaction = this.#ahead.shift()!
      if (this.#aborted.has(transaction.producerId)) continue
      this.#aborted.set(transaction.producerId, { transaction, hasBatches: false })
    }
  }

  #isMarkerDiscardable(buffer: Uint8Array, position: number, producerId: number): boolean {
    // The marker is null if an earlier compaction emptied this batch. Such a batch can be discarded.
    const marker = readControlMarker(buffer, position)
    if (marker === null) return true
    if (marker.type === 'COMMIT') return !this.#committed.delete(producerId)
    if (marker.type !== 'ABORT') return false
    const aborted = this.#aborted.get(producerId)
    this.#aborted.delete(producerId)
    if (aborted === undefined && this.#committed.delete(producerId))
      this.onUnindexed(batch.baseOffset(buffer, position))
    if (aborted?.hasBatches !== true) return true
    this.onMarkerKept(aborted.transaction)
    return false
  }
}
