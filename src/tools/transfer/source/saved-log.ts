import { randomBytes } from 'node:crypto'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { legacyHasValidCrc, legacyMaxTimestamp } from '#protocol/records/legacy.js'
import { Failure } from '../../../kafka-client/failure.js'
import { isThinned } from '../../../kafka-client/gaps.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import type { LastBatch, SavedPartition, SavedTopic, UnreadRange } from '../saved.js'
import type { TxnPart } from './cut.js'
import { Holes } from './holes.js'
import { compareHistory, describeBatch, type OtherHistory, type SourceBatch } from './same-history.js'

/** Consecutive batches from one fetch, ready to be stored as a chunk. */
export interface TakenBatches extends Pick<SavedPartition, 'log' | 'endOffset'> {
  /** Where the previous batches of the saved log end. */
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

/** Tracks the copy of one partition: its offsets and the transactions in its batches. It does no I/O. */
export class SavedLog implements TopicPartition {
  readonly topic: string
  /** The id of the topic, or null if the source has no topic ids. */
  readonly knownTopicId: string | null
  readonly partition: number
  readonly name: string
  readonly holes: Holes
  leader: number | null = null
  leaderEpoch = -1
  isCompacted = false
  topicOptions: Pick<SavedTopic, 'options' | 'inherited'> = { options: {}, inherited: {} }
  /**
   * The topic's retention class, which decides which partitions share a data object. It must stay fixed during a run,
   * or this partition's batches could be uploaded out of order.
   */
  lifetime = ''
  /** Whether the next fetch must first verify that the source's log has not diverged from the copy. */
  needsCheck = false
  /** Whether the cluster may have been rolled back, e.g. to a disk snapshot, since the last divergence check. */
  mayBeRolledBack = false
  /** Called for each copied data batch. `part` is its transaction, or null if it is not transactional. */
  onBatch: ((bytes: Uint8Array, position: number, part: TxnPart | null) => void) | null = null
  producerIdMax: number
  hasCommits = false
  /** Whether the source has deleted records of the current snapshot before they were copied. */
  isOvertaken = false
  /** The partition's state in the previous backup. Null if this copy has started from scratch. */
  #previous: SavedPartition | null
  /** The log's state after the most recently copied batches, or null if this run has copied none. */
  #after: SavedPartition | null = null
  #log: string
  #startOffset: number
  #offset: number
  #lastBatch: LastBatch | null
  #bytes: number
  #unread: UnreadRange | null
  /** The last leader epoch in which the source's log was verified to match the copy. */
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
    this.#offset = previous?.endOffset ?? 0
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

  get unread(): UnreadRange | null {
    return this.#unread
  }

  get startOffset(): number {
    return this.#startOffset
  }

  /** The next offset to save. */
  get offset(): number {
    return this.#offset
  }

  get target(): number {
    return this.#samples.at(-1)?.offset ?? 0
  }

  get sampleCount(): number {
    return this.#samples.length
  }

  get isDone(): boolean {
    return this.#offset >= this.target && !this.#isChecking
  }

  get fetchOffset(): number {
    return this.#isChecking ? this.#offset - 1 : this.#offset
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
    this.needsCheck ||= this.#previous?.endOffset === this.#offset && offset > this.#offset
  }

