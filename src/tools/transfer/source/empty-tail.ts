/*
 * Decides whether a log has an "empty tail": a range of offsets without batches that ends at the high watermark.
 *
 * The log cleaner of older brokers can remove the last batches of a log. A fetch then returns nothing, although the
 * high watermark is ahead. But an empty response is no proof, because a slow disk or tiered storage causes one too.
 *
 * Kafka 4 and Ottla always keep the last batch. For other brokers, we accept that the range is empty only if the broker
 * can serve earlier records, and a lookup by timestamp finds no record in the range. Even then, the caller does not
 * skip the range, but fetches it again later.
 */

import { ErrorCode } from '#protocol/errors.js'
import { baseOffset, batchPositions } from '#protocol/records/batch.js'
import { lastOffsetAt, maxTimestampAt } from '#storage/segment/any-batch.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, Failure, Status } from '../../../kafka-client/failure.js'
import type { Gap } from '../../../kafka-client/gaps.js'
import { type FetchPosition, fetchOne, listFromLeader } from '../../../kafka-client/leader-requests.js'
import { nameOf } from '../../../kafka-client/partitions.js'
import { type Acceptances, allowsGaps } from '../report.js'
import { isKafka4 } from './options.js'

/** How many empty responses in a row call for `isTailEmpty`. One is normal if other partitions fill the response. */
export const EMPTY_FETCHES_MIN = 3
const FETCH_BYTES = 1024 * 1024

/** Returns the temporary error for a source that sends no batches, although its log should have more. */
export function silence(position: FetchPosition): Failure {
  const message = `${nameOf(position)}: the source sends no records at offset ${position.offset}, although its log goes on.`
  return new Failure(message, Status.FAILED, ErrorCode.OFFSET_NOT_AVAILABLE)
}

/**
 * Returns true if fetches and timestamp lookups confirm that the log has no batch from `position.offset` to the end of
 * `tail`. In Kafka 4 and Ottla, only transactions explain such a gap, unless the user has allowed gaps.
 */
export async function isTailEmpty(client: Client, position: FetchPosition, tail: Gap, accepted: Acceptances) {
  const { endOffset, cause } = tail
  if (cause !== 'transactions' && !allowsGaps(accepted, position.topic) && (await isKafka4(client))) return false
  const { offset } = position
  const name = nameOf(position)
  const isInTail = (found: number) => found >= offset && found < endOffset
  const findByTime = async (timestamp: number) =>
    checked((await listFromLeader(client, [position], timestamp))[0]!, name).offset
  const fetch = async (from: number, bytes?: number) => {
    const fetched = await fetchOne(client, position, from, bytes)
    if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && from < offset) return []
    const { records } = checked(fetched, name)
    let next = from
    return [...batchPositions(records)].map(at => {
      // A batch that is out of order has a damaged offset. So assume that it lies in the range that we are checking.
      const [last, isMisplaced] = [lastOffsetAt(records, at), lastOffsetAt(records, at) < next]
      next = last + 1
      const isInTail = isMisplaced || (last >= offset && baseOffset(records, at) < endOffset)
      return { isInTail, timestamp: maxTimestampAt(records, at) }
    })
  }

  // Try the last offset first, because the end of a log is least likely to be on slow storage.
  if ((await fetch(endOffset - 1)).some(one => one.isInTail)) return false
  const first = await findByTime(0)
  if (isInTail(first)) return false

  // Check that the broker can read this log at all: if it has earlier records, a fetch must return some.
  let earlier = await fetch(Math.max(0, offset - 1), FETCH_BYTES)
  if (earlier.length === 0 && first >= 0) earlier = await fetch(first, FETCH_BYTES)
  if ((earlier.length === 0 && first >= 0) || earlier.some(one => one.isInTail)) return false

  // A lookup by timestamp returns the first match, so a record before `offset` can hide the records after it. We
  // therefore use a binary search to find the first timestamp that is later than all records before `offset`.
  let [low, high] = [earlier.reduce((latest, one) => Math.max(latest, one.timestamp), -1) + 1, Number.MAX_SAFE_INTEGER]
  for (let time = low; low <= high; time = low + Math.floor((high - low) / 2)) {
    const found = await findByTime(time)
    if (isInTail(found)) return false
    if (found >= 0 && found < offset) low = time + 1
    else high = time - 1
  }

  // Fetch once more, because the earlier fetches may have been empty only while the broker was slow.
  return high < Number.MAX_SAFE_INTEGER && !(await fetch(offset)).some(one => one.isInTail)
}
