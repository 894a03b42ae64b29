import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import type { ScannedBatch } from '../segment/header-scan.js'
import type { SegmentReading } from './segment-reading.js'

/** Checks that a segment's transaction index has an entry for each marker that aborts records. */
export class AbortCheck {
  /** The producers that have written records in this segment since their last marker. */
  readonly #open = new Set<number>()
  /** The producers that have a marker in this segment. */
  readonly #ended = new Set<number>()
  /**
   * Has an entry for each ABORT marker, keyed by its offset. The value is null if the marker aborts records of this
   * segment. Otherwise the value is the producer id, and any aborted records are in an earlier segment.
   */
  readonly #markers = new Map<number, number | null>()
  readonly #reading: SegmentReading

  constructor(reading: SegmentReading) {
    this.#reading = reading
  }

  /** Call this with each intact batch in order. */
  add({ buffer, at }: ScannedBatch): void {
    if (batch.magic(buffer, at) !== batch.CURRENT_MAGIC || !batch.isTransactional(buffer, at)) return
    if (batch.recordsCount(buffer, at) === 0 || batch.baseOffset(buffer, at) < this.#reading.state.logStartOffset)
      return
    const producerId = batch.producerId(buffer, at)
    if (!batch.isControl(buffer, at)) return void this.#open.add(producerId)
    const hasRecords = this.#open.delete(producerId)
    if (readControlMarker(buffer, at)?.type === 'ABORT' && (hasRecords || !this.#ended.has(producerId))) {
      this.#markers.set(batch.baseOffset(buffer, at), hasRecords ? null : producerId)
    }
    this.#ended.add(producerId)
  }

  /** Resolves with whether the index lists every aborted transaction, or with null if a file is damaged. */
  isComplete(): Promise<boolean | null> {
    const { segment, state, toOffset } = this.#reading
    return this.#reading.lookUp(() => {
      if (this.#markers.size === 0) return true
      const indexed: AbortedTransaction[] = []
      segment.collectAborted(segment.baseOffset, Math.max(toOffset, state.logEndOffset) + 1, indexed)
      const offsets = new Set(indexed.map(({ lastOffset }) => lastOffset))
      const unindexed = [...this.#markers].flatMap(([offset, producerId]) => (offsets.has(offset) ? [] : [producerId]))
      if (unindexed.length === 0 || unindexed.includes(null)) return unindexed.length === 0

      // The remaining markers can only abort records of earlier segments. Such a marker needs an index entry only if
      // the producer snapshot shows that its transaction was open at the start of this segment. Do not require the
      // entry if compaction or retention may have removed the transaction's records.
      const before = segment.baseOffset > state.integrity.gapsEnd ? state.snapshots.load(segment.baseOffset) : null
      if (before?.endOffset !== segment.baseOffset) return true
      return unindexed.every(producerId => (before.get(producerId!)?.transactionStart ?? -1) < state.localStartOffset)
    })
  }
}
