/*
 * Everything that is derived from a segment is rebuilt by visiting its batch headers. The same `Visit` serves both ways
 * to read them: `walkHeaders` blocks the event loop, and `scanHeaders` does not.
 */
import type { File } from '../disk.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from './any-batch.js'
import { HeaderCursor } from './header-cursor.js'

/** Read sizes start small, because many scans stop early, and double with each read up to the maximum. */
const CHUNK_BYTES_MIN = 8192
const CHUNK_BYTES_MAX = 128 * 1024
/** A scan buffers all of a batch up to this size. For a larger batch, only the header is sure to be buffered. */
const WHOLE_BATCH_BYTES_MAX = 4096
/** How much of a segment a walk reads at a time, and after how many bytes it lets other work run. */
const WALK_BYTES = 64 * 1024
const YIELD_BYTES = 4 * 1024 * 1024

/** The parts of a segment that a scan needs. */
export interface ScannedSegment {
  readonly file: File
  readonly size: number
  readonly truncations: number
  readonly isRemoved: boolean
}

/** A batch whose header is in `buffer` at `at`. The object is reused, so it is valid only during the callback. */
export interface ScannedBatch {
  readonly buffer: Buffer
  readonly at: number
  /** The position of the batch in the file. */
  readonly position: number
  readonly size: number
  /** Whether `buffer` is known to have the batch's records too. */
  readonly isWhole?: boolean
}

/** Called for each batch in order. The result `false` stops the walk or scan at this batch. */
export type Visit = (batch: ScannedBatch) => unknown

/**
 * Visits the batches from `position` on, and yields every few MiB. Returns where it stopped, and whether the reason was
 * a corrupt batch or an offset below `offsetMin`. Nothing may change the segment while this yields.
 */
export function* walkHeaders(
  segment: ScannedSegment,
  position: number,
  visit: Visit,
  offsetMin = 0,
): Generator<void, Pick<HeaderCursor, 'position' | 'isDamaged'>, void> {
  const cursor = new HeaderCursor(Buffer.allocUnsafeSlow(Math.min(WALK_BYTES, segment.size)))
  cursor.start(segment.file, position, segment.size, offsetMin)
  for (let yieldAt = position + YIELD_BYTES; cursor.next() && visit(cursor) !== false;) {
    if (cursor.position < yieldAt) continue
    yieldAt = cursor.position + YIELD_BYTES
    yield
  }
  return cursor
}

/**
 * Visits the batches from `position` on, off the event loop, and stops at a corrupt batch. Resolves with the position
 * reached. Resolves with -1 if the segment was truncated or removed meanwhile, or if `isOver` returned true. Rejects
 * with a disk error.
 */
export async function scanHeaders(
  segment: ScannedSegment,
  position: number,
  visit: Visit,
  isOver: () => boolean = () => false,
): Promise<number> {
  const { truncations } = segment
  const isStale = (): boolean => segment.isRemoved || segment.truncations !== truncations || isOver()
  const batch = { buffer: Buffer.allocUnsafe(0), at: 0, position, size: 0, isWhole: false }
  let nextOffset = 0

  while (!isStale() && batch.position < segment.size) {
    const end = segment.size
    const wanted = Math.min(Math.max(CHUNK_BYTES_MIN, 2 * batch.buffer.length), CHUNK_BYTES_MAX, end - batch.position)
    if (batch.buffer.length < wanted) batch.buffer = Buffer.allocUnsafe(wanted)

    let length: number
    try {
      length = await segment.file.readIntoAsync(batch.buffer, 0, wanted, batch.position)
    } catch (error) {
      if (isStale()) return -1
      throw error
    }
    if (isStale()) return -1
    if (length < wanted) break

    for (batch.at = 0; batch.at < length; batch.at += batch.size) {
      const left = end - batch.position
      if (length - batch.at < Math.min(left, HEADER_BYTES_MAX)) break
      batch.size = completeSizeAt(batch.buffer, batch.at, left)
      if (batch.size === 0 || baseOffsetAt(batch.buffer, batch.at) < nextOffset) return batch.position
      batch.isWhole = batch.size <= WHOLE_BATCH_BYTES_MAX
      if (batch.isWhole && batch.at + batch.size > length) break
      if (visit(batch) === false) return batch.position
      nextOffset = lastOffsetAt(batch.buffer, batch.at) + 1
      batch.position += batch.size
    }
  }

  return isStale() ? -1 : batch.position
}
