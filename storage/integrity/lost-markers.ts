/*
 * Offsets that are given up may have held transaction markers. Without its marker, a transaction would hang, or get the
 * outcome of its producer's next one. So the repair writes new markers into the gap:
 *
 *   damaged    A A ???? A COMMIT      A is a batch of one producer
 *   repaired   A A ABORT A COMMIT
 *
 * A transaction gets its true outcome if the transaction indexes are still complete. Otherwise it is aborted, because
 * no record of unknown fate may be served.
 */

import * as batch from '#protocol/records/batch.js'
import { buildEndTransactionMarker, readControlMarker } from '#protocol/records/control.js'
import type { PartitionLog } from '../log/log.js'
import { snapshotAt } from '../log/producers/producer-loader.js'
import { decodeSnapshot } from '../producers/snapshot.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { isIntactAt } from '../segment/any-batch.js'
import { scanHeaders, type Visit } from '../segment/header-scan.js'
import type { SegmentReading } from './segment-reading.js'

type Range = Readonly<Record<'fromOffset' | 'toOffset', number>>
type Outcome = 'ABORT' | 'COMMIT'

/** The last batch of an open transaction. All replicas know the same, so they write the same marker. */
interface LastBatch {
  readonly producerEpoch: number
  readonly timestamp: number
}

/** What the log has of a producer after a gap. */
interface Sequel {
  /** Whether its first batch there fits the open transaction, so that the gap probably had no marker for it. */
  readonly seemsToContinue: boolean
  marker?: string | undefined
}

/** Follows the transactions in the batches that replace the segments from `first` on. */
export class LostMarkers {
  readonly #log: PartitionLog
  readonly #reading: SegmentReading
  /** By producer id: the open transactions, and null for those that have ended since the start of the first segment. */
  readonly #transactions = new Map<number, LastBatch | null>()
  #hasReadSnapshot = false

  constructor(log: PartitionLog, first: SegmentReading) {
    this.#log = log
    this.#reading = first
  }

  /** Call this with each batch in order. */
  add(buffer: Buffer): void {
    if (!isOfTransaction(buffer, 0)) return
    const last = { producerEpoch: batch.producerEpoch(buffer, 0), timestamp: batch.maxTimestamp(buffer, 0) }
    this.#transactions.set(batch.producerId(buffer, 0), batch.isControl(buffer, 0) ? null : last)
  }

  /** Returns the markers for a gap that follows the added batches. Rejects with LogError if the log has changed. */
  async buildFor(gap: Range): Promise<Buffer[]> {
    const open = await this.#listOpen()
    if (open.size === 0) return []
    const outcomes = await this.#reading.lookUp(() => this.#readOutcomes([...open.keys()], gap))
    const sequels = await this.#readSequels(open, gap)

    // Each marker needs an offset. If the gap has too few, those that were probably in it go first.
    const rank = (id: number): number => Number(sequels.get(id)?.seemsToContinue === true)
    const ids = [...open.keys()].sort((left, right) => rank(left) - rank(right) || left - right)
    const markers: Buffer[] = []
    for (const producerId of ids) {
      const type = outcomes === null ? 'ABORT' : outcomes.get(producerId)
      const baseOffset = gap.fromOffset + markers.length
      if (type === undefined || type === sequels.get(producerId)?.marker || baseOffset >= gap.toOffset) continue
      const place = { baseOffset, partitionLeaderEpoch: this.#log.epochOf(baseOffset) }
      markers.push(
        buildEndTransactionMarker({ type, producerId, coordinatorEpoch: 0, ...open.get(producerId)!, ...place }),
      )
    }
    return markers
  }

  async #listOpen(): Promise<Map<number, LastBatch>> {
    const { state, segment } = this.#reading
    if (!this.#hasReadSnapshot) {
      const snapshot = await this.#reading.attempt(() => snapshotAt(state, segment.baseOffset, state.watchCuts(), true))
      for (const entry of (snapshot && decodeSnapshot(snapshot, segment.baseOffset, 0))?.entries() ?? []) {
        if (entry.transactionStart < 0 || this.#transactions.has(entry.producerId)) continue
        this.#transactions.set(entry.producerId, { producerEpoch: entry.epoch, timestamp: entry.lastTimestamp })
      }
      this.#hasReadSnapshot = true
    }
    return new Map([...this.#transactions].flatMap(([id, last]) => (last === null ? [] : [[id, last] as const])))
  }

  /**
   * Returns the outcomes of the transactions that may have ended in the gap, by producer id. Returns null if a
   * transaction index may be incomplete.
   */
  #readOutcomes(ids: readonly number[], { fromOffset, toOffset }: Range): Map<number, Outcome> | null {
    const { state } = this.#reading
    const aborted: AbortedTransaction[] = []
    for (const segment of state.segmentsFrom(fromOffset)) {
      if (!segment.areAbortsKnown) return null
      if (segment.collectAborted(fromOffset, fromOffset + 1, aborted)) break
    }

    const outcomes = new Map<number, Outcome>()
    for (const id of ids) {
      const abort = aborted.find(({ producerId, firstOffset }) => producerId === id && firstOffset < fromOffset)
      const start = state.producers.get(id)?.transactionStart ?? -1
      const endsLater = abort === undefined ? start >= 0 && start < fromOffset : abort.lastOffset >= toOffset
      if (!endsLater) outcomes.set(id, abort === undefined ? 'COMMIT' : 'ABORT')
    }
    return outcomes
  }

  /** Reads on after the gap until each producer has a marker, or until more damage may hide one. */
  async #readSequels(open: ReadonlyMap<number, LastBatch>, { toOffset }: Range): Promise<Map<number, Sequel>> {
    const sequels = new Map<number, Sequel>()
    let waiting = open.size
    for (const segment of this.#reading.state.segmentsFrom(toOffset)) {
      const damage = segment.needsRewrite ? segment.damage : []
      const start = damage.find(one => one.toOffset === toOffset)?.endPosition ?? 0
      const next = damage.find(one => one.toOffset > toOffset)
      const visit: Visit = ({ buffer, at, position, isWhole }) => {
        if (waiting === 0 || position >= (next?.position ?? Infinity)) return false
        const id = batch.producerId(buffer, at)
        if (!isOfTransaction(buffer, at) || !open.has(id) || batch.baseOffset(buffer, at) < toOffset) return true
        const isMarker = batch.isControl(buffer, at)
        const seemsToContinue = isMarker || batch.producerEpoch(buffer, at) === open.get(id)!.producerEpoch
        const sequel: Sequel = sequels.get(id) ?? { seemsToContinue }
        sequels.set(id, sequel)
        if (!isMarker || 'marker' in sequel) return true
        sequel.marker = isWhole && isIntactAt(buffer, at) ? readControlMarker(buffer, at)?.type : undefined
        waiting--
        return true
      }
      const reached = await this.#reading.attempt(() => scanHeaders(segment, start, visit))
      if (reached !== segment.size || next !== undefined) break
    }
    return sequels
  }
}

function isOfTransaction(buffer: Buffer, at: number): boolean {
  return batch.magic(buffer, at) === batch.CURRENT_MAGIC && batch.isTransactional(buffer, at)
}
