import { randomBytes } from 'node:crypto'
import * as batch from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { legacyHasValidCrc, legacyMaxTimestamp } from '#protocol/records/legacy.js'
import { Failure } from '../kafka-client/failure.js'
import { nameOf, type TopicPartition } from '../kafka-client/partitions.js'
import type { Part } from './cut.js'
import type { LastBatch, SavedPartition } from './format/manifest.js'

/** Batches that continue a log. */
export interface Taken {
  readonly log: string
  readonly baseOffset: number
  readonly endOffset: number
  readonly maxTimestamp: number
  readonly bytes: Uint8Array
  /** The log just after these batches. A later backup can continue from this state. */
  readonly after: SavedPartition
}

export function newLogId(): string {
  return randomBytes(8).toString('hex')
}

/** How far one partition is saved, and what its batches tell about transactions. It does no I/O. */
export class LogCopy implements TopicPartition {
  readonly topic: string
  readonly partition: number
  readonly name: string
  leader: number | null = null
  leaderEpoch = -1
  isCompacted = false
  /** Whether the next fetch must first show that the source still has the last saved batch. */
  needsCheck = false
  /** Is called for each batch that is taken, with the part of a transaction to which its records belong. */
  onBatch: ((bytes: Uint8Array, position: number, part: Part | null) => void) | null = null
  producerIdMax = -1
  hasCommits = false
  /** Whether compaction has removed some of the records that were taken since `aimAt`. */
  hasHoles = false
  /** When the current attempt began. */
  attemptMs = 0
  #beganMs: number | null = null
  /** The partition in the previous backup, as long as this copy continues it. */
  #previous: SavedPartition | null
  #log: string
  #startOffset: number
  #offset: number
  #lastBatch: LastBatch | null
  #bytes: number
  #samples: readonly number[] = []
  #closed: Part[] = []
  readonly #open = new Map<number, Part>()

  constructor({ topic, partition }: TopicPartition, previous: SavedPartition | null) {
    this.topic = topic
    this.partition = partition
    this.name = nameOf(this)
    this.#previous = previous
    this.#log = previous?.log ?? newLogId()
    this.#startOffset = previous?.startOffset ?? 0
    this.#offset = previous?.endOffset ?? 0
    this.#lastBatch = previous?.lastBatch ?? null
    this.#bytes = previous?.bytes ?? 0
    this.leaderEpoch = previous?.leaderEpoch ?? -1
    for (const { producerId, producerEpoch, firstOffset } of previous?.openTransactions ?? []) {
      this.#begin(producerId, producerEpoch, firstOffset).slots.push(0)
    }
  }

  get previous(): SavedPartition | null {
    return this.#previous
  }

  get isFirstCopy(): boolean {
    return this.#previous === null || this.#previous.isUnfinished === true
  }

  /** The next offset to save. */
  get offset(): number {
    return this.#offset
  }

  get target(): number {
    return this.#samples.at(-1) ?? 0
  }

  get isDone(): boolean {
    return this.#offset >= this.target && !this.#isChecking
  }

  get fetchOffset(): number {
    return this.#isChecking ? this.#lastBatch!.endOffset - 1 : this.#offset
  }

  get parts(): Part[] {
    return [...this.#closed, ...this.#open.values()]
  }

  get #isChecking(): boolean {
    return this.needsCheck && this.#lastBatch !== null && this.#lastBatch.endOffset > this.#startOffset
  }

