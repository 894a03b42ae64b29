import type { PartitionLog } from '#storage/log/log.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { expectCopy } from './move-invariants.js'
import { truncationTarget } from './partition/truncation-target.js'

/**
 * Trims a future replica (AlterReplicaLogDirs) to the offset range of the current log. Each bar is a range of offsets:
 *
 *   log        |=========|
 *   copy   |===============|    becomes    |=========|
 *   copy   |====|                          |=|
 *
 * This is needed because the log may later reuse truncated offsets for other records. Throws LogError.
 */
export function alignCopy(
  copy: PartitionLog,
  { logStartOffset, logEndOffset }: PartitionLog,
  cause?: SetAsideCause,
): void {
  expectCopy(copy)
  if (copy.logEndOffset < logStartOffset) copy.truncateFullyAndStartAt(logStartOffset)
  else if (copy.logEndOffset > logEndOffset) copy.truncateTo(logEndOffset, cause)
  copy.advanceStart(logStartOffset)
}

/**
 * Truncates a future replica where its leader epochs diverge from the current log. The copy can miss truncations while
 * its directory is offline or during a restart. The dropped records are kept on disk (set aside): if the log lost them
 * in a crash, they may exist nowhere else. Throws LogError. Below, `1@0` means that epoch 1 starts at offset 0:
 *
 *   log    {1@0 .. 40} {3@40 .. 90}
 *   copy   {1@0 .. 50} {2@50 .. 70}     is truncated to 40
 */
export function alignLeftCopy(copy: PartitionLog, log: PartitionLog, cause: SetAsideCause): void {
  alignCopy(copy, log, cause)
  while (copy.logEndOffset > copy.logStartOffset && copy.latestEpoch >= 0) {
    const { logEndOffset, logStartOffset: highWatermark, latestEpoch } = copy
    const endOffsetOf = (epoch: number) => copy.endOffsetOf(epoch)
    const said = log.endOffsetOf(Math.min(latestEpoch, log.latestEpoch))
    const offset = truncationTarget({ logEndOffset, highWatermark, endOffsetOf }, said)
    if (offset >= logEndOffset) break
    copy.truncateTo(offset, cause)
  }
  alignCopy(copy, log)
}

/** Whether a copy ends with records that the log never had or has truncated. */
export function hasOtherRecords(copy: PartitionLog, log: PartitionLog): boolean {
  const last = copy.logEndOffset - 1
  if (last >= log.logEndOffset) return true
  return last >= Math.max(copy.logStartOffset, log.logStartOffset) && copy.epochOf(last) !== log.epochOf(last)
}

/**
 * Whether a tiered log's future replica must restart at the log's first local segment. That is needed if its next
 * records are only in the object store. It is also needed if its log start offset is higher than the log's: after the
 * move, the remote segments below that offset would be deleted.
 */
export function missesRemotePart(copy: PartitionLog, log: PartitionLog): boolean {
  if (!log.state.hasRemotePart) return false
  return copy.logEndOffset < log.localStartOffset || copy.logStartOffset > log.logStartOffset
}
