import {
  BATCH_HEADER_BYTES,
  CURRENT_MAGIC,
  hasProducerId,
  isControl,
  magic,
  sizeInBytes,
} from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { logSuffix, offsetName } from '../../file-names.js'
import { LogError } from '../../log-error.js'
import { ProducerState } from '../../producers/producer-state.js'
import {
  baseOffsetAt,
  completeSizeAt,
  HEADER_BYTES_MAX,
  isIntactAt,
  lastOffsetAt,
  leaderEpochAt,
  maxTimestampAt,
} from '../../segment/any-batch.js'
import { judgeBatch, placeFrom, type Verdict } from '../../segment/batch-rule.js'
import { claimedOffsetCounts, NO_DAMAGE } from '../../segment/damage.js'
import type { Segment } from '../../segment/segment.js'
import { setEndAside } from '../dropped-records.js'
import type { EpochEntry } from '../epochs/epoch-history.js'
import type { LogState } from '../log-state.js'
import type { RecoveryReport } from '../log-types.js'
import { replayChecked } from '../producers/replay.js'
import { type BadTail, judgeTail } from './recovery-verdict.js'
import { firstUnsyncedIndex, type ResumePoint } from './resume-point.js'

/** How many bytes are read at a time. The buffer grows for larger batches. */
const CHUNK_BYTES = 1024 * 1024
/** A batch whose header claims more bytes than this counts as damaged. */
const BATCH_BYTES_MAX = 256 * 1024 * 1024
/** How many bytes after a corrupt batch are searched for an intact batch. */
const SEARCHED_BYTES_MAX = 64 * 1024 * 1024
/** How many bytes are checked before other work may run. */
const YIELD_BYTES = 4 * CHUNK_BYTES

/** Where a batch lies in its file, and the offsets that its header claims. Both ends are exclusive. */
interface Extent {
  readonly position: number
  readonly endPosition: number
  readonly offset: number
  readonly endOffset: number
}

interface RecoveryOptions {
  readonly isClean: boolean
  readonly isWhole?: boolean
  readonly nowMs: number
}

interface Damage {
  readonly position: number
  readonly reason: string
}

/**
 * Recovers a log after a crash. Batches below the recovery point are on the device and are trusted. All later ones are
 * checked: sizes, checksums, ascending offsets. The log is truncated at the first bad batch. In this example, braces
 * are segments, and brackets are batches with their first and last offset:
 *
 * ```
 * {[0,9] [10,19]} {[20,29] [30,3?}  {[40,49]}   recovery point 20, damage at 30
 * {[0,9] [10,19]} {[20,29]}                     recovered
 * ```
 *
 * Indexes, leader epochs and aborted transactions are rebuilt from the checked batches. If only the process has died,
 * the check begins later, at the log's ResumePoint. This class scans, and `judgeTail` decides what a bad batch means.
 *
 * A bad batch in the synced part of the log comes from the disk, not from the crash. If the log keeps an integrity
 * record, recovery skips that batch and marks it for repair, so that the intact batches after it stay.
 */
export class LogRecovery {
  readonly #state: LogState
  readonly #recoveryPoint: number
  readonly #notes: string[]
  readonly #isWhole: boolean
  readonly #hasAllWrites: boolean
  readonly #nowMs: number
  #buffer = Buffer.alloc(0)
  /** The leader epochs that the checkpoint file held before recovery. */
  #knownEpochs: readonly EpochEntry[] = []
  /** The producer state. It is only needed to index aborted transactions, so it is loaded at the first marker. */
  #producers: ProducerState | null = null
  #scannedSegments = 0
  #scannedBytes = 0
  #bytesUntilYield = YIELD_BYTES

  constructor(state: LogState, recoveryPoint: number, notes: string[], options: RecoveryOptions) {
    const { isClean, isWhole = false, nowMs } = options
    this.#hasAllWrites = isClean || state.environment.hasAllWrites
    this.#nowMs = nowMs
    this.#state = state
    this.#recoveryPoint = recoveryPoint
    this.#notes = notes
    this.#isWhole = isWhole
  }

