import { strict as assert } from 'node:assert'
import { randomBytes } from 'node:crypto'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { maxTimestampAt } from '#storage/segment/any-batch.js'
import type { OffsetRange } from '../../../kafka-client/gaps.js'
import { type Gap, GapFinder } from '../../../kafka-client/gaps.js'
import type { FetchPosition } from '../../../kafka-client/leader-requests.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { joinLosses, type LastBatch, type LostRecords, type SavedPartition, type SavedTopic } from '../saved.js'
import { SchemaIdSampler } from '../schema-ids.js'
import type { TxnPart } from './cut.js'
import { Holes } from './holes.js'
import { isHole, isLoss, trim, widen } from './losses.js'
import { compareHistory, describeBatch, type OtherHistory, type SourceBatch } from './same-history.js'

/**
 * Some brokers skip one offset before every transaction. Once we have seen that for this many transactions in a row, we
 * no longer suspect that compaction has caused these gaps.
 */
const REGULAR_GAPS_MIN = 6

/** Consecutive batches from one fetch, ready to be stored as a chunk. */
export interface TakenBatches extends Pick<SavedPartition, 'log' | 'endOffset'> {
  /** The end offset of the batches that were saved before these. */
  readonly baseOffset: number
  readonly maxTimestamp: number
  readonly bytes: Uint8Array
  /** The saved log's state after these batches. A later backup can resume from it. */
  readonly after: SavedPartition
}

export function newLogId(): string {
  return randomBytes(8).toString('hex')
}

/** A high watermark, and the leader epoch in which it was read. */
interface Sample {
  readonly offset: number
  readonly leaderEpoch: number
}

/**
 * Tracks how far one partition is saved, and the transactions in its batches. It does no I/O.
 *
 * The saved batches reach from `startOffset` to `offset`. From there to `endOffset`, the source had no batches. The
 * offsets from `endOffset` to `target` are still to be fetched.
 */
export class SavedLog implements TopicPartition {
  readonly topic: string
  /** The id of the topic, or null if the source has no topic ids. */
  readonly knownTopicId: string | null
  readonly partition: number
  readonly name: string
  readonly holes: Holes
  readonly schemaIds = new SchemaIdSampler()
  leader: number | null = null
  leaderEpoch = -1
  isCompacted = false
  /** Whether the topic was compacted at the time of the previous backup. */
  wasCompacted = false
  /** The time of the previous backup, if the partition was created after it and nothing of it is saved yet. */
  createdAfterMs: number | null = null
  topicOptions: Pick<SavedTopic, 'options' | 'inherited'> = { options: {}, inherited: {} }
  /**
   * The topic's retention class, which decides which partitions share a data object. It must stay fixed during a run,
   * or this partition's batches could be uploaded out of order.
   */
  lifetime = ''
  /** Whether the next fetch must first verify that the source's log has not diverged from the saved log. */
  needsCheck = false
  /** Whether the cluster may have been rolled back, e.g. to a disk snapshot, since the last divergence check. */
  mayBeRolledBack = false
  /** Called for each copied data batch. `part` is its transaction, or null if it is not transactional. */
  onBatch: ((bytes: Uint8Array, position: number, part: TxnPart | null) => void) | null = null
  /** Counts the consecutive transactions that began right after one skipped offset. All partitions share the count. */
  regularGaps = { count: 0 }
  producerIdMax: number
  hasCommits = false
  /** Whether a COMMIT marker was copied since the current snapshot attempt began. The snapshot resets it. */
  hasNewCommits = false
  /** Whether the source has deleted records of the current snapshot before they were copied. */
  isOvertaken = false
  /** The partition's state in the previous backup. Null if we are copying the partition from scratch. */
  #previous: SavedPartition | null
  /** The log's state after the most recently copied batches, or null if this run has copied none. */
  #after: SavedPartition | null = null
  #log: string
  #startOffset: number
  #offset: number
  /**
   * If the source had offsets without batches after the last saved batch, the end of that gap. Otherwise at most
   * `#offset`.
   */
  #gapEnd: number
  /**
   * Whether this run has confirmed that the source has no batches between the last saved one and `#gapEnd`. We do not
   * trust the previous backup on this, because a repaired source may have records there again.
   */
  #isGapShown = false
  readonly #gaps = new GapFinder()
  /** The start of the last offset gap that made us check whether the source still has the last saved batch. */
  #checkedGapOffset = -1
  #missing: OffsetRange | null
  #lost: LostRecords | undefined
  #lastBatch: LastBatch | null
  #bytes: number
  #unread: OffsetRange | null
  /** The last leader epoch in which the source's log was verified to match the saved log. */
  #provenEpoch: number
  #cutMs = 0
  #samples: Sample[] = []
  #closed: TxnPart[] = []
  readonly #open = new Map<number, TxnPart>()

