import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { PartitionLog } from '#storage/log/log.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt } from '#storage/segment/any-batch.js'
import type { Segment } from '#storage/segment/segment.js'
import type { Partition } from '../partition/partition.js'
import { addRange, covers } from './offset-ranges.js'
import type { OffsetRange, ScrubRequest } from './scrub-tag.js'
import { type Piece, readPiece, type SourceParts } from './sources.js'

/** What one attempt to repair a replica has learned. */
export class Findings {
  /** The offsets that no replica could supply. */
  readonly missing: OffsetRange[] = []
  /** The offsets that no replica could supply, and that an operator has allowed the repair to drop. */
  readonly givenUp: OffsetRange[] = []
  readonly sources = new Set<number>()
  /** The replicas that did not answer, or whose batches could not be used in this attempt. */
  readonly unreachable = new Set<number>()
  /** The replicas that could not supply a missing offset because their own copy of it is damaged too. */
  readonly damagedToo = new Set<number>()
  /** True if the repair has copied batches whose leader epoch differs from this log's epoch history. */
  areEpochsWrong = false
}

export interface SpanOptions {
  /** The offsets that may be dropped if no replica has them, and the replicas that need not be asked. */
  readonly expendable: Pick<ScrubRequest, 'ranges' | 'unreachable'>
  /** Whether to write nothing, and only find out what is missing. */
  readonly isTrial: boolean
  readonly nowMs: number
}

/**
 * Replaces a damaged segment. Each offset is copied from some replica that has read it intact, which may be this one.
 * So the repair succeeds even if several replicas are damaged in different places. The log does not change unless every
 * offset has a source.
 *
 * The replicas of a compacted log differ, so their batches cannot be mixed freely. Suppose that we joined our older
 * batches to those of a replica that has removed a tombstone or a transaction marker. A deleted key would then return,
 * or a transaction would never end. So if any replica involved has removed a tombstone or marker, the repair is *wide*:
 * it replaces the log from its start, and switches to another source only where `#mayFollow` allows it.
 */
export class SpanRepair {
  readonly #parts: SourceParts
  readonly #partition: Partition
  readonly #log: PartitionLog
  readonly #findings: Findings
  readonly #options: SpanOptions
  /**
   * The damaged offsets, which we prefer to copy from other replicas. In the damaged part of our own file, bytes that
   * look like an intact batch may really be part of a record's value.
   */
  #doubted: OffsetRange = { fromOffset: 0, toOffset: 0 }
  #isWide = false
  /** The offset after the last batch that the repair has accepted. */
  #takenEnd = 0
  #gapEnd = 0
  /** The offset up to which every replica that has supplied batches so far has compacted its log. */
  #cleanedBelow = Infinity
  /** The offset after the last tombstone or marker removed by any replica that has supplied batches so far. */
  #purgedBelow = 0
  #lastSource = -1

  constructor(parts: SourceParts, partition: Partition, findings: Findings, options: SpanOptions) {
    this.#parts = parts
    this.#partition = partition
    this.#log = partition.log
    this.#findings = findings
    this.#options = options
  }

  /**
   * Repairs the segment. Resolves with true if it found an intact copy of every offset on some replica. Rejects with
   * LogError if the log changes meanwhile.
   */
  async run(damaged: Segment): Promise<boolean> {
    const { state } = this.#log
    await this.#log.prepareEpochs()
    const lacksRecords = damaged.damage.some(({ fromOffset, toOffset }) => fromOffset < toOffset)
    this.#isWide = lacksRecords && this.#ownPurgedBelow > state.logStartOffset
    return (await this.#replace(damaged)) ?? (await this.#replace(damaged))!
  }

  /**
   * The offset below which this replica may have removed tombstones or transaction markers. `integrity.purgedBelow`
   * misses the compactions that ran before we began to track it, so we assume that those removed tombstones too.
   */
  get #ownPurgedBelow(): number {
    const { integrity, cleanedOffset } = this.#log.state
    return Math.max(integrity.purgedBelow, Math.min(integrity.gapsBelow, cleanedOffset))
  }

