import { runToEnd } from '../control-flow.js'
import { ColdRead } from '../directory-io.js'
import { indexSuffix, logSuffix, timeIndexSuffix } from '../file-names.js'
import { lastOffsetAt, maxTimestampAt } from './any-batch.js'
import { wholeDamage } from './damage.js'
import type { HeaderCursor } from './header-cursor.js'
import { scanHeaders, type Visit, walkHeaders } from './header-scan.js'
import type { IndexFile } from './index-file.js'
import { OffsetIndex } from './offset-index.js'
import type { Segment } from './segment.js'
import type { SegmentEnvironment } from './segment-environment.js'
import { TimeIndex } from './time-index.js'

/** The index interval for rebuilding an index when the options of the topic are not known. */
const DEFAULT_INDEX_INTERVAL_BYTES = 4096
/**
 * If a batch begins more than this many bytes after the offset index's last entry, the index must have lost entries.
 */
const UNINDEXED_BYTES_MAX = 4 * 1024 * 1024
/** A rebuild widens a tiny index interval, so that it holds at most about this many entries in memory. */
const DRAFT_ENTRIES_MAX = 2 ** 20

/**
 * The offset index and the time index of a segment, and its greatest timestamp. The files have no checksums, so an
 * entry is compared with its batch before it is relied on.
 */
export class SparseIndexes {
  readonly #segment: Segment
  readonly #environment: SegmentEnvironment
  #offsets: OffsetIndex | null = null
  #times: TimeIndex | null = null
  #bytesSinceIndexEntry = 0
  #rebuilding: Promise<void> | null = null
  /** The greatest timestamp of the batches; NaN until it is loaded. */
  #maxTimestamp = Number.NaN
  #maxTimestampOffset = -1
  /** Whether the last index entries can be trusted: this process wrote them, or has checked them against the log. */
  #areEndsChecked: boolean
  /** Whether this process has written all entries of the offset index. */
  #isIndexOwn: boolean
  #wasContradicted = false

  constructor(segment: Segment, environment: SegmentEnvironment) {
    this.#segment = segment
    this.#environment = environment
    this.#areEndsChecked = segment.size === 0
    this.#isIndexOwn = segment.size === 0
  }

