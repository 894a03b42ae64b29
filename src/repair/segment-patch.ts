/*
 * Replaces one damaged segment with a file that is built from the intact batches of any replicas. So a repair succeeds
 * even if several replicas are damaged in different places. The log changes only when the whole segment is complete.
 *
 * A segment's *digest* is a checksum over all of its batches. An *exact* patch proves its result with that digest, so
 * it may take each batch from anywhere. Without that proof, a *mixed* patch follows these rules:
 *
 * - Other replicas come first. No checksum covers a base offset, so our own batches may be valid but wrong.
 * - The other replica must have our history, and no gap that our log may not have.
 * - Neither replica may have purged a tombstone or a marker from this segment on. If we joined an old value to a log
 *   without its tombstone, a deleted key would return.
 */

import { strict as assert } from 'node:assert'
import type { OffsetRange, ScrubRequest } from '#protocol/ottla/scrub-tag.js'
import { LogRepair } from '#storage/integrity/log-repair.js'
import { lostBytesIn } from '#storage/integrity/lost-files.js'
import { SegmentRewrite } from '#storage/integrity/rewrite.js'
import type { PartitionLog } from '#storage/log/log.js'
import { baseOffsetAt, lastOffsetAt } from '#storage/segment/any-batch.js'
import type { Damage } from '#storage/segment/damage.js'
import { digestBatch } from '#storage/segment/digest.js'
import type { Segment } from '#storage/segment/segment.js'
import { entryOf } from '../base/lists.js'
import type { Partition } from '../replication/partition/partition.js'
import type { Findings } from './findings.js'
import { countLostBytes, hasSpareSpace } from './obstacles.js'
import { addRange, covers } from './offset-ranges.js'
import { hasOurEpochs, isLeftToStore, isOfOurHistory, type Piece, readPiece, type SourceParts } from './sources.js'

/** The offsets that may be dropped if no replica has them, and the replicas whose answers need not be waited for. */
export type Expendable = Pick<ScrubRequest, 'ranges' | 'unreachable'>

export interface PatchOptions {
  readonly isExact: boolean
  /** The right batches for the damaged parts, if they are known without another replica. */
  readonly mended?: readonly Buffer[]
  /** Whether the log's known gaps do not count, because the segment's own file fills them. */
  readonly refusesGaps?: boolean
  readonly expendable: Expendable
  /** Is called with the bytes that the patch has yet to write. It may reject to stop the patch. */
  readonly requirePermit: (bytes: number) => Promise<void>
  readonly nowMs: number
}

/** What one pass over a range of the segment has collected. */
class Collected {
  readonly sources = new Set<number>()
  readonly givenUp: OffsetRange[] = []
  /** The offset after the last batch, and the end of the last gap between batches. */
  endOffset = 0
  gapEnd = 0
  bytes = 0
  digest = 0
  /** The offset below which the compaction of another replica may have removed records from these batches. */
  thinnedBelow = 0
  /** Whether a batch has another leader epoch than this log's epoch history says. */
  hasOtherEpochs = false
}

export type PatchResult = Pick<Collected, 'sources' | 'givenUp' | 'hasOtherEpochs'>

const OWN = { kind: 'intact', bytes: 0, cleanedBelow: 0, purgedBelow: 0, committedBelow: 0 } as const

/**
 * A *trial* fetches the damaged offsets without writing them, to find out whether a patch can succeed. This map keeps
 * the results, so that a repair that waits does not repeat those reads.
 */
const trials = new WeakMap<readonly Damage[], { bytes: number; isInexact: boolean }>()

export class SegmentPatch {
  readonly #parts: SourceParts
  readonly #partition: Partition
  readonly #log: PartitionLog
  readonly #segment: Segment
  readonly #span: OffsetRange
  readonly #damaged: readonly OffsetRange[]
  readonly #findings: Findings
  readonly #options: PatchOptions

