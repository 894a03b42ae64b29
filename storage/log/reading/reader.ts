import { BATCH_HEADER_BYTES, sizeInBytes } from '#protocol/records/batch.js'
import { ColdRead } from '../../directory-io.js'
import { type File, isMissing } from '../../disk.js'
import { logSuffix } from '../../file-names.js'
import { LogError } from '../../log-error.js'
import { baseOffsetAt, HEADER_BYTES_MAX, hasNoRecords, lastOffsetAt } from '../../segment/any-batch.js'
import type { FoundBatch, Segment } from '../../segment/segment.js'
import type { LogState } from '../log-state.js'
import type { ReadLocation, ReadResult } from '../log-types.js'
import type { Appender } from '../writing/appender.js'
import { checkSlice, damageAt, type ServableBatches } from './read-check.js'

/** A batch usually begins within this distance after its index entry. */
const INDEX_SLACK_BYTES = 32 * 1024
/** How much of a run of empty batches is read at a time. */
const EMPTY_RUN_BYTES = 32 * 1024

/** Creates an empty location for `locate`. */
export function readLocation(): ReadLocation {
  return { segment: null, truncations: 0, position: 0, length: 0, firstBatchOffset: 0 }
}

/** Whether a read location is stale, because its segment was truncated, deleted or replaced. */
export function isOutdated({ segment, truncations }: ReadLocation): boolean {
  return segment!.truncations !== truncations
}

export function outdatedError({ name }: LogState): LogError {
  return new LogError('OFFSET_OUT_OF_RANGE', `The segment of ${name} was truncated or deleted while it was read`)
}

export function shortRead(read: number, wanted: number): LogError {
  return new LogError('KAFKA_STORAGE_ERROR', `read ${read} bytes instead of ${wanted}`)
}

interface KnownBatch extends Readonly<FoundBatch> {
  readonly segment: Segment
  readonly truncations: number
  /** The last offset that is known to be in the batch. */
  readonly lastOffset: number
}

function hasOffset(known: KnownBatch | null, segment: Segment, offset: number): boolean {
  if (known?.segment !== segment || known.truncations !== segment.truncations) return false
  return offset >= known.baseOffset && offset <= known.lastOffset
}

/** Finds and reads slices of a log. */
export class LogReader {
  readonly #state: LogState
  readonly #appender: Appender
  readonly #found: FoundBatch = { position: 0, size: 0, baseOffset: 0 }
  /** The batches that readers will probably ask for: the last located one, and the one after the last read. */
  #located: KnownBatch | null = null
  #following: KnownBatch | null = null
  /** The size of the first batch of the last located slice. */
  #firstBatchBytes = 0
  /** The offsets that were skipped last. A consumer may poll at their start, and a cold read continues at their end. */
  #emptyRun = { from: 0, to: 0, truncations: 0 }

  constructor(state: LogState, appender: Appender) {
    this.#state = state
    this.#appender = appender
  }

