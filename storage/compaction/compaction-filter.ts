import * as batch from '#protocol/records/batch.js'
import { buildBatch, copyRecords } from '#protocol/records/build.js'
import { type CompressionType, compressionTypeOf } from '#protocol/records/compression/compression.js'
import { addLongs, type Long, maxLong, toInt64, toLong } from '#protocol/records/long.js'
import { readRecord, recordKey } from '#protocol/records/record.js'
import type { ProducerState } from '../producers/producer-state.js'
import type { CompactionTransactions } from './compaction-transactions.js'
import type { CompactionWork } from './compaction-work.js'
import type { OffsetMap } from './offset-map.js'

export interface CompactionFilterOptions {
  readonly map: OffsetMap
  readonly transactions: CompactionTransactions
  readonly producers: ProducerState
  readonly work: CompactionWork
  readonly nowMs: number
  /** The time with which delete horizons are compared. */
  readonly expiryMs: number
  /** Up to `holdBytesMax` of tombstones and markers stay for `holdMs` beyond their delete horizon. */
  readonly holdMs: number
  readonly holdBytesMax: number
  /** `delete.retention.ms`: how long tombstones and markers stay after the first round that finds them. */
  readonly deleteRetentionMs: number
  /** Where this compaction round ends. Its last batch is kept even if empty, so that its last offset is not lost. */
  readonly upperBoundOffset: number
}

/** The decision about a batch: keep it, remove it, or replace it with the batch in the Buffer. */
export type Filtered = 'keep' | 'remove' | Buffer

/**
 * Decides what compaction keeps of each batch. It keeps the last record of each key. Tombstones and markers stay until
 * their delete horizon (KIP-534). An empty batch stays if it holds a producer's last sequence or the round's last
 * offset. In that case a marker stays whole, unlike in Kafka, because kafka-python and aiokafka fail at an empty one.
 */
export class CompactionFilter {
  readonly #options: CompactionFilterOptions
  /** Whether to keep tombstones of magic 0 and 1. They lack a delete horizon, so the segment's age decides. */
  retainsLegacyTombstones = true
  /** The offset after the last tombstone or marker that was removed because its `delete.retention.ms` had passed. */
  purgedBelow = 0
  /** The earliest delete horizon of the tombstones that were kept. */
  firstHorizonMs = Infinity
  #heldBytes = 0

  constructor(options: CompactionFilterOptions) {
    this.#options = options
  }

  /** Filters the complete, valid batch at `position`. */
  filter(buffer: Buffer, position: number): Filtered | Promise<Filtered> {
    if (batch.magic(buffer, position) !== batch.CURRENT_MAGIC) return this.#filterLegacy(buffer, position)
    const { transactions } = this.#options
    const isDiscardable = transactions.isDiscardable(buffer, position)
    const isControl = batch.isControl(buffer, position)
    const horizon = batch.deleteHorizonMs(buffer, position)
    const staysEmpty = this.#staysEmpty(buffer, position)
    const discards =
      isDiscardable && !(isControl && (staysEmpty || this.#keeps(horizon, batch.sizeInBytes(buffer, position))))
    if (discards && isControl) this.purgedBelow = batch.lastOffset(buffer, position) + 1
    if (discards && !staysEmpty) return 'remove'
    if (discards || batch.recordsCount(buffer, position) === 0) return staysEmpty ? emptied(buffer, position) : 'remove'
    // Once all batches of a transaction are gone, give its marker a delete horizon. A later round removes the marker
    // when that time has passed.
    if (isControl) return isDiscardable && horizon === null ? this.#addHorizon(buffer, position) : 'keep'
    return this.#filterRecords(buffer, position, horizon, staysEmpty)
  }

  async #addHorizon(buffer: Buffer, position: number): Promise<Filtered> {
    await this.#options.work.open(buffer, position)
    return this.#rewrite(buffer, position, () => true, true)
  }

  async #filterRecords(
    buffer: Buffer,
    position: number,
    horizon: number | null,
    staysEmpty: boolean,
  ): Promise<Filtered> {
    const { work, nowMs, deleteRetentionMs } = this.#options
    const { cursor } = work
    const firstOffset = batch.baseOffset(buffer, position)
    const count = batch.recordsCount(buffer, position)

    const retained = new Uint8Array(count)
    let retainedCount = 0
    let hasTombstones = false

    // Decide which records stay, without copying any.
    await work.open(buffer, position)
    for (let index = 0; index < count; index++) {
      if (work.mustFill) await work.fill()
      readRecord(cursor)
      if (work.count(cursor.keyLength)) await work.pause()
      const isTombstone = cursor.valueLength < 0
      const mayHoldTombstone =
        isTombstone && this.#keeps(horizon, batch.BATCH_HEADER_BYTES + cursor.position - cursor.start)
      if (!this.#isRetained(recordKey(cursor), firstOffset + cursor.offsetDelta, isTombstone, mayHoldTombstone))
        continue
      retained[index] = 1
      retainedCount++
      hasTombstones ||= isTombstone
    }

    if (retainedCount === 0) return staysEmpty ? emptied(buffer, position) : 'remove'
    if (hasTombstones) this.firstHorizonMs = Math.min(this.firstHorizonMs, horizon ?? nowMs + deleteRetentionMs)
    const needsHorizon = hasTombstones && horizon === null
    if (retainedCount === count && !needsHorizon) return 'keep'

    // Read the records a second time, and copy those that stay.
    work.rewind()
    return this.#rewrite(buffer, position, index => retained[index] === 1, needsHorizon)
  }

  /** Whether a tombstone or marker of this size stays: it has not expired, or it fits into the budget of the hold. */
  #keeps(horizon: number | null, bytes: number): boolean {
    const { expiryMs, holdMs, holdBytesMax } = this.#options
    if (horizon === null || expiryMs < horizon) return true
    if (expiryMs >= horizon + holdMs) return false
    this.#heldBytes += bytes
    return this.#heldBytes <= holdBytesMax
  }

