import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import { copyBytes } from '#protocol/records/reader.js'
import type { ShareKey } from '../../coordinator/share/share-state.js'
import type { DeadLetterRange } from './dead-letters.js'
import type { SourceReader } from './source-reader.js'

const MESSAGES = {
  rejected: 'Offset rejected by client.',
  'delivery-limit': 'Offset delivery count exceeded the threshold.',
}

const BATCH_HEADER_BYTES = 61
/** An upper bound for the overhead of one dead-letter record: its length fields and deltas. */
const FRAME_BYTES = 40
/** The size limit for a batch of dead letters. Only a batch with a single record may be larger. */
const BATCH_BYTES_MAX = 1024 * 1024

export interface LetterBatchParts {
  readonly key: ShareKey
  readonly topicName: string
  /** Reads the original records. It is null if keys and values are not copied. */
  readonly source: Pick<SourceReader, 'recordAt'> | null
  /** `max.message.bytes` of the dead-letter topic. */
  readonly bytesMax: number
  readonly timestamp: number
}

export interface LetterBatch {
  readonly bytes: Buffer
  readonly count: number
  /** The number of dead letters without a key and value, because the original record is gone or unreadable. */
  readonly uncopied: number
}

/** Builds one batch of dead letters from the start of `ranges`. It holds as many as fit, but at least one. */
export async function buildLetters(ranges: readonly DeadLetterRange[], parts: LetterBatchParts): Promise<LetterBatch> {
  const { source, bytesMax, timestamp } = parts
  const records: NewRecord[] = []
  let bytes = BATCH_HEADER_BYTES
  let uncopied = 0
  const batch = () => ({ bytes: buildBatch({ records }), count: records.length, uncopied })
  for (const range of ranges) {
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      const headers = buildHeaders(parts, range, offset)
      const bareBytes = headers.reduce((sum, { key, value }) => sum + key.length + value.length, FRAME_BYTES)
      const original = source === null ? null : await source.recordAt(offset)
      bytes += bareBytes + (original?.key?.length ?? 0) + (original?.value?.length ?? 0)
      if (records.length > 0 && bytes > Math.min(bytesMax, BATCH_BYTES_MAX)) return batch()
      if (source !== null && original === null) uncopied++
      records.push({
        timestamp,
        key: copyBytes(original?.key ?? null),
        value: copyBytes(original?.value ?? null),
        headers,
      })
    }
  }
  return batch()
}

function buildHeaders({ key, topicName }: LetterBatchParts, range: DeadLetterRange, offset: number) {
  return [
    { key: '__dlq.errors.topic', value: Buffer.from(topicName) },
    { key: '__dlq.errors.partition', value: Buffer.from(String(key.partition)) },
    { key: '__dlq.errors.offset', value: Buffer.from(String(offset)) },
    { key: '__dlq.errors.group', value: Buffer.from(key.groupId) },
    { key: '__dlq.errors.delivery.count', value: Buffer.from(String(range.deliveryCount)) },
    { key: '__dlq.errors.message', value: Buffer.from(MESSAGES[range.cause]) },
  ]
}
