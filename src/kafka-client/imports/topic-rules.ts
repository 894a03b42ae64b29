/** The options of a topic that decide which records it accepts and keeps. */
import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import { type NewRecord, varintBytes } from '#protocol/records/build.js'
import type { TopicConfig } from '../../config/topic-config.js'
import { counted } from '../../runtime/text.js'

export type TopicRules = Pick<
  TopicConfig,
  | 'cleanupPolicy'
  | 'retentionMs'
  | 'retentionBytes'
  | 'maxMessageBytes'
  | 'segmentBytes'
  | 'messageTimestampType'
  | 'messageTimestampBeforeMaxMs'
  | 'messageTimestampAfterMaxMs'
>

/** An encoded record. Its partition and timestamp are null unless they come from the input. */
export interface IncomingRecord extends Pick<NewRecord, 'key' | 'value' | 'headers'> {
  readonly partition: number | null
  readonly timestamp: number | null
}

const UNITS = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000 })

/** Says why a broker would refuse the record for its key or its timestamp. Returns null if it would not. */
export function findRefusal({ key, timestamp }: IncomingRecord, rules: TopicRules, nowMs: number): string | null {
  if (key === null && rules.cleanupPolicy.compact) return 'a record of a compacted topic needs a key'
  if (timestamp === null || rules.messageTimestampType !== 'CreateTime') return null
  if (timestamp - nowMs > rules.messageTimestampAfterMaxMs) {
    return 'the timestamp is later than message.timestamp.after.max.ms allows'
  }
  const isOld = nowMs - timestamp > rules.messageTimestampBeforeMaxMs
  return isOld ? 'the timestamp is earlier than message.timestamp.before.max.ms allows' : null
}

export function limitsSize({ retentionBytes }: TopicRules): boolean {
  return retentionBytes >= 0 && retentionBytes < Infinity
}

/** Says which size limit the record exceeds if it is not compressed. Returns null if it fits. */
export function findExcess(record: IncomingRecord, rules: TopicRules): string | null {
  const bytes = BATCH_HEADER_BYTES + recordBytes(record)
  const tooLarge = (option: string, limit: number): string => `needs ${bytes} bytes, but ${option} is ${limit}`
  if (bytes > rules.maxMessageBytes) return tooLarge('max.message.bytes', rules.maxMessageBytes)
  return bytes > rules.segmentBytes ? tooLarge('segment.bytes', rules.segmentBytes) : null
}

/** Returns a record's encoded size, assuming one byte each for its attributes, timestamp delta and offset delta. */
export function recordBytes({ key, value, headers = [] }: IncomingRecord): number {
  const sized = (length = 0): number => varintBytes(length) + length
  let bytes = 3 + sized(key?.length) + sized(value?.length) + varintBytes(headers.length)
  for (const header of headers) bytes += sized(Buffer.byteLength(header.key)) + sized(header.value?.length)
  return sized(bytes)
}

/** Names a retention for a message, as in 'retention.ms=604800000 (7 days)'. */
export function describeRetention(retentionMs: number): string {
  const unit = UNITS.find(([, ms]) => retentionMs % ms === 0)
  return `retention.ms=${retentionMs}${unit ? ` (${counted(retentionMs / unit[1], unit[0])})` : ''}`
}
