import { done } from '../file-job.js'
import { logSuffix } from '../file-names.js'
import { expectOrderedBounds } from '../log/invariants.js'
import type { PartitionLog } from '../log/log.js'
import type { LogState } from '../log/log-state.js'
import { newSegment } from '../log/recovery/log-loader.js'
import { endOfUploadedLoss } from '../log/retention.js'
import type { LogError } from '../log-error.js'
import { type Damage, type DamageEvent, wholeDamage } from '../segment/damage.js'
import type { Segment } from '../segment/segment.js'
import type { SetAsideManifest } from '../set-aside/entry.js'
import { SegmentReading } from './segment-reading.js'

/** A closed segment whose batches end at `fromOffset`, before the next segment begins. */
type Gap = readonly [segment: Segment, fromOffset: number]

/**
 * What a repair may know about a log, and change in it, beyond the methods of PartitionLog. It has no state of its own,
 * so callers create one where they need it. Methods that read or write files throw LogError.
 *
 * The *integrity record* is the file that lists the log's segments. A log is *doubted* if that file is missing or was
 * replaced with an older copy, because segments may have been lost or replaced with it.
 */
export class LogRepair {
  readonly #log: PartitionLog
  readonly #state: LogState

  constructor(log: PartitionLog) {
    this.#log = log
    this.#state = log.state
  }

  get segments(): readonly Segment[] {
    return this.#state.segments
  }

  /** The damaged segments that have records from the log start offset on. */
  get damagedSegments(): Segment[] {
    return this.#state.damagedSegments
  }

