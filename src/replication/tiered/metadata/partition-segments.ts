import type { Lineage } from '../catalog.js'
import { type RemoteSegment, SegmentState, type TieredPartitionId } from '../remote-segment.js'
import { epochAt, lastEpochOf, sharedEndOf } from './lineage.js'
import type { SegmentRecord, SegmentUpdate } from './records.js'
import { SegmentList } from './segment-list.js'

/** The states that may follow each state. A repeated state changes nothing. */
const NEXT_STATES: Readonly<Record<SegmentState, readonly SegmentState[]>> = {
  [SegmentState.COPY_STARTED]: [SegmentState.COPY_FINISHED, SegmentState.DELETE_STARTED],
  [SegmentState.COPY_FINISHED]: [SegmentState.DELETE_STARTED],
  [SegmentState.DELETE_STARTED]: [SegmentState.DELETE_FINISHED],
  [SegmentState.DELETE_FINISHED]: [],
}

/** An upload completes late only soon after it was given up, so the ids of the latest ones are enough. */
const ABANDONED_IDS_MAX = 100

/** A finished segment in a history. It has the history's records from `fromOffset` to `endOffset`, inclusive. */
export interface Piece {
  readonly segment: RemoteSegment
  readonly fromOffset: number
  readonly endOffset: number
}

/** The remote segments of one partition. They change only when a record is replayed. */
export class PartitionSegments {
  readonly of: TieredPartitionId
  readonly finished = new SegmentList()
  /** Bytes of the finished segments. */
  finishedBytes = 0
  /** The segments that are being copied or deleted, by id. */
  readonly unsettled = new Map<string, RemoteSegment>()
  readonly #finishedById = new Map<string, RemoteSegment>()
  /** The highest offset that was ever copied in each epoch. */
  readonly #highestByEpoch = new Map<number, number>()
  #lowestStartOffset = Infinity
  #deletedEndOffset = -1
  /** The last offset of the finished segments that were deleted while they were the oldest. */
  #expiredEndOffset = -1
  /** The latest copies that were deleted before they had finished. */
  readonly #abandonedIds: string[] = []

  constructor(of: TieredPartitionId) {
    this.of = of
  }

  get size(): number {
    return this.finished.size + this.unsettled.size
  }

  byId(id: string): RemoteSegment | undefined {
    return this.#finishedById.get(id) ?? this.unsettled.get(id)
  }

  /** Returns whether anything has changed. Records that come too late or twice change nothing. */
  replay(record: SegmentRecord): boolean {
    const known = this.byId(record.segment.id)
    if (record.type === 'update') {
      if (known === undefined || !NEXT_STATES[known.state].includes(record.segment.state)) return false
      this.#update(known, record.segment)
      return true
    }
    if (known !== undefined) return false
    const { segment } = record
    this.unsettled.set(segment.id, segment)
    this.#lowestStartOffset = Math.min(this.#lowestStartOffset, segment.startOffset)
    return true
  }

  #update(known: RemoteSegment, { state, customMetadata, brokerId, eventMs }: SegmentUpdate): void {
    const segment = { ...known, of: this.of, state, customMetadata, brokerId, eventMs }
    if (this.#finishedById.delete(known.id)) {
      this.finished.remove(known)
      this.finishedBytes -= known.size
      const wasOldest = (this.finished.first?.startOffset ?? Infinity) > known.startOffset
      if (wasOldest) this.#expiredEndOffset = Math.max(this.#expiredEndOffset, known.endOffset)
    } else if (state === SegmentState.DELETE_STARTED) {
      this.#abandonedIds.push(known.id)
      if (this.#abandonedIds.length > ABANDONED_IDS_MAX) this.#abandonedIds.shift()
    }
    if (state === SegmentState.DELETE_STARTED) {
      this.unsettled.set(segment.id, segment)
      this.#deletedEndOffset = Math.max(this.#deletedEndOffset, segment.endOffset)
      return
    }
    this.unsettled.delete(segment.id)
    if (state === SegmentState.DELETE_FINISHED) return
    this.#finishedById.set(segment.id, segment)
    this.finished.add(segment)
    this.finishedBytes += segment.size
    for (const [at, [epoch]] of segment.epochs.entries()) {
      const end = (segment.epochs[at + 1]?.[1] ?? segment.endOffset + 1) - 1
      this.#highestByEpoch.set(epoch, Math.max(end, this.#highestByEpoch.get(epoch) ?? -1))
    }
  }

