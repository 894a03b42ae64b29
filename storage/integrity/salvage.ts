/*
 * A *salvage* keeps the valid batches of damaged segments, if no other replica has a better copy.
 *
 * A segment can count as damaged although each of its batches is valid. That happens if the directory of a running node
 * is copied while compaction merges segments: the copy then has files from before and after the merge.
 *
 *   before    0.log [0-99]       100.log [100-199]    200.log [200-299]
 *   after     0.log [0-299]
 *   the copy  0.log [0-299]      100.log [100-199]    and an `integrity-checkpoint` from either time
 */

import { strict as assert } from 'node:assert'
import { CURRENT_MAGIC, LOG_OVERHEAD_BYTES, magic } from '#protocol/records/batch.js'
import { setSegmentsAside } from '../log/dropped-records.js'
import type { PartitionLog } from '../log/log.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt } from '../segment/any-batch.js'
import { type Damage, wholeDamage } from '../segment/damage.js'
import { digestBatch } from '../segment/digest.js'
import type { Segment } from '../segment/segment.js'
import { SCAN_BYTES } from './batch-scan.js'
import { examineSegment } from './examine.js'
import { undoFlippedBit } from './flipped-bit.js'
import { LogRepair } from './log-repair.js'
import { SegmentRewrite } from './rewrite.js'
import { SegmentReading } from './segment-reading.js'

type Range = Record<'fromOffset' | 'toOffset', number>

/** Consecutive closed segments whose valid batches can be kept. The range is that of their offsets. */
export interface Salvage extends Readonly<Range> {
  readonly segments: readonly Segment[]
  /** Whether all bytes of the files are valid batches, and no ABORT marker is known to be missing. */
  readonly isValid: boolean
  readonly isCompacted: boolean
  /** The offsets that no batch has. It is empty for a compacted log, in which a gap proves nothing. */
  readonly gaps: readonly Range[]
  /** The size of the files that must be written; 0 if the files can stay as they are. */
  readonly bytes: number
}

/** What a segment's file contains. */
interface Survey {
  /** The runs of consecutive offsets. For a compacted log, it is one run from the first batch to the last. */
  readonly runs: readonly Range[]
  readonly isValid: boolean
  /** Whether there are valid batches among the bytes that count as damaged. */
  readonly hasHidden: boolean
  /** Whether a batch needs another leader epoch. */
  readonly isCorrected?: boolean
}

/** A repair that keeps failing reads each file only once, until an examination replaces the segment's damage. */
const surveys = new WeakMap<readonly Damage[], Survey>()

/** Reads the damaged segments, and returns what can be salvaged. Rejects with LogError if the log changes meanwhile. */
export async function planSalvages(log: PartitionLog): Promise<Salvage[]> {
  const { state } = log
  const spans: Range[] = []
  for (const segment of state.damagedSegments) {
    if (!['batches', 'outdated'].includes(segment.damage[0]?.kind ?? '')) continue
    const { runs, isValid, hasHidden } = await survey(log, segment)
    if (!hasHidden && !(isValid && isCompacted(log, segment))) continue
    const first = Math.min(segment.baseOffset, runs[0]?.fromOffset ?? Infinity)
    const end = Math.min(Math.max(segment.baseOffset + 1, runs.at(-1)?.toOffset ?? 0), state.active.baseOffset)
    const segmentAt = (offset: number) => state.segments[Math.max(0, state.segmentIndexOf(offset))]!
    spans.push({ fromOffset: segmentAt(first).baseOffset, toOffset: state.endOffsetOf(segmentAt(end - 1)) })
  }

  const salvages: Salvage[] = []
  for (const span of joinOverlapping(spans)) {
    const segments = state.segments.filter(one => one.baseOffset >= span.fromOffset && one.baseOffset < span.toOffset)
    if (segments.length === 0 || segments.includes(state.active)) continue
    const found: Survey[] = []
    for (const segment of segments) found.push(await survey(log, segment))
    const runs = joinOverlapping(found.flatMap(one => one.runs))
    const isValid = found.every(one => one.isValid)
    const isInPlace =
      isValid && segments.length === 1 && !found[0]!.isCorrected && runs.every(run => isWithin(run, span))
    const wanted = { fromOffset: Math.max(span.fromOffset, state.logStartOffset), toOffset: span.toOffset }
    const gaps = isCompacted(log, segments[0]!) ? [] : gapsIn(wanted, runs)
    // A gap may need new transaction markers, so its file is written again.
    const bytes = isInPlace && gaps.length === 0 ? 0 : segments.reduce((sum, { size }) => sum + size, 0)
    salvages.push({ ...span, segments, isValid, bytes, isCompacted: isCompacted(log, segments[0]!), gaps })
  }
  return salvages
}

/** Whether a plan is for an uncompacted file that has all of its offsets again, after some of them were dropped. */
export function isRestored({ segments: [segment], bytes, gaps, isCompacted }: Salvage): boolean {
  return bytes === 0 && gaps.length === 0 && !isCompacted && hasGrown(segment!)
}

