import { PartitionSegments } from '#src/tiered/metadata/partition-segments.js'
import { type Lineage, type RemoteSegment, SegmentState } from '#src/tiered/remote-segment.js'
import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'

export const ORDERS = { topic: 'orders', topicId: 'lZ6vvmajTWKDBUTV6SQAtQ', partition: 0 }

/** '0@0 2@50' */
function epochsOf(text: string): EpochEntry[] {
  return text.split(' ').map(entry => entry.split('@').map(Number) as [number, number])
}

/** A copy that has begun. By default it is in epoch 0, has one byte per record, and its end offset as its time. */
export function segmentOf(id: string, start: number, end: number, epochs = `0@${start}`): RemoteSegment {
  return {
    of: ORDERS,
    id,
    startOffset: start,
    endOffset: end,
    maxTimestampMs: end,
    size: end - start + 1,
    epochs: epochsOf(epochs),
    isTransactionIndexEmpty: true,
    customMetadata: null,
    state: SegmentState.COPY_STARTED,
    brokerId: 1,
    eventMs: 1000,
  }
}

export function lineageOf(epochs: string, logEndOffset: number, logStartOffset = 0): Lineage {
  return { epochs: epochsOf(epochs), logStartOffset, logEndOffset }
}

/** Replays the record of a segment, and then an update for each state. */
export function replay(segments: PartitionSegments, segment: RemoteSegment, ...states: SegmentState[]): void {
  segments.replay({ type: 'segment', segment })
  for (const state of states) segments.replay({ type: 'update', segment: { ...segment, state } })
}

export function finished(...all: RemoteSegment[]): PartitionSegments {
  const segments = new PartitionSegments(ORDERS)
  for (const segment of all) replay(segments, segment, SegmentState.COPY_FINISHED)
  return segments
}
