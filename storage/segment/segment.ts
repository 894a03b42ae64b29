import { runToEnd } from '../control-flow.js'
import { ColdRead } from '../directory-io.js'
import { type Disk, type File, isMissing } from '../disk.js'
import { deletedSuffix, indexSuffix, logSuffix, offsetName, timeIndexSuffix, txnIndexSuffix } from '../file-names.js'
import { type Damage, DamageError, NO_DAMAGE, wholeDamage } from '../integrity/damage.js'
import type { RecordedSegment } from '../integrity/record-format.js'
import type { LogEnvironment } from '../log/log-environment.js'
import { LogError } from '../log/log-error.js'
import type { AbortedTransaction } from '../log/log-types.js'
import { movedError } from '../system/path-steps.js'
import { type AbortedDigest, AbortedIndex, NO_ABORTS } from './aborted-index.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt, maxTimestampAt } from './any-batch.js'
import { HeaderCursor } from './header-cursor.js'
import { type ScannedBatch, scanHeaders } from './header-scan.js'
import { IndexDraft } from './index-draft.js'
import type { IndexOwner } from './index-file.js'
import type { IndexPageCache } from './index-page-cache.js'
import { OffsetIndex } from './offset-index.js'
import { TimeIndex } from './time-index.js'

/** The folder of a partition, which may be renamed. */
export interface LogPlace {
  path: string
}

export interface SegmentOptions {
  readonly environment: LogEnvironment
  readonly place: LogPlace
  readonly baseOffset: number
  /** Bytes in the segment file. */
  readonly size: number
  /** When the segment was created or opened, ms since 1970. `segment.ms` uses it if records lack timestamps. */
  readonly createdMs: number
  readonly hasAbortedIndex: boolean
  readonly suffix?: string
}

/** The position, size and base offset of a batch in a segment. */
export interface FoundBatch {
  position: number
  size: number
  baseOffset: number
}

/** Largest offset that an index can hold, counted from the base offset. */
export const RELATIVE_OFFSET_MAX = 0x7fff_ffff
/** A segment that spans more offsets than this is wide. It takes gaps to get there. */
const NARROW_OFFSETS_MAX = 2 ** 30 - 1
/** The index interval for rebuilding an index when the options of the topic are not known. */
const DEFAULT_INDEX_INTERVAL_BYTES = 4096
/** How many bytes are read at a time while an index is rebuilt. */
const REBUILD_BYTES = 64 * 1024
/** An index rebuild yields after scanning this many bytes. */
const REBUILD_STEP_BYTES = 4 * 1024 * 1024
/**
 * If a batch begins more than this many bytes after the offset index's last entry, the index must have lost entries.
 */
const UNINDEXED_BYTES_MAX = 4 * 1024 * 1024

/**
 * One segment: a log file and its indexes. Files are opened on demand, so an idle segment holds no descriptors.
 *
 * After a truncation or a compaction, a new segment can have the same base offset and thus the same file names,
 * including the `.deleted` names. So `giveUpFiles` must be called before a segment's files are removed or replaced. It
 * keeps the old segment from opening the new segment's files.
 *
 * The offset and time indexes have no checksums, so an entry is compared with its batch before it is relied on.
 */
