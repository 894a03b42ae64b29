import { type Disk, type File, isMissing } from '../disk.js'
import {
  deletedSuffix,
  indexSuffix,
  logSuffix,
  nameOf,
  offsetName,
  timeIndexSuffix,
  txnIndexSuffix,
} from '../file-names.js'
import { LogError } from '../log-error.js'
import { movedError } from '../system/path-steps.js'
import { type AbortedDigest, AbortedIndex, type AbortedTransaction, NO_ABORTS } from './aborted-index.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt, maxTimestampAt, mayReach } from './any-batch.js'
import { type Damage, DamageError, type DamageEvent, expectTransition, NO_DAMAGE } from './damage.js'
import { digestBatch, type RecordedSegment } from './digest.js'
import type { HeaderCursor } from './header-cursor.js'
import type { IndexOwner } from './index-file.js'
import type { IndexPageCache } from './index-page-cache.js'
import { rewriteRange } from './rewrite-range.js'
import type { SegmentEnvironment } from './segment-environment.js'
import { SparseIndexes } from './sparse-indexes.js'
import { type UnsyncedWrite, UnsyncedWrites } from './unsynced-writes.js'

/** The folder of a partition, which may be renamed. */
export interface LogPlace {
  path: string
}

export interface SegmentOptions {
  readonly environment: SegmentEnvironment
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

/**
 * One segment: a log file and its indexes. Files are opened on demand, so an idle segment holds no descriptors.
 *
 * After a truncation or a compaction, a new segment can have the same base offset and thus the same file names,
 * including the `.deleted` names. So `giveUpFiles` must be called before a segment's files are removed or replaced. It
 * keeps the old segment from opening the new segment's files.
 */
export class Segment implements IndexOwner {
  readonly baseOffset: number
  readonly createdMs: number
  readonly #environment: SegmentEnvironment
  readonly #place: LogPlace
  #size: number
  #syncedSize: number
  #appendMark = -Infinity
  #appendedBytes = 0
  #isRemoved = false
  #isLost = false
  #recorded: RecordedSegment | null = null
  #damage = NO_DAMAGE
  #areAbortsKnown = true
  #oddEpochsBelow = 0
  #suffix: string
  #hasFiles = true
  #file: File | null = null
  #indexes: SparseIndexes | null = null
  #abortedIndex: AbortedIndex | null = null
  #hasAbortedIndex: boolean
  #truncations = 0
  /** Whether a truncation still needs a sync. Until then, a power failure can bring the truncated bytes back. */
  #isTruncationUnsynced = false
  #firstTimestamp = Number.NaN
  /** A time at which the first batch had already been written. */
  #firstSeenMs: number | null = null
  /** The digest of the first `#digestedBytes` bytes, taken as they were appended. -1 bytes mean that it is unknown. */
  #digest = 0
  #digestedBytes = -1
  #onRewrite: (() => void) | null = null
  /** Null until this process writes to the segment. */
  #unsynced: UnsyncedWrites | null = null
  /**
   * Whether records would be lost if a sync missed a failed write. That is false for a log that does not sync its
   * writes: it has promised nothing, and might have to write a whole segment again.
   */
  #needsCertainSyncs = false

  constructor(options: SegmentOptions) {
    this.#environment = options.environment
    this.#place = options.place
    this.baseOffset = options.baseOffset
    this.#size = options.size
    this.#syncedSize = options.size
    this.createdMs = options.createdMs
    this.#hasAbortedIndex = options.hasAbortedIndex
    this.#suffix = options.suffix ?? ''
  }

  get size(): number {
    return this.#size
  }

  /** How many bytes of the log file are synced. */
  get syncedSize(): number {
    return this.#syncedSize
  }

  /** `LogEnvironment.bytesAppended` after the last append to this segment; -Infinity before the first append. */
  get appendMark(): number {
    return this.#appendMark
  }

  /** Bytes that this process appended, including truncated ones. */
  get appendedBytes(): number {
    return this.#appendedBytes
  }

  /** Call this before the batch at `at` in `buffer` is appended to the log file. */
  beforeWrite(buffer: Buffer, at: number, needsCertainSyncs: boolean): void {
    this.#needsCertainSyncs ||= needsCertainSyncs
    this.#unsynced ??= new UnsyncedWrites()
    this.#unsynced.note(this.file, this.#size, buffer, at)
  }