  /** The patch adds what it learns about the other replicas to `findings`. */
  constructor(parts: SourceParts, partition: Partition, segment: Segment, findings: Findings, options: PatchOptions) {
    assert.ok(segment.needsRewrite, `only damage is replaced: a segment of ${partition.name} is intact`)
    this.#parts = parts
    this.#partition = partition
    this.#log = partition.log
    this.#segment = segment
    this.#span = { fromOffset: segment.baseOffset, toOffset: new LogRepair(this.#log).endOffsetOf(segment) }
    this.#damaged = segment.damage.map(one => ({ ...one, toOffset: Math.min(one.toOffset, this.#span.toOffset) }))
    this.#findings = findings
    this.#options = options
  }

  /** Resolves with null if the segment stays damaged. Rejects with LogError if the log changes meanwhile. */
  async run(): Promise<PatchResult | null> {
    const segment = this.#segment
    const { isExact, requirePermit, nowMs, mended } = this.#options
    const { kind, missingDigest = kind === 'file' ? 0 : null } = segment.damage[0]!
    const known = entryOf(trials, segment.damage, () => ({ bytes: 0, isInexact: missingDigest === null }))
    const needsProof = isExact && mended === undefined
    if (needsProof && known.isInexact) return null
    const rewrite = new SegmentRewrite(this.#log, [segment], nowMs)

    // Find out first whether the damaged offsets are available, so that we copy nothing in vain.
    const expectedBytes = this.#estimateBytes()
    const trial = await this.#collect(this.#damaged, (piece, doneBytes) => {
      known.bytes = Math.max(known.bytes, doneBytes + piece.bytes)
      return requirePermit(Math.max(expectedBytes, known.bytes))
    })
    known.isInexact ||= needsProof && trial !== null && trial.digest !== missingDigest
    if (trial === null || (needsProof && known.isInexact)) return null

