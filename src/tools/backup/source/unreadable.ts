/**
 * Skips unreadable segments, such as lost objects of tiered storage, during the first copy of a partition. Otherwise no
 * backup would get the records after them. Each later backup tries the segment again, and copies the partition from
 * scratch when it can be read.
 */

import { ErrorCode } from '#protocol/errors.js'
import { describeBatch } from '#protocol/records/reader.js'
import { nullIfFailure } from '../../../kafka-client/failure.js'
import { EARLIEST, fetchFromLeader } from '../../../kafka-client/leader-requests.js'
import { trim } from '../../transfer/source/losses.js'
import type { SavedLog } from '../../transfer/source/saved-log.js'
import type { Partitions } from './partitions.js'

const WAIT_MS = 500
/** An offset counts as unreadable after this many empty or failed fetches. */
const FETCHES_MAX = 3

/** Searches for the next readable offset of an unavailable partition, and resumes its copy there. */
export async function skipUnreadable(partitions: Partitions, log: SavedLog): Promise<void> {
  // Do not skip records of a compacted topic, or while a transaction is open. The skipped range could hold a tombstone
  // or the transaction's marker.
  const isSafe = !log.isCompacted && log.parts.every(({ marker }) => marker !== null)
  if (!isSafe || !log.isFirstCopy || log.fetchOffset < log.offset) return
  // Do not search on an unreachable broker, where each fetch would take a whole timeout.
  if (partitions.isUnreachable(log)) return
  let bad = log.offset
  let good = log.target - 1
  if (good <= bad || !(await isReadable(partitions, log, good)) || (await isReadable(partitions, log, bad))) return
  // Search forwards in doubling steps. Plain bisection could skip good records between two bad segments.
  for (let step = 1; good - bad > 1; step *= 2) {
    const offset = bad + Math.min(step, Math.floor((good - bad) / 2))
    if (await isReadable(partitions, log, offset)) good = offset
    else bad = offset
  }
  log.skipUnread(good)
  partitions.unavailable.delete(log)
}

/** Copies a partition from scratch if the source can now serve records that were missing or unreadable before. */
export async function restartRepaired(partitions: Partitions): Promise<void> {
  for (const log of partitions.logs) {
    const range = log.unread ?? log.missing
    const start = range && (await partitions.offsets([log], EARLIEST)).get(log)
    const offset = trim(range, start ?? 0)?.startOffset
    const found = offset === undefined ? null : await findBatch(partitions, log, offset)
    // A range that was missing is back only if the batch covers its first offset. For a range that was unreadable, any
    // batch is enough, because that range may begin with an offset gap.
    if (found !== null && (log.unread !== null || found <= offset!)) log.restart()
  }
}

async function isReadable(partitions: Partitions, log: SavedLog, offset: number): Promise<boolean> {
  return (await findBatch(partitions, log, offset)) !== null
}

/** Resolves with the first offset of the batch that a fetch at `offset` returns, or with null. */
async function findBatch({ client, signal }: Partitions, log: SavedLog, offset: number): Promise<number | null> {
  signal.throwIfAborted()
  const limits = { isCommitted: false, waitMs: WAIT_MS, partitionBytes: 1 }
  for (let count = 0; count < FETCHES_MAX; count++) {
    const [fetched] = (await fetchFromLeader(client, [{ ...log.position, offset }], limits).catch(nullIfFailure)) ?? []
    if (fetched === undefined) continue
    if (fetched.records.length > 0) return describeBatch(fetched.records, 0).baseOffset
    if (fetched.errorCode !== ErrorCode.NONE) return null
  }
  return null
}
