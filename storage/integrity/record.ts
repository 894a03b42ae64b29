import { metadataTopic } from '../file-names.js'
import type { LogState } from '../log/log-state.js'
import type { Segment } from '../segment/segment.js'
import { formatRecord, integrityName, type RecordContent } from './record-format.js'

const NOTHING_HELD = { from: 0, to: 0 }
const FACTS = ['deletedBelow', 'purgedBelow', 'compactedBelow', 'gapsBelow'] as const
const GAP_RESERVE_MAX = 2 ** 24

/**
 * What a log should have. With this record, a start can tell a lost file from retention, and a hole from compaction.
 *
 * The file must never promise more than a crash leaves. So a segment is listed only after it is synced, and is removed
 * from the list, durably, before the log deletes or changes it. A log with a single plain segment needs no file.
 * Without a lineage, nothing is written.
 */
export class IntegrityRecord {
  /** Retention has given up the segments below this offset. A power failure may bring their files back. */
  firstOffset = 0
  /** Below this offset, somebody has deleted the records on purpose, as with DeleteRecords. */
  deletedBelow = 0
  /** Compaction has removed a tombstone or a marker just below this offset, here or on a replica that we copied. */
  purgedBelow = 0
  /** Below this offset, compaction may have rewritten segments. */
  compactedBelow = 0
  /** Below this offset, offsets may be missing between batches for other reasons, as in a mirrored topic. */
  gapsBelow = 0
  /** Where the local log started when its record was lost. It may have lost segments too. -1 once that is settled. */
  doubtedStart = -1
  /** Whether a missing file, or a missing entry in it, means that there is nothing to record. */
  isComplete: boolean
  /** Whether the start has found that the log lost records at its end. */
  hasLostTail = false
  readonly #log: LogState
  /** The base offsets that the file may list. A write in progress may leave its old or its new content. */
  #listed: readonly number[] = []
  #stored: Buffer | null = null
  #isDirty = false
  /** Counts calls of `store`. A running `sync` drops its write if this changes. */
  #stores = 0
  #syncing: Promise<void> | null = null
  /** The segments that begin in this range are being rewritten, and are not listed. */
  #held = NOTHING_HELD
  /** How far `gapsBelow` is raised beyond a gap. It grows, so that a log with many gaps seldom waits for a sync. */
  #gapReserve = 0

  constructor(log: LogState) {
    this.#log = log
    this.isComplete = this.isEnabled
  }

  get isEnabled(): boolean {
    return this.#log.environment.lineage !== null && this.#log.topic !== metadataTopic
  }

  /** Whether Kafka or an older version may have written the log last, so that nothing is known about its end. */
  get isForeign(): boolean {
    return !this.isEnabled || this.#log.environment.lineage!.isNew
  }

  get isDirty(): boolean {
    return this.#isDirty
  }

  get isDoubted(): boolean {
    return this.doubtedStart >= 0
  }

  /** True until other replicas or the uploads confirm where the local log starts, or that moves for a known reason. */
  get isStartDoubted(): boolean {
    const { doubtedStart } = this
    return doubtedStart === this.#log.localStartOffset && doubtedStart > this.#log.highestRemoteOffset + 1
  }

  /** Whether a repair may lower the log start offset again. Nobody may act on that offset meanwhile. */
  get mayStartEarlier(): boolean {
    return this.isStartDoubted && !this.#log.isTiered
  }

