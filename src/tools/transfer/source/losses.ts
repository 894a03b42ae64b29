/** Builds the problem reports about records that the source lost before they could be copied. */
import type { OffsetRange } from '../../../kafka-client/gaps.js'
import { nameOf, type TopicPartition } from '../../../kafka-client/partitions.js'
import { type Problem, partitionOf } from '../report.js'

/** Kafka Streams deletes the records of these topics as soon as it has processed them. */
export const REPARTITION_TOPIC = /-(repartition|subscription-(registration|response)(-\d+)?-topic)$/i

/** Returns the smallest range that contains both ranges. */
export function widen(range: OffsetRange | null | undefined, { startOffset, endOffset }: OffsetRange): OffsetRange {
  return { startOffset: range?.startOffset ?? startOffset, endOffset }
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
