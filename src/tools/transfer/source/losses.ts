/** Decides what an offset gap in the source means for a backup or mirror, and describes the records that are lost. */
import type { Gap, OffsetRange } from '../../../kafka-client/gaps.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { type Problem, partitionOf } from '../report.js'

/** Kafka Streams deletes the records of these topics as soon as it has processed them. */
export const REPARTITION_TOPIC = /-(repartition|subscription-(registration|response)(-\d+)?-topic)$/i

/**
 * Whether the source may have lost records in this gap, because neither compaction nor transactions explain it. The
 * marker of an open transaction may be among them. The producer's next marker would then wrongly commit or abort the
 * copied records, so the caller must check that the source still has the copied batch before such a gap.
 */
export function isLoss({ cause }: Gap, mayBeCompacted: boolean): boolean {
  return cause === 'unknown' && !mayBeCompacted
}

/** Whether the gap may have held a record, such as a tombstone. Compaction can leave a gap like a transaction's. */
export function isHole({ cause }: Gap, mayBeCompacted: boolean): boolean {
  return cause !== 'transactions' || mayBeCompacted
}

/** Returns the smallest range that contains both ranges. */
export function widen(range: OffsetRange | null | undefined, { startOffset, endOffset }: OffsetRange): OffsetRange {
  if (!range) return { startOffset, endOffset }
  return { startOffset: Math.min(range.startOffset, startOffset), endOffset: Math.max(range.endOffset, endOffset) }
}

/** The part of a range that remains when the log starts at `offset`. */
export function trim(range: OffsetRange | null, offset: number): OffsetRange | null {
  if (range === null || offset <= range.startOffset) return range
  return offset < range.endOffset ? { ...range, startOffset: offset } : null
}

export function describeGap(id: TopicPartition, { startOffset, endOffset }: OffsetRange): Problem {
  const offsets = `offsets ${startOffset} to ${endOffset - 1}`
  const text = `${nameOf(id)} lacks records at ${offsets}: the source has a gap there, and is not compacted.`
  const remedy = `If the topic was compacted earlier, or to accept the loss, add --allow-gaps ${id.topic}.`
  return { kind: 'records-missing', ...partitionOf(id), startOffset, endOffset, text, remedy }
}
