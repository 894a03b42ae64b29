/** Log reads that never block the event loop on the disk. They return synchronously if the data is cached. */
import { ColdRead } from '../../directory-io.js'
import type { PartitionLog } from '../log.js'
import type { ReadResult } from '../log-types.js'
import { isOutdated, readLocation } from './reader.js'

/**
 * Runs `read` without blocking on the disk. If `read` needs uncached data, returns a promise, loads the data and
 * retries, so `read` must be safe to repeat. Use it only for small reads: the data must fit in the directory's read
 * cache.
 */
export function lookUp<T>(log: PartitionLog, read: () => T): T | Promise<T> {
  try {
    return log.io.withoutWaiting(read)
  } catch (error) {
    if (!(error instanceof ColdRead)) throw error
    return log.readWithoutBlocking(read)
  }
}

/**
 * Repeats `read` until it no longer throws ColdRead. Unlike `PartitionLog.readWithoutBlocking`, it has no limit on the
 * attempts, so `read` must keep its progress between them.
 */
export function readInSteps<T>(log: PartitionLog, read: () => T): Promise<T> {
  return log.state.environment.readingAsync(log.directoryPath, async () => {
    for (;;) {
      try {
        return log.io.withoutWaiting(read)
      } catch (error) {
        if (!(error instanceof ColdRead)) throw error
        await error.load()
      }
    }
  })
}

/**
 * Reads at least one batch without blocking. Returns a promise if the records are not cached. The log may be truncated
 * while that promise is pending, and the caller must check for that.
 */
export function readRecordsUnblocked(
  log: PartitionLog,
  offset: number,
  maxBytes: number,
  maxOffset: number,
): ReadResult | null | Promise<ReadResult | null> {
  try {
    return log.io.withoutWaiting(() => log.read(offset, maxBytes, maxOffset, true))
  } catch (error) {
    if (!(error instanceof ColdRead)) throw error
    return readColdRecords(log, offset, maxBytes, maxOffset)
  }
}

async function readColdRecords(
  log: PartitionLog,
  offset: number,
  maxBytes: number,
  maxOffset: number,
): Promise<ReadResult | null> {
  const location = readLocation()
  while (await log.readWithoutBlocking(() => log.locate(offset, maxBytes, maxOffset, true, location))) {
    const buffer = Buffer.allocUnsafe(location.length)
    try {
      const length = await log.readIntoAsync(location, buffer, 0)
      return { buffer: buffer.subarray(0, length), firstBatchOffset: location.firstBatchOffset }
    } catch (error) {
      // If the segment was compacted or truncated during the read, locate the offset again.
      if (!isOutdated(location)) throw error
    }
  }
  return null
}