  /** Estimates the range for a fetch from the offset index alone. It begins at or before the batch of `offset`. */
  locateRoughly(offset: number, maxBytes: number, into: ReadLocation): void {
    const segment = this.#state.segments[Math.max(0, this.#state.segmentIndexOf(offset))]!
    const found =
      segment.size <= INDEX_SLACK_BYTES
        ? 0
        : (this.#knownBatch(segment, offset)?.position ?? segment.indexes.offsets.lookup(offset))
    // Keep the position within the segment, because only `locate` checks and repairs an index.
    const position = Math.max(0, Math.min(found, segment.size))
    into.segment = segment
    into.truncations = segment.truncations
    into.position = position
    into.length = Math.min(maxBytes + INDEX_SLACK_BYTES, segment.size - position)
  }

  /** Whether the slice is in the page cache. Uses an estimate if the operating system cannot tell. */
  isCached({ segment, position, length }: ReadLocation): boolean {
    try {
      const isCached = segment!.file.isCached?.(position, length) ?? null
      return isCached ?? this.#state.environment.isCached(segment!.appendMark - segment!.size + position)
    } catch (error) {
      if (error instanceof ColdRead) return false
      throw this.#failed(error, segment)
    }
  }

  /** Finds the byte range for a fetch at `offset` and stores it in `into`. Returns false if there is no data. */
  locate(offset: number, maxBytes: number, maxOffset: number, minOneBatch: boolean, into: ReadLocation): boolean {
    const state = this.#state
    if (offset < state.localStartOffset || offset > state.logEndOffset) throw outOfRange(state, offset)
    into.segment = null
    into.length = 0
    const limit = Math.min(maxOffset, state.logEndOffset)
    if (offset >= limit) return false
    if (state.environment.failure !== null) throw state.environment.offlineError()
    try {
      return this.#locateIn(offset, maxBytes, limit, minOneBatch, into)
    } catch (error) {
      throw this.#failed(error)
    }
  }

  locatePastEmpty(offset: number, maxBytes: number, maxOffset: number, into: ReadLocation): boolean {
    const { truncations } = this.#state
    const run = this.#emptyRun
    const isKnown = run.truncations === truncations && offset >= run.from && offset < run.to && run.to < maxOffset
    let next = isKnown ? run.to : offset
    while (this.locate(next, maxBytes, maxOffset, true, into)) {
      const end = this.#firstBatchBytes === BATCH_HEADER_BYTES ? this.#endOfEmpty(into, maxOffset) : -1
      if (end === -1) return true
      this.#emptyRun = { from: offset, to: (next = end), truncations }
    }
    return false
  }

  /** Returns the offset after some empty batches that begin a slice and end before `maxOffset`; -1 if none does. */
  #endOfEmpty(slice: ReadLocation, maxOffset: number): number {
    const chunk = { ...slice, length: Math.min(EMPTY_RUN_BYTES, slice.segment!.size - slice.position) }
    const buffer = Buffer.allocUnsafe(chunk.length)
    chunk.length = this.readInto(chunk, buffer, 0)
    // Check the batches first, because a damaged header could make the reader skip records.
    const bytes = this.countIntactBytes(chunk, buffer, 0)
    let end = -1
    for (let at = 0; at < bytes && hasNoRecords(buffer, at); at += sizeInBytes(buffer, at)) {
      if (lastOffsetAt(buffer, at) + 1 < maxOffset) end = lastOffsetAt(buffer, at) + 1
    }
    return end
  }

