import { metadataTopic } from '../../file-names.js'
import type { Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import { formatRecord, integrityName, type ListedSegment, type RecordContent } from './record-format.js'

interface Held {
  readonly from: number
  readonly to: number
  readonly swap?: RecordContent['swap']
}

const NOTHING_HELD: Held = { from: 0, to: 0 }
const FACTS = ['deletedBelow', 'purgedBelow', 'compactedBelow', 'gapsBelow'] as const
const GAP_RESERVE_MAX = 2 ** 24

/** What code outside the storage layer may know about the integrity of a log: all properties, but no method. */
export type IntegrityView = {
  readonly [Key in keyof IntegrityRecord as IntegrityRecord[Key] extends number | boolean
    ? Key
    : never]: IntegrityRecord[Key]
}

/**
 * Records which segments and gaps a log should have, in the file `integrity-checkpoint`. At startup, this lets us tell
 * a lost file from one that retention deleted, and missing batches from a gap that compaction left.
 *
 * The file must never list anything that a crash could take away. So a segment is listed only after it is synced, and
 * is durably removed from the list before the log deletes or changes it. A log with one segment and nothing else to
 * record needs no file. Nothing is written if the log directory has no lineage.
 */
export class IntegrityRecord {
  /** Retention has deleted the segments below this offset. A power failure may bring their files back. */
  firstOffset = 0
  /** The records below this offset were deleted on purpose, as with DeleteRecords. */
  deletedBelow = 0
  /**
   * The offset after the last tombstone or transaction marker that compaction has removed. The removal may have
   * happened in this log, or in another replica from which this log has copied batches.
   */
  purgedBelow = 0
  /** Below this offset, compaction may have rewritten segments. */
  compactedBelow = 0
  /** Below this offset, the log has copied batches from which another replica's compaction may have removed records. */
  thinnedBelow = 0
  /** The producer snapshots may lack the producers of batches below this offset, because of the ProducerLimit. */
  evictedBelow = 0
  /** Below this offset, the log may have offset gaps for other reasons than compaction, as a mirrored topic does. */
  gapsBelow = 0
  /**
   * A log that has lost its `integrity-checkpoint` file may have lost segments too. This field says what must be
   * checked against the other replicas:
   *
   * - if it is -1, nothing;
   * - if it is 0, the gaps between the segments;
   * - otherwise the gaps and the log start. The value is then the local start offset when the loss was noticed.
   */
  doubtedStart = -1
  /** True from when a refetch has missed tombstones until a repair has removed the values that they deleted. */
  hasDeletedKeys = false
  /**
   * True if all of the log's gaps and compactions are known to be recorded here. A missing `integrity-checkpoint` file,
   * or a missing entry in it, then means that there was nothing to record.
   */
  isComplete: boolean
  /** True if the checks at startup have found that the log may have lost records at its end. */
  hasLostTail = false
  /** If the only replica has lost its last records and uses their offsets again, its end before the loss; else 0. */
  reusedBelow = 0
  /** True if the checks at startup have found that the folder has the segments of another partition. */
  isMisplaced = false
  readonly #log: LogState
  /** The base offsets of the segments that the file may list. During a write, this is the old list plus the new one. */
  #listed: readonly number[] = []
  #stored: Buffer | null = null
  #isDirty = false
  /**
   * Counts the calls of `store`. If the count changes while `sync` is writing the file, `sync` abandons its write,
   * which would overwrite newer content.
   */
  #stores = 0
  #syncing: Promise<void> | null = null
  /** The segments that begin in this offset range are being rewritten, so they are left out of the file. */
  #held = NOTHING_HELD
  /**
   * The number of extra offsets that `noteGap` adds to `gapsBelow`. Later gaps within this reserve are already covered,
   * so they need no write and sync of the file. The reserve grows with each write, so that a log with many gaps seldom
   * waits for a sync.
   */
  #gapReserve = 0

  constructor(log: LogState) {
    this.#log = log
    this.isComplete = this.isEnabled
  }

  get isEnabled(): boolean {
    return this.#log.environment.lineage !== null && this.#log.topic !== metadataTopic
  }

  /** Whether Kafka may have written the log last, so that nothing is known about its end. */
  get isForeign(): boolean {
    return !this.isEnabled || this.#log.environment.lineage!.isNew
  }

  /**
   * Whether any gap in the offsets counts as the work of compaction, as in Kafka. That is so for the only replica of a
   * compacted log: its files may be newer than this record, and nothing could replace the batches that we would drop.
   * Recovery makes one exception, for the gap that a power failure leaves after an unsynced segment.
   */
  get trustsGaps(): boolean {
    return this.#log.config.cleanupPolicy.compact && this.isOnlyReplica
  }

  get isOnlyReplica(): boolean {
    const { environment, folder, partition } = this.#log
    return environment.lineage?.isOnlyReplica?.(folder.topicId, partition) === true
  }

  /** Whether the compaction of any replica may have removed records from the log. */
  get isThinned(): boolean {
    return this.purgedBelow + this.compactedBelow + this.thinnedBelow > 0
  }

  /** The offset up to which the log is compacted: every tombstone below it has removed its key's older values. */
  get cleanedBelow(): number {
    return Math.max(this.#log.cleanedOffset, this.purgedBelow)
  }

  /**
   * The offset below which the log may lack tombstones or transaction markers. `purgedBelow` misses the compactions
   * that ran before we began to track it, so we assume that those removed tombstones too.
   */
  get mayBePurgedBelow(): number {
    return Math.max(this.purgedBelow, Math.min(this.gapsBelow, this.#log.cleanedOffset))
  }

  /** The offset below which the compaction of this or another replica may have removed records from the log. */
  get mayBeThinnedBelow(): number {
    return Math.max(this.cleanedBelow, this.compactedBelow, this.thinnedBelow)
  }

  get isDirty(): boolean {
    return this.#isDirty
  }

  get isDoubted(): boolean {
    return this.doubtedStart >= 0
  }

  /**
   * Whether the log may have lost its first segments. This becomes false when other replicas or the uploaded segments
   * confirm the local start offset, or when that offset moves for a known reason.
   */
  get isStartDoubted(): boolean {
    const { doubtedStart } = this
    return doubtedStart === this.#log.localStartOffset && doubtedStart > this.#log.highestRemoteOffset + 1
  }

  /**
   * Whether the log may have lost its first segments, and a repair may bring them back. While this is true, nothing may
   * rely on the log start offset, because the repair would lower it.
   */
  get mayStartEarlier(): boolean {
    return this.isStartDoubted && !this.#log.isTiered
  }

  /**
   * Whether somebody has replaced the `integrity-checkpoint` file with an older copy. The sign is that the cleaner's
   * checkpoint shows more compacted segments than this file does. The compacted segments may have been replaced with
   * older copies too.
   */
  get isStale(): boolean {
    const { segments, cleanedOffset } = this.#log
    const last = segments.slice(0, -1).findLast(({ baseOffset }) => baseOffset < cleanedOffset)
    return last !== undefined && last.baseOffset >= this.compactedBelow
  }

  doubtStart(offset: number): void {
    this.noteChange()
    this.doubtedStart = offset
  }

  /** From this offset on, each batch begins where the previous one ends. */
  get contiguousFrom(): number {
    return Math.max(this.gapsBelow, this.compactedBelow)
  }

  /** The highest offset at which a gap may end. Every batch after it begins where the previous one ends. */
  get gapsEnd(): number {
    return this.isEnabled ? Math.max(this.contiguousFrom, this.#log.cleanedOffset) : Infinity
  }

  /** Initializes this record from the content of its file. */
  adopt(content: RecordContent): void {
    this.copyFacts(content)
    this.firstOffset = content.firstOffset
    this.evictedBelow = content.evictedBelow ?? 0
    this.hasDeletedKeys = content.hasDeletedKeys === true
    this.#listed = baseOffsetsIn(content)
    this.#log.snapshots.adoptChecksums(content.snapshots ?? [])
    this.#stored = formatRecord(content)
    this.#isDirty = content.swap !== undefined
  }

  /**
   * Copies the offsets that describe deletions, compaction and gaps from `other`. It is either the content of this
   * log's `integrity-checkpoint` file, or comes from another log whose batches are being copied into this one.
   */
  copyFacts(other: Pick<RecordContent, (typeof FACTS)[number] | 'doubtedStart' | 'thinnedBelow'>): void {
    for (const fact of ['deletedBelow', 'doubtedStart', 'purgedBelow', 'compactedBelow'] as const)
      this[fact] = other[fact]
    this.thinnedBelow = other.thinnedBelow ?? 0
    this.gapsBelow = Math.max(this.gapsBelow, other.gapsBelow)
    this.noteChange()
  }

  /** Marks the `integrity-checkpoint` file as dirty. The next sync of the log rewrites it if its content differs. */
  noteChange(): void {
    this.#isDirty = this.isEnabled
  }

  /**
   * Records that the log will have a gap that ends at `endOffset`. Call this before the gap is written, or recovery
   * would treat the base offset after it as damaged.
   */
  noteGap(endOffset: number): void {
    if (endOffset <= this.gapsBelow) return
    this.gapsBelow = endOffset + this.#gapReserve
    this.#gapReserve = Math.min(GAP_RESERVE_MAX, 4 * this.#gapReserve + 4)
    this.store()
  }

  /** Call this before the log loses the tombstones or markers below `offset`. */
  notePurged(offset: number): void {
    if (offset <= this.purgedBelow) return
    this.purgedBelow = offset
    this.store()
  }

  noteDeletedKeys(hasDeletedKeys: boolean): void {
    this.hasDeletedKeys = hasDeletedKeys
    this.store()
  }

  /** Raises `thinnedBelow`. Returns true if it has changed, so that the caller must store the file. */
  noteThinned(offset: number): boolean {
    if (offset <= this.thinnedBelow) return false
    this.thinnedBelow = offset
    return true
  }

  noteEvicted(offset: number): void {
    if (offset <= this.evictedBelow) return
    this.evictedBelow = offset
    this.noteChange()
  }

  noteCompacted(offset: number): void {
    this.compactedBelow = Math.max(this.compactedBelow, offset)
  }

  /** Takes back `release`, so that the next write lists the segments from `offset` on. */
  relistFrom(offset: number): void {
    this.firstOffset = offset
  }

  noteDeleted(offset: number): void {
    if (offset <= this.deletedBelow) return
    this.deletedBelow = offset
    this.noteChange()
  }

  /** Notes where the segments begin, and takes back any deletion from there on. */
  noteFirstSegment(offset: number): void {
    this.firstOffset = offset
    this.deletedBelow = Math.min(this.deletedBelow, offset)
    this.noteChange()
  }

  /**
   * Whether the file must be written before the segments below `offset` are deleted. That is the case if the file lists
   * one of those segments, or does not exist yet. Without the write, the next start would report the segments as lost.
   */
  listsBelow(offset: number): boolean {
    return this.isEnabled && offset > 0 && (this.#stored === null || this.#listed.some(listed => listed < offset))
  }

  /** Removes the segments below `offset` from the `integrity-checkpoint` file. Call this before deleting them. */
  release(offset: number): void {
    this.firstOffset = Math.max(this.firstOffset, offset)
    if (this.listsBelow(offset)) this.store()
    this.noteChange()
  }

  /** Like `release`, but writes the file in the background, so that the log's appends do not wait for it. */
  releaseAsync(offset: number): Promise<void> {
    this.firstOffset = Math.max(this.firstOffset, offset)
    return this.sync(() => this.#log.recoveryPoint)
  }

  /**
   * Leaves the segments that begin in [from, to) out of the `integrity-checkpoint` file. Call this before you rewrite
   * these segments, and call `resume` afterwards. If `added` is about to replace the segments `old`, the file describes
   * both, so that a start after a crash can check either.
   */
  hold(from: number, to: number, old: readonly Segment[] = [], added?: Segment): void {
    this.#hold(from, to, old, added)
    this.store()
  }

  /** Like `hold`, but writes the file in the background. Segments that were held before are listed again. */
  async holdAsync(from: number, to: number, old: readonly Segment[] = [], added?: Segment): Promise<void> {
    this.#hold(from, to, old, added)
    if (this.isEnabled) await this.sync(() => this.#log.recoveryPoint)
  }

  #hold(from: number, to: number, old: readonly Segment[], added: Segment | undefined): void {
    const isKnown = added !== undefined && this.#log.endOffsetOf(old.at(-1)!) <= this.#log.recoveryPoint
    this.#held = { from, to, ...(isKnown && { swap: { before: old.map(toListed), after: toListed(added) } }) }
  }

  resume(): void {
    this.#held = NOTHING_HELD
    this.noteChange()
  }

  /** Call this before truncating the log to `offset`. `baseOffset` identifies the segment that will be cut. */
  noteTruncation(baseOffset: number, offset: number): void {
    const isListed = this.#listed.some(listed => listed >= baseOffset)
    const isAffected = isListed || Math.max(this.compactedBelow, this.firstOffset, this.deletedBelow) > offset
    for (const name of ['firstOffset', 'deletedBelow', 'purgedBelow', 'compactedBelow'] as const) {
      this[name] = Math.min(this[name], offset)
    }
    this.#held = { ...this.#held, swap: undefined }
    if (isAffected) this.store(baseOffset)
    this.noteChange()
  }

  /**
   * Writes and syncs the file, so that it is durable before any later change of the log. The file lists no segment that
   * ends after `syncedEnd`.
   */
  store(syncedEnd = this.#log.recoveryPoint): void {
    if (!this.isEnabled) return
    const content = this.#content(Math.min(syncedEnd, this.#log.recoveryPoint))
    const bytes = formatRecord(content)
    this.#stores++
    this.#log.environment.disk.replaceFile(this.#log.pathOf(integrityName), bytes)
    this.#noteStored(content, bytes)
    this.#isDirty = true
  }

  /**
   * Writes the file off the event loop if it has changed. `syncedEnd` returns the offset up to which the log is synced.
   */
  async sync(syncedEnd: () => number): Promise<void> {
    while (this.#syncing !== null) await this.#syncing
    const writing = this.#write(syncedEnd())
    const onEnd = (): void => {
      this.#syncing = null
    }
    this.#syncing = writing.then(onEnd, onEnd)
    return writing
  }

  async #write(syncedEnd: number): Promise<void> {
    const log = this.#log
    const content = this.#content(syncedEnd)
    const bytes = formatRecord(content)
    // The file cannot list a closed segment that is not synced yet. In that case it stays dirty, so that a later write
    // adds the segment.
    this.#isDirty = syncedEnd < log.active.baseOffset
    if (this.#stored === null ? isTrivial(content) : bytes.equals(this.#stored)) return

    const stores = this.#stores
    const isStale = (): boolean => this.#stores !== stores
    this.#listed = [...this.#listed, ...baseOffsetsIn(content)]
    await log.folder.use(path => log.environment.disk.replaceFileAsync(`${path}/${integrityName}`, bytes, isStale))
    if (isStale()) this.#isDirty = true
    else this.#noteStored(content, bytes)
  }

  #noteStored(content: RecordContent, bytes: Buffer): void {
    this.#listed = baseOffsetsIn(content)
    this.#stored = bytes
  }

  #content(syncedEnd: number): RecordContent {
    const { segments, environment, topic, partition, abortedCheckpoint } = this.#log
    const { firstOffset, deletedBelow, purgedBelow, compactedBelow, gapsBelow, doubtedStart } = this
    const isHeld = (offset: number): boolean =>
      offset < firstOffset || (offset >= this.#held.from && offset < this.#held.to)
    const isListed = ({ baseOffset }: Segment, index: number): boolean =>
      !isHeld(baseOffset) && (segments[index + 1]?.baseOffset ?? Infinity) <= syncedEnd
    const snapshots = this.#log.snapshots.listChecksums(syncedEnd)
    return {
      lineage: environment.lineage!.id,
      log: `${topic}-${partition}`,
      firstOffset,
      deletedBelow,
      purgedBelow,
      compactedBelow,
      gapsBelow,
      doubtedStart,
      ...(this.hasDeletedKeys && { hasDeletedKeys: true }),
      ...(this.thinnedBelow > 0 && { thinnedBelow: this.thinnedBelow }),
      ...(this.evictedBelow > 0 && { evictedBelow: this.evictedBelow }),
      ...(abortedCheckpoint.isStored && { hasAborted: true }),
      ...(this.#log.isTiered && this.#log.epochFile.wasSealed && { hasEpochSeal: true }),
      segments: segments.filter(isListed).map(toListed),
      ...(snapshots.length > 0 && { snapshots }),
      ...(this.#held.swap !== undefined && this.#held.from >= firstOffset && { swap: this.#held.swap }),
      damaged: segments.flatMap(({ baseOffset, damage: [first], areAbortsKnown }) =>
        first === undefined
          ? []
          : [[baseOffset, first.kind === 'outdated', first.reason, areAbortsKnown && !isHeld(baseOffset)]],
      ),
    }
  }
}

function toListed(segment: Segment): ListedSegment {
  const { size, maxTimestamp, digest } = segment.record()
  return [segment.baseOffset, size, maxTimestamp, digest]
}

function baseOffsetsIn({ segments, swap }: RecordContent): number[] {
  return [...segments, ...(swap?.before ?? [])].map(([baseOffset]) => baseOffset)
}

function isTrivial(content: RecordContent): boolean {
  return (
    content.segments.length + content.damaged.length + content.firstOffset === 0 &&
    content.doubtedStart < 0 &&
    content.hasAborted !== true &&
    content.evictedBelow === undefined &&
    FACTS.every(fact => content[fact] === 0)
  )
}