  constructor(id: TopicPartition & { readonly knownTopicId?: string | null }, previous: SavedPartition | null) {
    this.topic = id.topic
    this.knownTopicId = id.knownTopicId ?? null
    this.partition = id.partition
    this.name = nameOf(this)
    this.holes = new Holes(previous)
    this.#previous = previous
    this.#log = previous?.log ?? newLogId()
    this.#startOffset = previous?.startOffset ?? 0
    this.#offset = Math.max(this.#startOffset, previous?.lastBatch?.endOffset ?? 0, previous?.unread?.endOffset ?? 0)
    this.#gapEnd = previous?.endOffset ?? 0
    this.#missing = previous?.missing ?? null
    this.#lost = previous?.lost
    this.#lastBatch = previous?.lastBatch ?? null
    this.#bytes = previous?.bytes ?? 0
    this.#unread = previous?.unread ?? null
    this.leaderEpoch = previous?.leaderEpoch ?? -1
    this.#provenEpoch = this.leaderEpoch
    this.producerIdMax = previous?.progress?.producerIdMax ?? -1
    for (const { producerId, producerEpoch, firstOffset } of previous?.openTransactions ?? []) {
      this.#begin(producerId, producerEpoch, firstOffset).slots.push(0)
    }
  }

  get isFirstCopy(): boolean {
    return this.#previous === null || this.#previous.isUnfinished === true
  }

  get after(): SavedPartition | null {
    return this.#after
  }

  get unread(): OffsetRange | null {
    return this.#unread
  }