  /** Starts a new cut. `samples` are high watermarks that ascend, and were all taken after what is saved so far. */
  aimAt(samples: readonly number[]): void {
    this.#samples = samples
    this.#closed = []
    this.hasHoles = false
    for (const { slots } of this.#open.values()) slots.splice(0, slots.length, 0)
  }

  /** Forgets all that is saved. */
  restart(): void {
    this.#forget(0)
    this.aimAt([])
  }

  /** Follows the source's log start offset. */
  startAt(offset: number): void {
    if (offset > this.#offset) this.#forget(offset)
    this.#startOffset = Math.max(this.#startOffset, offset)
    if (this.#startOffset === this.#offset) this.#open.clear()
  }

  /** For a compacted partition that has no batch between the saved ones and the target. */
  skipToTarget(): void {
    this.#offset = Math.max(this.#offset, this.target)
    this.needsCheck = false
    this.hasHoles = true
  }

  /**
   * Takes the batches before the target from the response to a fetch at `fetchOffset`. Returns null if there are none,
   * and 'diverged' if the source no longer has what was saved.
   */
  take(bytes: Uint8Array): Taken | null | 'diverged' {
    const baseOffset = this.#lastBatch?.endOffset ?? this.#startOffset
    let start = -1
    let end = 0
    let maxTimestamp = -1
    for (const at of batch.batchPositions(bytes)) {
      const isLegacy = batch.magic(bytes, at) < batch.currentMagic
      const last = lastBatchOf(bytes, at, isLegacy)
      if (last.endOffset <= this.fetchOffset) continue
      if (this.#isChecking && !this.#matches(last, isLegacy ? last.endOffset - 1 : batch.baseOffset(bytes, at))) {
        return 'diverged'
      }
      this.needsCheck = false
      if (last.endOffset <= this.#offset) continue
      if (this.#offset >= this.target) break
      if (!isLegacy && batch.baseOffset(bytes, at) >= this.target) {
        this.skipToTarget()
        break
      }
      if (!(isLegacy ? legacyHasValidCrc : batch.hasValidCrc)(bytes, at) || !Number.isSafeInteger(last.endOffset)) {
        throw new Failure(`${this.name}: the batch at offset ${this.#offset} has a wrong checksum`)
      }
      if (isLegacy) this.hasHoles ||= this.isCompacted
      else this.#follow(bytes, at)
      maxTimestamp = Math.max(maxTimestamp, (isLegacy ? legacyMaxTimestamp : batch.maxTimestamp)(bytes, at))
      if (start < 0) start = at
      end = at + batch.sizeInBytes(bytes, at)
      this.#lastBatch = last
      this.#offset = last.endOffset
    }
    if (start < 0) return null
    this.#bytes += end - start
    const endOffset = this.#lastBatch!.endOffset
    this.#beganMs ??= this.attemptMs
    const state = this.saved(new Set(), this.#previous?.timeMs ?? this.#beganMs)
    const after: SavedPartition = { ...state, isStale: true, ...(this.isFirstCopy && { isUnfinished: true }) }
    return { log: this.#log, baseOffset, endOffset, maxTimestamp, bytes: bytes.subarray(start, end), after }
  }

  slotOf(offset: number): number {
    return offset < this.#samples[0]! ? 0 : this.#samples.findIndex(sample => offset < sample)
  }

  saved(late: ReadonlySet<Part>, timeMs: number): SavedPartition {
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

  #forget(offset: number): void {
    this.#previous = null
    this.#log = newLogId()
    this.#startOffset = offset
    this.#offset = offset
    this.#lastBatch = null
    this.#bytes = 0
    this.#open.clear()
  }

  /** Compaction may change or remove a batch, but it keeps the last offset and the leader epoch of what remains. */
  #matches(found: LastBatch, baseOffset: number): boolean {
    const saved = this.#lastBatch!
    if (baseOffset >= saved.endOffset) return this.isCompacted && found.leaderEpoch >= saved.leaderEpoch
    const isSamePlace = found.endOffset === saved.endOffset && found.leaderEpoch === saved.leaderEpoch
    return isSamePlace && (this.isCompacted || found.crc === saved.crc)
  }

  #follow(bytes: Uint8Array, at: number): void {
    const offset = batch.baseOffset(bytes, at)
    const producerId = batch.producerId(bytes, at)
    this.hasHoles ||= offset > this.#offset || batch.recordsCount(bytes, at) <= batch.lastOffsetDelta(bytes, at)
    this.producerIdMax = Math.max(this.producerIdMax, producerId)
    if (batch.isControl(bytes, at)) return this.#end(bytes, at)
    if (!batch.isTransactional(bytes, at)) return this.onBatch?.(bytes, at, null)
    const epoch = batch.producerEpoch(bytes, at)
    const part = this.#open.get(producerId) ?? this.#begin(producerId, epoch, offset)
    const slot = this.slotOf(offset)
    // Records of an older epoch are those of a hanging transaction. They say nothing about the times of this one.
    if (epoch !== part.epoch) part.slots.length = 0
    part.epoch = epoch
    if (part.slots.at(-1) !== slot) part.slots.push(slot)
    this.onBatch?.(bytes, at, part)
  }

  #begin(producerId: number, epoch: number, firstOffset: number): Part {
    const part: Part = { partition: this.name, producerId, firstOffset, epoch, slots: [], marker: null, consumed: [] }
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

/** The offset field of a message with magic 0 or 1 is that of its last record. */
function lastBatchOf(bytes: Uint8Array, at: number, isLegacy: boolean): LastBatch {
  return {
    endOffset: (isLegacy ? batch.baseOffset : batch.lastOffset)(bytes, at) + 1,
    leaderEpoch: isLegacy ? -1 : batch.partitionLeaderEpoch(bytes, at),
    crc: isLegacy ? batch.readInt32(bytes, at + 12) >>> 0 : batch.storedCrc(bytes, at),
  }
}
