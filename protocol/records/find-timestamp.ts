import * as batch from './batch.js'
import { compressionTypeOf, DEFAULT_INFLATED_BYTES_MAX } from './compression/compression.js'
import { decompressInPieces } from './compression/pieces.js'
import { InvalidRecordError, LargeBatchError } from './error.js'
import { readLegacyRecords } from './legacy.js'
import { addLongs, type Timestamped } from './long.js'
import { RecordScanner } from './scanner.js'

export interface TimestampQuery {
  readonly timestamp: number
  /** Whether the timestamp must match exactly. Otherwise any later timestamp matches too. */
  readonly isExact: boolean
  /** Records before this offset do not match. */
  readonly offsetMin: number
  /** `max.decompressed.message.bytes`. */
  readonly recordBytesMax: number
}

export interface FoundRecord extends Timestamped {
  readonly offset: number
}

function matches(query: TimestampQuery, timestamp: number, offset: number): boolean {
  return offset >= query.offsetMin && (query.isExact ? timestamp === query.timestamp : timestamp >= query.timestamp)
}

/**
 * Finds the first matching record in `bytes`, which holds one batch of any magic. Decompresses only as far as needed,
 * and yields after each piece. Throws InvalidRecordError, or LargeBatchError beyond `inflatedBytesMax`.
 */
export function* findTimestamp(
  bytes: Uint8Array,
  query: TimestampQuery,
  inflatedBytesMax: number,
): Generator<void, FoundRecord | null, void> {
  if (batch.magic(bytes, 0) !== batch.CURRENT_MAGIC) return findInLegacy(bytes, query, inflatedBytesMax)
  const type = compressionTypeOf(batch.compressionCode(bytes, 0))
  const appendTime = batch.isLogAppendTime(bytes, 0) ? batch.maxTimestamp(bytes, 0) : null
  const count = batch.recordsCount(bytes, 0)
  if (count === 0) return null
  let found: FoundRecord | null = null
  const recordBytesMax = type === 'none' ? Infinity : query.recordBytesMax
  const scanner = new RecordScanner(count, recordBytesMax, ({ timestampDelta, offsetDelta }) => {
    const exact = appendTime ?? addLongs(batch.exactBaseTimestamp(bytes, 0), timestampDelta)
    const timestamp = Number(exact)
    const offset = batch.baseOffset(bytes, 0) + offsetDelta
    if (found !== null || !matches(query, timestamp, offset)) return
    found = { timestamp, offset, ...(typeof exact === 'bigint' && { exactTimestamp: exact }) }
  })
  for (const piece of decompressInPieces(type, bytes.subarray(batch.BATCH_HEADER_BYTES))) {
    if (scanner.bytesRead + piece.length > inflatedBytesMax) throw new LargeBatchError(inflatedBytesMax)
    scanner.read(piece)
    if (found !== null) return found
    yield
  }
  scanner.finish()
  return null
}

function findInLegacy(bytes: Uint8Array, query: TimestampQuery, inflatedBytesMax: number): FoundRecord | null {
  const bytesMax = Math.min(inflatedBytesMax, DEFAULT_INFLATED_BYTES_MAX)
  try {
    for (const { timestamp, offset } of readLegacyRecords(bytes, 0, bytesMax)) {
      if (matches(query, timestamp, offset)) return { timestamp, offset }
    }
    return null
  } catch (error) {
    const isTooLarge = error instanceof InvalidRecordError && error.kind === 'MESSAGE_TOO_LARGE'
    throw isTooLarge && bytesMax === inflatedBytesMax ? new LargeBatchError(bytesMax) : error
  }
}