    const bytes = Math.max(expectedBytes, known.bytes)
    await requirePermit(bytes)
    try {
      const write = async (piece: Piece, doneBytes: number): Promise<void> => {
        await requirePermit(Math.max(piece.bytes, bytes - doneBytes))
        await rewrite.add(piece.batches)
      }
      const result = await this.#collect([this.#span], write, gap => rewrite.skip(gap))
      if (result === null || (isExact && result.digest !== (segment.digest ?? result.digest))) return null
      await this.#swap(rewrite, result)
      return result
    } finally {
      rewrite.discard()
    }
  }

  #estimateBytes(): number {
    const segment = this.#segment
    if (lostBytesIn(segment) === 0 || this.#damaged.every(range => this.#isGivenUp(range))) return segment.size
    return Math.max(segment.recorded?.size ?? segment.size, countLostBytes(this.#partition))
  }

  async #swap(rewrite: SegmentRewrite, { givenUp, endOffset, gapEnd, thinnedBelow }: Collected): Promise<void> {
    const log = this.#log
    const { reason, kind } = this.#segment.damage[0]!
    const { toOffset } = this.#span
    const isLoss = givenUp.length > 0
    const isKept = isLoss || kind === 'outdated' || (await hasSpareSpace(this.#partition))
    // Another replica may lack values because later records replace them. So a power failure must not take those.
    if (thinnedBelow > 0) await log.sync()
    if (log.isClosed) throw new LogRepair(log).closedError()

    const lastGapEnd = endOffset < toOffset ? toOffset : gapEnd
    if (lastGapEnd > (isLoss ? 0 : log.integrity.contiguousFrom)) new LogRepair(log).noteGap(lastGapEnd)
    log.noteThinned(Math.min(thinnedBelow, toOffset))
    // The rewrite lowers the cleaner's offset, from which `mayBePurgedBelow` concludes what Kafka may have purged.
    log.notePurged(log.integrity.mayBePurgedBelow)
    await rewrite.finish({ kind: isLoss ? 'loss' : 'precaution', reason, timeMs: this.#options.nowMs }, 0, isKept)
  }

  /**
   * Passes the batches of the ranges to `use`, and the offsets that are given up to `skip`. Resolves with null if an
   * offset is missing, and not expendable.
   */
  async #collect(
    ranges: readonly OffsetRange[],
    use: (piece: Piece, doneBytes: number) => Promise<void>,
    skip?: (gap: OffsetRange) => Promise<void>,
  ) {
    const collected = new Collected()
    let isComplete = true
    for (const { fromOffset, toOffset } of ranges) {
      collected.endOffset = fromOffset
      for (let offset = fromOffset; offset < toOffset;) {
        const found = await this.#findPiece(offset, collected)
        if (found === 'whole log') return null
        if (typeof found === 'number') {
          const lost = { fromOffset: Math.max(offset, this.#log.logStartOffset), toOffset: found }
          const isExpendable = lost.fromOffset >= found || this.#isGivenUp(lost)
          addRange(isExpendable ? collected.givenUp : this.#findings.missing, lost)
          isComplete &&= isExpendable
          if (isComplete) await skip?.(lost)
        } else {
          if (isComplete) await use(found, collected.bytes)
          this.#take(found, offset, collected)
        }
        offset = typeof found === 'number' ? found : found.nextOffset
      }
    }
    return isComplete ? collected : null
  }

  /**
   * Asks the replicas in turn for the batches at `fromOffset`, and resolves with the first usable answer. If no replica
   * has those batches, resolves with the next offset that some replica may have. Resolves with 'whole log' if an
   * undamaged in-sync replica has them, but they do not fit into this log, or are only in the object store.
   */
  async #findPiece(fromOffset: number, collected: Collected): Promise<Piece | number | 'whole log'> {
    const { nodeId } = this.#parts
    const { logStartOffset } = this.#log
    const findings = this.#findings
    const bounds = [...this.#damaged.flatMap(one => [one.fromOffset, one.toOffset]), this.#span.toOffset]
    const range = { fromOffset, toOffset: bounds.find(bound => bound > fromOffset)! }
    const isDamaged = covers(this.#damaged, range)
    const batches = this.#options.mended?.filter(batch => covers([range], rangeOf(batch)))
    if (isDamaged && batches !== undefined) return { ...OWN, nodeId, batches, nextOffset: range.toOffset }

    let nextOffset = fromOffset < logStartOffset ? Math.min(logStartOffset, range.toOffset) : range.toOffset
    let withGap: Piece | null = null
    let wholeLogFrom: number | null = null
    const damagedToo: number[] = []
    /** The replicas that may have the records, but cannot supply them now. */
    const unusable: number[] = []
    for (const source of this.#listSources(fromOffset, isDamaged, collected)) {
      // The leader epochs may have been rebuilt from the damaged bytes.
      const ignoresEpochs = source === nodeId && this.#options.isExact && !isDamaged
      const piece = await readPiece(
        this.#parts,
        this.#partition,
        source,
        ignoresEpochs ? { ...range, ignoresEpochs } : range,
      )
      if (piece === null) findings.unreachable.add(source)
      if (piece === null || piece.nextOffset <= fromOffset) continue

      if (piece.kind === 'damaged') damagedToo.push(source)
      if (piece.kind !== 'intact') nextOffset = Math.min(nextOffset, piece.nextOffset)
      if (piece.kind !== 'intact' && !isLeftToStore(this.#partition, piece, fromOffset)) continue

      if (piece.isDamaged !== true) findings.undamaged.add(source)
      const verdict = piece.kind === 'intact' ? this.#judge(piece, collected) : 'misfit'
      if (verdict === 'usable') {
        const usable = this.#mayHaveGaps(piece, fromOffset) ? piece : beforeFirstGap(piece, fromOffset)
        if (usable.nextOffset > fromOffset) return usable
        withGap ??= piece
      } else if (verdict === 'misfit' && piece.isDamaged !== true && piece.committedBelow > 0) wholeLogFrom ??= source
      else unusable.push(source)
    }
    findings.wholeLogFrom ??= wholeLogFrom
    if (wholeLogFrom !== null) return 'whole log'

    // No replica has a batch at exactly `fromOffset`. Accept the gap if our log is known to have gaps in this part.
    const gapEnd = withGap === null ? Infinity : firstOffsetOf(withGap)
    const isGivenUp = this.#isGivenUp({ fromOffset, toOffset: gapEnd })
    const gapsBelow = this.#options.refusesGaps === true ? 0 : this.#log.integrity.gapsBelow
    if (withGap !== null && gapEnd <= gapsBelow && !isGivenUp) return withGap

    for (const source of damagedToo) findings.damagedToo.add(source)
    for (const source of unusable) if (source !== nodeId) findings.unreachable.add(source)
    return Math.min(nextOffset, gapEnd)
  }

  #listSources(offset: number, isDamaged: boolean, { sources }: Collected): number[] {
    const { nodeId } = this.#parts
    const { replicas, isr } = this.#partition
    const rank = (id: number): number => (sources.has(id) ? 0 : isr.includes(id) ? 1 : 2)
    const others = replicas.filter(id => id !== nodeId && !this.#findings.unreachable.has(id))
    others.sort((left, right) => rank(left) - rank(right))
    // Records below the log start are not worth a question.
    const isOwnFirst = !isDamaged && (this.#options.isExact || offset < this.#log.logStartOffset)
    return isOwnFirst ? [nodeId, ...others] : [...others, nodeId]
  }

  /** Judges a replica's intact batches: they are `foreign` if they may be of another history. */
  #judge(piece: Piece, collected: Collected): 'usable' | 'foreign' | 'misfit' {
    const partition = this.#partition
    const isOwn = piece.nodeId === this.#parts.nodeId
    const isTrusted = isOwn || this.#options.isExact
    if (!isTrusted && !isOfOurHistory(this.#parts, partition, piece)) return 'foreign'
    if (firstOffsetOf(piece) < collected.endOffset || piece.nextOffset > this.#span.toOffset) return 'misfit'

    const from = Math.max(this.#span.fromOffset, this.#log.logStartOffset)
    return isTrusted || Math.max(partition.log.integrity.mayBePurgedBelow, piece.purgedBelow) <= from
      ? 'usable'
      : 'misfit'
  }

  #mayHaveGaps({ nodeId, cleanedBelow, thinnedBelow = 0 }: Piece, fromOffset: number): boolean {
    if (this.#options.isExact || this.#log.config.cleanupPolicy.compact) return true
    if (nodeId === this.#parts.nodeId && fromOffset < this.#log.integrity.contiguousFrom) return true
    return Math.max(cleanedBelow, thinnedBelow) > fromOffset
  }

  /** A replica that does not answer may still have the records, so the operator must have given that replica up too. */
  #isGivenUp(range: OffsetRange): boolean {
    const { ranges, unreachable } = this.#options.expendable
    return covers(ranges, range) && [...this.#findings.unreachable].every(id => unreachable.includes(id))
  }

  #take(piece: Piece, fromOffset: number, collected: Collected): void {
    for (const batch of piece.batches) {
      if (baseOffsetAt(batch, 0) > collected.endOffset) collected.gapEnd = baseOffsetAt(batch, 0)
      collected.endOffset = lastOffsetAt(batch, 0) + 1
      collected.digest = digestBatch(collected.digest, batch, 0)
    }
    collected.bytes += piece.bytes
    collected.hasOtherEpochs ||= !hasOurEpochs(this.#partition, piece)
    if (piece.nodeId === this.#parts.nodeId) return

    collected.sources.add(piece.nodeId)
    this.#findings.suppliers.add(piece.nodeId)
    const thinnedBelow = this.#options.isExact ? 0 : Math.max(piece.cleanedBelow, piece.thinnedBelow ?? 0)
    if (thinnedBelow > fromOffset) collected.thinnedBelow = Math.max(collected.thinnedBelow, thinnedBelow)
  }
}

function rangeOf(batch: Buffer): OffsetRange {
  return { fromOffset: baseOffsetAt(batch, 0), toOffset: lastOffsetAt(batch, 0) + 1 }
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
