import {
  baseOffset,
  baseTimestamp,
  batchHeaderBytes,
  compressionCode,
  currentMagic,
  isLogAppendTime,
  magic,
  maxTimestamp,
  recordsCount,
} from '#protocol/records/batch.js'
import { compressionTypeOf, inflatedBytesMaxDefault } from '#protocol/records/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readLegacyRecords } from '#protocol/records/legacy.js'
import { decompressInPieces } from '#protocol/records/pieces.js'
import { RecordScanner } from '#protocol/records/scanner.js'
import { lastOffsetAt, leaderEpochAt, maxTimestampAt } from './any-batch.js'
import { isMissing } from './disk-error.js'
import { type ScannedBatch, scanHeaders } from './header-scan.js'
import { LogError } from './log-error.js'
import type { LogState } from './log-state.js'
import type { TimestampOffset } from './log-types.js'
import type { Segment } from './segment.js'

const attemptsMax = 3

/** See PartitionLog.offsetForTime. */
export function offsetForTime(state: LogState, timestamp: number, maxOffset: number): Promise<TimestampOffset | null> {
  const { logStartOffset } = state
  return guarded(state, async () => {
    const isBatch = (buffer: Buffer, at: number) =>
      maxTimestampAt(buffer, at) >= timestamp && lastOffsetAt(buffer, at) >= logStartOffset
    const isRecord = (found: number, offset: number) => found >= timestamp && offset >= logStartOffset
    const startIn = (segment: Segment): number => {
      if (segment.isRemoved || state.isClosed || segment.largestTimestamp < timestamp) return -1
      const slot = segment.timeIndex.slotOf(timestamp)
      const indexed = slot < 0 ? segment.baseOffset : segment.timeIndex.offsetAt(slot)
      return segment.offsetIndex.lookup(Math.max(indexed, logStartOffset))
    }
    for (const segment of [...state.segments]) {
      const from = await state.environment.io.read(() => startIn(segment))
      if (from === -1) continue
      const result = await findRecord(state, segment, from, isBatch, isRecord)
      // Without a result, go on to the next segment: the matching record here may be below the log start offset.
      if (result !== null) return result.offset < maxOffset ? result : null
    }
    return null
  })
}

/** See PartitionLog.offsetOfMaxTimestamp. */
export function offsetOfMaxTimestamp(state: LogState): Promise<TimestampOffset | null> {
  return guarded(state, async () => {
    const { io } = state.environment
    let latest = state.segments[0]!
    let greatest = -Infinity
    for (const segment of [...state.segments]) {
      const timestamp = await io.read(() => (segment.isRemoved || state.isClosed ? -Infinity : segment.maxTimestamp))
      if (timestamp <= greatest) continue
      latest = segment
      greatest = timestamp
    }
    const isGone = (): boolean => latest.isRemoved || state.isClosed
    const from = await io.read(() => (isGone() ? -1 : latest.offsetIndex.lookup(latest.maxTimestampOffset)))
    const isBatch = (buffer: Buffer, at: number) => maxTimestampAt(buffer, at) === greatest
    return from === -1 ? null : findRecord(state, latest, from, isBatch, found => found === greatest)
  })
}

/** The first record that `isRecord` accepts. Searches the batches from `position` on that `isBatch` accepts. */
async function findRecord(
  state: LogState,
  segment: Segment,
  position: number,
  isBatch: (buffer: Buffer, at: number) => boolean,
  isRecord: (timestamp: number, offset: number) => boolean,
): Promise<TimestampOffset | null> {
  let size = 0
  const isBefore = (batch: ScannedBatch): boolean => {
    if (isBatch(batch.buffer, batch.at)) size = batch.size
    return size === 0
  }
  for (; position < segment.size; position += size) {
    size = 0
    position = await scanHeaders(segment, position, isBefore, () => state.isClosed)
    if (position === -1 || size === 0) return null
    const batch = Buffer.allocUnsafe(size)
    if ((await segment.file.readIntoAsync(batch, 0, size, position)) < size) return null
    const found = findInBatch(batch, state.config.maxDecompressedMessageBytes, isRecord)
    if (found !== null) return found
  }
  return null
}

/** The first record of a batch for which `isRecord` holds. Inflates no more of the batch than it needs. */
function findInBatch(
  batch: Buffer,
  recordBytesMax: number,
  isRecord: (timestamp: number, offset: number) => boolean,
): TimestampOffset | null {
  const leaderEpoch = leaderEpochAt(batch, 0)
  if (magic(batch, 0) !== currentMagic) {
    for (const { timestamp, offset } of readLegacyRecords(batch, 0, inflatedBytesMaxDefault)) {
      if (isRecord(timestamp, offset)) return { timestamp, offset, leaderEpoch }
    }
    return null
  }
  const type = compressionTypeOf(compressionCode(batch, 0))
  const appendTime = isLogAppendTime(batch, 0) ? maxTimestamp(batch, 0) : null
  let found: TimestampOffset | null = null
  const limit = type === 'none' ? Infinity : recordBytesMax
  const scanner = new RecordScanner(recordsCount(batch, 0), limit, ({ timestampDelta, offsetDelta }) => {
    const timestamp = appendTime ?? baseTimestamp(batch, 0) + timestampDelta
    const offset = baseOffset(batch, 0) + offsetDelta
    if (found === null && isRecord(timestamp, offset)) found = { timestamp, offset, leaderEpoch }
  })
  if (recordsCount(batch, 0) === 0) return null
  for (const piece of decompressInPieces(type, batch.subarray(batchHeaderBytes))) {
    scanner.read(piece)
    if (found !== null) return found
  }
  scanner.finish()
  return null
}

async function guarded<T>(state: LogState, run: () => Promise<T | null>): Promise<T | null> {
  if (state.environment.failure !== null) throw state.environment.offlineError()
  try {
    // A search that lost a segment to retention or compaction may have missed its match, so it is repeated.
    for (let attempt = 1; ; attempt++) {
      const segments = [...state.segments]
      const found = await run().catch(error => (isMissing(error) ? null : Promise.reject(error)))
      if (attempt === attemptsMax || state.isClosed || !segments.some(({ isRemoved }) => isRemoved)) return found
    }
  } catch (error) {
    if (error instanceof InvalidRecordError) {
      const code = error.kind === 'INVALID_RECORD' ? 'INVALID_RECORD' : 'CORRUPT_MESSAGE'
      throw new LogError(code, error.message, { cause: error })
    }
    throw state.environment.fail(`searching ${state.place.path}`, error)
  }
}
