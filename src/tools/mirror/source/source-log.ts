import * as batch from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { buildFiller, sourceProducerId } from '#protocol/records/foreign-producers.js'
import { legacyHasValidCrc } from '#protocol/records/legacy.js'
import { sortedBy } from '../../../base/lists.js'
import { isThinned } from '../../../kafka-client/gaps.js'
import type { TopicPartition } from '../../../kafka-client/partitions.js'
import { describeBatch, type SourceBatch } from '../../transfer/source/same-history.js'
import type { Copy } from '../target/mirror-target.js'
import { type Chunk, isCommitMarker } from '../target/staging.js'
import type { HistoryRow } from '../target/state.js'
import { Freshness } from './freshness.js'
import { producerOf, type TrackedPart, TransactionTracker } from './transaction-tracker.js'

/** The position of the first field after the producer id in a batch. */
const PRODUCER_EPOCH_AT = 51
/** How many leader epochs before those of the newest chunk are kept, in case the target loses its last records. */
const EPOCHS_KEPT = 4

export interface TakenChunk extends Chunk {
  readonly log: SourceLog
  readonly hasCommit: boolean
}

/** Describes a batch with a checksum that leaves out the producer id, so that its copy has the same one. */
export function identifyBatch(bytes: Uint8Array, at: number): SourceBatch {
  const found = describeBatch(bytes, at)
  if (batch.magic(bytes, at) < batch.CURRENT_MAGIC) return found
  const rest = crc32c(bytes, at + PRODUCER_EPOCH_AT, at + batch.sizeInBytes(bytes, at))
  return { ...found, crc: (rest ^ batch.maxTimestamp(bytes, at)) >>> 0 }
}

/**
 * How far one partition of the source is read. It does no I/O.
 *
 *   copy.endOffset       storedOffset        endOffset         sourceEndOffset
 *   ---- in the copy ----|---- staged ----|-- being written --|-- not fetched --|
 */
