import { type Lineage, type RemoteSegment, SegmentState, type TieredPartitionId } from '../remote-segment.js'
import { epochAt, findSharedEnd, lastEpochOf } from './lineage.js'
import type { SegmentRecord, SegmentUpdate } from './records.js'
import { SegmentList } from './segment-list.js'

/** The states that may follow each state. A repeated state changes nothing. */
const NEXT_STATES: Readonly<Record<SegmentState, readonly SegmentState[]>> = {
  [SegmentState.COPY_STARTED]: [SegmentState.COPY_FINISHED, SegmentState.DELETE_STARTED],
  [SegmentState.COPY_FINISHED]: [SegmentState.DELETE_STARTED],
  [SegmentState.DELETE_STARTED]: [SegmentState.DELETE_FINISHED],
  [SegmentState.DELETE_FINISHED]: [],
}

/** How many of the latest abandoned uploads are remembered, in case their objects still appear in the store. */
const ABANDONED_IDS_MAX = 100

/** The part of an uploaded segment that matches a replica's log: `fromOffset` to `endOffset`, inclusive. */
export interface SegmentRange {
  readonly segment: RemoteSegment
  readonly fromOffset: number
  readonly endOffset: number
}

/** The remote segments of one partition. They change only when a `__remote_log_metadata` record is applied. */
export class PartitionSegments {
  readonly of: TieredPartitionId
  readonly finished = new SegmentList()
  /** The total size of the fully uploaded segments, in bytes. */
  finishedBytes = 0
  /** The segments that are being copied or deleted, by id. */
  readonly unsettled = new Map<string, RemoteSegment>()
  readonly #finishedById = new Map<string, RemoteSegment>()
  /** The highest offset that was ever uploaded, for each leader epoch. */
  readonly #highestByEpoch = new Map<number, number>()
  #lowestStartOffset = Infinity
  #deletedEndOffset = -1
  /** The highest end offset among the segments deleted from the start of the log, for example by retention. */
  #expiredEndOffset = -1
  /** The ids of the latest segments that were deleted before their upload had finished. */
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

  /** Applies a record and returns whether it changed anything. Outdated and repeated records are ignored. */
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
   * Finds the uploaded segment that holds `offset` with the given leader epoch; -1 accepts any epoch. Of several
   * matches, the one whose last epoch is highest wins: the others may end with records lost in an unclean election.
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
   * Yields the parts of remote segments that make up a replica's log, from `fromOffset` on. The ranges do not overlap,
   * and leave a gap where no segment has the records. Segments may be added or removed during the iteration.
   */
  *rangesFrom(lineage: Lineage, fromOffset: number): Generator<SegmentRange, void, void> {
    let offset = Math.max(fromOffset, lineage.logStartOffset)
    while (offset < lineage.logEndOffset) {
      const range = this.#rangeAt(lineage, offset)
      if (range !== null) yield range
      offset = range === null ? (this.finished.after(offset)?.startOffset ?? Infinity) : range.endOffset + 1
    }
  }

  /** Picks the segment for `fromOffset`. Prefers one that matches the replica's log to its end, then the longest. */
  #rangeAt(lineage: Lineage, fromOffset: number): SegmentRange | null {
    let best: SegmentRange | null = null
    for (const segment of this.finished.holding(fromOffset)) {
      const range = { segment, fromOffset, endOffset: findSharedEnd(segment, lineage, fromOffset) }
      if (range.endOffset < fromOffset) continue
      const lead =
        best === null ? 1 : Number(isWhole(range)) - Number(isWhole(best)) || range.endOffset - best.endOffset
      if (lead > 0) best = range
    }
    return best
  }

  /**
   * Returns the last offset up to which remote segments cover the replica's log without a gap, starting at
   * `fromOffset`. A segment counts only if its leader epochs match the replica's (`lineage`) up to the segment's end.
   */
  coveredEnd(lineage: Lineage, fromOffset: number, toOffset = Infinity): number {
    let end = Math.max(fromOffset, lineage.logStartOffset) - 1
    while (end < toOffset) {
      const range = this.#rangeAt(lineage, end + 1)
      if (range === null || !isWhole(range)) break
      end = range.endOffset
    }
    return end
  }

  /**
   * Returns the offset up to which the replica's log is uploaded, or -1. Local segments up to this offset may be
   * deleted. So, unlike in Kafka, the result stops before the first local record that the store lacks, even if the
   * store has later records.
   */
  highestOffset(lineage: Lineage, localStartOffset: number): number {
    const { epochs, logEndOffset } = lineage
    const covered = this.coveredEnd(lineage, localStartOffset)
    if (covered >= Math.max(localStartOffset, lineage.logStartOffset)) return covered
    const at = epochs.findLastIndex(([epoch]) => this.#highestByEpoch.has(epoch))
    if (at === -1) return -1
    return Math.min(covered, this.#highestByEpoch.get(epochs[at]![0])!, (epochs[at + 1]?.[1] ?? logEndOffset) - 1)
  }

  /** Whether the segment with this offset was deleted because a leader moved the log start offset past it. */
  hasExpired(offset: number): boolean {
    return offset <= this.#expiredEndOffset
  }

  /** Whether the segment was deleted before its upload had finished, so that no replica has ever relied on it. */
  isAbandoned(id: string): boolean {
    return this.#abandonedIds.includes(id)
  }

  /**
   * Whether the metadata shows a current or deleted segment for this offset. If an uploaded offset has neither, the
   * metadata topic has lost entries, and an object that it does not list may hold the record's only copy.
   */
  accountsFor(offset: number): boolean {
    if (offset < this.#lowestStartOffset) return false
    const { finished } = this
    if (finished.holding(offset).length > 0) return true
    const isInGap = finished.after(offset) !== undefined && finished.after(offset) !== finished.first
    return !isInGap && offset <= this.#deletedEndOffset
  }
}

function isWhole({ segment, endOffset }: SegmentRange): boolean {
  return endOffset === segment.endOffset
}