  /**
   * Does the work of `run`. Resolves with null if it finds that the log must be replaced from its start, not just in
   * the damaged segment. The caller must then call this method again.
   */
  async #replace(damaged: Segment): Promise<boolean | null> {
    const { state } = this.#log
    const segments = this.#isWide ? this.#wideSpan() : [damaged]
    if (damaged.isRemoved) return false
    const span = { fromOffset: segments[0]!.baseOffset, toOffset: state.endOffsetOf(segments.at(-1)!) }
    const narrow = { fromOffset: damaged.damage[0]!.fromOffset, toOffset: damaged.damage.at(-1)!.toOffset }
    this.#doubted = this.#isWide ? span : narrow
    this.#takenEnd = span.fromOffset
    this.#cleanedBelow = Infinity
    const rewrite = new SegmentRewrite(this.#log, segments, this.#options.nowMs)
    try {
      const isComplete = await this.#collect(this.#options.isTrial ? this.#doubted : span, rewrite)
      if (isComplete !== true || this.#options.isTrial) return isComplete
      const kind = this.#findings.givenUp.length > 0 ? 'loss' : 'precaution'
      const gapEnd = this.#takenEnd < span.toOffset ? span.toOffset : this.#gapEnd
      if (gapEnd > (kind === 'loss' ? 0 : state.integrity.contiguousFrom)) this.#log.noteGap(gapEnd)
      await rewrite.finish({ kind, reason: damaged.damage[0]!.reason, timeMs: this.#options.nowMs }, this.#purgedBelow)
      return true
    } finally {
      rewrite.discard()
    }
  }

  /**
   * Returns the segments to replace if the repair must begin at the start of the log. They include every damaged
   * segment, and every segment from which this replica has removed a tombstone or marker, but never the active one.
   */
  #wideSpan(): Segment[] {
    const { state } = this.#log
    const end = Math.max(this.#ownPurgedBelow, state.segments.findLast(one => one.needsRewrite)!.baseOffset + 1)
    return state.segments.slice(0, -1).filter(({ baseOffset }) => baseOffset < end)
  }

  async #collect({ fromOffset, toOffset }: OffsetRange, rewrite: SegmentRewrite): Promise<boolean | null> {
    const { missing, givenUp } = this.#findings
    let isComplete = true
    for (let offset = fromOffset; offset < toOffset; ) {
      const found = await this.#findPiece(offset, toOffset)
      if (found === 'wide') return null
      if (typeof found === 'number') {
        const lost = { fromOffset: Math.max(offset, this.#log.logStartOffset), toOffset: found }
        const isExpendable = lost.fromOffset >= found || this.#isGivenUp(lost)
        addRange(isExpendable ? givenUp : missing, lost)
        isComplete &&= isExpendable
        offset = found
        continue
      }
      this.#take(found)
      if (isComplete && !this.#options.isTrial) await rewrite.add(found.batches)
      offset = found.nextOffset
    }
    // The rest of our own log will follow the repaired segments. So check that it has not lost a tombstone for a value
    // that the repaired segments still contain.
    const isLogJoined = !this.#isWide || this.#mayFollow(this.#log.state.integrity.purgedBelow, toOffset)
    return isComplete && isLogJoined
  }

  /**
   * Asks the replicas in turn for the batches at `fromOffset`, and resolves with the first usable answer. If no replica
   * has those batches, resolves with the next offset that some replica may have. Resolves with 'wide' if the repair
   * must start again and replace the log from its start.
   */
  async #findPiece(fromOffset: number, spanEnd: number): Promise<Piece | number | 'wide'> {
    const { nodeId } = this.#parts
    const { logStartOffset } = this.#log
    const toOffset = [this.#doubted.fromOffset, this.#doubted.toOffset, spanEnd].find(end => end > fromOffset)!
    const range = { fromOffset, toOffset: Math.min(toOffset, spanEnd) }
    let nextOffset = fromOffset < logStartOffset ? Math.min(logStartOffset, range.toOffset) : range.toOffset

    let withGap: Piece | null = null
    const damagedToo: number[] = []
    /**
     * The replicas that we cannot copy from now. Either they have removed tombstones that the batches copied so far may
     * need, or they have moved these offsets to tiered storage. We count them as unreachable, so that the offsets are
     * not declared lost and a later attempt asks again.
     */
    const ahead: number[] = []

    for (const source of this.#sourcesFor(fromOffset)) {
      const piece = await readPiece(this.#parts, this.#partition, source, range)
      if (this.#partition.log !== this.#log || this.#log.isClosed) throw this.#log.state.closedError()
      if (piece === null) this.#findings.unreachable.add(source)
      if (piece === null || piece.nextOffset <= fromOffset) continue

      if (piece.kind === 'damaged') damagedToo.push(source)
      if (piece.kind === 'absent' && this.#log.isTiered && piece.committedBelow > fromOffset) ahead.push(source)
      if (piece.kind !== 'intact') nextOffset = Math.min(nextOffset, piece.nextOffset)
      else if (!this.#isWide && source !== nodeId && piece.purgedBelow > logStartOffset) {
        this.#isWide = true
        return 'wide'
      } else if (this.#isWide && !this.#mayFollow(piece.purgedBelow, fromOffset)) ahead.push(source)
      else if (this.#fits(piece, spanEnd)) {
        const usable = this.#mayHaveGaps(piece, fromOffset) ? piece : beforeFirstGap(piece, fromOffset)
        if (usable.nextOffset > fromOffset) return usable
        withGap ??= piece
      }
    }

    // No replica has a batch at exactly `fromOffset`. Accept the gap if our log is known to have gaps in this part.
    const gapEnd = withGap === null ? Infinity : firstOffsetOf(withGap)
    const isGivenUp = this.#isGivenUp({ fromOffset, toOffset: gapEnd })
    if (withGap !== null && gapEnd <= this.#log.state.integrity.gapsBelow && !isGivenUp) return withGap

    for (const source of damagedToo) this.#findings.damagedToo.add(source)
    for (const source of ahead) if (source !== nodeId) this.#findings.unreachable.add(source)
    return Math.min(nextOffset, gapEnd)
  }

  /**
   * Whether the operator allows us to drop this range. A replica that does not answer may still have the records, so
   * the operator must also have listed each such replica as unreachable.
   */
  #isGivenUp(range: OffsetRange): boolean {
    const { ranges, unreachable } = this.#options.expendable
    return covers(ranges, range) && [...this.#findings.unreachable].every(id => unreachable.includes(id))
  }

  #sourcesFor(offset: number): number[] {
    const { nodeId } = this.#parts
    const { replicas, isr } = this.#partition
    const rank = (id: number): number => (id === this.#lastSource ? 0 : isr.includes(id) ? 1 : 2)
    const others = replicas.filter(id => id !== nodeId && !this.#findings.unreachable.has(id))
    others.sort((left, right) => rank(left) - rank(right))
    return offset >= this.#doubted.fromOffset && offset < this.#doubted.toOffset
      ? [...others, nodeId]
      : [nodeId, ...others]
  }

  /** Whether a replica's batches are the ones that our log had, and fit after the batches that we have copied. */
  #fits(piece: Piece, spanEnd: number): boolean {
    const { batches, nodeId, nextOffset, committedBelow } = piece
    if (batches.length === 0) return true
    if (baseOffsetAt(batches[0]!, 0) < this.#takenEnd || nextOffset > spanEnd) return false
    // Two replicas have the same batch at an offset if they have the same leader epoch there, or if the offset is
    // committed on both.
    const { highWatermark, isPassedOver } = this.#partition
    const isCommitted = !isPassedOver && nextOffset <= Math.min(highWatermark, committedBelow)
    // If a leader epoch began inside the damaged range, our epoch history may place its start too late. So also accept
    // batches with the same epoch as our first record after that range: the same leader wrote them.
    const nextEpoch = this.#log.epochOf(this.#doubted.toOffset)
    const isOfNextEpoch = batches.every(batch => leaderEpochAt(batch, 0) === nextEpoch)
    const hasNext = this.#doubted.toOffset < this.#log.logEndOffset
    return nodeId === this.#parts.nodeId || isCommitted || this.#hasOurEpochs(piece) || (hasNext && isOfNextEpoch)
  }

  #hasOurEpochs({ batches }: Piece): boolean {
    const isDeleted = (batch: Buffer): boolean => lastOffsetAt(batch, 0) < this.#log.logStartOffset
    return batches.every(
      batch => isDeleted(batch) || leaderEpochAt(batch, 0) === this.#log.epochOf(lastOffsetAt(batch, 0)),
    )
  }

  /**
   * Whether we may copy the batches from `offset` on from a replica that has removed its tombstones below
   * `purgedBelow`. A missing tombstone could bring back a deleted value that we have already copied. So we may copy if
   * the replica has removed no tombstone at or after `offset`. We may also copy if all replicas that supplied the
   * earlier batches have compacted up to `purgedBelow`, because their batches then contain no such value.
   */
  #mayFollow(purgedBelow: number, offset: number): boolean {
    return purgedBelow <= Math.max(offset, this.#cleanedBelow)
  }

  #mayHaveGaps({ nodeId, cleanedBelow }: Piece, fromOffset: number): boolean {
    if (nodeId === this.#parts.nodeId && fromOffset < this.#log.state.integrity.contiguousFrom) return true
    return this.#log.config.cleanupPolicy.compact || cleanedBelow > this.#takenEnd
  }

  #take(piece: Piece): void {
    for (const batch of piece.batches) {
      if (baseOffsetAt(batch, 0) > this.#takenEnd) this.#gapEnd = baseOffsetAt(batch, 0)
      this.#takenEnd = lastOffsetAt(batch, 0) + 1
    }
    this.#cleanedBelow = Math.min(this.#cleanedBelow, piece.cleanedBelow)
    this.#purgedBelow = Math.max(this.#purgedBelow, piece.purgedBelow)
    if (piece.nodeId === this.#parts.nodeId) return
    this.#lastSource = piece.nodeId
    this.#findings.sources.add(piece.nodeId)
    this.#findings.areEpochsWrong ||= !this.#hasOurEpochs(piece)
  }
}

function firstOffsetOf({ batches: [first], nextOffset }: Piece): number {
  return first === undefined ? nextOffset : baseOffsetAt(first, 0)
}

/** Returns the piece's batches from `fromOffset` up to the first gap in their offsets. */
function beforeFirstGap(piece: Piece, fromOffset: number): Piece {
  const batches: Buffer[] = []
  let nextOffset = fromOffset
  for (const batch of piece.batches) {
    if (baseOffsetAt(batch, 0) > nextOffset) break
    batches.push(batch)
    nextOffset = lastOffsetAt(batch, 0) + 1
  }
  return { ...piece, batches, nextOffset }
}
