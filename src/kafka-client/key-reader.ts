/**
 * Reads a sample of keys from one leader. Unlike `Consumer`, it begins with small fetches and confirms no offsets with
 * further ones, because a quota may let only the first response through.
 */
import { ErrorCode } from '#protocol/errors.js'
import { readRecords } from '#protocol/records/reader.js'
import { isIntactAt } from '#storage/segment/any-batch.js'
import { checked, Failure } from './failure.js'
import { type FetchPosition, fetchedBatches, fetchFromLeader, type LeaderTransport } from './leader-requests.js'
import { nameOf } from './partitions.js'

const RESPONSE_BYTES = { first: 64 * 1024, max: 4 * 1024 * 1024 }
const WAIT_MS = 100

/** Yields the records of the ranges by batch, without the aborted ones. Throws after `signal` has aborted. */
export async function* readKeys(
  transport: LeaderTransport,
  ranges: readonly (FetchPosition & { readonly end: number })[],
  signal: AbortSignal,
) {
  let cursors = ranges.map(range => ({ ...range, lastStableOffset: Infinity }))
  let responseBytes = RESPONSE_BYTES.first
  while (cursors.length > 0) {
    // Only a read_committed fetch names the aborted records, but it stops at an open transaction.
    const stable = cursors.filter(({ offset, lastStableOffset }) => offset < lastStableOffset)
    const isCommitted = stable.length > 0
    const asked = isCommitted ? stable : cursors
    const limits = { isCommitted, waitMs: WAIT_MS, responseBytes, partitionBytes: Math.ceil(responseBytes / 4) }
    const results = await fetchFromLeader(transport, asked, limits)
    signal.throwIfAborted()
    const isThrottled = results[0]!.errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED
    responseBytes = isThrottled ? RESPONSE_BYTES.first : Math.min(2 * responseBytes, RESPONSE_BYTES.max)
    if (isThrottled) continue

    for (const [at, cursor] of asked.entries()) {
      const { records, abortedTransactions, lastStableOffset } = checked(results[at]!, nameOf(cursor))
      cursor.lastStableOffset = lastStableOffset
      for (const { position, batch, isVisible } of fetchedBatches(records, abortedTransactions)) {
        if (!isIntactAt(records, position)) throw new Failure(`${nameOf(cursor)} has a damaged batch`)
        const read = isVisible ? [...readRecords(records, position)] : []
        yield { partition: cursor.partition, records: read.filter(({ offset }) => offset >= cursor.offset) }
        cursor.offset = Math.max(cursor.offset, batch.lastOffset + 1)
      }
    }
    // Only the first partition of a request is sure to get a batch, so they take turns.
    cursors = [...cursors.slice(1), cursors[0]!].filter(({ offset, end }) => offset < end)
  }
}
