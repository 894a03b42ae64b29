/**
 * One segment that cannot be read, such as a lost object of tiered storage, would keep all later records of a partition
 * out of all backups. So a first copy goes on after it. Each later backup tries the segment again, and copies the
 * partition anew when it can be read.
 */
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { Failure } from '../../../kafka-client/failure.js'
import { fetchFromLeader } from '../../../kafka-client/leader-requests.js'
import type { LogCopy } from '../log-copy.js'
import type { Partitions } from './partitions.js'

const WAIT_MS = 500
/** One fetch may lose its connection, or stay empty because tiered storage is slow. */
const FETCHES_MAX = 3

/** Makes an unavailable copy usable again, if it can go on at a later offset. */
export async function skipUnreadable(partitions: Partitions, log: LogCopy): Promise<void> {
  // The skipped records could have a tombstone or a marker that the saved ones need.
  const isSafe = !log.isCompacted && log.parts.every(({ marker }) => marker !== null)
  if (!isSafe || !log.isFirstCopy || log.fetchOffset < log.offset) return
  // Each fetch from a broker that hangs would take a timeout.
  if (partitions.isUnreachable(log)) return
  let bad = log.offset
  let good = log.target - 1
  if (good <= bad || !(await isReadable(partitions, log, good)) || (await isReadable(partitions, log, bad))) return
  // The steps grow from the front, so that the readable records before another bad segment are found.
  for (let step = 1; good - bad > 1; step *= 2) {
    const offset = bad + Math.min(step, Math.floor((good - bad) / 2))
    if (await isReadable(partitions, log, offset)) good = offset
    else bad = offset
  }
  log.skipUnread(good)
  partitions.unavailable.delete(log)
}

export async function restartRepaired(partitions: Partitions): Promise<void> {
  for (const log of partitions.logs) {
    if (log.unread !== null && (await isReadable(partitions, log, log.unread.startOffset))) log.restart()
  }
}

async function isReadable({ client, signal }: Partitions, log: LogCopy, offset: number): Promise<boolean> {
  signal.throwIfAborted()
  const { topic, partition, leader, leaderEpoch } = log
  const position = { topic, partition, leader, leaderEpoch, topicId: ZERO_UUID, offset }
  const limits = { isCommitted: false, waitMs: WAIT_MS, partitionBytes: 1 }
  for (let count = 0; count < FETCHES_MAX; count++) {
    try {
      const { errorCode, records } = (await fetchFromLeader(client, [position], limits))[0]!
      if (records.length > 0) return true
      if (errorCode !== ErrorCode.NONE) return false
    } catch (error) {
      if (!(error instanceof Failure)) throw error
    }
  }
  return false
}
