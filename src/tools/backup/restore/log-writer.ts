import { batchSizeAt, NO_TIMESTAMP } from '#protocol/records/batch.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { baseOffsetAt, hasNoRecords, lastOffsetAt, leaderEpochAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import type { RestoredPartition, RestorePlan } from './plan-types.js'

/** The most bytes of one append, unless a single batch is larger. A segment ends only between two appends. */
const APPEND_BYTES_MAX = 1024 * 1024
/** The most offsets in one append, because a segment's index stores relative offsets in 31 bits. */
const APPEND_OFFSETS_MAX = 2 ** 30
/** The bytes to write between background syncs, which let disk flushes overlap with downloads. */
const SYNC_BYTES = 16 * 1024 * 1024
/** Limits time-based segment rolling to this many segments per retention period. */
const SEGMENTS_PER_RETENTION = 100
const PRODUCER_EPOCH_MAX = 0x7fff

/**
 * Adapts a log config for writing restored records. Segments still roll by record age if the topic has time-based
 * retention, which deletes whole segments. But `segment.ms` is raised, so that years of sparse records do not produce
 * one file per batch.
 */
export function configForRestoring(config: LogConfig): LogConfig {
  const { cleanupPolicy, retentionMs, segmentMs } = config
  const expires = cleanupPolicy.delete && retentionMs >= 0
  return {
    ...config,
    segmentMs: expires ? Math.max(segmentMs, retentionMs / SEGMENTS_PER_RETENTION) : Infinity,
    maxCompactionLagMs: Infinity,
  }
}

/**
 * Writes one partition's batches to the new logs of all its local replicas, as a follower would.
 *
 * Batches emptied by compaction are dropped, because KafkaJS refetches forever if a response has only empty batches.
 * Apache Kafka sends such a response when they end a segment. Restored segments roll at different offsets than the
 * originals, so any empty batch could end up there.
 */
export class RestoredLogWriter {
  readonly #create: (startOffset: number) => readonly PartitionLog[]
  readonly #planned: RestoredPartition
  readonly #timeMs: number
  readonly #producerId: number
  #lastTimestamp: number = NO_TIMESTAMP
  /** The logs of the local replicas. They are created when the first offset is known. */
  #logs: readonly PartitionLog[] = []
  #unsyncedBytes = 0

  constructor(create: (startOffset: number) => readonly PartitionLog[], planned: RestoredPartition, plan: RestorePlan) {
    this.#create = create
    this.#planned = planned
    this.#timeMs = plan.timeMs
    this.#producerId = plan.producerId
  }

  /** Appends whole batches, dropping any that extend past the planned end offset. */
  write(batches: Buffer): void {
    for (let at = 0; at < batches.length && lastOffsetAt(batches, at) < this.#planned.endOffset;) {
      this.#begin(baseOffsetAt(batches, at))
      const end = this.#endOfAppend(batches, at)
      if (!hasNoRecords(batches, at)) this.#append(batches, at, end)
      at = end
    }
    this.#unsyncedBytes += batches.length
    if (this.#unsyncedBytes < SYNC_BYTES) return
    this.#unsyncedBytes = 0
    for (const log of this.#logs) log.syncInBackground()
  }

  async finish(): Promise<void> {
    const { startOffset, endOffset } = this.#planned
    this.#begin(startOffset)
    if (this.#first.logEndOffset < endOffset) this.#fillUpTo(endOffset)
    this.#abortOpenTransactions()
    for (const log of this.#logs) log.advanceStart(startOffset)
    await Promise.all(this.#logs.map(log => log.close()))
    // Free the producer state to save memory. The directory holds on to closed logs until it writes its checkpoints.
    for (const log of this.#logs) log.forgetProducers()
  }

  get #first(): PartitionLog {
    return this.#logs[0]!
  }

  /** Creates the logs on first use. They begin at the first batch or the start offset, whichever is lower. */
  #begin(firstOffset: number): void {
    if (this.#logs.length === 0) this.#logs = this.#create(Math.min(firstOffset, this.#planned.startOffset))
  }

  /** Chooses where the next append ends. Appends are kept small, because segments roll only between them. */
  #endOfAppend(batches: Buffer, start: number): number {
    const { segmentBytes, segmentMs } = this.#first.config
    const bytesMax = Math.min(APPEND_BYTES_MAX, segmentBytes / 4)
    const offsetMax = Math.min(baseOffsetAt(batches, start) + APPEND_OFFSETS_MAX, this.#planned.endOffset - 1)
    const timestampMax = maxTimestampAt(batches, start) + segmentMs / 4
    let at = start
    while (at < batches.length) {
      const size = batchSizeAt(batches, at, batches.length)
      if (size === 0) throw new Error('its last batch is incomplete')
      // The log would silently drop a batch whose leader epoch is above the partition's, so fail instead.
      if (leaderEpochAt(batches, at) > this.#planned.leaderEpoch) throw new Error('a batch has an unknown leader epoch')
      if (hasNoRecords(batches, at)) return at > start ? at : at + size
      const isBeyond =
        at + size - start > bytesMax ||
        lastOffsetAt(batches, at) > offsetMax ||
        maxTimestampAt(batches, at) > timestampMax
      if (isBeyond && at > start) break
      this.#lastTimestamp = maxTimestampAt(batches, at)
      at += size
    }
    return at
  }

  #append(batches: Buffer, start: number, end: number): void {
    const options = { origin: 'replication', leaderEpoch: this.#planned.leaderEpoch, nowMs: this.#timeMs } as const
    for (const log of this.#logs) log.append(batches, start, end, options)
  }

  /**
   * Pads the log up to `endOffset` with a harmless ABORT marker, for logs whose last offsets have no records. The
   * marker reuses the previous batch's timestamp, so retention and timestamp lookups are unaffected.
   */
  #fillUpTo(endOffset: number): void {
    const marker = buildEndTransactionMarker({
      type: 'ABORT',
      producerId: this.#producerId,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      timestamp: this.#lastTimestamp < 0 ? this.#timeMs : this.#lastTimestamp,
      baseOffset: endOffset - 1,
      partitionLeaderEpoch: this.#planned.leaderEpoch,
    })
    this.#append(marker, 0, marker.length)
  }

  /** Aborts open transactions. No new coordinator knows them, so they would block read_committed forever. */
  #abortOpenTransactions(): void {
    if (this.#first.size === 0) return
    const open = this.#first.activeProducers().filter(producer => producer.currentTransactionStartOffset >= 0)
    for (const { producerId, producerEpoch, coordinatorEpoch } of open) {
      const marker = buildEndTransactionMarker({
        type: 'ABORT',
        producerId,
        // Bump the epoch to fence the producer, in case it is still running.
        producerEpoch: Math.min(producerEpoch + 1, PRODUCER_EPOCH_MAX),
        coordinatorEpoch: Math.max(coordinatorEpoch, 0),
        timestamp: this.#timeMs,
        baseOffset: this.#first.logEndOffset,
        partitionLeaderEpoch: this.#planned.leaderEpoch,
      })
      this.#append(marker, 0, marker.length)
    }
  }
}
