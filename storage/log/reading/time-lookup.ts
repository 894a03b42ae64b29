import { sizeInBytes } from '#protocol/records/batch.js'
import { InvalidRecordError, LargeBatchError } from '#protocol/records/error.js'
import { type FoundRecord, findTimestamp, type TimestampQuery } from '#protocol/records/find-timestamp.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { SEARCHED_ON_LOOP_BYTES_MAX } from '#protocol/records/loop-limits.js'
import { runToEnd } from '../../control-flow.js'
import { isMissing } from '../../disk.js'
import { LogError } from '../../log-error.js'
import {
  baseOffsetAt,
  completeSizeAt,
  HEADER_BYTES_MAX,
  lastOffsetAt,
  leaderEpochAt,
  maxTimestampAt,
} from '../../segment/any-batch.js'
import { knownDamage, type Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import type { TimestampOffset } from '../log-types.js'
import { findIntactBatches } from './read-check.js'

const ATTEMPTS_MAX = 3
/** The first read is small, because the index points close to the record. Each further read doubles in size. */
const READ_BYTES_MIN = 8192
const READ_BYTES_MAX = 128 * 1024

/** Finds the first record whose timestamp is at least `timestamp`; null if there is none below `maxOffset`. */
export function offsetForTime(
  state: LogState,
  timestamp: number,
  maxOffset: number,
  runJob?: RunBatchJob,
): Promise<TimestampOffset | null> {
  const { logStartOffset } = state
  return guarded(state, async () => {
    const isBatch = (buffer: Buffer, at: number) =>
      maxTimestampAt(buffer, at) >= timestamp && lastOffsetAt(buffer, at) >= logStartOffset
    const wanted = { timestamp, isExact: false, offsetMin: logStartOffset }
    const startIn = (segment: Segment): number => {
      if (segment.isRemoved || state.isClosed || segment.largestTimestamp < timestamp) return -1
      return segment.needsRewrite ? 0 : segment.indexes.positionForTime(timestamp, logStartOffset)
    }
    for (const segment of [...state.segments]) {
      const known = segment.indexes.knownMaxTimestamp ?? -1
      if (known >= 0 && known < timestamp && !segment.needsRewrite) continue
      const from = await state.environment.io.read(() => startIn(segment))
      if (from === -1) continue
      const search = (start: number, end?: number) => findRecord(state, segment, start, isBatch, wanted, runJob, end)
      const result = await (segment.needsRewrite ? findAroundDamage(segment, logStartOffset, search) : search(from))
      // If nothing was found, try the next segment. This segment's matching records may all be below the log start.
      if (result !== null) return result.offset < maxOffset ? result : null
    }
    return null
  })
}

/**
 * Searches the intact parts of a damaged segment. Throws LogError if the record may be a damaged one: if the first
 * record after some damage matches, or if no record follows it.
 */
async function findAroundDamage(
  { damage, size }: Segment,
  offsetMin: number,
  search: (position: number, endPosition: number) => Promise<TimestampOffset | null>,
): Promise<TimestampOffset | null> {
  let found = await search(0, damage[0]!.position)
  for (const [index, part] of damage.entries()) {
    if (found !== null) break
    found = await search(part.endPosition, damage[index + 1]?.position ?? size)
    const mayMatch = part.endPosition >= size || found?.offset === part.toOffset
    if (mayMatch && part.toOffset > Math.max(part.fromOffset, offsetMin)) throw knownDamage(part)
  }
  return found
}

/** Finds the first record with the greatest timestamp of the log. */
export function offsetOfMaxTimestamp(state: LogState, runJob?: RunBatchJob): Promise<TimestampOffset | null> {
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
    const from = await io.read(() => (isGone() ? -1 : latest.positionBefore(latest.indexes.maxTimestampOffset)))
    const isBatch = (buffer: Buffer, at: number) => maxTimestampAt(buffer, at) === greatest
    const wanted = { timestamp: greatest, isExact: true, offsetMin: -Infinity }
    return from === -1 ? null : findRecord(state, latest, from, isBatch, wanted, runJob)
  })
}