  #locateIn(offset: number, maxBytes: number, limit: number, minOneBatch: boolean, into: ReadLocation): boolean {
    const { segments } = this.#state
    const found = this.#found
    let index = Math.max(0, this.#state.segmentIndexOf(offset))
    while (!this.#find(segments[index]!, offset, found)) {
      if (this.#state.mustBeFull(segments[index]!)) throw segments[index]!.damaged(segments[index]!.size)
      index++
      // Compaction may have removed the end of a segment, so the search continues in the next segment.
      if (index === segments.length || segments[index]!.baseOffset >= limit) return false
    }
    const segment = segments[index]!
    const { position, size, baseOffset } = found
    // A reader would take damaged offsets for a gap, and skip records.
    const followsGap = baseOffset > Math.max(offset, segment.baseOffset)
    if (followsGap && baseOffset > this.#state.integrity.gapsEnd) throw segment.damaged(position)
    // Remember an old batch: a fetch that has to wait for the disk locates it several times.
    if (segment.size - position > maxBytes) {
      this.#located = { segment, truncations: segment.truncations, position, size, baseOffset, lastOffset: offset }
    }
    const damage =
      segment.damage.length === 0 ? undefined : segment.damage.find(next => next.position > position && !next.isServed)
    const end = damage !== undefined && damage.fromOffset <= limit ? damage.position : this.#endPosition(index, limit)
    const wanted = minOneBatch ? Math.max(maxBytes, size) : maxBytes
    const length = Math.min(wanted, end - position)
    if (length <= 0) return false
    into.segment = segment
    into.truncations = segment.truncations
    into.position = position
    into.length = length
    into.firstBatchOffset = baseOffset
    this.#firstBatchBytes = size
    return true
  }

  /** Keeps the batch after the last check in mind, although the batches after it are about to be checked. */
  keepFollowing(): void {
    this.#located = this.#following
  }

  /** Finds the first batch whose last offset is at least `offset`. */
  #find(segment: Segment, offset: number, into: FoundBatch): boolean {
    if (segment.damage.length > 0) return segment.find(offset, into)
    if (this.#findInMemory(segment, offset, into) && !this.#followsDeletedRecords(into.baseOffset)) return true
    return segment.find(offset, into, this.#state.endOffsetOf(segment))
  }

  /** Looks for the batch of `offset` among the recent batches and the known ones, without checking its header. */
  #findInMemory(segment: Segment, offset: number, into: FoundBatch): boolean {
    if (segment === this.#state.active) {
      const { recent } = this.#appender
      const slot = recent.slotOf(offset)
      if (slot >= 0) {
        into.position = recent.positionAt(slot)
        into.size = recent.endOf(slot, segment.size + this.#appender.bytes) - into.position
        into.baseOffset = recent.baseOffsetAt(slot)
        return true
      }
    }
    const known = this.#knownBatch(segment, offset)
    if (known === null) return false
    into.position = known.position
    into.size = known.size
    into.baseOffset = known.baseOffset
    return true
  }

  /**
   * Whether this is the first batch of a log whose start has moved. Its header must be checked on the disk. A client
   * detects a lowered base offset by the batch before it, but cannot fetch this batch's predecessor.
   */
  #followsDeletedRecords(baseOffset: number): boolean {
    const { logStartOffset } = this.#state
    return logStartOffset > 0 && baseOffset <= logStartOffset
  }

  #knownBatch(segment: Segment, offset: number): KnownBatch | null {
    if (hasOffset(this.#following, segment, offset)) return this.#following
    return hasOffset(this.#located, segment, offset) ? this.#located : null
  }

  /** Returns the file position where the batches below the offset `limit` end. Overwrites `#found`. */
  #endPosition(index: number, limit: number): number {
    const { segments, logEndOffset } = this.#state
    const segment = segments[index]!
    const next = segments[index + 1]
    if (limit >= logEndOffset || (next !== undefined && next.baseOffset <= limit)) return segment.size
    return this.#find(segment, limit, this.#found) ? this.#found.position : segment.size
  }

  /** Returns an upper bound of the offsets in the located slice. */
  offsetBehind({ segment, position, length, firstBatchOffset }: ReadLocation): number {
    const { segments, logEndOffset, abortedCheckpoint } = this.#state
    // A fetch uses this bound to select its aborted transactions. If a damaged index made the bound too low, consumers
    // would see aborted records as committed.
    const mustBeRight = abortedCheckpoint.hasAborted
    const known = segment!.indexes.offsetBehind(position + length, mustBeRight)
    if (known !== -1) return known
    return segments[this.#state.segmentIndexOf(firstBatchOffset) + 1]?.baseOffset ?? logEndOffset
  }

  readInto(location: ReadLocation, target: Buffer, at: number): number {
    if (isOutdated(location)) throw outdatedError(this.#state)
    try {
      return this.#whole(location, location.segment!.file.readInto(target, at, location.length, location.position))
    } catch (error) {
      throw this.#failed(error, location.segment)
    }
  }

  readWhole(location: ReadLocation, target: Buffer): void {
    const count = this.readInto(location, target, 0)
    if (count !== location.length) throw shortRead(count, location.length)
  }

  countIntactBytes(location: ReadLocation, buffer: Buffer, at: number): number {
    const { bytes, verdict } = this.check(location, buffer, at, true)
    if (bytes === 0) throw this.#failed(damageAt(location, verdict), location.segment)
    return bytes
  }

  /** See `checkSlice`. Also remembers the batch that is cut off, because the reader will continue with it. */
  check(slice: ReadLocation, buffer: Buffer, at: number, isLocated: boolean): ServableBatches {
    if (isOutdated(slice)) throw outdatedError(this.#state)
    let found: ServableBatches
    try {
      found = checkSlice(this.#state, slice, buffer, at, isLocated)
    } catch (error) {
      throw this.#failed(error, slice.segment)
    }

    const { bytes, verdict, nextOffset: baseOffset, neededBytes: size } = found
    if (bytes === 0) {
      // A known batch may come from a damaged header, and the next read of the disk may be right.
      this.#located = this.#following = null
    } else if (
      verdict === 'cut off' &&
      slice.length - bytes >= HEADER_BYTES_MAX &&
      baseOffsetAt(buffer, at + bytes) === baseOffset
    ) {
      const { segment, truncations, position } = slice
      const lastOffset = lastOffsetAt(buffer, at + bytes)
      this.#following = { segment: segment!, truncations, position: position + bytes, size, baseOffset, lastOffset }
    }
    return found
  }

  readIntoAsync(location: ReadLocation, target: Buffer, at: number): Promise<number> {
    return this.#readOffLoop(location, file => file.readIntoAsync(target, at, location.length, location.position)).then(
      count => this.#whole(location, count),
    )
  }

  /**
   * Returns `count`, the number of bytes that were read. After a short read, it reports the segment as suspect, because
   * another program must have truncated the file.
   */
  #whole({ segment, length }: ReadLocation, count: number): number {
    if (count < length && !segment!.isRemoved) this.#state.environment.suspect(segment!.pathOf(logSuffix))
    return count
  }

  prefetch(location: ReadLocation): Promise<boolean> {
    return this.#readOffLoop(location, file => file.prefetch?.(location.position, location.length) ?? false)
  }

  async #readOffLoop<T>(location: ReadLocation, read: (file: File) => T | Promise<T>): Promise<T> {
    if (isOutdated(location)) throw outdatedError(this.#state)
    const { segment, truncations } = location
    try {
      const reading = read(segment!.file)
      // Starting the read reopened the file. If the segment was removed from the log, close it again to avoid a
      // descriptor leak. The running read still completes.
      if (segment!.isRemoved) segment!.close()
      const result = await reading
      if (segment!.truncations !== truncations) throw outdatedError(this.#state)
      return result
    } catch (error) {
      throw this.#failed(error, segment)
    }
  }

  read(offset: number, maxBytes: number, maxOffset: number, minOneBatch: boolean): ReadResult | null {
    const location = readLocation()
    if (!this.locate(offset, maxBytes, maxOffset, minOneBatch, location)) return null
    const buffer = Buffer.allocUnsafe(location.length)
    const length = this.readInto(location, buffer, 0)
    return { buffer: buffer.subarray(0, length), firstBatchOffset: location.firstBatchOffset }
  }

  /** Converts a read error. A missing file of a deleted segment is OFFSET_OUT_OF_RANGE, not a disk failure. */
  #failed(error: unknown, segment: Segment | null = null): Error {
    const state = this.#state
    if (isMissing(error) && (state.isClosed || segment?.isRemoved === true)) return outdatedError(state)
    return state.environment.failRead(state.place.path, error)
  }
}

export function outOfRange(state: LogState, offset: number): LogError {
  const { name, localStartOffset, logEndOffset } = state
  const text = `Offset ${offset} of ${name} is out of range: the log has ${localStartOffset} to ${logEndOffset}`
  return new LogError('OFFSET_OUT_OF_RANGE', text)
}