export function hasGrown({ size, recorded }: Segment): boolean {
  return size > (recorded?.size ?? size)
}

/**
 * Makes the valid batches the content of the segments. The segments count as damaged until `rebuildDerived` has run.
 * Rejects with LogError if the log changes meanwhile.
 */
export async function salvage(log: PartitionLog, plan: Salvage, timeMs: number): Promise<void> {
  const { state } = log
  const { segments, isValid, gaps, toOffset } = plan
  const files = segments.map(segment => new ValidBatches(log, segment))
  const reason = segments.flatMap(({ damage }) => damage)[0]?.reason
  if (reason === undefined) return
  if (gaps.length > 0 || plan.isCompacted) new LogRepair(log).noteGap(toOffset)

  if (plan.bytes === 0) {
    const segment = segments[0]!
    assert.ok(isValid && segments.length === 1, `intact batches win: ${state.name} would accept damaged bytes`)
    // No segment is uploaded twice, and local retention would delete the only copy.
    const cause = { kind: 'loss', reason: 'the object store may lack these restored records', timeMs } as const
    if (state.isTiered && isRestored(plan))
      state.environment.guarded(`repairing ${state.place.path}`, () =>
        setSegmentsAside(state, segments, toOffset, cause),
      )
    segment.acceptFile()
    new LogRepair(log).markDamaged(segment, 'salvage', wholeDamage(segment, toOffset, 'derived', reason))
    // The indexes may belong to another version of the file. An examination rebuilds them.
    await examineSegment(log, segment)
    return
  }

  const rewrite = new SegmentRewrite(log, segments, timeMs)
  try {
    const isWhole = await merge(files, plan, rewrite)
    await rewrite.finish({ kind: isWhole && isValid && gaps.length === 0 ? 'precaution' : 'loss', reason, timeMs }, 0)
  } finally {
    rewrite.discard()
  }
}

/**
 * Writes the batches of all files in the order of their offsets. Where two batches overlap, the one that is in the file
 * for its offsets wins. Resolves with false if it has left out batches outside the range.
 */
async function merge(files: readonly ValidBatches[], plan: Salvage, rewrite: SegmentRewrite): Promise<boolean> {
  let [nextOffset, bytes, isWhole] = [plan.fromOffset, 0, true]
  const taken: Buffer[] = []
  const gaps = [...plan.gaps]
  for (const file of files) await file.advance()

  for (;;) {
    const file = files.reduce((least, other) => (other.fromOffset < least.fromOffset ? other : least))
    while (gaps.length > 0 && gaps[0]!.toOffset <= file.fromOffset) {
      await rewrite.add(taken.splice(0))
      await rewrite.skip(gaps.shift()!)
    }
    if (file.batch === null) break
    const yields = !file.isAtHome && files.some(other => other.isAtHome && other.fromOffset < file.toOffset)
    if (!isWithin(file, plan)) isWhole = false
    else if (file.fromOffset >= nextOffset && !yields) {
      taken.push(file.batch)
      nextOffset = file.toOffset
      bytes += file.batch.length
    }
    if (bytes >= SCAN_BYTES) {
      await rewrite.add(taken.splice(0))
      bytes = 0
    }
    await file.advance()
  }
  await rewrite.add(taken)
  return isWhole
}

async function survey(log: PartitionLog, segment: Segment): Promise<Survey> {
  const { damage, size } = segment
  const known = surveys.get(damage)
  if (known !== undefined) return known

  const file = new ValidBatches(log, segment)
  const runs: Range[] = []
  const strays: Buffer[] = []
  let [bytes, homeDigest] = [0, 0]
  for (await file.advance(); file.batch !== null; await file.advance()) {
    const last = runs.at(-1)
    if (last !== undefined && (last.toOffset === file.fromOffset || isCompacted(log, segment)))
      last.toOffset = file.toOffset
    else runs.push({ fromOffset: file.fromOffset, toOffset: file.toOffset })
    bytes += file.batch.length
    if (file.isAtHome) homeDigest = digestBatch(homeDigest, file.batch, 0)
    else if (strays.length < 2) strays.push(file.batch)
  }

  const readableBytes = damage.reduce((sum, one) => sum - (one.endPosition - one.position), size)
  const isValid = bytes === size && !(await lacksAbortMarker(log, segment, runs.at(-1)?.toOffset ?? 0))
  const found =
    strays.length === 1 && hasWrongOffset(log, segment, strays[0]!, homeDigest)
      ? { runs: runs.filter(run => isWithin(run, file.home)), isValid: false, hasHidden: false }
      : { runs, isValid, hasHidden: bytes > readableBytes, isCorrected: file.isCorrected }
  if (damage.length > 0) surveys.set(damage, found)
  return found
}

/**
 * Whether the only batch that lies outside its segment's offsets has a damaged base offset, which no checksum covers.
 * The other explanation is that compaction has merged it into this file. `homeDigest` covers the other batches.
 */