  /**
   * The finished segment in which `offset` has `epoch`; -1 stands for the highest epoch. Of several, it is the one that
   * ends in the latest epoch, because the others may continue a history that was given up.
   */
  segmentAt(epoch: number, offset: number): RemoteSegment | undefined {
    let best: RemoteSegment | undefined
    for (const segment of this.finished.holding(offset)) {
      const own = epochAt(segment.epochs, offset)
      if (epoch !== -1 && own !== -1 && own !== epoch) continue
      const lead =
        best === undefined ? 1 : lastEpochOf(segment) - lastEpochOf(best) || segment.endOffset - best.endOffset
      if (lead > 0) best = segment
    }
    return best
  }

  /**
   * The segments that make up a history from `fromOffset` on. Each piece begins after the one before; they leave a gap
   * where no segment has the records. The segments may change between two steps.
   */
  *piecesFrom(lineage: Lineage, fromOffset: number): Generator<Piece, void, void> {
    let offset = Math.max(fromOffset, lineage.logStartOffset)
    while (offset < lineage.logEndOffset) {
      const piece = this.#pieceAt(lineage, offset)
      if (piece !== null) yield piece
      offset = piece === null ? (this.finished.after(offset)?.startOffset ?? Infinity) : piece.endOffset + 1
    }
  }

  /** A segment that the history has whole goes before one that it shares only in part. Then the longer one wins. */
  #pieceAt(lineage: Lineage, fromOffset: number): Piece | null {
    let best: Piece | null = null
    for (const segment of this.finished.holding(fromOffset)) {
      const piece = { segment, fromOffset, endOffset: sharedEndOf(segment, lineage, fromOffset) }
      if (piece.endOffset < fromOffset) continue
      const lead =
        best === null ? 1 : Number(isWhole(piece)) - Number(isWhole(best)) || piece.endOffset - best.endOffset
      if (lead > 0) best = piece
    }
    return best
  }

  /** The last offset up to which whole segments of this history follow each other from `fromOffset` on. */
  coveredEnd(lineage: Lineage, fromOffset: number, toOffset = Infinity): number {
    let end = Math.max(fromOffset, lineage.logStartOffset) - 1
    while (end < toOffset) {
      const piece = this.#pieceAt(lineage, end + 1)
      if (piece === null || !isWhole(piece)) break
      end = piece.endOffset
    }
    return end
  }

  /**
   * The highest remote offset of a replica; -1 if nothing was copied. It decides which local segments may be deleted,
   * so it stops at the first local record that the store does not have. Kafka does not check that.
   */
  highestOffset(lineage: Lineage, localStartOffset: number): number {
    const { epochs, logEndOffset } = lineage
    const covered = this.coveredEnd(lineage, localStartOffset)
    if (covered >= Math.max(localStartOffset, lineage.logStartOffset)) return covered
    const at = epochs.findLastIndex(([epoch]) => this.#highestByEpoch.has(epoch))
    if (at === -1) return -1
    return Math.min(covered, this.#highestByEpoch.get(epochs[at]![0])!, (epochs[at + 1]?.[1] ?? logEndOffset) - 1)
  }

  /** Whether a leader has moved the log start offset beyond this offset, and has deleted segments for that reason. */
  hasExpired(offset: number): boolean {
    return offset <= this.#expiredEndOffset
  }

  /** Whether this copy was deleted before it had finished, so that no replica has ever relied on it. */
  isAbandoned(id: string): boolean {
    return this.#abandonedIds.includes(id)
  }

  /**
   * Whether the records explain what became of this offset: a segment has it, or it was deleted. If not, records were
   * lost, and an object that is not listed may be the only copy.
   */
  accountsFor(offset: number): boolean {
    if (offset < this.#lowestStartOffset) return false
    const { finished } = this
    if (finished.holding(offset).length > 0) return true
    const isInGap = finished.after(offset) !== undefined && finished.after(offset) !== finished.first
    return !isInGap && offset <= this.#deletedEndOffset
  }
}

function isWhole({ segment, endOffset }: Piece): boolean {
  return endOffset === segment.endOffset
}
