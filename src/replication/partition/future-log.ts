import type { PartitionLog } from '#storage/log/log.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { expectFutureLog } from './move-invariants.js'
import { truncationTarget } from './truncation-target.js'

/**
 * Trims a future replica (AlterReplicaLogDirs) to the offset range of the current log. Without trimming, the future
 * replica could keep records at offsets that the current log has truncated and later reuses. Throws LogError.
 *
 * In these two examples, each bar is a range of offsets:
 *
 *                     before trimming      after trimming
 *   current log           |=========|          |=========|
 *   future replica 1  |===============|        |=========|
 *   future replica 2  |=====|                  |=|
 */
export function alignFutureLog(
  future: PartitionLog,
  { logStartOffset, logEndOffset }: PartitionLog,
  cause?: SetAsideCause,
): void {
  expectFutureLog(future)
  if (future.logEndOffset < logStartOffset) future.truncateFullyAndStartAt(logStartOffset)
  else if (future.logEndOffset > logEndOffset) future.truncateTo(logEndOffset, cause)
  future.advanceStart(logStartOffset)
}

/**
 * Truncates a future replica at the offset where its leader epochs diverge from those of the current log. They can
 * diverge if the current log is truncated during a restart, or while the future replica's directory is offline.
 *
 * The truncated records are saved in separate files. They may be the only copy, if the current log has lost them in a
 * crash. Throws LogError.
 *
 * In this example, the future replica is truncated to offset 40:
 *
 *   current log      epoch 1 has offsets 0-39, epoch 3 has offsets 40-89
 *   future replica   epoch 1 has offsets 0-49, epoch 2 has offsets 50-69
 */
export function alignLeftFutureLog(future: PartitionLog, log: PartitionLog, cause: SetAsideCause): void {
  alignFutureLog(future, log, cause)
  while (future.logEndOffset > future.logStartOffset && future.latestEpoch >= 0) {
    const { logEndOffset, logStartOffset: highWatermark, latestEpoch } = future
    const endOffsetOf = (epoch: number) => future.endOffsetOf(epoch)
    const said = log.endOffsetOf(Math.min(latestEpoch, log.latestEpoch))
    const offset = truncationTarget({ logEndOffset, highWatermark, endOffsetOf }, said)
    if (offset >= logEndOffset) break
    future.truncateTo(offset, cause)
  }
  alignFutureLog(future, log)
}

/** Whether a future replica ends with records that the current log never had, or has truncated since. */
export function hasOtherRecords(future: PartitionLog, log: PartitionLog): boolean {
  const last = future.logEndOffset - 1
  if (last >= log.logEndOffset) return true
  return last >= Math.max(future.logStartOffset, log.logStartOffset) && future.epochOf(last) !== log.epochOf(last)
}

/**
 * Whether a tiered log's future replica must restart at the log's first local segment. That is needed if its next
 * records are only in the object store. It is also needed if its log start offset is higher than the log's: after the
 * move, the remote segments below that offset would be deleted. And it is needed if a crash has lowered the log start
 * offset again, so that the future replica lacks the producers of the records before it.
 */
export function missesRemotePart(future: PartitionLog, log: PartitionLog): boolean {
  if (future.isFirstSnapshotLost) return true
  if (!log.hasRemotePart) return false
  return future.logEndOffset < log.localStartOffset || future.logStartOffset > log.logStartOffset
}
