import { batchPositions } from '#protocol/records/batch.js'
import { describeBatch, readRecords } from '#protocol/records/reader.js'
import { checkBatches } from '#storage/integrity/checked-batches.js'
import { entryOf } from '../../base/lists.js'
import type { TieredPartitionId } from '../remote-segment.js'
import { PartitionSegments } from './partition-segments.js'
import { decodeRecord, type SegmentRecord } from './records.js'

export interface MetadataPartitionEvents {
  /** Called for the first record about a tiered partition. */
  onPartition(of: TieredPartitionId, source: MetadataPartition): void
  onChange(record: SegmentRecord, source: MetadataPartition): void
  onUnreadable(source: MetadataPartition, offset: number, error: Error): void
}

/** The replayed state of one partition of `__remote_log_metadata`. It is rebuilt if that partition is truncated. */
export class MetadataPartition {
  readonly partition: number
  /** `offset` is the next offset to read. `lastEpoch` is the leader epoch of the last record read. */
  offset = 0
  lastEpoch = -1
  /** Whether the initial load has reached the end of the partition. */
  isLoaded = false
  readonly #segments = new Map<string, PartitionSegments>()
  readonly #events: MetadataPartitionEvents

  constructor(partition: number, events: MetadataPartitionEvents) {
    this.partition = partition
    this.#events = events
  }

  segmentsOf(of: TieredPartitionId): PartitionSegments | undefined {
    return this.#segments.get(tieredPartitionKey(of))
  }

  all(): IterableIterator<PartitionSegments> {
    return this.#segments.values()
  }

  /** Forgets a deleted partition after all of its segments are gone. */
  forget(of: TieredPartitionId): void {
    this.#segments.delete(tieredPartitionKey(of))
  }

  /** Applies fetched batches, and skips batches that were applied before. Throws if a batch is damaged. */
  replay(bytes: Uint8Array, highWatermark: number): void {
    // Check the batches first. A damaged base offset would make us skip the batch that really has that offset.
    // The log's last batch has no successor that could contradict it, but it must end below the high watermark.
    const end = checkBatches(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
    for (const position of batchPositions(bytes, 0, end)) {
      const { lastOffset, partitionLeaderEpoch, isControl } = describeBatch(bytes, position)
      if (lastOffset >= highWatermark) throw new Error(`the batch after offset ${this.offset - 1} is damaged`)
      if (lastOffset < this.offset) continue
      for (const { offset, value } of isControl ? [] : readRecords(bytes, position)) this.#replayValue(offset, value)
      this.offset = lastOffset + 1
      this.lastEpoch = partitionLeaderEpoch
    }
  }

  #replayValue(offset: number, value: Uint8Array | null): void {
    let record: SegmentRecord | null
    try {
      record = decodeRecord(value ?? new Uint8Array())
    } catch (error) {
      this.#events.onUnreadable(this, offset, error as Error)
      return
    }
    if (record === null) return
    const { of } = record.segment
    if (record.type === 'update' && this.segmentsOf(of) === undefined) return
    const segments = entryOf(this.#segments, tieredPartitionKey(of), () => {
      this.#events.onPartition(of, this)
      return new PartitionSegments(of)
    })
    if (segments.replay(record)) this.#events.onChange(record, this)
  }
}

function tieredPartitionKey({ topicId, partition }: TieredPartitionId): string {
  return topicId + partition
}