  /** Counts the bytes that the Appender has written to the log file. */
  noteWritten(bytes: number, appendMark: number): void {
    this.#size += bytes
    this.#appendedBytes += bytes
    this.#appendMark = appendMark
  }

  /** Writes batches of `bytes` in total that compaction or a repair has copied. They do not count as appended. */
  writeCopied(batches: Buffer[], bytes: number): void {
    this.beforeWrite(batches[0]!, 0, true)
    this.file.append(batches)
    this.#size += bytes
  }

  /** Whether the segment was removed from the log. Reads already under way still work until `giveUpFiles`. */
  get isRemoved(): boolean {
    return this.#isRemoved
  }

  markRemoved(): void {
    this.#isRemoved = true
  }

  /** Whether another program has removed the log file. */
  get isLost(): boolean {
    return this.#isLost
  }

  /** Records the result of a search for the log file in its folder. */
  noteFileSearch(isLost: boolean): void {
    this.#isLost = isLost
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

  /** Sets a callback that is called once, before the log file is next truncated, renamed or removed. */
  beforeRewrite(onRewrite: () => void): void {
    this.#onRewrite = onRewrite
    this.#needsCertainSyncs = true
  }

  #announceRewrite(): void {
    const onRewrite = this.#onRewrite
    this.#onRewrite = null
    onRewrite?.()
  }

  get isOpen(): boolean {
    return this.#file !== null
  }

