import type { DeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import { checkBatches } from '#storage/integrity/checked-batches.js'
import { lastOffsetAt } from '#storage/segment/any-batch.js'
import type { RepairHooks } from '../hooks.js'
import { adoptNotes } from '../partition/deletion-notes.js'
import type { Partition } from '../partition/partition.js'

/** The data that the leader's Fetch response contains for one partition. */
export interface LeaderData {
  /** The fetched batches. The last batch may be incomplete. */
  readonly records: Buffer | null
  readonly highWatermark: number
  readonly logStartOffset: number
  readonly deletionNotes?: DeletionNotes
}

/**
 * Appends the leader's batches unchanged, then applies its high watermark and log start offset. Returns true if
 * `flush.messages` requires a sync. Throws LogError; after CORRUPT_MESSAGE and INVALID_RECORD the log is unchanged.
 */
export function appendFetched(
  partition: Partition,
  leaderEpoch: number,
  data: LeaderData,
  nowMs: number,
  repair: RepairHooks,
): boolean {
  const { records, deletionNotes = null } = data
  const { log } = partition
  const fetchOffset = log.logEndOffset
  let needsSync = false
  if (records !== null && records.length > 0) {
    const gapsBelow = deletionNotes?.gapsEnd ?? (partition.isLeaderAccounting ? 0 : Infinity)
    const epochMin = fetchOffset > Math.max(log.logStartOffset, data.logStartOffset) ? log.epochOf(fetchOffset - 1) : -1
    const end = checkBatches(records, leaderEpoch, { fromOffset: fetchOffset, gapsBelow, epochMin })
    const options = { leaderEpoch, nowMs, origin: 'replication', isFresh: data.highWatermark <= fetchOffset } as const
    if (end > 0) {
      startWithinBatch(partition, records, data.logStartOffset, repair)
      adoptNotes(partition, deletionNotes, data.logStartOffset)
      needsSync = log.append(records, 0, end, options).needsSync
      partition.topic.traffic.replicationBytesIn += end
    }
  }
  // A log that has begun anew has the leader's start offset already, but does not know the reason for it.
  if (deletionNotes !== null) log.advanceStart(log.logStartOffset, deletionNotes.deletedBelow)
  partition.followLeader(data.highWatermark, data.logStartOffset, fetchOffset, deletionNotes?.deletedBelow)
  return needsSync
}

/**
 * Restarts the log at the base offset of the first fetched batch. This is needed after DeleteRecords, when the leader's
 * log may start in the middle of a batch. The follower's log is then empty, or has only records before that start: if
 * it diverged there, the leader no longer has the epochs to say where, and names its start instead.
 */
function startWithinBatch(partition: Partition, records: Buffer, leaderStartOffset: number, repair: RepairHooks): void {
  const { logStartOffset, logEndOffset: end } = partition.log
  if (end > Math.max(logStartOffset, leaderStartOffset)) return
  const firstOffset = Number(records.readBigInt64BE(0))
  if (firstOffset < 0 || firstOffset >= end || lastOffsetAt(records, 0) < end) return
  partition.restartAt(firstOffset, end === logStartOffset ? null : repair.causeToKeep(partition, { type: 'restart' }))
}
