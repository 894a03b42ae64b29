import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { PartitionLog } from '#storage/log/log.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt } from '#storage/segment/any-batch.js'
import { digestBatch } from '#storage/segment/digest.js'
import type { Segment } from '#storage/segment/segment.js'
import type { Partition } from '../partition/partition.js'
import { cleanedBelow, purgedBelow } from './answers.js'
import { hasSpareSpace, type Obstacle } from './obstacles.js'
import { addRange, covers } from './offset-ranges.js'
import type { OffsetRange, ScrubRequest } from './scrub-tag.js'
import { hasOurEpochs, isOfOurHistory, type Piece, readPiece, type SourceParts } from './sources.js'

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
  /** The replicas that have supplied batches, and know of no damage in their logs. */
  readonly undamaged = new Set<number>()
  /** True if the repair has copied batches whose leader epoch differs from this log's epoch history. */
  areEpochsWrong = false
  /** An undamaged in-sync replica whose batches cannot be mixed with ours, so that it must supply the whole log. */
  wholeLogFrom: number | null = null
  obstacle: Obstacle | null = null
}

export interface PatchOptions {
  /** The offsets that may be dropped if no replica has them, and the replicas that need not be asked. */
  readonly expendable: Pick<ScrubRequest, 'ranges' | 'unreachable'>
  /** Whether to write nothing, and only find out what is missing. */
  readonly isTrial: boolean
  /** Whether to take batches from any replica, and to succeed only if the segment gets its recorded digest back. */
  readonly isExact?: boolean
  /** Is called with the size of each piece before it is used. It may reject to stop the patch. */
  readonly onPiece?: (bytes: number) => Promise<void>
  readonly nowMs: number
}

/**
 * Replaces a damaged segment. Each offset is copied from some replica that has read it intact, which may be this one.
 * So the repair succeeds even if several replicas are damaged in different places. The log does not change unless every
 * offset has a source.
 *
 * The replicas of a compacted log differ, so their batches cannot be mixed freely. Suppose that we joined our older
 * batches to those of a replica that has removed a tombstone or a transaction marker. A deleted key would then return,
 * or a transaction would never end. `#judgeMix` has the rules.
 */
export class SegmentPatch {
  readonly #parts: SourceParts
  readonly #partition: Partition
  readonly #log: PartitionLog
  readonly #findings: Findings
  readonly #options: PatchOptions
  /**
   * The damaged offsets, which we prefer to copy from other replicas. In the damaged part of our own file, bytes that
   * look like an intact batch may really be part of a record's value.
   */
  #doubted: OffsetRange = { fromOffset: 0, toOffset: 0 }
  /** The offset after the last batch that the repair has accepted. */
  #takenEnd = 0
  #gapEnd = 0
  #digest = 0
  /** The offsets below which the copied batches may lack tombstones or markers, and may lack any records. */
  #purgedBelow = 0
  #thinnedBelow = 0
  /** The offset up to which every replica that has supplied batches so far has compacted its log. */
  #cleanedBelow = Infinity
  #lastSource = -1

