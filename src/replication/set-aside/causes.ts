/*
 * Decides whether a replica sets records aside before it drops them, and whether that alerts the operator.
 *
 * The high watermark cannot decide the first question. That of a follower lags by one fetch, and after a kill it is as
 * old as the last checkpoint. So records are kept unless there is proof that they may go, and the high watermark is
 * only evidence for the alert.
 */
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { Partition } from '../partition/partition.js'

/** For a follower that truncates its log to `offset`. */
export function truncationCause(
  partition: Partition,
  nodeId: number,
  offset: number,
  timeMs: number,
): SetAsideCause | null {
  const loss = (reason: string): SetAsideCause => ({ kind: 'loss', reason, timeMs })
  const { logStartOffset } = partition.log
  const leader = `leader ${partition.leaderId}`
  if (partition.isPassedOver) return loss(`${leader} lacks them after an unclean election`)
  if (Math.max(offset, logStartOffset) < partition.highWatermark) return loss(`${leader} lacks committed records`)
  // After an unclean election the leader is alone in the ISR, and a follower truncates before it joins. So a member of
  // the ISR drops only uncommitted records. Producers wait for this follower, so it does not spend syncs on them.
  const isInSync = partition.isr.includes(nodeId)
  const dropsAll = offset <= logStartOffset
  if (isInSync && !dropsAll) return null
  if (!isInSync && dropsAll) return loss(`${leader} has no record of this log`)
  return { kind: 'precaution', reason: `${leader} lacks them; they are not known to be committed`, timeMs }
}

/**
 * For a follower whose log ends before the leader's begins. Retention has deleted its records on the leader, or they
 * are in the object store. After an unclean election, the leader may have had other records at these offsets.
 */
export function restartCause(partition: Partition, timeMs: number): SetAsideCause | null {
  if (!partition.isPassedOver) return null
  return { kind: 'precaution', reason: "the leader's log starts behind them after an unclean election", timeMs }
}

/** For a replica that was reassigned to another broker. A metadata snapshot may hide an unclean election. */
export function removalCause(isPassedOver: boolean, isFromSnapshot: boolean, timeMs: number): SetAsideCause | null {
  if (isPassedOver) return { kind: 'loss', reason: 'the replica was reassigned after an unclean election', timeMs }
  if (!isFromSnapshot) return null
  return { kind: 'precaution', reason: 'the replica was reassigned while the node was cut off', timeMs }
}