  /**
   * Runs the recovery. If `resume` is given, it begins there; the caller must have checked it with `fitsResumePoint`.
   */
  *run(resume: ResumePoint | null): Generator<void, RecoveryReport | null, void> {
    const state = this.#state
    const firstUnsynced = firstUnsyncedIndex(state, this.#recoveryPoint)
    const first = resume === null ? firstUnsynced : state.segmentIndexOf(resume.endOffset - 1)
    state.forgetProducers()
    state.markUnsynced()
    for (const skipped of state.segments.slice(firstUnsynced, first)) skipped.markUnsynced()

    let found: (Damage & { readonly index: number }) | null = null
    const previousEnds = new Map<Segment, number>()
    for (let index = first; index < state.segments.length; index++) {
      const segment = state.segments[index]!
      segment.markUnsynced()
      const gap = index > first ? this.#gapBefore(segment) : null
      if (gap === null && index > first) previousEnds.set(segment, state.logEndOffset)
      // After a damaged segment, the producer state is incomplete. Drop it, so that recovery writes no wrong snapshots.
      // The repair of the segment might not fix them, because it stops at the first snapshot that is right.
      if ((state.segments[index - 1]?.damage.length ?? 0) > 0) this.#producers = null
      if (gap === null && this.#skipsKnownDamage(segment)) continue
      const isResumed = index === first && resume !== null
      const start = () => (isResumed ? this.#resumeAt(segment, resume) : this.#startIn(segment, index === first))
      const damage = gap ?? (yield* this.#scan(segment, start()))
      if (damage !== null) {
        found = { ...damage, index: gap === null ? index : index - 1 }
        break
      }
      if (index < state.segments.length - 1 && !segment.needsRewrite) segment.indexes.seal()
    }
    const truncated = this.#settle(found)
    while (this.#undoJump(previousEnds.get(state.active) ?? Infinity));
    // A damaged batch may be an abort marker that no index lists. The checkpoint tells that to the next start.
    const mayHaveAborts = ({ hasAbortedIndex, areAbortsKnown }: Segment): boolean =>
      hasAbortedIndex || (!areAbortsKnown && this.#producers?.hasTransactions === true)
    if (state.segments.slice(firstUnsynced).some(mayHaveAborts)) state.abortedCheckpoint.noteChange()
    state.recoveryPoint = Math.min(this.#recoveryPoint, state.logEndOffset)
    if (state.epochFile.isLoaded) state.epochs.truncateStart(state.logStartOffset)
    if (this.#producers !== null) {
      this.#producers.endOffset = state.logEndOffset
      state.producers = this.#producers
    }
    if (this.#scannedBytes === 0 && truncated === null && this.#notes.length === 0) return null
    return {
      topic: state.topic,
      partition: state.partition,
      logEndOffset: state.logEndOffset,
      scannedSegments: this.#scannedSegments,
      scannedBytes: this.#scannedBytes,
      truncated,
      notes: this.#notes,
    }
  }

  /** Skips a closed segment that is already marked for repair. Returns whether it did. */
  #skipsKnownDamage(segment: Segment): boolean {
    const state = this.#state
    if (segment === state.active) segment.changeDamage('recover', NO_DAMAGE)
    if (segment.damage.length === 0) return false
    this.#skipTo(state.endOffsetOf(segment))
    return true
  }

  /**
   * Marks a bad batch for repair if it is in the synced part of the log, where a crash cannot have caused the damage.
   * Returns the position of the next intact batch, or null if the log must be truncated here instead.
   */
  #skipSynced(segment: Segment, { position, reason }: Damage): number | null {
    const state = this.#state
    const nextBase = segment === state.active ? Infinity : state.endOffsetOf(segment)
    const listedEnd = segment.recorded === null ? 0 : nextBase
    // After a clean shutdown or a kill, all writes count as synced. A kill can tear only the very last write.
    const syncedEnd = this.#hasAllWrites ? Infinity : Math.max(state.checkpointedRecoveryPoint, listedEnd)
    if (!state.integrity.isEnabled || state.logEndOffset >= syncedEnd) return null
    const offsetMax = Math.min(syncedEnd, nextBase - 1)
    const counts = claimedOffsetCounts(segment.file.read(position, BATCH_HEADER_BYTES), 0)
    const fits = (found: Extent) =>
      found.offset <= offsetMax && (this.#mayResumeAt(segment, found, counts) || this.#isLastCopy(found, position))
    const intact = this.#findIntact(segment, position, fits)
    if (intact === null && (nextBase > syncedEnd || segment === state.active)) return null

    const { position: endPosition, offset: toOffset } = intact ?? { position: segment.size, offset: nextBase }
    const text = `${offsetName(segment.baseOffset)}${logSuffix} is damaged at byte ${position}: ${reason}`
    const damage = { kind: 'unexamined', fromOffset: state.logEndOffset, toOffset, position, endPosition } as const
    segment.changeDamage('notice', [...segment.damage, { ...damage, reason: text }])
    this.#skipTo(toOffset)
    return endPosition
  }

  /**
   * Advances the log end offset past damaged batches. If a leader epoch begins in the skipped range, copies its entry
   * from the epoch file, because the batches cannot be read.
   */
  #skipTo(offset: number): void {
    const state = this.#state
    for (const [epoch, start] of this.#knownEpochs) {
      if (start >= state.logEndOffset && start < offset && epoch > state.epochs.latestEpoch)
        state.epochs.assign(epoch, start)
    }
    state.logEndOffset = offset
  }

  /**
   * Whether the first intact batch after damage has credible offsets. One of its neighbours must confirm them, unless
   * the log may have gaps here. `counts` are the numbers of offsets that the damaged batch claims.
   */
  #mayResumeAt(segment: Segment, { offset, endOffset, endPosition }: Extent, counts: readonly number[]): boolean {
    const skipped = offset - this.#state.logEndOffset
    const following = extentAt(segment, endPosition)?.offset ?? this.#knownEndAt(segment, endPosition)
    return following === endOffset || counts.includes(skipped) || (skipped > 0 && this.#mayHaveGap(segment, offset))
  }

  /**
   * Whether a batch is the last one of the only replica. After a kill, nothing can confirm its offsets, so it is enough
   * that the damaged bytes from `position` on had room for the skipped ones.
   */
  #isLastCopy(found: Extent, position: number): boolean {
    const { integrity, active, logEndOffset } = this.#state
    const skipped = found.offset - logEndOffset
    const isLast = logEndOffset >= active.baseOffset && found.endPosition === active.size
    return integrity.isOnlyReplica && isLast && skipped > 0 && skipped <= found.position - position
  }

  /**
   * If `position` is the end of the segment's file, returns the end offset that other files give for the segment: the
   * next segment's base offset, or the recovery point. Otherwise returns -1.
   */
  #knownEndAt(segment: Segment, position: number): number {
    const state = this.#state
    if (position < segment.size) return -1
    return segment === state.active ? state.checkpointedRecoveryPoint : state.endOffsetOf(segment)
  }

  #mayHaveGap(segment: Segment, gapEnd: number): boolean {
    const { integrity, cleanedOffset } = this.#state
    if (integrity.isForeign || integrity.trustsGaps) return true
    return gapEnd <= Math.max(integrity.contiguousFrom, cleanedOffset) || this.#mayBeCompacted(segment)
  }

  /** Searches the bytes from `position` on for an intact batch that `fits`, and is not below the log end offset. */
  #findIntact(segment: Segment, position: number, fits = (_found: Extent) => true, skipped = 1): Extent | null {
    const rest = segment.file.read(position, Math.min(segment.size - position, SEARCHED_BYTES_MAX))
    for (let at = skipped; at + HEADER_BYTES_MAX <= rest.length; at++) {
      if (magic(rest, at) !== CURRENT_MAGIC || completeSizeAt(rest, at, rest.length - at) === 0) continue
      const found = extentOf(rest, at, position + at)
      if (found.offset >= this.#state.logEndOffset && fits(found) && isIntactAt(rest, at)) return found
    }
    return null
  }

  /**
   * Checks that a segment starts where the previous segment ends, and returns the damage if not. A gap means that the
   * end of the previous segment was lost. Gaps are allowed only after compacted segments, and after wide ones.
   */
  #gapBefore(segment: Segment): Damage | null {
    const expected = this.#state.logEndOffset
    if (segment.baseOffset === expected) return null
    const { segments, integrity, checkpointedRecoveryPoint } = this.#state
    const previous = segments[segments.indexOf(segment) - 1]!
    // A power failure may take the unsynced end of a segment and leave the next one. So beyond the recovery point, even
    // the only replica needs evidence of compaction, which syncs its segments and records them before it changes any.
    const mayBeTorn = !this.#hasAllWrites && expected >= checkpointedRecoveryPoint
    const isTrusted = integrity.trustsGaps && !mayBeTorn
    const mayHaveGap = isTrusted || this.#mayBeCompacted(previous) || previous.recorded?.size === previous.size
    if (segment.baseOffset > expected && (mayHaveGap || previous.isWide(segment.baseOffset))) return null
    const reason = `the next segment begins at offset ${segment.baseOffset}, not at ${expected}`
    const gap = { position: previous.size, reason }
    // Other replicas would supply the later segments again, but the only replica must keep them.
    const keepsLater = segment.baseOffset > expected && integrity.isOnlyReplica
    return keepsLater && this.#skipSynced(previous, gap) !== null ? null : gap
  }

  #mayBeCompacted(segment: Segment): boolean {
    const state = this.#state
    if (segment === state.active) return false
    // Without an `integrity-checkpoint` file, we cannot tell how far an interrupted compaction got. Any segment may
    // then have gaps.
    const isUnknown = state.config.cleanupPolicy.compact && !state.integrity.isComplete
    return isUnknown || state.endOffsetOf(segment) <= Math.max(state.cleanedOffset, state.integrity.compactedBelow)
  }

  /**
   * Removes an empty last segment if the crash has left an offset gap before it. Otherwise the log would end at an
   * offset that no follower can reach. `previousEnd` is the end offset of the segment before the gap. Returns whether
   * it has removed the segment. The previous one may then be empty too, if the log has rolled twice without a sync.
   *
   * There are two causes of such a gap. The log may have been rolled for a batch with a much higher offset, and the
   * crash has lost that batch. Or a compacted log has lost its last batches. Compaction itself is never the cause,
   * because it does not remove a log's last batches.
   */
  #undoJump(previousEnd: number): boolean {
    const state = this.#state
    const { size, baseOffset } = state.active
    const previous = state.segments.at(-2)
    if (size > 0 || previous === undefined) return false
    if (baseOffset <= Math.max(previousEnd, this.#recoveryPoint, state.cleanedOffset)) return false
    state.logEndOffset = previousEnd
    state.epochs.truncateEnd(previousEnd)
    this.#cut(state.segments.length - 2, { position: previous.size, reason: 'the next segment is empty' })
    return true
  }

  /** Returns the position of the first batch to check. Cuts the indexes and the log end offset back to that batch. */
  #startIn(segment: Segment, isFirst: boolean): number {
    const position = isFirst && segment.size > 0 ? this.#trustedPosition(segment) : 0
    if (position === 0) segment.indexes.clear()
    // Keep the log end offset at or above the segment's base offset, even if the header at `position` is corrupt.
    const offset = position > 0 ? this.#baseOffsetAtFile(segment, position) : 0
    this.#state.logEndOffset = Math.max(segment.baseOffset, offset)
    return position
  }

  /** Like `#startIn`, but restores the indexes, producers and epochs up to `point` without reading the batches. */
  #resumeAt(segment: Segment, point: ResumePoint): number {
    const state = this.#state
    const { endOffset } = point
    const [, position] = point.segments.at(-1)!
    segment.indexes.offsets.file.truncate(segment.indexes.offsets.countValid(endOffset, position))
    segment.indexes.times.file.truncate(segment.indexes.times.countValid(endOffset))
    segment.indexes.setTimestamps(...point.maxTimestamp, 0)
    this.#producers = ProducerState.restore(point.producers, endOffset)
    state.environment.producerLimit.hold(state, this.#producers)

    // The epoch file can be trusted only below the recovery point. The resume point supplies the later epochs.
    const syncedEnd = Math.min(this.#recoveryPoint, endOffset)
    state.logEndOffset = syncedEnd
    const known = state.epochFile.readAllEntries()
    state.epochs.truncateEnd(syncedEnd)
    for (const [epoch, start] of [...point.epochs, ...known.filter(([, start]) => start >= endOffset)]) {
      if (epoch > state.epochs.latestEpoch) state.epochs.assign(epoch, start)
    }
    state.logEndOffset = endOffset
    return position
  }

  /** Checks a segment from `position` on, and advances the log end offset. */
  *#scan(segment: Segment, position: number): Generator<void, Damage | null, void> {
    const state = this.#state
    if (segment.hasAbortedIndex) segment.aborted.truncateTo(state.logEndOffset)
    if (segment.size === 0) return null
    state.markModified()

    // Drop the leader epochs from this offset on, because their batches may be gone. The scan adds back the rest.
    if (this.#scannedSegments === 0) {
      this.#knownEpochs = state.epochFile.readAllEntries()
      state.epochs.truncateEnd(state.logEndOffset)
    }
    this.#scannedSegments++

    while (position < segment.size) {
      const length = this.#read(segment, position)
      const step = this.#checkChunk(segment, position, length)
      if (typeof step !== 'number') {
        this.#scannedBytes += step.position - position
        const next = this.#skipSynced(segment, step)
        if (next === null) return step
        position = next
        continue
      }

      position += step
      this.#scannedBytes += step
      this.#bytesUntilYield -= step
      if (this.#bytesUntilYield > 0) continue
      this.#bytesUntilYield = YIELD_BYTES
      yield
    }
    return null
  }

  #read(segment: Segment, position: number): number {
    const left = segment.size - position
    if (this.#buffer.length < Math.min(CHUNK_BYTES, left))
      this.#buffer = Buffer.allocUnsafeSlow(Math.min(CHUNK_BYTES, left))
    return segment.file.readInto(this.#buffer, 0, Math.min(this.#buffer.length, left), position)
  }

  /** Checks the complete batches in the buffer. Returns their total size, or the first corruption found. */
  #checkChunk(segment: Segment, position: number, length: number): number | Damage {
    const buffer = this.#buffer
    const place = placeFrom(0)
    let at = 0
    for (;;) {
      const left = segment.size - position - at
      if (left === 0) return at
      if (length - at < Math.min(left, HEADER_BYTES_MAX))
        return at > 0 ? at : { position, reason: `the file ends after ${length} of ${left} bytes` }
      const size = completeSizeAt(buffer, at, left)
      place.nextOffset = this.#state.logEndOffset
      const verdict = size > BATCH_BYTES_MAX ? 'wrong length' : judgeBatch(buffer, at, place, at + left, length)
      if (verdict === 'cut off' || verdict === 'unconfirmed') {
        if (at > 0) return at
        if (length < buffer.length) return { position, reason: `the file ends after ${length} of ${left} bytes` }
        this.#buffer = Buffer.allocUnsafeSlow(size + HEADER_BYTES_MAX)
        return 0
      }
      const reason =
        verdict === 'intact'
          ? this.#acceptBatch(segment, at, position + at, size)
          : this.#describeDamage(verdict, at, length, left)
      if (reason !== null) return { position: position + at, reason }
      at += size
    }
  }

  #describeDamage(verdict: Verdict, at: number, length: number, left: number): string {
    if (verdict !== 'wrong length') return `the batch at offset ${this.#state.logEndOffset} has a ${verdict}`
    const isZero = this.#buffer.subarray(at, Math.min(length, at + HEADER_BYTES_MAX)).every(byte => byte === 0)
    return isZero ? `the last ${left} bytes begin with zeros` : `no complete batch in the last ${left} bytes`
  }

  /** Adds an intact batch to indexes, epochs and producer state. Returns what is wrong with it, or null. */
  #acceptBatch(segment: Segment, at: number, position: number, size: number): string | null {
    const state = this.#state
    const buffer = this.#buffer
    const first = baseOffsetAt(buffer, at)
    const last = lastOffsetAt(buffer, at)
    if (!segment.canHold(last)) return `offset ${last} is too far from the base offset of the segment`
    const epoch = leaderEpochAt(buffer, at)
    if (epoch > state.epochs.latestEpoch && !this.#isNewEpoch(segment, epoch, last, position + size))
      return `a batch has the leader epoch ${epoch}`
    if (first > state.logEndOffset && !this.#acceptGap(segment, first, last))
      return `a batch has offsets ${first} to ${last}, expected ${state.logEndOffset}`
    if (magic(buffer, at) === 2 && hasProducerId(buffer, at)) {
      const reason = this.#noteProducer(segment, at, first)
      if (reason !== null) return reason
    }
    segment.noteBatch(position, size, last, maxTimestampAt(buffer, at), state.config.indexIntervalBytes)
    if (epoch > state.epochs.latestEpoch) state.epochs.assign(epoch, this.#startOfEpoch(epoch, first))
    state.logEndOffset = last + 1
    return null
  }

  /**
   * Whether a higher leader epoch is credible. The next batch must not go back to an epoch in between. The log's last
   * batch is compared with the partition's current leader epoch instead.
   */
  #isNewEpoch(segment: Segment, epoch: number, lastOffset: number, nextPosition: number): boolean {
    const { integrity, environment, folder, partition, epochs, checkpointedRecoveryPoint } = this.#state
    if (!integrity.isEnabled) return true
    const next = segment.file.read(nextPosition, HEADER_BYTES_MAX)
    if (completeSizeAt(next, 0, segment.size - nextPosition) > 0 && magic(next, 0) === CURRENT_MAGIC)
      return epoch <= leaderEpochAt(next, 0) || epochs.latestEpoch > leaderEpochAt(next, 0)
    if (epoch > (environment.lineage?.leaderEpochOf(folder.topicId, partition) ?? Infinity)) return false
    // If a batch is below the recovery point, the epoch file must list its epoch. The file is always synced before the
    // recovery point advances.
    const isListed = lastOffset >= checkpointedRecoveryPoint || this.#knownEpochs.some(([known]) => known >= epoch)
    return isListed || integrity.isForeign || this.#knownEpochs.length === 0
  }

  /**
   * Records the gap before a batch, if the log may have one there, and returns whether it did. A log records each gap
   * before it writes it, so any other gap is damage. If that record is lost, a closed segment's end must do instead.
   */
  #acceptGap(segment: Segment, first: number, last: number): boolean {
    const state = this.#state
    const isClosed = segment !== state.active && state.integrity.isEnabled
    if (isClosed && last >= state.endOffsetOf(segment)) return false
    if (!this.#mayHaveGap(segment, first) && !(isClosed && state.segments[0]!.recorded === null)) return false
    if (first > state.integrity.compactedBelow) state.integrity.noteGap(first)
    return true
  }

  /**
   * Returns a leader epoch's start offset. `first` is the offset of the epoch's first remaining batch. If compaction
   * has removed earlier batches, the checkpoint file still has the true start.
   */
  #startOfEpoch(epoch: number, first: number): number {
    const known = this.#knownEpochs.find(([candidate]) => candidate === epoch)?.[1] ?? first
    return known < first && known >= this.#state.logEndOffset ? known : first
  }

  #noteProducer(segment: Segment, at: number, firstOffset: number): string | null {
    if (this.#producers === null) {
      if (!isControl(this.#buffer, at)) return null
      this.#producers = this.#state.loadProducers(firstOffset)
    }
    try {
      const aborted = replayChecked(this.#producers, this.#buffer, at)
      if (aborted !== null) segment.aborted.append(aborted)
      return null
    } catch (error) {
      if (error instanceof InvalidRecordError) return error.message
      throw error
    }
  }

  /** Returns the position where recovery starts: the last indexed batch below the recovery point, or 0. */
  #trustedPosition(segment: Segment): number {
    const index = segment.indexes.offsets
    index.file.truncate(index.countValid(this.#recoveryPoint, segment.size))
    for (let slot = index.count - 1; slot >= 0; slot--) {
      const position = index.positionAt(slot)
      const indexedOffset = index.offsetAt(slot)
      const header = segment.file.read(position, HEADER_BYTES_MAX)
      const isValid = completeSizeAt(header, 0, segment.size - position) > 0
      if (!isValid || lastOffsetAt(header, 0) !== indexedOffset) continue
      // Remove this index entry too, because the scan starts at this batch and rebuilds the index from there.
      index.file.truncate(slot)
      segment.indexes.times.file.truncate(segment.indexes.times.countValid(indexedOffset))
      segment.indexes.rescanMaxTimestamp(position)
      return position
    }
    return 0
  }

  #baseOffsetAtFile(segment: Segment, position: number): number {
    return baseOffsetAt(segment.file.read(position, HEADER_BYTES_MAX), 0)
  }

  /** Reads what follows the damage in segment `index`. */
  #readTail(index: number, position: number): BadTail {
    const { segments, logEndOffset: offset } = this.#state
    const { size, file } = segments[index]!
    // `#findIntact` searches only `SEARCHED_BYTES_MAX` bytes. A longer tail may hold more batches, unless it ends in
    // zeros, which suggests unused space that Kafka preallocated.
    const isSearched =
      size - position <= SEARCHED_BYTES_MAX || file.read(size - CHUNK_BYTES, CHUNK_BYTES).every(byte => byte === 0)
    // A bad batch with the right checksum is no torn write, so it is kept too. The metadata log is fetched again
    // instead.
    const skipped = this.#state.integrity.isEnabled && !this.#isWhole ? 0 : 1
    const isEnd =
      index === segments.length - 1 && this.#findIntact(segments[index]!, position, undefined, skipped) === null
    return { offset, isEnd, isSearched }
  }

  /** Carries out the verdict on what the scan has found. Throws LogError if the damage is fatal. */
  #settle(damage: (Damage & { readonly index: number }) | null): RecoveryReport['truncated'] {
    const state = this.#state
    const { checkpointedRecoveryPoint: recoveryPoint, environment, integrity, logEndOffset } = state
    const previous = { recoveryPoint, isWhole: this.#isWhole, wasKilled: environment.lineage?.wasKilled === true }
    const { kind, isLoss } = judgeTail(damage && this.#readTail(damage.index, damage.position), previous)
    if (kind === 'intact') return null

    const { index, position, reason } = damage!
    if (kind === 'fatal damage') {
      const text =
        `${state.segments[index]!.pathOf(logSuffix)} is damaged at byte ${position} (${reason}), but later batches ` +
        'are intact. The disk has changed the file: a crash damages only the end. Restore the file from a backup. ' +
        'If other nodes have copies of this log, you can also remove the directory and format it again.'
      throw new LogError('KAFKA_STORAGE_ERROR', text)
    }
    integrity.hasLostTail ||= integrity.isEnabled && isLoss
    if (kind === 'damage') {
      const cut = { index, position, startOffset: logEndOffset, endOffset: null }
      setEndAside(state, cut, { kind: 'loss', reason: `the log was damaged: ${reason}`, timeMs: this.#nowMs })
    }
    return this.#cut(index, damage!)
  }

  /** Truncates the log at the damage in segment `index`, and removes all later segments. */
  #cut(index: number, damage: Damage): RecoveryReport['truncated'] {
    const state = this.#state
    const segment = state.segments[index]!
    const removed = state.segments.slice(index + 1)
    let bytes = segment.size - damage.position
    state.noteTruncation(state.logEndOffset)
    state.integrity.noteTruncation(segment.baseOffset, state.logEndOffset)
    for (const later of removed) {
      bytes += later.size
      later.removeFiles()
    }
    // Sync the folder. Otherwise the removed segments could reappear after a crash and be mistaken for newer data.
    if (removed.length > 0) state.environment.disk.syncDirectory(state.place.path)
    state.spliceSegments(index + 1, Infinity)
    segment.truncate(damage.position, state.logEndOffset)
    state.snapshots.remove(offset => offset > state.logEndOffset)
    state.folder.namesChanged()
    return {
      segment: segment.pathOf(logSuffix),
      bytes,
      segments: removed.length,
      reason: `at byte ${damage.position}: ${damage.reason}`,
    }
  }
}

/** Reads the header at a position of a segment. Returns null if no complete batch begins there. */
function extentAt({ file, size }: Segment, position: number): Extent | null {
  const header = file.read(position, HEADER_BYTES_MAX)
  return completeSizeAt(header, 0, size - position) > 0 ? extentOf(header, 0, position) : null
}

function extentOf(buffer: Buffer, at: number, position: number): Extent {
  const endPosition = position + sizeInBytes(buffer, at)
  return { position, endPosition, offset: baseOffsetAt(buffer, at), endOffset: lastOffsetAt(buffer, at) + 1 }
}