function hasWrongOffset(log: PartitionLog, segment: Segment, stray: Buffer, homeDigest: number): boolean {
  if (baseOffsetAt(stray, 0) >= log.activeBaseOffset) return true
  if (!isCompacted(log, segment)) return stray.length < segment.size
  return undoFlippedBit(Buffer.from(stray), ([one]) => digestBatch(homeDigest, one!, 0) === segment.digest) !== null
}

/** Whether the transaction index lists a marker of this segment at or after `endOffset`, where its batches end. */
async function lacksAbortMarker({ state }: PartitionLog, segment: Segment, endOffset: number): Promise<boolean> {
  const reading = new SegmentReading(state, segment)
  const aborted: AbortedTransaction[] = []
  await reading.lookUp(() => segment.collectAborted(endOffset, Infinity, aborted))
  return aborted.some(({ lastOffset }) => lastOffset < reading.toOffset)
}

/** Reads the valid batches of a segment's file one by one, including those that have the offsets of other segments. */
class ValidBatches implements Range {
  /** The current batch and its offsets. After the last batch, they are null and Infinity. */
  batch: Buffer | null = null
  fromOffset = 0
  toOffset = 0
  isCorrected = false
  /** The offsets of the segment. */
  readonly home: Range
  readonly #log: PartitionLog
  readonly #reading: SegmentReading
  /** The batches that were read ahead, the next one last. */
  #ahead: Buffer[] = []
  #position = 0

  constructor(log: PartitionLog, segment: Segment) {
    this.#log = log
    this.#reading = new SegmentReading(log.state, segment)
    this.#reading.expectUnchanged()
    this.home = { fromOffset: segment.baseOffset, toOffset: this.#reading.toOffset }
  }

  get isAtHome(): boolean {
    return isWithin(this, this.home)
  }

  async advance(): Promise<void> {
    if (this.#ahead.length === 0 && this.#position < this.#reading.size) await this.#readAhead()
    this.batch = this.#ahead.pop() ?? null
    this.fromOffset = this.batch === null ? Infinity : baseOffsetAt(this.batch, 0)
    this.toOffset = this.batch === null ? Infinity : lastOffsetAt(this.batch, 0) + 1
  }

  async #readAhead(): Promise<void> {
    // Keep only one batch at first, because a merge opens all files at once.
    const endPosition = this.#position === 0 ? 0 : this.#position + SCAN_BYTES / 2
    const scan = await this.#reading.scan(this.#position, this.#reading.size, this.toOffset, 'offsets and epochs')
    const isAtEnd = await scan.run(({ buffer, at, position, size }) => {
      // A truncation leaves the file of a damaged segment as it is. The truncated batches must not come back.
      const offset = baseOffsetAt(buffer, at)
      if (offset >= this.home.toOffset && leaderEpochAt(buffer, at) < this.#log.epochOf(offset)) return true
      const batch = Buffer.from(buffer.subarray(at, at + size))
      if (this.#reading.segment.damage.some(one => one.position <= position && position < one.endPosition))
        this.#correctEpoch(batch)
      this.#ahead.push(batch)
      this.#position = position + size
      return this.#position < endPosition
    })
    if (isAtEnd) this.#position = this.#reading.size
    this.#ahead.reverse()
  }

  /** No checksum covers a batch's leader epoch, but the log's epoch history has the right one. */
  #correctEpoch(batch: Buffer): void {
    const epoch = this.#log.epochOf(Math.max(lastOffsetAt(batch, 0), this.#log.logStartOffset))
    if (magic(batch, 0) !== CURRENT_MAGIC || epoch < 0 || epoch === leaderEpochAt(batch, 0)) return
    batch.writeInt32BE(epoch, LOG_OVERHEAD_BYTES)
    this.isCorrected = true
  }
}

function isCompacted({ config, state }: PartitionLog, { baseOffset }: Segment): boolean {
  return config.cleanupPolicy.compact || baseOffset < state.integrity.compactedBelow
}

function isWithin(inner: Range, outer: Range): boolean {
  return inner.fromOffset >= outer.fromOffset && inner.toOffset <= outer.toOffset
}

function joinOverlapping(ranges: readonly Range[]): Range[] {
  const joined: Range[] = []
  for (const { fromOffset, toOffset } of ranges.toSorted((left, right) => left.fromOffset - right.fromOffset)) {
    const last = joined.at(-1)
    if (last !== undefined && fromOffset < last.toOffset) last.toOffset = Math.max(last.toOffset, toOffset)
    else joined.push({ fromOffset, toOffset })
  }
  return joined
}

function gapsIn({ fromOffset, toOffset }: Range, runs: readonly Range[]): Range[] {
  const starts = [fromOffset, ...runs.map(run => Math.max(fromOffset, run.toOffset))]
  return starts
    .map((start, index) => ({ fromOffset: start, toOffset: Math.min(toOffset, runs[index]?.fromOffset ?? toOffset) }))
    .filter(gap => gap.fromOffset < gap.toOffset)
}