export class Segment implements IndexOwner {
  readonly baseOffset: number
  size: number
  /** How many bytes of the log file are synced. */
  syncedSize: number
  readonly createdMs: number
  /** `LogEnvironment.bytesAppended` after the last append to this segment; -Infinity before the first append. */
  appendMark = -Infinity
  /** Bytes that this process appended, including truncated ones. */
  appendedBytes = 0
  /** Whether the segment was removed from the log. Reads already under way still work until `giveUpFiles`. */
  isRemoved = false
  /** The parts that are known to be damaged, in order. Reads of them fail until the segment is repaired. */
  damage = NO_DAMAGE
  /** Whether another program has removed the log file. */
  isLost = false
  /**
   * The size, max timestamp and digest (checksum) that the `integrity-checkpoint` file has, or will get, for this
   * segment. Null while the segment can change.
   */
  recorded: RecordedSegment | null = null
  readonly #environment: LogEnvironment
  readonly #place: LogPlace
  #suffix: string
  #hasFiles = true
  #file: File | null = null
  #offsetIndex: OffsetIndex | null = null
  #timeIndex: TimeIndex | null = null
  #abortedIndex: AbortedIndex | null = null
  #hasAbortedIndex: boolean
  #bytesSinceIndexEntry = 0
  #truncations = 0
  #rebuilding: Promise<void> | null = null
  /** Whether a truncation still needs a sync. Until then, a power failure can bring the truncated bytes back. */
  #isTruncationUnsynced = false
  /** The greatest timestamp of the batches; NaN until it is loaded. */
  #maxTimestamp = Number.NaN
  #maxTimestampOffset = -1
  #firstTimestamp = Number.NaN
  /** Whether the last index entries can be trusted: this process wrote them, or has checked them against the log. */
  #areEndsChecked: boolean
  /** Whether this process has written all entries of the offset index. */
  #isIndexOwn: boolean

  constructor(options: SegmentOptions) {
    this.#environment = options.environment
    this.#place = options.place
    this.baseOffset = options.baseOffset
    this.size = options.size
    this.syncedSize = options.size
    this.createdMs = options.createdMs
    this.#hasAbortedIndex = options.hasAbortedIndex
    this.#suffix = options.suffix ?? ''
    this.#areEndsChecked = options.size === 0
    this.#isIndexOwn = options.size === 0
  }

  get disk(): Disk {
    return this.#environment.disk
  }

  get pages(): IndexPageCache {
    return this.#environment.pages
  }