  get offsets(): OffsetIndex {
    return (this.#offsets ??= new OffsetIndex(this.#segment, this.#segment.baseOffset))
  }

  get times(): TimeIndex {
    return (this.#times ??= new TimeIndex(this.#segment, this.#segment.baseOffset))
  }

  /** The index files that are in use. */
  get openFiles(): IndexFile[] {
    return [this.#offsets?.file, this.#times?.file].filter(file => file !== undefined)
  }

  /**
   * Whether an index has contradicted the batch headers. The headers win, but nobody has verified their checksums, so
   * `maxTimestamp` may be too low.
   */
  get wasContradicted(): boolean {
    return this.#wasContradicted
  }

  /** Like `maxTimestamp`, but never reads: it is null if the value is not in memory, or in doubt. */
  get knownMaxTimestamp(): number | null {
    return Number.isNaN(this.#maxTimestamp) || this.#wasContradicted ? null : this.#maxTimestamp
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

  /** Reads the max timestamp from the time index's last entry, which is written when the segment rolls or closes. */
  #loadMaxTimestamp(): void {
    const wrong = this.#areEndsChecked ? null : this.#findWrongEnd()
    if (wrong !== null) this.#repair(wrong)
    this.#areEndsChecked = true
    const count = this.times.count
    this.#maxTimestampOffset = count === 0 ? this.#segment.baseOffset : this.times.offsetAt(count - 1)
    this.#maxTimestamp = count === 0 ? -1 : this.times.timestampAt(count - 1)
  }

  /**
   * Recomputes the max timestamp of the batches before the position `end`, after a truncation or a crash. Drops wrong
   * entries at the end of the time index, and scans the batches after its last entry.
   */
  rescanMaxTimestamp(end: number): void {
    const times = this.times
    const kept = this.countRightTimes(times.count)
    if (kept < times.count) times.file.truncate(kept)
    let timestamp = times.count === 0 ? -1 : times.timestampAt(times.count - 1)
    let offset = times.count === 0 ? this.#segment.baseOffset : times.offsetAt(times.count - 1)
    const cursor = this.#segment.cursorAt(this.positionBefore(offset))
    while (cursor.next() && cursor.position < end) {
      if (maxTimestampAt(cursor.buffer, cursor.at) <= timestamp) continue
      timestamp = maxTimestampAt(cursor.buffer, cursor.at)
      offset = lastOffsetAt(cursor.buffer, cursor.at)
    }
    // Damage hides the later timestamps, and retention must not go by the earlier ones.
    if (cursor.position < end) this.#environment.suspect(this.#segment.pathOf(logSuffix))
    this.setTimestamps(timestamp, offset, 0)
  }

  /** Stores a scan's results: the max timestamp, its offset, and the byte count since the last index entry. */
  setTimestamps(maxTimestamp: number, maxTimestampOffset: number, bytesSinceIndexEntry: number): void {
    this.#maxTimestamp = maxTimestamp
    this.#maxTimestampOffset = maxTimestampOffset
    this.#bytesSinceIndexEntry = bytesSinceIndexEntry
    this.#areEndsChecked = true
  }

  add(position: number, size: number, lastOffset: number, timestamp: number, intervalBytes: number): void {
    if (Number.isNaN(this.#maxTimestamp)) this.#loadMaxTimestamp()
    if (!this.#advance(size, lastOffset, timestamp, intervalBytes)) return
    this.offsets.append(lastOffset, position)
    this.times.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset)
  }

  /** Takes note of the next batch, and returns whether it gets index entries. Touches no file. */
  #advance(size: number, lastOffset: number, timestamp: number, intervalBytes: number): boolean {
    if (timestamp > this.#maxTimestamp) {
      this.#maxTimestamp = timestamp
      this.#maxTimestampOffset = lastOffset
    }
    const isDue = this.#bytesSinceIndexEntry > intervalBytes
    this.#bytesSinceIndexEntry = isDue ? size : this.#bytesSinceIndexEntry + size
    return isDue
  }

  /** Removes the entries from `offset` on. */
  truncateTo(offset: number): void {
    this.offsets.truncateTo(offset)
    this.times.truncateTo(offset)
    this.#bytesSinceIndexEntry = 0
    this.#maxTimestamp = Number.NaN
  }

  clear(): void {
    this.offsets.file.truncate(0)
    this.times.file.truncate(0)
    this.setTimestamps(-1, this.#segment.baseOffset, 0)
  }

  /** Adds the max timestamp to the time index and flushes the indexes. Called when the segment becomes inactive. */
  seal(): void {
    if (this.#segment.size > 0 && this.maxTimestamp >= 0)
      this.times.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset)
    this.offsets.file.flush()
    this.times.file.flush()
  }

  close(): void {
    this.#offsets?.file.close()
    this.#offsets = null
    this.#times?.file.close()
    this.#times = null
  }

  /**
   * Returns a cursor at or before the batch that contains `offset`. If the offset index points at a wrong position,
   * rebuilds the indexes first.
   */
  cursorNear(offset: number): HeaderCursor {
    const cursor = this.#cursorByIndex(offset)
    if (cursor !== null) return cursor
    this.#repair(indexSuffix)
    return this.#segment.cursorAt(this.offsets.lookup(offset))
  }

  /** Like `cursorNear`, but returns null if the index entry is wrong. Small files are scanned from the start. */
  #cursorByIndex(offset: number): HeaderCursor | null {
    const slot = this.#segment.size <= this.#environment.scratch.length ? -1 : this.offsets.slotOf(offset)
    return slot < 0 ? this.#segment.cursorAt(0) : this.#cursorAtEntry(slot)
  }

  /** Returns a cursor at the batch to which the offset index entry `slot` points; null if the entry is wrong. */
  #cursorAtEntry(slot: number): HeaderCursor | null {
    const indexedOffset = this.offsets.offsetAt(slot)
    const position = this.offsets.positionAt(slot)
    const cursor = this.#segment.cursorAt(position)
    if (position < 0 || !cursor.next() || lastOffsetAt(cursor.buffer, cursor.at) !== indexedOffset) return null
    cursor.stepBack()
    return cursor
  }

  /**
   * Returns a position from which to scan for `offset`. If the index entry is wrong, returns 0 and does not repair the
   * index.
   */
  positionBefore(offset: number): number {
    return this.#isIndexOwn ? this.offsets.lookup(offset) : (this.#cursorByIndex(offset)?.position ?? 0)
  }

  /** Returns a position from which to scan for `timestamp`, among the batches from `offsetMin` on. */
  positionForTime(timestamp: number, offsetMin: number): number {
    let slot = this.times.slotOf(timestamp)
    if (slot >= 0 && !this.#isTimeEntryRight(slot)) {
      this.#repair(timeIndexSuffix)
      slot = this.times.slotOf(timestamp)
    }
    return this.positionBefore(Math.max(slot < 0 ? this.#segment.baseOffset : this.times.offsetAt(slot), offsetMin))
  }

  /**
   * Returns the offset of the first index entry at or after `position`; -1 if there is none. If `mustBeRight` is true
   * and an earlier process wrote the index, also reads the entry's batch, and returns -1 if the entry does not match
   * it.
   */
  offsetBehind(position: number, mustBeRight: boolean): number {
    const slot = this.offsets.slotBehind(position)
    if (slot === this.offsets.count) return -1
    return mustBeRight && !this.#isIndexOwn && this.#cursorAtEntry(slot) === null ? -1 : this.offsets.offsetAt(slot)
  }

  /** Returns how many of the first `count` time index entries remain once trailing wrong entries are dropped. */
  countRightTimes(count: number): number {
    while (count > 0 && !this.#isTimeEntryRight(count - 1)) count--
    return count
  }

  /** Whether a batch ends at the offset of a time index entry, and has the entry's timestamp. */
  #isTimeEntryRight(slot: number): boolean {
    const offset = this.times.offsetAt(slot)
    const timestamp = this.times.timestampAt(slot)
    for (const cursor = this.#segment.cursorAt(this.positionBefore(offset)); cursor.next();) {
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
    const { count, lastTimestamp } = this.times
    const cursor = this.#cursorByIndex(Infinity)
    if (cursor === null) return indexSuffix
    for (const from = cursor.position; cursor.next();) {
      if (cursor.position - from > UNINDEXED_BYTES_MAX) return indexSuffix
      if (maxTimestampAt(cursor.buffer, cursor.at) > lastTimestamp) return timeIndexSuffix
    }
    if (
      cursor.isDamaged &&
      this.#segment.damage.length === 0 &&
      this.#environment.isRepaired(this.#segment.pathOf(logSuffix))
    )
      return timeIndexSuffix
    return count === 0 || this.#isTimeEntryRight(count - 1) ? null : timeIndexSuffix
  }

  /**
   * Rebuilds the offset index and the time index. `suffix` names the index that was found to be wrong. If the caller
   * must not block, throws ColdRead instead.
   */
  #repair(suffix: string): void {
    const path = this.#segment.pathOf(suffix)
    if (!this.#wasContradicted && this.#segment.recorded?.maxTimestamp == null) {
      this.#wasContradicted = true
      this.#environment.suspect(this.#segment.pathOf(logSuffix))
    }
    if (this.#environment.io.mustNotWait) {
      // Load the indexes now, so that the rebuild does not block on loading them.
      void [this.offsets.count, this.times.count]
      throw new ColdRead(path, () => this.rebuildOffLoop(suffix))
    }
    this.#finishRepair(suffix, runToEnd(this.rebuild(DEFAULT_INDEX_INTERVAL_BYTES)))
  }

  /**
   * Completes a rebuild of the indexes that has read the batches up to the position `end`. If that is before the end of
   * the file, the rebuild has met damage, so the segment is marked for repair.
   */
  #finishRepair(suffix: string, end: number): void {
    if (
      end < this.#segment.size &&
      this.#environment.isRepaired(this.#segment.pathOf(logSuffix)) &&
      this.#segment.damage.length === 0
    ) {
      const { message, path } = this.#segment.damaged(end)
      this.#segment.changeDamage('notice', wholeDamage(this.#segment, Infinity, 'unexamined', message))
      this.#environment.suspect(path)
    }
    this.#environment.onRestored(this.#segment.pathOf(suffix), 'it does not match the batches')
  }

  /**
   * Rebuilds both indexes from the batch headers. Returns the position after the last complete batch. Nothing may
   * change the segment while this yields.
   */
  *rebuild(intervalBytes: number): Generator<void, number, void> {
    const draft = this.#draft(intervalBytes)
    const { position } = yield* walkHeaders(this.#segment, 0, draft.add, this.#segment.baseOffset)
    draft.install()
    return position
  }

  /** Like `#repair`, but off the event loop. Has no effect if a truncation intervenes. */
  rebuildOffLoop(suffix: string): Promise<void> {
    const segment = this.#segment
    const rebuild = async (): Promise<void> => {
      const draft = this.#draft(DEFAULT_INDEX_INTERVAL_BYTES)
      const { truncations } = segment
      const end = await scanHeaders(segment, 0, draft.add)
      if (end === -1 || truncations !== segment.truncations || segment.isRemoved) return
      // Add the batches that were appended after the scan ended.
      const cursor = segment.cursorAt(end)
      while (cursor.next()) draft.add(cursor)
      // Write new files, because another program may have removed or replaced the old ones.
      this.close()
      for (const kind of [indexSuffix, timeIndexSuffix]) segment.disk.remove(segment.pathOf(kind))
      draft.install()
      this.#finishRepair(suffix, cursor.position)
    }
    return (this.#rebuilding ??= rebuild().finally(() => {
      this.#rebuilding = null
    }))
  }

  /**
   * Collects new entries in memory. The old indexes stay in use until `install`, because a partial time index would
   * make the segment look older than it is.
   */
  #draft(intervalBytes: number) {
    const interval = Math.max(intervalBytes, Math.floor(this.#segment.size / DRAFT_ENTRIES_MAX))
    const next = new SparseIndexes(this.#segment, this.#environment)
    next.setTimestamps(-1, this.#segment.baseOffset, 0)
    /** Four numbers per entry: a batch's last offset and position, then the max timestamp so far with its offset. */
    const entries: number[] = []
    const add: Visit = ({ buffer, at, position, size }) => {
      const lastOffset = lastOffsetAt(buffer, at)
      if (next.#advance(size, lastOffset, maxTimestampAt(buffer, at), interval))
        entries.push(lastOffset, position, next.#maxTimestamp, next.#maxTimestampOffset)
    }
    const install = (): void => {
      this.clear()
      for (let at = 0; at < entries.length; at += 4) {
        this.offsets.append(entries[at]!, entries[at + 1]!)
        this.times.maybeAppend(entries[at + 2]!, entries[at + 3]!)
      }
      this.setTimestamps(next.#maxTimestamp, next.#maxTimestampOffset, next.#bytesSinceIndexEntry)
      this.#isIndexOwn = true
      this.seal()
    }
    return { add, install }
  }
}