  /** Marks the copy as complete. It must have reached its target, and `holes.isInDoubt` must be false. */
  complete(): void {
    this.holes.complete(this.#cutMs)
  }

  /** Discards the copy and its samples, so that the partition is copied from scratch. */
  restart(): void {
    this.#forget(0)
    this.beginCut(this.#cutMs)
  }

  /** Updates the copy's start offset to the source's log start offset. */
  startAt(offset: number): void {
    // Copy from scratch if the saved records no longer line up with the log. Either the log now starts after our last
    // record, or its start has moved back after a crash or an election.
    if (offset > this.#offset || offset < this.#startOffset) this.#forget(offset)
    this.#startOffset = offset
    if (this.#isEmpty) this.#open.clear()
    if (this.#unread === null || offset <= this.#unread.startOffset) return
    this.#unread = offset < this.#unread.endOffset ? { ...this.#unread, startOffset: offset } : null
  }

  skipUnread(endOffset: number): void {
    this.#unread = { startOffset: this.#unread?.startOffset ?? this.#offset, endOffset }
    this.#offset = endOffset
    this.needsCheck = false
  }

  /** Skips to the target offset when no records remain before it. Returns a reason if the log may have diverged. */
  takeNothing(): OtherHistory | null {
    const history = this.#check(null)
    if (history !== 'same') return history
    this.#skipToTarget()
    return null
  }

  /**
   * Processes a fetch response. The fetch must have been sent at `sentMs`, for `fetchOffset`. Returns the new batches
   * before the target offset, or null if there are none. If the source's log may have diverged from the copy, returns
   * the reason instead.
   */
  take(bytes: Uint8Array, sentMs: number, nowMs: number): TakenBatches | null | OtherHistory {
    if (this.#isEmpty) this.holes.begin(sentMs)
    else this.holes.continueAt(nowMs)
    const baseOffset = this.#lastBatch?.endOffset ?? this.#startOffset
    let start = -1
    let end = 0
    let maxTimestamp = -1
    for (const at of batch.batchPositions(bytes)) {
      const isLegacy = batch.magic(bytes, at) < batch.CURRENT_MAGIC
      const found = describeBatch(bytes, at)
      if (found.endOffset <= this.fetchOffset) continue
      const history = this.#check(found)
      if (history !== 'same') return history
      if (found.endOffset <= this.#offset) continue
      if (!isLegacy && found.baseOffset >= this.target) this.#skipToTarget()
      if (this.#offset >= this.target) break
      if (this.#isAfterItsSample(found)) return 'diverged'
      if (!(isLegacy ? legacyHasValidCrc : batch.hasValidCrc)(bytes, at) || !Number.isSafeInteger(found.endOffset)) {
        if (start >= 0) break
        throw new Failure(`${this.name}: the batch at offset ${this.#offset} has a wrong checksum`)
      }
      if (!isLegacy) this.#follow(bytes, at)
      else if (this.isCompacted) this.holes.addHole()
      maxTimestamp = Math.max(maxTimestamp, (isLegacy ? legacyMaxTimestamp : batch.maxTimestamp)(bytes, at))
      if (start < 0) start = at
      end = at + batch.sizeInBytes(bytes, at)
      this.holes.addBatch(found)
      this.#lastBatch = found
      this.#offset = found.endOffset
    }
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
    return {
      log: this.#log,
      startOffset: this.#startOffset,
      endOffset: this.#offset,
      leaderEpoch: this.leaderEpoch,
      lastBatch: this.#lastBatch,
      openTransactions: [...this.#open.values()].map(({ producerId, epoch, firstOffset }) => {
        return { producerId, producerEpoch: epoch, firstOffset }
      }),
      lateCommits: this.#closed.filter(part => late.has(part)).map(({ marker }) => marker!.offset),
      bytes: this.#bytes,
      firstBytes: this.isFirstCopy ? this.#bytes : this.#previous!.firstBytes,
      timeMs,
    }
  }

  /** The manifest entry for a copy that is incomplete, or may have missed tombstones. */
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
    this.#lastBatch = null
    this.#bytes = 0
    this.#unread = null
    this.#open.clear()
    this.holes.dropDoubt()
  }

  #skipToTarget(): void {
    if (this.#offset >= this.target) return
    this.#offset = this.target
    this.holes.addHole()
  }

  #check(found: SourceBatch | null): 'same' | OtherHistory {
    if (this.#isChecking) {
      const saved = { endOffset: this.#offset, leaderEpoch: this.#provenEpoch, lastBatch: this.#lastBatch }
      const history = compareHistory(saved, this, found)
      if (history !== 'same') return history
      if (this.leaderEpoch !== this.#provenEpoch) this.holes.changeLeader(this.isCompacted)
    }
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
    const offset = batch.baseOffset(bytes, at)
    const producerId = batch.producerId(bytes, at)
    if (offset > this.#offset || isThinned(bytes, at)) this.holes.addHole()
    if (!isForeignProducerId(producerId)) this.producerIdMax = Math.max(this.producerIdMax, producerId)
    if (batch.isControl(bytes, at)) return this.#end(bytes, at)
    if (!batch.isTransactional(bytes, at)) return this.onBatch?.(bytes, at, null)
    const epoch = batch.producerEpoch(bytes, at)
    const part = this.#open.get(producerId) ?? this.#begin(producerId, epoch, offset)
    const slot = this.slotOf(offset)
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
    this.#open.delete(part.producerId)
    if (part.marker.slot > 0) this.#closed.push(part)
  }
}