  /**
   * Whether the cleaner has visited segments that this record does not know to be compacted. The record is then an old
   * copy, and so may be any of the compacted segments.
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

  /** No batch that begins after this offset follows a gap. */
  get gapsEnd(): number {
    return this.isEnabled ? Math.max(this.contiguousFrom, this.#log.cleanedOffset) : Infinity
  }

  /** Takes over the content of the file. */
  adopt(content: RecordContent): void {
    this.copyFacts(content)
    this.firstOffset = content.firstOffset
    this.#listed = content.segments.map(([baseOffset]) => baseOffset)
    this.#stored = formatRecord(content)
    this.#isDirty = false
  }

  /** Takes over what is known about the records, for a copy of a log. */
  copyFacts(other: Pick<RecordContent, (typeof FACTS)[number] | 'doubtedStart'>): void {
    this.deletedBelow = other.deletedBelow
    this.doubtedStart = other.doubtedStart
    this.purgedBelow = other.purgedBelow
    this.compactedBelow = other.compactedBelow
    this.gapsBelow = Math.max(this.gapsBelow, other.gapsBelow)
    this.noteChange()
  }

  /** Makes the next sync of the log write the file, if its content differs. */
  noteChange(): void {
    this.#isDirty = this.isEnabled
  }

  /** Call this before the log gets a gap that ends at `endOffset`. Recovery would otherwise doubt that base offset. */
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

  noteDeleted(offset: number): void {
    if (offset <= this.deletedBelow) return
    this.deletedBelow = offset
    this.noteChange()
  }

  /** Whether deleting the segments below `offset` needs a write of the file first. Without a file, they look lost. */
  listsBelow(offset: number): boolean {
    return this.isEnabled && offset > 0 && (this.#stored === null || this.#listed.some(listed => listed < offset))
  }

  /** Call this before deleting the segments below `offset`. */
  release(offset: number): void {
    this.firstOffset = Math.max(this.firstOffset, offset)
    if (this.listsBelow(offset)) this.store()
    this.noteChange()
  }

  /** Does the write of `release` in advance, without delaying the appends of the log. */
  releaseAsync(offset: number): Promise<void> {
    this.firstOffset = Math.max(this.firstOffset, offset)
    return this.sync(() => this.#log.recoveryPoint)
  }

  /** Call this before rewriting the segments that begin in [from, to), and `resume` afterwards. */
  hold(from: number, to: number): void {
    this.#held = { from, to }
    this.store()
  }

  resume(): void {
    this.#held = NOTHING_HELD
    this.noteChange()
  }

  /** Call this before truncating the segment that begins at `baseOffset` to `offset`, and removing the later ones. */
  noteTruncation(baseOffset: number, offset: number): void {
    const isListed = this.#listed.some(listed => listed >= baseOffset)
    const isAffected = isListed || Math.max(this.compactedBelow, this.firstOffset, this.deletedBelow) > offset
    for (const name of ['firstOffset', 'deletedBelow', 'purgedBelow', 'compactedBelow'] as const) {
      this[name] = Math.min(this[name], offset)
    }
    if (isAffected) this.store(baseOffset)
    this.noteChange()
  }

  /** Writes and syncs the file before any later change of the log. Lists no segment that ends after `syncedEnd`. */
  store(syncedEnd = this.#log.recoveryPoint): void {
    if (!this.isEnabled) return
    const content = this.#content(Math.min(syncedEnd, this.#log.recoveryPoint))
    const bytes = formatRecord(content)
    this.#stores++
    this.#log.environment.disk.replaceFile(this.#log.pathOf(integrityName), bytes)
    this.#noteStored(content, bytes)
    this.#isDirty = true
  }

  /** Writes the file off the event loop if it has changed. `syncedEnd` tells how far the log is synced. */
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
    // A segment that is closed but not synced yet is listed by a later call.
    this.#isDirty = syncedEnd < log.active.baseOffset
    if (this.#stored === null ? isTrivial(content) : bytes.equals(this.#stored)) return

    const stores = this.#stores
    const isStale = (): boolean => this.#stores !== stores
    this.#listed = [...this.#listed, ...content.segments.map(([baseOffset]) => baseOffset)]
    await log.folder.use(path => log.environment.disk.replaceFileAsync(`${path}/${integrityName}`, bytes, isStale))
    if (isStale()) this.#isDirty = true
    else this.#noteStored(content, bytes)
  }

  #noteStored({ segments }: RecordContent, bytes: Buffer): void {
    this.#listed = segments.map(([baseOffset]) => baseOffset)
    this.#stored = bytes
  }

  #content(syncedEnd: number): RecordContent {
    const { segments, environment, topic, partition, abortedCheckpoint } = this.#log
    const { firstOffset, deletedBelow, purgedBelow, compactedBelow, gapsBelow, doubtedStart } = this
    const isHeld = (offset: number): boolean =>
      offset < firstOffset || (offset >= this.#held.from && offset < this.#held.to)
    const isListed = ({ baseOffset }: Segment, index: number): boolean =>
      !isHeld(baseOffset) && (segments[index + 1]?.baseOffset ?? Infinity) <= syncedEnd
    return {
      lineage: environment.lineage!.id,
      log: `${topic}-${partition}`,
      firstOffset,
      deletedBelow,
      purgedBelow,
      compactedBelow,
      gapsBelow,
      doubtedStart,
      ...(abortedCheckpoint.isStored && { hasAborted: true }),
      segments: segments.filter(isListed).map(segment => {
        const { size, maxTimestamp, digest } = segment.record()
        return [segment.baseOffset, size, maxTimestamp, digest]
      }),
      damaged: segments.flatMap(({ baseOffset, damage: [first] }) =>
        first === undefined ? [] : [[baseOffset, first.kind === 'outdated', first.reason]],
      ),
    }
  }
}

function isTrivial(content: RecordContent): boolean {
  return (
    content.segments.length + content.damaged.length + content.firstOffset === 0 &&
    content.doubtedStart < 0 &&
    content.hasAborted !== true &&
    FACTS.every(fact => content[fact] === 0)
  )
}
