import * as batch from '#protocol/records/batch.js'
import type { ProducerState } from '../../producers/producer-state.js'

/**
 * Checks a producer snapshot's open transactions against the batches before it. If a snapshot lacked one, its ABORT
 * marker would not be indexed, and `read_committed` would deliver its records.
 *
 * Compaction cannot mislead this check, because it removes a marker only after all records of its transaction.
 */
export class TransactionCheck {
  /** By producer id: the offset of its last marker, and of its first batch after that marker. */
  readonly #markers = new Map<number, number>()
  readonly #begun = new Map<number, number>()

  /** Call this with each batch in order, up to the snapshot's offset. */
  add(buffer: Buffer, at: number): void {
    if (!batch.isTransactional(buffer, at) || batch.recordsCount(buffer, at) === 0) return
    const [producerId, offset] = [batch.producerId(buffer, at), batch.baseOffset(buffer, at)]
    if (batch.isControl(buffer, at)) {
      this.#markers.set(producerId, offset)
      this.#begun.delete(producerId)
    } else if (!this.#begun.has(producerId)) this.#begun.set(producerId, offset)
  }

  accepts(snapshot: ProducerState): boolean {
    const isOpenAt = ([producerId, offset]: [number, number]): boolean => {
      const start = snapshot.get(producerId)?.transactionStart ?? -1
      return start >= 0 && start <= offset
    }
    return [...this.#begun].every(isOpenAt) && ![...this.#markers].some(isOpenAt)
  }
}