  get indexes(): SparseIndexes {
    return (this.#indexes ??= new SparseIndexes(this, this.#environment))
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
    this.indexes.clear()
    this.indexes.seal()
  }

  /** Creates the files of an empty segment again, after another program has removed them. */
  recreateFiles(): void {
    this.#announceRewrite()
    this.close()
    for (const path of this.paths()) this.disk.remove(path)
    this.#hasAbortedIndex = false
    this.#isLost = false
    this.createFiles()
  }

  /** The parts that are known to be damaged, in order. Reads of them fail until the segment is repaired. */
  get damage(): readonly Damage[] {
    return this.#damage
  }

  /** `keepsAborts` says that only batches have gone bad, after they were indexed. */
  changeDamage(event: DamageEvent, damage: readonly Damage[], keepsAborts = event === 'examine'): void {
    expectTransition(event, this.#damage, damage)
    this.#damage = damage
    this.#areAbortsKnown = damage.length === 0 || (this.#areAbortsKnown && keepsAborts && this.needsRewrite)
  }

  /** Whether the transaction index is complete. It stays so if batches go bad after they were indexed. */
  get areAbortsKnown(): boolean {
    return this.#areAbortsKnown
  }

  /** Below this offset, an examination has accepted batches whose leader epochs contradict those of the log. */
  get oddEpochsBelow(): number {
    return this.#oddEpochsBelow
  }

  acceptOddEpochs(endOffset: number): void {
    this.#oddEpochsBelow = endOffset
  }

  /** Call this if the transaction index of a damaged segment may be wrong too. */
  distrustAborts(): void {
    this.#areAbortsKnown = this.damage.length === 0
  }

  /** Whether the `.log` file itself is damaged. False if only the transaction index or the producer state is wrong. */
  get needsRewrite(): boolean {
    return this.damage.length > 0 && this.damage[0]!.kind !== 'derived'
  }

  /**
   * The size, max timestamp and digest (checksum) that the `integrity-checkpoint` file has, or will get, for this
   * segment. Null while the segment can change.
   */
  get recorded(): RecordedSegment | null {
    return this.#recorded
  }

  /** Takes the entry from the `integrity-checkpoint` file, or from code that has read or written all batches. */
  adoptRecord(recorded: RecordedSegment): void {
    this.#recorded = recorded
  }

  /** Accepts the file as it is now, although it differs from its entry. An examination finds its new digest. */
  acceptFile(): void {
    this.#recorded = { size: this.size, maxTimestamp: null, digest: null }
  }

  /** Drops the entry, because a truncation has made this segment the active one. */
  reactivate(): void {
    this.#recorded = null
  }

  /**
   * Returns this segment's entry for the `integrity-checkpoint` file. If there is no entry yet, creates one from the
   * values in memory, without reading the disk. Call this only for a closed segment.
   */
  record(): RecordedSegment {
    const maxTimestamp = this.damage.length === 0 ? (this.#indexes?.knownMaxTimestamp ?? null) : null
    return (this.#recorded ??= { size: this.size, maxTimestamp, digest: this.digest })
  }

  /** The digest of the batches that were written; null if this process has not seen them, and no record has it. */
  get digest(): number | null {
    if (this.recorded !== null) return this.recorded.digest
    return this.#digestedBytes === this.size ? this.#digest : null
  }

  /** Adds a batch that is being appended at `position` to the digest. */
  noteAppended(buffer: Buffer, at: number, position: number, size: number): void {
    if (position > 0 && position !== this.#digestedBytes) return
    this.#digest = digestBatch(position > 0 ? this.#digest : 0, buffer, at)
    this.#digestedBytes = position + size
  }

  /** Loads the sizes and timestamps that an append needs. Can be repeated after a ColdRead. */
  loadEnds(): void {
    const { offsets, times } = this.indexes
    void [this.file.size, offsets.count, times.lastTimestamp, this.maxTimestamp, this.firstTimestamp]
  }

  /** Preloads the cache with the data needed for a truncation to `offset`. */
  loadForTruncation(offset: number): void {
    const found = { position: 0, size: 0, baseOffset: 0 }
    if (!this.find(offset, found)) return
    this.indexes.offsets.slotOf(offset - 1)
    this.checkAborted()
    const kept = this.indexes.countRightTimes(this.indexes.times.countBelow(offset))
    // Lookups ignore the offset index of a small file, and the truncation may make this one small.
    const isFromStart = kept === 0 || found.position <= this.#environment.scratch.length
    const cursor = this.cursorAt(isFromStart ? 0 : this.positionBefore(this.indexes.times.offsetAt(kept - 1)))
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

  get maxTimestamp(): number {
    return this.indexes.maxTimestamp
  }

  /** The timestamp that `retention.ms` checks: the max record timestamp, or else the file's modification time. */
  get largestTimestamp(): number {
    // Prefer the timestamp in the integrity record, which has a checksum.
    const timestamp = this.recorded?.maxTimestamp ?? this.#estimateTimestamp()
    return timestamp >= 0 ? timestamp : this.modifiedMs
  }

  /** The newest records are usually the last ones. If those are damaged, they are no newer than the file. */
  #estimateTimestamp(): number {
    if (!this.needsRewrite) {
      const { maxTimestamp, wasContradicted } = this.indexes
      return wasContradicted ? Math.max(maxTimestamp, this.modifiedMs) : maxTimestamp
    }
    const { intactTimestamp = -1 } = this.damage[0]!
    const { fromOffset, toOffset, endPosition } = this.damage.at(-1)!
    const isEndDamaged = fromOffset < toOffset && endPosition >= this.size
    return isEndDamaged ? Math.max(intactTimestamp, this.modifiedMs) : intactTimestamp
  }

  /** When the log file was last written, ms since 1970. */
  get modifiedMs(): number {
    return this.isLost ? this.createdMs : this.disk.modifiedTime(this.pathOf(logSuffix))
  }

  /** The timestamp of the first batch, -1 if it has none or there is no batch. */
  get firstTimestamp(): number {
    if (!Number.isNaN(this.#firstTimestamp)) return this.#firstTimestamp
    if (this.size === 0) return -1
    const cursor = this.cursorAt(0)
    return (this.#firstTimestamp = cursor.next() ? maxTimestampAt(cursor.buffer, cursor.at) : -1)
  }

  /**
   * The time from which the age of the first batch counts. That is its timestamp, unless the timestamp is missing or
   * the batch is known to have been written earlier. The segment must not be empty.
   */
  firstRecordMs(nowMs: number): number {
    this.#firstSeenMs = Math.min(this.#firstSeenMs ?? this.modifiedMs, nowMs)
    return this.firstTimestamp > 0 ? Math.min(this.firstTimestamp, this.#firstSeenMs) : this.#firstSeenMs
  }

  /** Adds a batch to the indexes, with one entry per `intervalBytes`. Call this for every batch in order. */
  noteBatch(position: number, size: number, lastOffset: number, timestamp: number, intervalBytes: number): void {
    this.indexes.add(position, size, lastOffset, timestamp, intervalBytes)
    if (position === 0) this.#firstTimestamp = timestamp
  }

  /**
   * Finds the first batch whose last offset is at least `offset`, and stores it in `into`. Returns false if there is
   * none. Throws DamageError if it finds new damage, and LogError if it reaches known damage. `endOffset` is where the
   * segment's offsets end. A batch that follows a gap and extends beyond that end counts as damaged.
   */
  find(offset: number, into: FoundBatch, endOffset = Infinity): boolean {
    const damage =
      this.damage.length === 0 ? undefined : this.damage.find(one => one.toOffset > offset && !one.isServed)
    if (damage !== undefined && damage.fromOffset <= offset) throw knownDamage(damage)
    if (this.size === 0 && damage === undefined) return false
    const cursor = this.damage.length === 0 ? this.indexes.cursorNear(offset) : this.#cursorBefore(damage, offset)
    let nextOffset = -1
    while (cursor.next()) {
      const lastOffset = lastOffsetAt(cursor.buffer, cursor.at)
      if (cursor.position === 0) nextOffset = this.baseOffset
      if (lastOffset < offset) {
        if (mayReach(cursor.buffer, cursor.at, offset)) throw this.damaged(cursor.position)
        nextOffset = lastOffset + 1
        continue
      }
      into.position = cursor.position
      into.size = cursor.size
      into.baseOffset = baseOffsetAt(cursor.buffer, cursor.at)
      if (into.baseOffset <= (nextOffset === -1 ? offset : nextOffset)) return true
      // The batch seems to follow a gap. But if it overlaps the next batch or segment, its base offset is damaged.
      if (lastOffset >= endOffset || (!cursor.next() && cursor.isDamaged)) throw this.damaged(into.position)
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

  /**
   * The leader epoch of the last batch and the offset after it; -1 and the base offset if there is no batch. Reads from
   * the last index entry on.
   */
  readEnd(): { epoch: number; endOffset: number } {
    const end = { epoch: -1, endOffset: this.baseOffset }
    if (this.size === 0) return end
    const cursor = this.indexes.cursorNear(Infinity)
    while (cursor.next()) {
      end.epoch = leaderEpochAt(cursor.buffer, cursor.at)
      end.endOffset = lastOffsetAt(cursor.buffer, cursor.at) + 1
      if (end.endOffset <= baseOffsetAt(cursor.buffer, cursor.at)) throw this.damaged(cursor.position)
    }
    if (cursor.isDamaged) throw this.damaged(cursor.position)
    return end
  }

  positionBefore(offset: number): number {
    return this.indexes.positionBefore(offset)
  }

  /** The leader epoch of the last batch below `offset`; -1 if there is no such batch, or if it has no epoch. */
  epochBefore(offset: number): number {
    let epoch = -1
    const cursor = this.cursorAt(this.positionBefore(offset - 1))
    while (cursor.next() && lastOffsetAt(cursor.buffer, cursor.at) < offset)
      epoch = leaderEpochAt(cursor.buffer, cursor.at)
    return epoch
  }

  /** Returns a cursor over the batch headers from `position` on. All synchronous reads share its buffer. */
  cursorAt(position: number): HeaderCursor {
    const cursor = this.#environment.cursor
    cursor.start(this.file, position, this.size, this.baseOffset)
    return cursor
  }

  damaged(position: number): DamageError {
    return new DamageError(this.pathOf(logSuffix), `has no complete batch at byte ${position}`)
  }

  /** Truncates the log file at `position`. The first removed batch contains `offset`. */
  truncate(position: number, offset: number): void {
    this.#announceRewrite()
    this.indexes.truncateTo(offset)
    if (this.#hasAbortedIndex) this.aborted.truncateTo(offset)
    this.#truncations++
    this.#recorded = null
    this.#digestedBytes = -1
    this.changeDamage(
      'truncate',
      this.damage.filter(damage => damage.endPosition <= position && damage.toOffset <= offset),
    )
    if (position < this.file.size) this.file.truncate(position)
    this.#size = position
    this.#unsynced?.truncate(position)
    // Keep `syncedSize` below the new size, so that the next sync does not skip the truncated file.
    this.#syncedSize = Math.min(this.syncedSize, position - 1)
    this.#isTruncationUnsynced = true
    if (position === 0) [this.#firstTimestamp, this.#firstSeenMs] = [Number.NaN, null]
    this.indexes.rescanMaxTimestamp(position)
  }

  get isTruncationUnsynced(): boolean {
    return this.#isTruncationUnsynced
  }

  /** Syncs the log file now if it has a truncation that is not synced yet. */
  syncTruncation(): void {
    if (this.#isTruncationUnsynced) this.syncNow()
  }

  syncNow(): void {
    const write = this.#oldestToConfirm
    if (write === null || write.file === this.#file) this.file.syncNow()
    this.#rewriteIfUnwatched(write)
    this.#unsynced?.beginSync()()
    this.#isTruncationUnsynced = false
    this.#syncedSize = this.size
  }

  get #oldestToConfirm(): UnsyncedWrite | null {
    return this.#needsCertainSyncs ? (this.#unsynced?.oldest ?? null) : null
  }

  /** Whether a sync would still report a failure of this write, or of a later one. See UnsyncedWrites. */
  #isWatched(write: UnsyncedWrite | null): boolean {
    return write === null || (write.file === this.#file && write.file.closings === write.closings)
  }

  /**
   * Checks, rewrites and syncs the batches from `write` on, before any later change of the folder, unless their
   * descriptor is still open by then.
   */
  #rewriteIfUnwatched(write: UnsyncedWrite | null): void {
    if (write === null) return
    const { file, closings, position, offset } = write
    const [environment, isSameHandle, path] = [this.#environment, file === this.#file, this.pathOf(logSuffix)]
    const range = { position, offset, end: this.size }
    environment.io.runInOrder(this.#place.path, function* (calls, folder) {
      if (isSameHandle && file.closings === closings) return
      try {
        yield* rewriteRange(calls, `${folder}/${nameOf(path)}`, range)
      } catch (error) {
        // A file that another program has removed needs a repair instead of a sync.
        if (!isMissing(error) || !environment.isDamage(error)) throw error
        environment.suspect(path)
      }
    })
  }

  async #syncBatches(): Promise<void> {
    const [write, onSynced] = [this.#oldestToConfirm, this.#unsynced?.beginSync()]
    if (this.#isWatched(write)) await this.file.sync()
    if (!this.isRemoved && !this.#isWatched(write)) {
      // Ask again, because a truncation or `syncNow` may have dealt with that write meanwhile.
      this.#rewriteIfUnwatched(this.#oldestToConfirm)
      await this.#environment.io.whenWritten(this.#place.path)
    }
    onSynced?.()
  }

  /** Removes the index entries from `offset` on, after the write of their batches has failed. */
  forgetFrom(offset: number): void {
    this.indexes.truncateTo(offset)
    this.#digestedBytes = -1
    if (this.size === 0) this.#firstTimestamp = Number.NaN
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

  /** Marks the whole segment, including any truncation, as needing a sync. Used after an unclean shutdown. */
  markUnsynced(): void {
    this.#syncedSize = -1
    this.#isTruncationUnsynced = true
    if (this.size === 0) return
    this.indexes.offsets.file.markUnsynced()
    this.indexes.times.file.markUnsynced()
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
      if (this.syncedSize < size) runs.push(() => this.#syncBatches())
      if (this.#abortedIndex !== null) runs.push(() => this.aborted.sync())
      if (withIndexes) for (const file of this.#indexes?.openFiles ?? []) runs.push(() => file.sync())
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
    this.#syncedSize = Math.max(this.syncedSize, size)
  }

  /** Renames the files to another suffix, such as `.deleted`. Open descriptors stay valid. */
  changeSuffix(suffix: string): void {
    this.#announceRewrite()
    const target = (kind: string) => `${this.#place.path}/${offsetName(this.baseOffset)}${kind}${suffix}`
    const move = (kind: string, rename: (to: string) => void) => {
      try {
        rename(target(kind))
      } catch (error) {
        if (!isMissing(error) || (kind === logSuffix && suffix !== deletedSuffix)) throw error
      }
    }
    move(logSuffix, to => this.file.rename(to))
    move(indexSuffix, to => this.indexes.offsets.file.rename(to))
    move(timeIndexSuffix, to => this.indexes.times.file.rename(to))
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
    this.#announceRewrite()
    this.#isRemoved = true
    this.#hasFiles = false
    this.#truncations++
    this.close()
  }

  /** Closes the log file. Also closes the indexes if all their entries are written and synced. */
  closeIdleFiles(): void {
    this.#file?.close()
    this.#file = null
    if (this.#indexes?.openFiles.every(file => file.isAtRest) !== false) this.close()
  }

  /** Closes all files and frees their buffers. The files are reopened on demand. */
  close(): void {
    this.#file?.close()
    this.#file = null
    this.#indexes?.close()
    this.#abortedIndex?.close()
  }
}

export function knownDamage({ reason }: Damage): LogError {
  return new LogError('CORRUPT_MESSAGE', reason)
}