  constructor(parts: SourceParts, partition: Partition, findings: Findings, options: PatchOptions) {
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
    if (damaged.isRemoved || !damaged.needsRewrite) return false
    const { isTrial, isExact = false, nowMs: timeMs } = this.#options
    const { fromOffset, reason, kind: damageKind } = damaged.damage[0]!
    const span = { fromOffset: damaged.baseOffset, toOffset: state.endOffsetOf(damaged) }
    this.#doubted = { fromOffset, toOffset: Math.min(damaged.damage.at(-1)!.toOffset, span.toOffset) }
    this.#takenEnd = span.fromOffset

    const rewrite = new SegmentRewrite(this.#log, [damaged], timeMs)
    try {
      if (!(await this.#collect(isTrial && !isExact ? this.#doubted : span, rewrite))) return false
      if (isExact && this.#digest !== damaged.recorded?.digest) return false
      if (isTrial) return true

      const kind = this.#findings.givenUp.length > 0 ? 'loss' : 'precaution'
      const isKept = kind === 'loss' || damageKind === 'outdated' || (await hasSpareSpace(this.#partition))
      if (this.#log.isClosed) throw state.closedError()
      const gapEnd = this.#takenEnd < span.toOffset ? span.toOffset : this.#gapEnd
      if (gapEnd > (kind === 'loss' ? 0 : state.integrity.contiguousFrom)) this.#log.noteGap(gapEnd)
      this.#log.noteThinned(Math.min(this.#thinnedBelow, span.toOffset))
      // The rewrite lowers the cleaner's offset, from which `purgedBelow` concludes what Kafka may have purged.
      this.#log.notePurged(purgedBelow(this.#partition))
      await rewrite.finish({ kind, reason, timeMs }, isExact ? 0 : this.#purgedBelow, isKept)
      return true
    } finally {
      rewrite.discard()
    }
  }

  async #collect({ fromOffset, toOffset }: OffsetRange, rewrite: SegmentRewrite): Promise<boolean> {
    const { missing, givenUp } = this.#findings
    let isComplete = true
    for (let offset = fromOffset; offset < toOffset; ) {
      const found = await this.#findPiece(offset, toOffset)
      if (found === 'whole log') return false
      if (typeof found === 'number') {
        const lost = { fromOffset: Math.max(offset, this.#log.logStartOffset), toOffset: found }
        const isExpendable = lost.fromOffset >= found || this.#isGivenUp(lost)
        addRange(isExpendable ? givenUp : missing, lost)
        isComplete &&= isExpendable
        offset = found
        continue
      }
      this.#take(found, offset)
      if (isComplete) await this.#options.onPiece?.(found.bytes)
      if (isComplete && !this.#options.isTrial) await rewrite.add(found.batches)
      offset = found.nextOffset
    }
    return isComplete
  }

  /**
   * Asks the replicas in turn for the batches at `fromOffset`, and resolves with the first usable answer. If no replica
   * has those batches, resolves with the next offset that some replica may have. Resolves with 'whole log' if
   * the log must be replaced instead.
   */
  async #findPiece(fromOffset: number, spanEnd: number): Promise<Piece | number | 'whole log'> {
    const { nodeId } = this.#parts
    const { logStartOffset } = this.#log
    const toOffset = [this.#doubted.fromOffset, this.#doubted.toOffset, spanEnd].find(end => end > fromOffset)!
    const range = { fromOffset, toOffset: Math.min(toOffset, spanEnd) }
    let nextOffset = fromOffset < logStartOffset ? Math.min(logStartOffset, range.toOffset) : range.toOffset

    let withGap: Piece | null = null
    let lastResort: Piece | null = null
    let wholeLogFrom: number | null = null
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
      if (piece.kind !== 'intact' || !this.#fits(piece, spanEnd)) continue

      if (piece.isDamaged !== true) this.#findings.undamaged.add(source)
      const mix = this.#judgeMix(piece, fromOffset)
      if (mix === 'safe') {
        const usable = this.#mayHaveGaps(piece, fromOffset) ? piece : beforeFirstGap(piece, fromOffset)
        if (usable.nextOffset > fromOffset) return usable
        withGap ??= piece
      } else if (piece.isDamaged !== true && piece.committedBelow > 0) wholeLogFrom ??= source
      else if (mix === 'last resort') lastResort ??= piece
      else ahead.push(source)
    }

    this.#findings.wholeLogFrom ??= wholeLogFrom
    if (wholeLogFrom !== null) return 'whole log'
    if (lastResort !== null) return lastResort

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
    const { batches, nodeId, nextOffset } = piece
    if (batches.length === 0) return true
    if (baseOffsetAt(batches[0]!, 0) < this.#takenEnd || nextOffset > spanEnd) return false
    // If a leader epoch began inside the damaged range, our epoch history may place its start too late. So also accept
    // batches with the same epoch as our first record after that range: the same leader wrote them.
    const nextEpoch = this.#log.epochOf(this.#doubted.toOffset)
    const isOfNextEpoch = batches.every(batch => leaderEpochAt(batch, 0) === nextEpoch)
    const hasNext = this.#doubted.toOffset < this.#log.logEndOffset
    // If we have lost the epochs of these offsets too, take committed batches that can precede our later ones.
    const isUnknown = this.#log.epochOf(nextOffset - 1) < 0
    const mayPrecede = !hasNext || leaderEpochAt(batches.at(-1)!, 0) <= nextEpoch
    if (isUnknown && mayPrecede && nextOffset <= piece.committedBelow) return true
    return nodeId === this.#parts.nodeId || isOfOurHistory(this.#partition, piece) || (hasNext && isOfNextEpoch)
  }

  /**
   * Judges whether a piece from `offset` on may be joined to our other batches:
   *
   * - safe: neither replica has purged a tombstone or a marker from there on;
   * - last resort: each has compacted past what the other has purged, so no deleted key returns. But a transaction may
   *   lose its marker, so such a piece is taken only if no replica can supply the whole log;
   * - unsafe: a deleted key could return.
   */
  #judgeMix(piece: Piece, offset: number): 'safe' | 'last resort' | 'unsafe' {
    if (piece.nodeId === this.#parts.nodeId || this.#options.isExact === true) return 'safe'
    const from = Math.max(offset, this.#log.logStartOffset)
    const ourPurged = purgedBelow(this.#partition)
    if (Math.max(ourPurged, piece.purgedBelow) <= from) return 'safe'
    const ourCleaned = Math.min(cleanedBelow(this.#partition), this.#cleanedBelow)
    const isCovered = piece.purgedBelow <= Math.max(from, ourCleaned) && ourPurged <= Math.max(from, piece.cleanedBelow)
    return isCovered ? 'last resort' : 'unsafe'
  }

  #mayHaveGaps({ nodeId, cleanedBelow, thinnedBelow = 0 }: Piece, fromOffset: number): boolean {
    if (nodeId === this.#parts.nodeId && fromOffset < this.#log.state.integrity.contiguousFrom) return true
    return this.#log.config.cleanupPolicy.compact || Math.max(cleanedBelow, thinnedBelow) > this.#takenEnd
  }

  #take(piece: Piece, fromOffset: number): void {
    for (const batch of piece.batches) {
      if (baseOffsetAt(batch, 0) > this.#takenEnd) this.#gapEnd = baseOffsetAt(batch, 0)
      this.#takenEnd = lastOffsetAt(batch, 0) + 1
      this.#digest = digestBatch(this.#digest, batch, 0)
    }
    if (piece.nodeId === this.#parts.nodeId) return
    const thinnedBelow = Math.max(piece.cleanedBelow, piece.thinnedBelow ?? 0)
    if (thinnedBelow > fromOffset) this.#thinnedBelow = Math.max(this.#thinnedBelow, thinnedBelow)
    if (piece.purgedBelow > fromOffset) this.#purgedBelow = Math.max(this.#purgedBelow, piece.purgedBelow)
    this.#cleanedBelow = Math.min(this.#cleanedBelow, piece.cleanedBelow)
    this.#lastSource = piece.nodeId
    this.#findings.sources.add(piece.nodeId)
    this.#findings.areEpochsWrong ||= !hasOurEpochs(this.#partition, piece)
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