  /**
   * The range of the offset gaps that neither compaction nor transactions explain. If the topic is compacted now, gaps
   * found in this run do not count, because compaction may have been turned on before we found them.
   */
  get missing(): OffsetRange | null {
    return this.isCompacted ? trim(this.#previous?.missing ?? null, this.#startOffset) : this.#missing
  }

  /** See `SavedPartition.log`. */
  get id(): string {
    return this.#log
  }

  /** The size of all batches that were ever saved under the current log id. */
  get bytes(): number {
    return this.#bytes
  }

  get startOffset(): number {
    return this.#startOffset
  }

  /** The next offset to save. */
  get offset(): number {
    return this.#offset
  }

  get endOffset(): number {
    return Math.max(this.#offset, this.#gapEnd)
  }

  get target(): number {
    return this.#samples.at(-1)?.offset ?? 0
  }

  /** The offsets that remain to be fetched, described as a gap with its likely cause, in case they have no batches. */
  get tail(): Gap {
    return this.#gaps.explain({ startOffset: this.fetchOffset, endOffset: this.target })
  }

  get sampleCount(): number {
    return this.#samples.length
  }

  get isDone(): boolean {
    return (this.#isGapShown ? this.endOffset : this.#offset) >= this.target && !this.#isChecking
  }

  get fetchOffset(): number {
    return this.#isChecking ? this.#offset - 1 : this.#offset
  }

  /** The end of the saved batch that the next fetch continues. It is 0 if there is none, or if we fetch it again. */
  get previousEndOffset(): number {
    const endOffset = this.#lastBatch?.endOffset ?? 0
    return endOffset > this.#startOffset && !this.#isChecking ? endOffset : 0
  }

  /** The position of the next fetch. It uses the topic name instead of the id, because all brokers support names. */
  get position(): FetchPosition {
    const { topic, partition, leader, leaderEpoch, fetchOffset: offset } = this
    return { topic, topicId: ZERO_UUID, partition, leader, leaderEpoch, offset }
  }

  get parts(): TxnPart[] {
    return [...this.#closed, ...this.#open.values()]
  }

  get #isEmpty(): boolean {
    return this.#offset === this.#startOffset
  }

  get #isChecking(): boolean {
    return this.needsCheck && !this.#isEmpty
  }

  /** Resets the samples for a new snapshot attempt. The new samples must be read after `timeMs`. */
  beginCut(timeMs: number): void {
    this.#cutMs = timeMs
    this.#samples = []
    this.#closed = []
    this.holes.areNew = false
    this.isOvertaken = false
    for (const { slots } of this.#open.values()) slots.splice(0, slots.length, 0)
  }

  /** Appends a high-watermark sample, or overwrites the latest one. Offsets must not decrease. */
  setSample(slot: number, offset: number): void {
    this.#samples[slot] = { offset, leaderEpoch: this.leaderEpoch }
    this.needsCheck ||= this.#previous !== null && this.#after === null && offset > this.#offset
  }

  /** Marks the partition as fully saved. Requires that `target` is reached, and `holes.mayLackTombstones` is false. */
  complete(): void {
    this.holes.complete(this.#cutMs)
  }

  /** Remembers that the source's log has diverged, so that earlier backups may have the only copy of some records. */
  noteDivergence(): void {
    if (this.#previous === null) return
    this.#lost = joinLosses(this.#startOffset, [
      this.#lost,
      { timeMs: this.#cutMs, endOffset: this.#previous.endOffset },
    ])
  }

  /** Forgets the saved batches and the sampled high watermarks, so that the partition is copied from scratch. */
  restart(): void {
    this.#forget(0)
    this.beginCut(this.#cutMs)
  }

  /** Updates the saved log's start offset to the source's log start offset. */
  startAt(offset: number): void {
    // Copy from scratch if the saved records no longer line up with the log. Either the log now starts after our last
    // record, or its start has moved back after a crash or an election.
    if (offset > this.#offset || offset < this.#startOffset) this.#forget(offset)
    this.#startOffset = offset
    if (this.#isEmpty) this.#open.clear()
    this.#unread = trim(this.#unread, offset)
    this.#missing = trim(this.#missing, offset)
  }

  skipUnread(endOffset: number): void {
    assert(endOffset > this.#offset)
    this.#unread = widen(this.#unread, { startOffset: this.#offset, endOffset })
    this.#offset = endOffset
    this.needsCheck = false
  }

  /** Records that the source has no batches up to the target offset. Returns a reason if the log may have diverged. */
  takeNothing(): OtherHistory | null {
    const history = this.#check(null)
    if (history !== 'same') return history
    this.#endWithGap(this.tail)
    return null
  }

  /**
   * Processes the validated batches of a fetch at `fetchOffset`, which was sent at `sentMs`. Returns the batches before
   * `target` that are not saved yet, or null if there are none. If the source's log may no longer match the saved
   * batches, returns the reason instead.
   */
  take(bytes: Uint8Array, sentMs: number, nowMs: number): TakenBatches | null | OtherHistory {
    if (this.#isEmpty) this.holes.begin(sentMs)
    else this.holes.continueAt(nowMs)
    const baseOffset = this.#lastBatch?.endOffset ?? this.#startOffset
    const gaps = this.#gaps.find(bytes, this.#offset)
    if (this.#mayHaveLostMarker(gaps[0])) {
      ;[this.needsCheck, this.#checkedGapOffset] = [true, this.#offset]
      return null
    }
    let [start, end, maxTimestamp, nextGap] = [-1, 0, -1, 0]
    let mayHaveShortHole = false
    for (const at of batch.batchPositions(bytes)) {
      const found = describeBatch(bytes, at)
      if (found.endOffset <= this.fetchOffset) continue
      const history = this.#check(found)
      if (history !== 'same') return history
      if (found.endOffset <= this.#offset) continue

      const gap = gaps[nextGap]?.startOffset === this.#offset ? gaps[nextGap]! : null
      const isLegacy = batch.magic(bytes, at) < batch.CURRENT_MAGIC
      const firstOffset = isLegacy ? (gap?.endOffset ?? this.#offset) : found.baseOffset
      if (firstOffset >= this.target) {
        if (gap !== null) this.#endWithGap(gap)
        break
      }
      if (this.#gapEnd > Math.max(firstOffset, this.#offset)) return 'skipped'
      if (this.#isAfterItsSample(found)) return 'diverged'

      const isRegular = !isLegacy && this.#isRegularGap(bytes, at)
      for (; (gaps[nextGap]?.startOffset ?? Infinity) < found.endOffset; nextGap++) {
        if (gaps[nextGap]!.endOffset <= this.#gapEnd) continue
        // Only the whole response shows whether the broker skips an offset before every transaction.
        const isShort = gaps[nextGap]!.cause === 'transactions'
        if (this.#addGap(gaps[nextGap]!, isRegular)) {
          if (isShort) mayHaveShortHole = true
          else this.#suspectTombstones()
        }
      }
      if (!isLegacy) this.#follow(bytes, at)
      maxTimestamp = Math.max(maxTimestamp, maxTimestampAt(bytes, at))
      if (start < 0) start = at
      end = at + batch.sizeInBytes(bytes, at)
      this.holes.addBatch(found)
      this.#lastBatch = found
      this.#offset = found.endOffset
    }
    if (this.regularGaps.count < REGULAR_GAPS_MIN && mayHaveShortHole) this.#suspectTombstones()
    if (start < 0) return null
    this.#bytes += end - start
    const { endOffset, leaderEpoch, crc } = this.#lastBatch!
    this.#lastBatch = { endOffset, leaderEpoch, crc }
    const after = this.savedAsStale(new Set())
    this.#after = after
    return { log: this.#log, baseOffset, endOffset, maxTimestamp, bytes: bytes.subarray(start, end), after }
  }

  slotOf(offset: number): number {
    return offset < this.#samples[0]!.offset ? 0 : this.#samples.findIndex(sample => offset < sample.offset)
  }

  saved(late: ReadonlySet<TxnPart>, timeMs: number): SavedPartition {
    const lost = joinLosses(this.#startOffset, [this.#lost])
    return {
      log: this.#log,
      startOffset: this.#startOffset,
      endOffset: this.endOffset,
      leaderEpoch: this.leaderEpoch,
      lastBatch: this.#lastBatch,
      openTransactions: [...this.#open.values()].map(({ producerId, epoch, firstOffset }) => {
        return { producerId, producerEpoch: epoch, firstOffset }
      }),
      lateCommits: this.#closed.filter(part => late.has(part)).map(({ marker }) => marker!.offset),
      bytes: this.#bytes,
      firstBytes: this.isFirstCopy ? this.#bytes : this.#previous!.firstBytes,
      timeMs,
      ...(this.missing !== null && { missing: this.missing }),
      ...(lost && { lost }),
    }
  }

  /** Returns the manifest entry for a partition that is not fully saved, or whose saved records may lack tombstones. */
  savedAsStale(late: ReadonlySet<TxnPart>): SavedPartition {
    return {
      ...this.saved(late, this.holes.sinceMs),
      isStale: true,
      ...(this.isFirstCopy && { isUnfinished: true }),
      ...(this.#unread !== null && { unread: this.#unread }),
      progress: { ...this.holes.progress, producerIdMax: this.producerIdMax },
    }
  }

  #forget(offset: number): void {
    this.#previous = null
    this.#after = null
    this.#log = newLogId()
    this.#startOffset = offset
    this.#offset = offset
    this.#gapEnd = 0
    this.#missing = null
    this.#lastBatch = null
    this.#bytes = 0
    this.#unread = null
    this.#open.clear()
    this.holes.trustTombstones()
  }

  /** Notes that the source has no batch between the last saved one and the target. */
  #endWithGap(gap: Gap): void {
    if (this.target > this.endOffset && this.#addGap({ ...gap, endOffset: this.target })) this.#suspectTombstones()
    this.#gapEnd = Math.max(this.#gapEnd, this.target)
    this.#isGapShown = true
  }

  /** Whether this gap is a loss that may hide the marker of an open transaction. See `isLoss`. */
  #mayHaveLostMarker(gap: Gap | undefined): boolean {
    const isNew = gap?.startOffset === this.#offset && this.#checkedGapOffset !== this.#offset && !this.needsCheck
    return isNew && isLoss(gap, this.isCompacted) && this.#open.size > 0
  }

  /**
   * Whether the gap before this batch is just the one offset that some brokers skip before every transaction. We assume
   * so once REGULAR_GAPS_MIN transactions in a row, including this one, have begun after exactly one skipped offset.
   */
  #isRegularGap(bytes: Uint8Array, at: number): boolean {
    const isData = batch.isTransactional(bytes, at) && !batch.isControl(bytes, at)
    if (!isData || this.#open.has(batch.producerId(bytes, at))) return false
    const { regularGaps } = this
    regularGaps.count = batch.baseOffset(bytes, at) === this.#offset + 1 ? regularGaps.count + 1 : 0
    return regularGaps.count >= REGULAR_GAPS_MIN
  }

  /** Returns whether the gap is a hole. */
  #addGap(gap: Gap, isRegular = false): boolean {
    const mayBeCompaction = this.isCompacted || this.wasCompacted
    if (isHole(gap, mayBeCompaction)) this.holes.addHole(!isRegular || gap.cause !== 'transactions')
    if (isLoss(gap, mayBeCompaction)) this.#missing = widen(this.#missing, gap)
    return isHole(gap, mayBeCompaction)
  }

  /** A new hole may have been the tombstone of a value that an earlier run has saved. See holes.ts. */
  #suspectTombstones(): void {
    if ((this.#previous?.lastBatch?.endOffset ?? 0) > this.#startOffset) this.holes.distrustTombstones()
  }

  #check(found: SourceBatch | null): 'same' | OtherHistory {
    if (this.#isChecking) {
      const saved = { endOffset: this.#offset, leaderEpoch: this.#provenEpoch, lastBatch: this.#lastBatch }
      const history = compareHistory(saved, this, found)
      if (history !== 'same') return history
      if (this.leaderEpoch !== this.#provenEpoch) this.holes.changeLeader(this.isCompacted)
    }
    // The previous leader had no batches between the last saved one and `#gapEnd`, but the new leader may have some. So
    // evaluate that gap again, as if we had just found it.
    if (this.leaderEpoch !== this.#provenEpoch && this.#gapEnd > this.#offset)
      this.#addGap(this.#gaps.explain({ startOffset: this.#offset, endOffset: this.#gapEnd }))
    this.needsCheck = false
    this.mayBeRolledBack = false
    this.#provenEpoch = this.leaderEpoch
    return 'same'
  }

  /**
   * Whether the batch was written by a later leader than the one that reported a high watermark beyond it. If so, the
   * log was truncated and rewritten after we sampled it.
   */
  #isAfterItsSample({ baseOffset, leaderEpoch }: SourceBatch): boolean {
    if (this.leaderEpoch === this.#samples[0]!.leaderEpoch) return false
    return leaderEpoch > (this.#samples[this.slotOf(baseOffset)]?.leaderEpoch ?? Infinity)
  }

  #follow(bytes: Uint8Array, at: number): void {
    const producerId = batch.producerId(bytes, at)
    if (!isForeignProducerId(producerId)) this.producerIdMax = Math.max(this.producerIdMax, producerId)
    if (batch.isControl(bytes, at)) return this.#end(bytes, at)
    if (!batch.isTransactional(bytes, at)) return this.onBatch?.(bytes, at, null)
    const epoch = batch.producerEpoch(bytes, at)
    const part = this.#open.get(producerId) ?? this.#begin(producerId, epoch, batch.baseOffset(bytes, at))
    const slot = this.slotOf(batch.baseOffset(bytes, at))
    // A new producer epoch with no marker before it means that the earlier records belong to a hanging transaction.
    // Forget which samples included them, because they say nothing about the current transaction.
    if (epoch !== part.epoch) part.slots.length = 0
    part.epoch = epoch
    if (part.slots.at(-1) !== slot) part.slots.push(slot)
    this.onBatch?.(bytes, at, part)
  }

  #begin(producerId: number, epoch: number, firstOffset: number): TxnPart {
    const part: TxnPart = {
      partition: this.name,
      producerId,
      firstOffset,
      epoch,
      slots: [],
      marker: null,
      consumed: [],
    }
    this.#open.set(producerId, part)
    return part
  }

  #end(bytes: Uint8Array, at: number): void {
    const part = this.#open.get(batch.producerId(bytes, at))
    if (part === undefined || !batch.isTransactional(bytes, at)) return
    const offset = batch.baseOffset(bytes, at)
    const isCommit = readControlMarker(bytes, at)?.type === 'COMMIT'
    part.marker = { isCommit, offset, slot: this.slotOf(offset), timestamp: batch.maxTimestamp(bytes, at) }
    this.hasCommits ||= isCommit
    this.hasNewCommits ||= isCommit
    this.#open.delete(part.producerId)
    if (part.marker.slot > 0) this.#closed.push(part)
  }
}