export class SourceLog implements TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly name: string
  /** The id of the topic in the source. */
  topicId: string
  readonly copy: Copy
  readonly transactions = new TransactionTracker()
  readonly freshness: Freshness
  history: HistoryRow
  leader: number | null = null
  leaderEpoch = -1
  highestLeaderEpoch: number
  isCompacted = false
  /** How long compaction at the source keeps tombstones and the markers of removed transactions. */
  tombstoneMs = 0
  storedOffset: number
  endOffset: number
  sourceEndOffset: number
  /** The offset that the last attempt at a checkpoint has waited for. */
  neededOffset = 0
  /** When it last got batches. Others go first in a fetch, because the first partitions fill a response. */
  servedAt = -Infinity
  /** Why the source does not offer the partition now, or null. */
  absence: string | null = null
  isForbidden = false
  /** The last error of the source, and the monotonic times of the first one and of the next attempt. */
  trouble: { readonly message: string; readonly since: number; readonly retryAt: number } | null = null
  /** Whether the source must prove that it has the copied records before more are fetched. */
  needsCheck = true
  /** Counts the events that spoil a checkpoint in progress: errors, new leaders, and records that were removed. */
  disturbances = 0
  /** Counts the holes that may have been tombstones. */
  doubts = 0
  /** Whether a check of those holes has found keys that the source has deleted. */
  hasDeletedKeys = false
  /** Whether a fetch has reached the high watermark since the mirror has started. */
  hasCaughtUp = false
  /** Resolves when the chunks that were taken so far are stored. */
  stored: Promise<unknown> = Promise.resolve()
  /** The last batch from the source. It is null if the log ends with an added one, and undefined if not read yet. */
  lastBatch: SourceBatch | null | undefined
  #startOffset = 0
  #idleSinceMs: ReadonlyMap<number, number> = new Map()
  /** When a fetch last reached the high watermark, or else when the copy began. */
  #completeMs: number
  readonly #wasComplete: boolean
  #isResumed: boolean

  constructor(copy: Copy, topicId: string, history: HistoryRow | undefined, sinceMs: number, wasComplete: boolean) {
    const { topic, partition } = copy
    this.topic = topic
    this.partition = partition
    this.name = copy.name
    this.topicId = topicId
    this.copy = copy
    this.freshness = new Freshness(sinceMs)
    this.history = history ?? {
      topic,
      partition,
      epochs: [],
      firstLeader: null,
      stopped: null,
      mayLackTombstones: false,
    }
    this.highestLeaderEpoch = Math.max(-1, ...this.history.epochs.map(([epoch]) => epoch))
    this.storedOffset = this.endOffset = this.sourceEndOffset = copy.endOffset
    this.#completeMs = sinceMs
    this.#wasComplete = wasComplete
    this.#isResumed = copy.endOffset > 0
    for (const one of copy.open) {
      this.transactions.begin(sourceProducerId(one.producerId), one.producerEpoch, one.firstOffset)
    }
  }

  /** Why the partition is not copied now, or null. */
  get stopped(): string | null {
    return (
      this.absence ?? this.history.stopped ?? (this.isForbidden ? 'the source does not let this user read it' : null)
    )
  }

  /** Whether it reads what the source got while no mirror ran. The topic may have had other options then. */
  get readsUnwatched(): boolean {
    return this.#isResumed && !this.hasCaughtUp && this.endOffset > this.#startOffset
  }

  get fetchOffset(): number {
    return Math.max(this.endOffset, this.#startOffset)
  }

  /** The source's leader epoch at the last copied offset, or -1. */
  get lastEpoch(): number {
    return this.history.epochs.findLast(([, offset]) => offset < this.endOffset)?.[0] ?? -1
  }

  setLeader(leader: number | null, leaderEpoch: number): void {
    if (leader === this.leader && leaderEpoch === this.leaderEpoch) return
    this.leader = leader
    this.leaderEpoch = leaderEpoch
    this.highestLeaderEpoch = Math.max(this.highestLeaderEpoch, leaderEpoch)
    this.distrust()
  }

  distrust(): void {
    this.needsCheck = true
    this.disturbances++
  }

  /** Continues at the source's start offset. `idleSinceMs` has the time of each producer's last write there. */
  skipTo(startOffset: number, idleSinceMs: ReadonlyMap<number, number>): void {
    this.#startOffset = startOffset
    this.#idleSinceMs = idleSinceMs
    this.disturbances++
  }

  /** Notes a high watermark from a fetch that was sent at `sentMs`. */
  seeEnd(highWatermark: number, sentMs: number): void {
    if (highWatermark < this.endOffset) return
    this.sourceEndOffset = highWatermark
    this.freshness.see(highWatermark, sentMs)
    if (highWatermark > this.endOffset) return
    if (this.isCompacted && this.#isFirstPass) this.history = { ...this.history, caughtUpOffset: highWatermark }
    this.hasCaughtUp = true
    this.#completeMs = sentMs
  }

  /** Continues after a chunk that an earlier run has staged. */
  replay({ afterOffset, records }: Chunk): void {
    if (afterOffset > this.endOffset) return
    for (const at of batch.batchPositions(records)) {
      if (batch.baseOffset(records, at) >= this.endOffset) this.#advance(records, at)
    }
    this.storedOffset = this.sourceEndOffset = this.endOffset
    this.#isResumed = true
  }

  /** Remembers the batch that ends the log. It may come from the copy, which has other leader epochs. */
  setLastBatch(bytes: Uint8Array, at: number): void {
    const leaderEpoch = this.lastEpoch
    const isControl = batch.magic(bytes, at) === batch.CURRENT_MAGIC && batch.isControl(bytes, at)
    // Fillers, and the ABORT markers in a gap, are the only markers without a timestamp.
    const isAdded = isControl && batch.maxTimestamp(bytes, at) === batch.NO_TIMESTAMP
    this.lastBatch = isAdded ? null : { ...identifyBatch(bytes, at), leaderEpoch }
  }

  /** Takes the new batches of a response for `fetchOffset`. Throws InvalidRecordError if the first one is damaged. */
  take(bytes: Uint8Array, sentMs: number, nowMs: number): TakenChunk | null {
    let [start, end, next, hasHoles] = [-1, 0, this.fetchOffset, false]
    for (const at of batch.batchPositions(bytes)) {
      const isLegacy = batch.magic(bytes, at) < batch.CURRENT_MAGIC
      const { baseOffset, endOffset } = describeBatch(bytes, at)
      // A batch may begin in a gap of the copy, if it comes from a replica that has not compacted it yet.
      if (start < 0 && baseOffset < this.endOffset && endOffset > next) return this.fillUpTo(endOffset, nowMs)
      if (start < 0 && endOffset <= next) continue
      const isInOrder = Number.isSafeInteger(endOffset) && endOffset > baseOffset && (start < 0 || baseOffset >= next)
      if (!isInOrder || !(isLegacy ? legacyHasValidCrc : batch.hasValidCrc)(bytes, at)) {
        if (start >= 0) break
        throw new InvalidRecordError('CORRUPT_MESSAGE', 'wrong checksum or offsets')
      }
      hasHoles ||= isLegacy ? this.isCompacted : baseOffset > next || isThinned(bytes, at)
      if (start < 0) start = at
      end = at + batch.sizeInBytes(bytes, at)
      next = endOffset
    }
    if (start < 0) return null
    if (hasHoles) this.#addHole(nowMs)
    if (this.endOffset <= this.#startOffset) this.#beginCopy(sentMs)
    const aborts = this.#abortSkipped(Math.min(batch.baseOffset(bytes, start), this.#startOffset))
    const fetched = bytes.subarray(start, end)
    return this.#accept(aborts.length === 0 ? fetched : Buffer.concat([...aborts, fetched]))
  }

  /** Pads the log, because the source has no records before `endOffset` that the copy lacks. */
  fillUpTo(endOffset: number, nowMs: number): TakenChunk {
    if (endOffset > this.fetchOffset) this.#addHole(nowMs)
    const aborts = this.#abortSkipped(this.#startOffset)
    const filler = this.endOffset + aborts.length < endOffset ? [buildFiller(endOffset - 1)] : []
    return this.#accept(Buffer.concat([...aborts, ...filler]))
  }

  /** The open transactions whose marker compaction may have removed from the offsets that `bytes` covers. */
  findEndangered(bytes: Uint8Array, nowMs: number): TrackedPart[] {
    if (this.transactions.open.size === 0 || !this.#mayMissRemovals(nowMs)) return []
    const open = new Map(this.transactions.open)
    let next = this.fetchOffset
    for (const at of batch.batchPositions(bytes)) {
      const { baseOffset, endOffset } = describeBatch(bytes, at)
      const isControl = batch.magic(bytes, at) === batch.CURRENT_MAGIC && batch.isControl(bytes, at)
      if (baseOffset > next || (isControl && isThinned(bytes, at))) return [...open.values()]
      if (isControl) open.delete(producerOf(bytes, at))
      next = endOffset
    }
    return []
  }

  get #isFirstPass(): boolean {
    return !this.#wasComplete && this.endOffset < (this.history.caughtUpOffset ?? Infinity)
  }

  /** Whether a tombstone or a marker may be gone whose earlier records the copy has. See backup/holes.ts. */
  #mayMissRemovals(nowMs: number): boolean {
    if (!(this.isCompacted || this.readsUnwatched) || this.endOffset <= this.#startOffset) return false
    const isOtherReplica = this.#isFirstPass && !this.hasCaughtUp && this.leader !== this.history.firstLeader
    return isOtherReplica || Math.abs(nowMs - this.#completeMs) >= this.tombstoneMs / 2
  }

  #addHole(nowMs: number): void {
    this.disturbances++
    // A new hole proves a compaction, even if the mirror has not seen the options that allowed it.
    const isUnexplained = !this.isCompacted && this.hasCaughtUp && this.endOffset > this.#startOffset
    if (!isUnexplained && !this.readsUnwatched && !this.#mayMissRemovals(nowMs)) return
    this.doubts++
    if (!this.history.mayLackTombstones) this.history = { ...this.history, mayLackTombstones: true }
  }

  #beginCopy(sentMs: number): void {
    this.#completeMs = sentMs
    this.history = { ...this.history, firstLeader: this.leader, caughtUpOffset: null, mayLackTombstones: false }
  }

  /**
   * Builds ABORT markers for the offsets that the source has deleted before they were copied. The real markers may have
   * been among them, and the copied records of these transactions are deleted there too. If not all markers fit, some
   * transactions have outlasted the gap. Those are of the producers that have written last, and need no marker.
   */
  #abortSkipped(gapEnd: number): Buffer[] {
    if (gapEnd <= this.endOffset) return []
    const open = sortedBy(this.transactions.open.values(), ({ producerId }) => this.#idleSinceMs.get(producerId) ?? 0)
    return open.slice(0, gapEnd - this.endOffset).map(({ producerId, batches }, index) =>
      buildEndTransactionMarker({
        type: 'ABORT',
        producerId,
        producerEpoch: batches.at(-1)!.epoch,
        coordinatorEpoch: 0,
        timestamp: batch.NO_TIMESTAMP,
        baseOffset: this.endOffset + index,
      }),
    )
  }

  #accept(records: Uint8Array): TakenChunk {
    const afterOffset = this.endOffset
    const earlier = this.history.epochs.filter(([, offset]) => offset < afterOffset)
    const epochs = earlier.slice(-EPOCHS_KEPT)
    const known = epochs.length
    let hasCommit = false
    for (const at of batch.batchPositions(records)) {
      const { leaderEpoch, baseOffset } = describeBatch(records, at)
      if (leaderEpoch !== epochs.at(-1)?.[0]) epochs.push([leaderEpoch, baseOffset])
      hasCommit ||= isCommitMarker(records, at)
    }
    if (epochs.length > known || earlier.length < this.history.epochs.length) this.history = { ...this.history, epochs }
    for (const at of batch.batchPositions(records)) this.#advance(records, at)
    return { log: this, copy: this.copy, afterOffset, endOffset: this.endOffset, records, hasCommit }
  }

  #advance(records: Uint8Array, at: number): void {
    this.transactions.add(records, at)
    this.endOffset = describeBatch(records, at).endOffset
    if (at + batch.sizeInBytes(records, at) === records.length) this.setLastBatch(records, at)
  }
}