  get file(): File {
    return (this.#file ??= this.disk.open(this.pathOf(logSuffix)))
  }

  get offsetIndex(): OffsetIndex {
    return (this.#offsetIndex ??= new OffsetIndex(this, this.baseOffset))
  }

  get timeIndex(): TimeIndex {
    return (this.#timeIndex ??= new TimeIndex(this, this.baseOffset))
  }

  /** Returns a segment file's path. After `giveUpFiles`, throws ENOENT, as another segment may reuse the path. */
  pathOf(suffix: string): string {
    const path = `${this.#place.path}/${offsetName(this.baseOffset)}${suffix}${this.#suffix}`
    if (!this.#hasFiles) throw movedError(path)
    return path
  }

  /** Creates the files of a new segment, and empties files that exist. */
  createFiles(): void {
    this.#file = this.disk.open(this.pathOf(logSuffix), { create: true })
    if (this.#file.size > 0) this.#file.truncate(0)
    this.offsetIndex.file.truncate(0)
    this.timeIndex.file.truncate(0)
    this.offsetIndex.file.flush()
    this.timeIndex.file.flush()
    this.#maxTimestamp = -1
  }

  /** Creates the files of an empty segment again, after another program has removed them. */
  recreateFiles(): void {
    this.close()
    for (const path of this.paths()) this.disk.remove(path)
    this.#hasAbortedIndex = false
    this.createFiles()
  }

  /** Whether the `.log` file itself is damaged. False if only the transaction index or the producer state is wrong. */
  get needsRewrite(): boolean {
    return this.damage.length > 0 && this.damage[0]!.kind !== 'derived'
  }

  /**
   * Returns this segment's entry for the `integrity-checkpoint` file. If there is no entry yet, creates one from the
   * values in memory, without reading the disk. Call this only for a closed segment.
   */
  record(): RecordedSegment {
    const isKnown = this.damage.length === 0 && !Number.isNaN(this.#maxTimestamp)
    return (this.recorded ??= { size: this.size, maxTimestamp: isKnown ? this.#maxTimestamp : null, digest: null })
  }

  /** Loads the sizes and timestamps that an append needs. Can be repeated after a ColdRead. */
  loadEnds(): void {
    void [this.file.size, this.offsetIndex.count, this.timeIndex.lastTimestamp, this.maxTimestamp, this.firstTimestamp]
  }

  /** Preloads the cache with the data needed for a truncation to `offset`. */
  loadForTruncation(offset: number): void {
    if (!this.find(offset, { position: 0, size: 0, baseOffset: 0 })) return
    this.offsetIndex.slotOf(offset - 1)
    this.checkAborted()
    const kept = this.timeIndex.countBelow(offset)
    const cursor = this.#cursorAt(kept === 0 ? 0 : this.positionBefore(this.timeIndex.offsetAt(kept - 1)))
    while (cursor.next() && lastOffsetAt(cursor.buffer, cursor.at) < offset);
  }

  /** Whether the indexes can store `lastOffset` relative to the base offset. */
  canHold(lastOffset: number): boolean {
    return lastOffset - this.baseOffset <= RELATIVE_OFFSET_MAX
  }

  /**
   * Whether this segment is wide, given where the next one begins. Only after a wide segment can an append leave a gap
   * between two segments. A wide segment is synced before it is rolled, so recovery knows that such a gap is no loss.
   */
  isWide(nextBaseOffset: number): boolean {
    return nextBaseOffset - this.baseOffset > NARROW_OFFSETS_MAX
  }

  /** Incremented by each truncation and by `giveUpFiles`. A change invalidates earlier results of `locate`. */
  get truncations(): number {
    return this.#truncations
  }

  /** The greatest timestamp of all batches, -1 if they have none. */
  get maxTimestamp(): number {
    if (Number.isNaN(this.#maxTimestamp)) this.#loadMaxTimestamp()
    return this.#maxTimestamp
  }

  /** The last offset of the first batch that has the greatest timestamp. */
  get maxTimestampOffset(): number {
    if (Number.isNaN(this.#maxTimestamp)) this.#loadMaxTimestamp()
    return this.#maxTimestampOffset
  }

  /** Whether all batches are older than `timestamp`. Never reads: returns false if the answer is not in memory. */
  isKnownOlderThan(timestamp: number): boolean {
    return this.#maxTimestamp >= 0 && this.#maxTimestamp < timestamp
  }

  /** The timestamp that `retention.ms` checks: the max record timestamp, or else the file's modification time. */
  get largestTimestamp(): number {
    // Prefer the timestamp in the integrity record, which has a checksum. If a damaged segment has no recorded
    // timestamp, never let it expire: its newest records may be in the unreadable part.
    const timestamp = this.recorded?.maxTimestamp ?? (this.needsRewrite ? Infinity : this.maxTimestamp)
    if (timestamp >= 0) return timestamp
    return this.needsRewrite ? Infinity : this.modifiedMs
  }

  /** When the log file was last written, ms since 1970. */
  get modifiedMs(): number {
    return this.disk.modifiedTime(this.pathOf(logSuffix))
  }

  /** The timestamp of the first batch, -1 if it has none or there is no batch. */
  get firstTimestamp(): number {
    if (!Number.isNaN(this.#firstTimestamp)) return this.#firstTimestamp
    if (this.size === 0) return -1
    const cursor = this.#cursorAt(0)
    return (this.#firstTimestamp = cursor.next() ? maxTimestampAt(cursor.buffer, cursor.at) : -1)
  }

  /** Adds a batch to the indexes, with one entry per `intervalBytes`. Call this for every batch in order. */
  noteBatch(position: number, size: number, lastOffset: number, timestamp: number, intervalBytes: number): void {
    if (Number.isNaN(this.#maxTimestamp)) this.#loadMaxTimestamp()
    if (position === 0) this.#firstTimestamp = timestamp
    if (timestamp > this.#maxTimestamp) {
      this.#maxTimestamp = timestamp
      this.#maxTimestampOffset = lastOffset
    }
    if (this.#bytesSinceIndexEntry > intervalBytes) {
      this.offsetIndex.append(lastOffset, position)
      this.timeIndex.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset)
      this.#bytesSinceIndexEntry = 0
    }
    this.#bytesSinceIndexEntry += size
  }

  /**
   * Finds the first batch whose last offset is at least `offset`, and stores it in `into`. Returns false if there is
   * none. Throws DamageError if it finds new damage, and LogError if it reaches known damage. `endOffset` is where the
   * segment's offsets end. A batch that follows a gap and extends beyond that end counts as damaged.
   */
  find(offset: number, into: FoundBatch, endOffset = Infinity): boolean {
    const damage = this.damage.length === 0 ? undefined : this.damage.find(({ toOffset }) => toOffset > offset)
    if (damage !== undefined && damage.fromOffset <= offset) throw knownDamage(damage)
    if (this.size === 0 && damage === undefined) return false
    const cursor = this.damage.length === 0 ? this.#cursorNear(offset) : this.#cursorBefore(damage, offset)
    while (cursor.next()) {
      if (lastOffsetAt(cursor.buffer, cursor.at) < offset) continue
      into.position = cursor.position
      into.size = cursor.size
      into.baseOffset = baseOffsetAt(cursor.buffer, cursor.at)
      if (into.baseOffset <= offset) return true
      // The batch seems to follow a gap. But if it overlaps the next batch or segment, its base offset is damaged.
      const isTooLate = lastOffsetAt(cursor.buffer, cursor.at) >= endOffset
      if (isTooLate || (!cursor.next() && cursor.isDamaged)) throw this.damaged(into.position)
      return true
    }
    if (cursor.isDamaged) throw this.damaged(cursor.position)
    if (damage !== undefined && damage.fromOffset < damage.toOffset) throw knownDamage(damage)
    return false
  }

  /** Returns a cursor for finding `offset` in a damaged segment. The cursor stops before the damaged part `next`. */
  #cursorBefore(next: Damage | undefined, offset: number): HeaderCursor {
    const start = this.damage.findLast(({ toOffset }) => toOffset <= offset)?.endPosition ?? 0
    const end = next?.position ?? this.size
    const indexed = start < end ? this.positionBefore(offset) : start
    const cursor = this.#environment.cursor
    cursor.start(this.file, indexed > start && indexed < end ? indexed : start, end, this.baseOffset)
    return cursor
  }

  /** The offset after the last batch; the base offset if there is none. Reads from the last index entry on. */
  readNextOffset(): number {
    if (this.size === 0) return this.baseOffset
    const cursor = this.#cursorNear(Infinity)
    let next = this.baseOffset
    while (cursor.next()) next = lastOffsetAt(cursor.buffer, cursor.at) + 1
    if (cursor.isDamaged) throw this.damaged(cursor.position)
    return next
  }

  /**
   * Returns a cursor at or before the batch that contains `offset`. If the offset index points at a wrong position,
   * rebuilds the indexes first.
   */
  #cursorNear(offset: number): HeaderCursor {
    const cursor = this.#cursorByIndex(offset)
    if (cursor !== null) return cursor
    this.#repairIndexes(indexSuffix)
    return this.#cursorAt(this.offsetIndex.lookup(offset))
  }

  /** Like `#cursorNear`, but returns null if the index entry is wrong. Small files are scanned from the start. */
  #cursorByIndex(offset: number): HeaderCursor | null {
    const slot = this.size <= this.#environment.scratch.length ? -1 : this.offsetIndex.slotOf(offset)
    return slot < 0 ? this.#cursorAt(0) : this.#cursorAtEntry(slot)
  }

  /** Returns a cursor at the batch to which the offset index entry `slot` points; null if the entry is wrong. */
  #cursorAtEntry(slot: number): HeaderCursor | null {
    const indexedOffset = this.offsetIndex.offsetAt(slot)
    const position = this.offsetIndex.positionAt(slot)
    const cursor = this.#cursorAt(position)
    if (position < 0 || !cursor.next() || lastOffsetAt(cursor.buffer, cursor.at) !== indexedOffset) return null
    cursor.stepBack()
    return cursor
  }

  /**
   * Returns a position from which to scan for `offset`. If the index entry is wrong, returns 0 and does not repair the
   * index.
   */
  positionBefore(offset: number): number {
    return this.#isIndexOwn ? this.offsetIndex.lookup(offset) : (this.#cursorByIndex(offset)?.position ?? 0)
  }

  /** Returns a position from which to scan for `timestamp`, among the batches from `offsetMin` on. */
  positionForTime(timestamp: number, offsetMin: number): number {
    let slot = this.timeIndex.slotOf(timestamp)
    if (slot >= 0 && !this.#isTimeEntryRight(slot)) {
      this.#repairIndexes(timeIndexSuffix)
      slot = this.timeIndex.slotOf(timestamp)
    }
    return this.positionBefore(Math.max(slot < 0 ? this.baseOffset : this.timeIndex.offsetAt(slot), offsetMin))
  }

  /**
   * Returns the offset of the first index entry at or after `position`; -1 if there is none. If `mustBeRight` is true
   * and an earlier process wrote the index, also reads the entry's batch, and returns -1 if the entry does not match
   * it.
   */
  offsetBehind(position: number, mustBeRight: boolean): number {
    const slot = this.offsetIndex.slotBehind(position)
    if (slot === this.offsetIndex.count) return -1
    return mustBeRight && !this.#isIndexOwn && this.#cursorAtEntry(slot) === null ? -1 : this.offsetIndex.offsetAt(slot)
  }

  /** The leader epoch of the last batch below `offset`; -1 if there is no such batch, or if it has no epoch. */
  epochBefore(offset: number): number {
    let epoch = -1
    const cursor = this.#cursorAt(this.positionBefore(offset - 1))
    while (cursor.next() && lastOffsetAt(cursor.buffer, cursor.at) < offset)
      epoch = leaderEpochAt(cursor.buffer, cursor.at)
    return epoch
  }

  /** Whether a batch ends at the offset of a time index entry, and has the entry's timestamp. */
  #isTimeEntryRight(slot: number): boolean {
    const offset = this.timeIndex.offsetAt(slot)
    const timestamp = this.timeIndex.timestampAt(slot)
    for (const cursor = this.#cursorAt(this.positionBefore(offset)); cursor.next(); ) {
      const lastOffset = lastOffsetAt(cursor.buffer, cursor.at)
      if (lastOffset >= offset) return lastOffset === offset && maxTimestampAt(cursor.buffer, cursor.at) === timestamp
    }
    return false
  }

  /**
   * Compares the last index entries of a closed segment with its last batches. Returns the file suffix of an index that
   * is wrong, or null. A time index that has lost its last entries would make retention delete the segment too early.
   */
  #findWrongEnd(): string | null {
    const { count, lastTimestamp } = this.timeIndex
    const cursor = this.#cursorByIndex(Infinity)
    if (cursor === null) return indexSuffix
    for (const from = cursor.position; cursor.next(); ) {
      if (cursor.position - from > UNINDEXED_BYTES_MAX) return indexSuffix
      if (maxTimestampAt(cursor.buffer, cursor.at) > lastTimestamp) return timeIndexSuffix
    }
    return count === 0 || this.#isTimeEntryRight(count - 1) ? null : timeIndexSuffix
  }

  /**
   * Rebuilds the offset index and the time index. `suffix` names the index that was found to be wrong. If the caller
   * must not block, throws ColdRead instead.
   */
  #repairIndexes(suffix: string): void {
    const path = this.pathOf(suffix)
    if (this.#environment.io.mustNotWait) {
      // Load the indexes now, so that the rebuild does not block on loading them.
      void [this.offsetIndex.count, this.timeIndex.count]
      throw new ColdRead(path, () => this.rebuildOffLoop(suffix))
    }
    this.#finishRepair(suffix, runToEnd(this.rebuildIndexes(DEFAULT_INDEX_INTERVAL_BYTES)))
  }

  /**
   * Completes a rebuild of the indexes that has read the batches up to the position `end`. If that is before the end of
   * the file, the rebuild has met damage, so the segment is marked for repair.
   */
  #finishRepair(suffix: string, end: number): void {
    this.seal()
    if (end < this.size && this.#environment.isRepaired(this.pathOf(logSuffix)) && this.damage.length === 0) {
      const { message, path } = this.damaged(end)
      this.damage = wholeDamage(this, Infinity, 'unexamined', message)
      this.#environment.suspect(path)
    }
    this.#environment.onRestored(this.pathOf(suffix), 'it does not match the batches')
  }

  /**
   * Rebuilds the offset and time indexes from the batch headers. Returns the position after the last complete batch.
   * Nothing may use the segment while this yields.
   */
  *rebuildIndexes(intervalBytes: number): Generator<void, number, void> {
    this.offsetIndex.file.truncate(0)
    this.timeIndex.file.truncate(0)
    this.setTimestamps(-1, this.baseOffset, 0)
    this.#isIndexOwn = true
    const cursor = new HeaderCursor(Buffer.allocUnsafeSlow(REBUILD_BYTES))
    cursor.start(this.file, 0, this.size, this.baseOffset)
    for (let yieldAt = REBUILD_STEP_BYTES; cursor.next(); ) {
      const { buffer, at } = cursor
      this.noteBatch(cursor.position, cursor.size, lastOffsetAt(buffer, at), maxTimestampAt(buffer, at), intervalBytes)
      if (cursor.position < yieldAt) continue
      yieldAt = cursor.position + REBUILD_STEP_BYTES
      yield
    }
    return cursor.position
  }

  /** Like `#repairIndexes`, but off the event loop. Has no effect if a truncation intervenes. */
  rebuildOffLoop(suffix: string): Promise<void> {
    const rebuild = async (): Promise<void> => {
      const draft = new IndexDraft(this.baseOffset, DEFAULT_INDEX_INTERVAL_BYTES)
      const { truncations } = this
      const add = (batch: ScannedBatch): boolean => {
        draft.add(batch)
        return true
      }
      const end = await scanHeaders(this, 0, add)
      if (end === -1 || truncations !== this.#truncations || this.isRemoved) return
      // Add the batches that were appended after the scan ended.
      const cursor = this.#cursorAt(end)
      while (cursor.next()) draft.add(cursor)
      // Write new files, because another program may have removed or replaced the old ones.
      this.#closeIndexes()
      for (const kind of [indexSuffix, timeIndexSuffix]) this.disk.remove(this.pathOf(kind))
      draft.writeTo(this.offsetIndex, this.timeIndex)
      this.setTimestamps(draft.maxTimestamp, draft.maxTimestampOffset, draft.bytesSinceEntry)
      this.#isIndexOwn = true
      this.#finishRepair(suffix, cursor.position)
    }
    return (this.#rebuilding ??= rebuild().finally(() => {
      this.#rebuilding = null
    }))
  }

  /** Returns a cursor over the batch headers from `position` on. All synchronous reads share its buffer. */
  #cursorAt(position: number): HeaderCursor {
    const cursor = this.#environment.cursor
    cursor.start(this.file, position, this.size, this.baseOffset)
    return cursor
  }

  damaged(position: number): DamageError {
    return new DamageError(this.pathOf(logSuffix), `has no complete batch at byte ${position}`)
  }

  /** Truncates the log file at `position`. The first removed batch contains `offset`. */
  truncate(position: number, offset: number): void {
    this.offsetIndex.truncateTo(offset)
    this.timeIndex.truncateTo(offset)
    if (this.#hasAbortedIndex) this.aborted.truncateTo(offset)
    this.#truncations++
    this.recorded = null
    this.damage = this.damage.filter(damage => damage.endPosition <= position && damage.toOffset <= offset)
    if (position < this.file.size) this.file.truncate(position)
    this.size = position
    // Keep `syncedSize` below the new size, so that the next sync does not skip the truncated file.
    this.syncedSize = Math.min(this.syncedSize, position - 1)
    this.#isTruncationUnsynced = true
    this.#maxTimestamp = Number.NaN
    if (position === 0) this.#firstTimestamp = Number.NaN
    this.rescanMaxTimestamp(position)
  }

  get isTruncationUnsynced(): boolean {
    return this.#isTruncationUnsynced
  }

  /** Syncs the log file now if it has a truncation that is not synced yet. */
  syncTruncation(): void {
    if (this.#isTruncationUnsynced) this.syncNow()
  }

  syncNow(): void {
    this.file.syncNow()
    this.#isTruncationUnsynced = false
    this.syncedSize = this.size
  }

  /** Removes the index entries from `offset` on, after the write of their batches has failed. */
  forgetFrom(offset: number): void {
    this.offsetIndex.truncateTo(offset)
    this.timeIndex.truncateTo(offset)
    this.#bytesSinceIndexEntry = 0
    this.#maxTimestamp = Number.NaN
    if (this.size === 0) this.#firstTimestamp = Number.NaN
  }

  /** Stores a scan's results: the max timestamp, its offset, and the byte count since the last index entry. */
  setTimestamps(maxTimestamp: number, maxTimestampOffset: number, bytesSinceIndexEntry: number): void {
    this.#maxTimestamp = maxTimestamp
    this.#maxTimestampOffset = maxTimestampOffset
    this.#bytesSinceIndexEntry = bytesSinceIndexEntry
    this.#areEndsChecked = true
  }

  get aborted(): AbortedIndex {
    this.#hasAbortedIndex = true
    return (this.#abortedIndex ??= new AbortedIndex(this, this.baseOffset))
  }

  get hasAbortedIndex(): boolean {
    return this.#hasAbortedIndex
  }

  get abortedDigest(): AbortedDigest {
    return this.#abortedIndex?.digest ?? NO_ABORTS
  }

  /** Reads the transaction index, and throws DamageError if it has changed. */
  checkAborted(): void {
    if (this.#hasAbortedIndex) this.aborted.collect(Infinity, Infinity, [])
  }

  /** Adds the aborted transactions in [from, to) to `found`. Returns true if later segments can be skipped. */
  collectAborted(from: number, to: number, found: AbortedTransaction[]): boolean {
    return this.#hasAbortedIndex && this.aborted.collect(from, to, found)
  }

  /** Adds the max timestamp to the time index and flushes the indexes. Called when the segment becomes inactive. */
  seal(): void {
    if (this.size > 0 && this.maxTimestamp >= 0)
      this.timeIndex.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset)
    this.offsetIndex.file.flush()
    this.timeIndex.file.flush()
  }

  /** Marks the whole segment, including any truncation, as needing a sync. Used after an unclean shutdown. */
  markUnsynced(): void {
    this.syncedSize = -1
    this.#isTruncationUnsynced = true
    if (this.size === 0) return
    this.offsetIndex.file.markUnsynced()
    this.timeIndex.file.markUnsynced()
    if (this.#hasAbortedIndex) this.aborted.markUnsynced()
  }

  /** Syncs the log file. If `withIndexes` is set, also syncs the index files. */
  async sync(withIndexes: boolean): Promise<void> {
    if (this.isRemoved) return
    const size = this.size
    const truncations = this.#truncations
    try {
      // Start the syncs inside async functions. Otherwise a synchronous throw would skip `Promise.all`, and nothing
      // would handle a rejection of the syncs already started.
      const runs: (() => Promise<void>)[] = []
      if (this.syncedSize < size) runs.push(() => this.file.sync())
      if (this.#abortedIndex !== null) runs.push(() => this.aborted.sync())
      if (withIndexes && this.#offsetIndex !== null) runs.push(() => this.offsetIndex.file.sync())
      if (withIndexes && this.#timeIndex !== null) runs.push(() => this.timeIndex.file.sync())
      await Promise.all(runs.map(async run => run()))
    } catch (error) {
      // A removed segment needs no sync. Neither does a lost file, which its repair replaces.
      if (this.isRemoved || (this.needsRewrite && isMissing(error))) return
      if (!isMissing(error) || !this.#environment.isDamage(error)) throw error
      return this.#environment.suspect(this.pathOf(logSuffix))
    }
    // Do not record the sync if the segment was truncated meanwhile: the synced bytes may have been replaced.
    if (truncations !== this.#truncations) return
    this.#isTruncationUnsynced = false
    this.syncedSize = Math.max(this.syncedSize, size)
  }

  /** Renames the files to another suffix, such as `.deleted`. Open descriptors stay valid. */
  changeSuffix(suffix: string): void {
    const target = (kind: string) => `${this.#place.path}/${offsetName(this.baseOffset)}${kind}${suffix}`
    const move = (kind: string, rename: (to: string) => void) => {
      try {
        rename(target(kind))
      } catch (error) {
        if (!isMissing(error) || (kind === logSuffix && suffix !== deletedSuffix)) throw error
      }
    }
    move(logSuffix, to => this.file.rename(to))
    move(indexSuffix, to => this.offsetIndex.file.rename(to))
    move(timeIndexSuffix, to => this.timeIndex.file.rename(to))
    if (this.#hasAbortedIndex) move(txnIndexSuffix, to => this.aborted.rename(to))
    this.#suffix = suffix
  }

  /** The paths of all files of the segment. */
  paths(): string[] {
    const kinds = [logSuffix, indexSuffix, timeIndexSuffix]
    if (this.#hasAbortedIndex) kinds.push(txnIndexSuffix)
    return kinds.map(kind => this.pathOf(kind))
  }

  /** Deletes the files now, starting with the log file. After a crash, startup deletes any orphaned indexes. */
  removeFiles(): void {
    this.#environment.bytesRemoved += this.appendedBytes
    const paths = this.paths()
    this.giveUpFiles()
    for (const path of paths) this.disk.remove(path)
  }

  /** Closes the files for good, before they are removed or replaced. Running and later reads fail. */
  giveUpFiles(): void {
    this.isRemoved = true
    this.#hasFiles = false
    this.#truncations++
    this.close()
  }

  /** Closes the log file. Also closes the indexes if all their entries are written and synced. */
  closeIdleFiles(): void {
    this.#file?.close()
    this.#file = null
    if (this.#offsetIndex?.file.isAtRest === false || this.#timeIndex?.file.isAtRest === false) return
    this.close()
  }

  /** Closes all files and frees their buffers. The files are reopened on demand. */
  close(): void {
    this.#file?.close()
    this.#file = null
    this.#closeIndexes()
    this.#abortedIndex?.close()
  }

  #closeIndexes(): void {
    this.#offsetIndex?.file.close()
    this.#offsetIndex = null
    this.#timeIndex?.file.close()
    this.#timeIndex = null
  }

  /** Reads the max timestamp from the time index's last entry, which is written when the segment rolls or closes. */
  #loadMaxTimestamp(): void {
    const wrong = this.#areEndsChecked ? null : this.#findWrongEnd()
    if (wrong !== null) this.#repairIndexes(wrong)
    this.#areEndsChecked = true
    const count = this.timeIndex.count
    this.#maxTimestampOffset = count === 0 ? this.baseOffset : this.timeIndex.offsetAt(count - 1)
    this.#maxTimestamp = count === 0 ? -1 : this.timeIndex.timestampAt(count - 1)
  }

  /**
   * Recomputes the max timestamp of the batches before the position `end`, after a truncation or a crash. Drops wrong
   * entries at the end of the time index, and scans the batches after its last entry.
   */
  rescanMaxTimestamp(end: number): void {
    const times = this.timeIndex
    while (times.count > 0 && !this.#isTimeEntryRight(times.count - 1)) times.file.truncate(times.count - 1)
    let timestamp = times.count === 0 ? -1 : times.timestampAt(times.count - 1)
    let offset = times.count === 0 ? this.baseOffset : times.offsetAt(times.count - 1)
    for (const cursor = this.#cursorAt(this.positionBefore(offset)); cursor.next() && cursor.position < end; ) {
      if (maxTimestampAt(cursor.buffer, cursor.at) <= timestamp) continue
      timestamp = maxTimestampAt(cursor.buffer, cursor.at)
      offset = lastOffsetAt(cursor.buffer, cursor.at)
    }
    this.setTimestamps(timestamp, offset, 0)
  }
}

export function knownDamage({ reason }: Damage): LogError {
  return new LogError('CORRUPT_MESSAGE', reason)
}