  /** The segment that contains `offset`; undefined if `offset` is before the first segment. */
  segmentAt(offset: number): Segment | undefined {
    return this.segments[this.#state.segmentIndexOf(offset)]
  }

  endOffsetOf(segment: Segment): number {
    return this.#state.endOffsetOf(segment)
  }

  /** The end of the lost first files of a tiered log that the object store has, or 0. */
  endOfUploadedLoss(highestRemoteOffset: number): number {
    return endOfUploadedLoss(this.#state, highestRemoteOffset)
  }

  /** False while the leader epochs are those that were rebuilt from damaged batches. */
  get areEpochsComplete(): boolean {
    return this.#state.epochFile.isComplete
  }

  closedError(): LogError {
    return this.#state.closedError()
  }

  /** Reads the batch headers around `offset` from the file. A fetch might use a remembered position instead. */
  async hasNewDamageAt(offset: number): Promise<boolean> {
    const segment = this.segmentAt(offset) ?? this.segments[0]!
    if (segment.damage.length > 0) return false
    const find = () => segment.find(offset, { position: 0, size: 0, baseOffset: 0 }, this.endOffsetOf(segment))
    return (await new SegmentReading(this.#state, segment).lookUp(find)) === null
  }

  /** Returns the active segment if another program has deleted or truncated its file. Changes nothing. */
  async findShortActive(): Promise<Segment | null> {
    const { environment, place, active } = this.#state
    const [{ size }, { path }, { truncations }] = [active, place, this.#log]
    if (size === 0) return null
    await environment.io.whenWritten(path)
    const file = await environment.io.runInBackground(calls => done(calls.stat(active.pathOf(logSuffix))))
    const isUnchanged = !active.isRemoved && this.#state.place.path === path && this.#log.truncations === truncations
    return isUnchanged && (file?.size ?? 0) < size ? active : null
  }

  /** Finds the gaps between segments. If a segment cannot be read, reports it as possibly damaged. */
  async findGaps(): Promise<Gap[]> {
    const state = this.#state
    const gaps: Gap[] = []
    for (const segment of state.segments.slice(0, -1)) {
      const reading = new SegmentReading(state, segment)
      const endOffset = (await reading.lookUp(() => segment.readEnd().endOffset)) ?? Infinity
      if (endOffset === Infinity) state.environment.suspect(state.pathOf(reading.name))
      if (Math.max(endOffset, state.logStartOffset) < reading.toOffset) gaps.push([segment, endOffset])
      segment.closeIdleFiles()
    }
    return gaps
  }

  /** Records durably what is wrong with a segment, and asks for its repair. */
  markDamaged(segment: Segment, event: DamageEvent, damage: readonly Damage[]): void {
    const state = this.#state
    const isKnown = segment.damage[0]?.reason === damage[0]!.reason && segment.damage[0].kind === damage[0]!.kind
    const wasUnreadable = segment.needsRewrite
    segment.changeDamage(event, damage)
    // Compaction may have passed the segment, or the file may be an older one, so the cleaner must visit it again.
    if (wasUnreadable && !segment.needsRewrite)
      state.environment.guarded(`repairing ${state.place.path}`, () => state.noteTruncation(segment.baseOffset))
    // Only a closed segment can be rewritten.
    if (segment === state.active && segment.needsRewrite) this.#log.roll(segment.createdMs)
    if (!isKnown) this.#log.storeIntegrity()
    state.environment.suspect(segment.pathOf(logSuffix), true)
  }

  /** Marks segments as outdated, so that a repair replaces their valid batches with another replica's. */
  markOutdated(segments: readonly Segment[], reason: string, nowMs: number): void {
    const state = this.#state
    if (segments.includes(state.active)) this.#log.roll(nowMs)
    const closed = segments.filter(segment => segment !== state.active)
    for (const segment of closed)
      segment.changeDamage('contradict', wholeDamage(segment, state.endOffsetOf(segment), 'outdated', reason))
    this.#log.storeIntegrity()
    for (const segment of closed) state.environment.suspect(segment.pathOf(logSuffix), true)
  }

  /** Call this before the log comes to have a gap that ends at `endOffset`. */
  noteGap(endOffset: number): void {
    const { environment, integrity, place } = this.#state
    environment.guarded(`writing ${place.path}`, () => integrity.noteGap(endOffset))
  }

  /** Records durably whether the log may have values whose tombstones it has missed. */
  noteDeletedKeys(hasDeletedKeys: boolean): void {
    const { environment, integrity, place, isClosed } = this.#state
    if (isClosed || integrity.hasDeletedKeys === hasDeletedKeys) return
    environment.guarded(`writing ${place.path}`, () => integrity.noteDeletedKeys(hasDeletedKeys))
  }

  /** Ends the doubt about the log's start. Its gaps stay doubted until `endDoubt`. */
  endStartDoubt(): void {
    this.#state.integrity.doubtStart(0)
  }

  /**
   * Lowers the log start offset of a log that has lost its first segments. The offsets from `baseOffset` up to the
   * first remaining segment are marked as lost, so that a repair fetches them from another replica.
   */
  restoreStart(baseOffset: number, logStartOffset: number, nowMs: number): void {
    const state = this.#state
    const toOffset = state.segments[0]!.baseOffset
    if (!state.isTiered) expectOrderedBounds(state, baseOffset, logStartOffset)
    state.environment.guarded(`repairing ${state.place.path}`, () => {
      state.integrity.relistFrom(0)
      if (!state.isTiered) state.integrity.noteDeleted(logStartOffset)
      const segment = newSegment(state.environment, state.place, baseOffset, nowMs)
      state.spliceSegments(0, 0, segment)
      state.folder.namesChanged()
      state.logStartOffset = logStartOffset
      const reason = `the segments before offset ${toOffset} are missing`
      this.markDamaged(segment, 'contradict', wholeDamage(segment, toOffset, 'outdated', reason))
    })
  }

  /**
   * Trusts the integrity record again. If `refills` is set, first marks the `gaps` for repair, and also the compacted
   * segments if the record is an older copy.
   */
  endDoubt(gaps: readonly Gap[], refills: boolean, nowMs: number): void {
    const { integrity, segments, cleanedOffset } = this.#state
    if (integrity.isStale) {
      const cleaned = segments.slice(0, -1).filter(({ baseOffset }) => baseOffset < cleanedOffset)
      integrity.noteCompacted(this.endOffsetOf(cleaned.at(-1)!))
      if (refills) this.markOutdated(cleaned, 'older files have replaced those of a compacted log', nowMs)
    }
    const reason = 'the integrity record is lost, and the log has gaps'
    for (const [segment, fromOffset] of refills ? gaps : []) {
      if (segment.isRemoved || segment.damage.length > 0) continue
      const range = { fromOffset, toOffset: this.endOffsetOf(segment), position: segment.size }
      this.markDamaged(segment, 'contradict', [{ ...range, endPosition: segment.size, kind: 'outdated', reason }])
    }
    integrity.doubtStart(-1)
  }

  /** Writes `partition.metadata` again if it does not have the id of the topic. */
  restoreTopicId(): Promise<void> {
    return this.#state.folder.restoreTopicId()
  }

  /** Keeps a copy of one file of the log's folder for an operator. */
  setFileAside(name: string, manifest: SetAsideManifest): void {
    this.#state.environment.setAside.add(this.#state.place.path, manifest, [{ name }])
  }

  /** Whether the cleaner, or a copy of another replica's log, is rewriting segments. */
  get isCompacting(): boolean {
    return this.#state.isCompacting
  }

  /** Keeps the cleaner away until `endCopy`. Returns false if the log is being compacted or copied already. */
  beginCopy(): boolean {
    return this.#state.beginCompacting()
  }

  endCopy(): void {
    this.#state.endCompacting()
  }
}
