import type { PartitionLog } from '#storage/log/log.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { expectFutureLog } from './move-invariants.js'
import { truncationTarget } from './partition/truncation-target.js'

/**
 * Trims a future replica (AlterReplicaLogDirs) to the offset range of the current log. Each bar is a range of offsets:
 *
 *   log        |=========|
 *   future |===============|    becomes    |=========|
 *   future |====|                          |=|
 *
 * This is needed because the log may later reuse truncated offsets for other records. Throws LogError.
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
 * Truncates a future replica where its leader epochs diverge from the current log. The two can diverge if the current
 * log is truncated during a restart, or while the future replica's directory is offline. The dropped records are kept
 * on disk (set aside), because the current log may have lost them in a crash, and they may exist nowhere else. Throws
 * LogError. Below, `1@0` means that epoch 1 starts at offset 0:
 *
 *   log    {1@0 .. 40} {3@40 .. 90}
 *   future {1@0 .. 50} {2@50 .. 70}     is truncated to 40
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
 * move, the remote segments below that offset would be deleted.
 */
export function missesRemotePart(future: PartitionLog, log: PartitionLog): boolean {
  if (!log.state.hasRemotePart) return false
  return future.logEndOffset < log.localStartOffset || future.logStartOffset > log.logStartOffset
}