/** Finds the first record that matches `wanted`, starting at `position`. Skips batches that `isBatch` rejects. */
async function findRecord(
  state: LogState,
  segment: Segment,
  position: number,
  isBatch: (buffer: Buffer, at: number) => boolean,
  wanted: Omit<TimestampQuery, 'recordBytesMax'>,
  runJob: RunBatchJob | undefined,
  endPosition = Infinity,
): Promise<TimestampOffset | null> {
  const query = { ...wanted, recordBytesMax: state.config.maxDecompressedMessageBytes }
  const { truncations } = segment
  const isStale = (): boolean => state.isClosed || segment.isRemoved || segment.truncations !== truncations
  let wantedBytes = READ_BYTES_MIN
  for (let nextOffset = -1; !isStale() && position < Math.min(segment.size, endPosition);) {
    const left = Math.min(segment.size, endPosition) - position
    const bytes = Buffer.allocUnsafe(Math.min(wantedBytes, left))
    const length = await segment.file.readIntoAsync(bytes, 0, bytes.length, position).catch(error => {
      // A segment may be removed while its read waits for a descriptor.
      if (isMissing(error) && isStale()) return 0
      throw error
    })
    // Check again after the wait. Reading would reopen the file of a removed segment, and leak its descriptor.
    if (isStale()) return null
    const firstSize = length < bytes.length ? 0 : completeSizeAt(bytes, 0, left)
    if (firstSize === 0) throw segment.damaged(position)
    const neededBytes = Math.min(firstSize + HEADER_BYTES_MAX, left)
    wantedBytes = Math.max(neededBytes, Math.min(2 * wantedBytes, READ_BYTES_MAX))
    if (length < neededBytes) continue

    // Check the skipped batches too, because a lowered timestamp would hide the wanted record.
    const check = (): number => {
      if (isStale()) return 0
      const firstBatchOffset = baseOffsetAt(bytes, 0)
      if (firstBatchOffset !== nextOffset) requireBatchAt(state, segment, position, firstBatchOffset)
      return findIntactBatches(state, { segment, truncations, position, length, firstBatchOffset }, bytes, 0).bytes
    }
    const intactBytes = await state.environment.io.read(check)
    if (intactBytes === 0) return null

    for (let at = 0; at < intactBytes; at += sizeInBytes(bytes, at)) {
      nextOffset = lastOffsetAt(bytes, at) + 1
      if (!isBatch(bytes, at)) continue
      // A job may take over the memory of its batch, so it gets a copy.
      const found = await findInBatch(Buffer.from(bytes.subarray(at, at + sizeInBytes(bytes, at))), query, runJob)
      if (isStale()) return null
      if (found !== null) return { ...found, leaderEpoch: leaderEpochAt(bytes, at) }
    }
    position += intactBytes
  }
  return null
}

/** Throws DamageError unless a search for `baseOffset`, which compares neighbouring batches, arrives at `position`. */
function requireBatchAt(state: LogState, segment: Segment, position: number, baseOffset: number): void {
  const found = { position: -1, size: 0, baseOffset }
  segment.find(baseOffset, found, state.endOffsetOf(segment))
  if (found.position !== position) throw segment.damaged(position)
}

/** Searches a batch by timestamp. Starts on the event loop, and switches to `runJob` if the search gets long. */
export async function findInBatch(
  bytes: Buffer,
  query: TimestampQuery,
  runJob?: RunBatchJob,
): Promise<FoundRecord | null> {
  try {
    return runToEnd(findTimestamp(bytes, query, runJob === undefined ? Infinity : SEARCHED_ON_LOOP_BYTES_MAX))
  } catch (error) {
    if (!(error instanceof LargeBatchError)) throw error
    return runJob!({ kind: 'find', bytes, query })
  }
}

async function guarded<T>(state: LogState, run: () => Promise<T | null>): Promise<T | null> {
  if (state.environment.failure !== null) throw state.environment.offlineError()
  try {
    // Retry if retention or compaction removed a segment meanwhile, because the search may have missed the match.
    for (let attempt = 1; ; attempt++) {
      const segments = [...state.segments]
      const found = await run().catch(error => (isMissing(error) ? null : Promise.reject(error)))
      if (attempt === ATTEMPTS_MAX || state.isClosed || !segments.some(({ isRemoved }) => isRemoved)) return found
    }
  } catch (error) {
    if (error instanceof InvalidRecordError) {
      const code = error.kind === 'INVALID_RECORD' ? 'INVALID_RECORD' : 'CORRUPT_MESSAGE'
      throw new LogError(code, error.message, { cause: error })
    }
    throw state.environment.fail(`searching ${state.place.path}`, error)
  }
}