  #isRetained(key: Uint8Array | null, offset: number, isTombstone: boolean, mayHoldTombstone: boolean): boolean {
    const { map } = this.#options
    if (offset > map.latestOffset) return true
    if (key === null) return false
    if (offset < map.get(key)) return false
    if (!isTombstone || mayHoldTombstone) return true
    this.purgedBelow = offset + 1
    return false
  }

  /**
   * Whether a batch must be kept even when all its records are removed. An empty batch is kept if it carries a
   * producer's last sequence or epoch, or the last offset of the compaction round.
   */
  #staysEmpty(buffer: Buffer, position: number): boolean {
    const lastOffset = batch.lastOffset(buffer, position)
    if (lastOffset + 1 === this.#options.upperBoundOffset) return true
    if (!batch.hasProducerId(buffer, position)) return false
    const entry = this.#options.producers.get(batch.producerId(buffer, position))
    if (entry === undefined) return false
    if (entry.lastOffset >= 0) return entry.lastOffset === lastOffset
    return batch.isControl(buffer, position) && batch.producerEpoch(buffer, position) === entry.epoch
  }

  /**
   * Builds a new batch from the records that `isRetained` accepts. Offsets, sequences, the producer id and the epochs
   * are unchanged. The cursor must be before the first record.
   */
  async #rewrite(
    buffer: Buffer,
    position: number,
    isRetained: (index: number) => boolean,
    setsHorizon: boolean,
  ): Promise<Buffer> {
    const { nowMs, deleteRetentionMs, work } = this.#options
    const { cursor } = work
    const copier = copyRecords(batch.sizeInBytes(buffer, position))

    const count = batch.recordsCount(buffer, position)
    const appendTime = batch.isLogAppendTime(buffer, position) ? batch.maxTimestamp(buffer, position) : null
    const oldBase = batch.exactBaseTimestamp(buffer, position)
    const horizon = setsHorizon ? nowMs + deleteRetentionMs : batch.deleteHorizonMs(buffer, position)
    let baseTimestamp = horizon === null ? null : toLong(toInt64(horizon))
    let maxTimestamp: Long = batch.NO_TIMESTAMP

    for (let index = 0; index < count; index++) {
      if (work.mustFill) await work.fill()
      readRecord(cursor)
      if (work.count(cursor.position - cursor.start)) await work.pause()
      if (!isRetained(index)) continue
      const timestamp = appendTime ?? addLongs(oldBase, cursor.timestampDelta)
      baseTimestamp ??= timestamp
      maxTimestamp = maxLong(maxTimestamp, timestamp)
      copier.append(cursor, addLongs(timestamp, -baseTimestamp), cursor.offsetDelta)
      if (work.mustDrain(copier)) await work.drain(copier)
    }

    return work.finish(copier, {
      ...headerOf(buffer, position),
      compression: compressionOf(buffer, position),
      deleteHorizonMs: horizon,
      baseTimestamp: baseTimestamp ?? batch.NO_TIMESTAMP,
      maxTimestamp: appendTime ?? maxTimestamp,
      lastOffset: batch.lastOffset(buffer, position),
    })
  }

  /** Filters a message of magic 0 or 1. A compressed message is kept whole if any inner message is retained. */
  async #filterLegacy(buffer: Buffer, position: number): Promise<Filtered> {
    const { work } = this.#options
    for (const { key, value, offset } of await work.legacyRecords(buffer, position)) {
      if (work.count(key?.length ?? 0)) await work.pause()
      if (this.#isRetained(key, offset, value === null, this.retainsLegacyTombstones)) return 'keep'
    }
    return 'remove'
  }
}

function compressionOf(buffer: Buffer, position: number): CompressionType {
  return compressionTypeOf(batch.compressionCode(buffer, position))
}

function headerOf(buffer: Buffer, position: number) {
  return {
    baseOffset: batch.baseOffset(buffer, position),
    partitionLeaderEpoch: batch.partitionLeaderEpoch(buffer, position),
    producerId: batch.exactProducerId(buffer, position),
    producerEpoch: batch.producerEpoch(buffer, position),
    baseSequence: batch.baseSequence(buffer, position),
    isTransactional: batch.isTransactional(buffer, position),
    isControl: batch.isControl(buffer, position),
    logAppendTimeMs: batch.isLogAppendTime(buffer, position) ? batch.maxTimestamp(buffer, position) : null,
  }
}

/** Builds a copy of the batch without records. Its header preserves the offsets and sequences. */
function emptied(buffer: Buffer, position: number): Buffer {
  const lastOffset = batch.lastOffset(buffer, position)
  const maxTimestamp = batch.exactMaxTimestamp(buffer, position)
  return buildBatch({ ...headerOf(buffer, position), records: [], lastOffset, maxTimestamp })
}
