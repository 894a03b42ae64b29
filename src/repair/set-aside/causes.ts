/**
 * Decides whether records that a replica drops are set aside (kept on disk), and whether the operator is alerted.
 *
 * Records above a follower's high watermark may still be committed: its high watermark lags by one fetch, and after a
 * crash it is as old as the last checkpoint. So records are kept unless they are provably not needed. The high
 * watermark can show that committed records were lost, but never that records are safe to delete.
 */

import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { Drop } from '../../replication/hooks.js'
import type { Partition } from '../../replication/partition/partition.js'

export function causeToKeep(partition: Partition, drop: Drop, nodeId: number, timeMs: number): SetAsideCause | null {
  if (drop.type === 'truncation') return truncationCause(partition, nodeId, drop.offset, timeMs)
  if (drop.type === 'unshared') return acceptedCause(drop.leaderId, timeMs)
  if (drop.type === 'restart') return restartCause(partition, timeMs)
  return removalCause(drop.isPassedOver, drop.isFromSnapshot, timeMs)
}

/** Returns why the records that a follower truncates at `offset` must be set aside, or null to delete them. */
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
  if (offset < partition.acceptedEnd) return acceptedCause(partition.leaderId, timeMs)
  // An ISR member simply deletes any other tail: keeping it would need syncs, which delay producers. The tail cannot
  // be committed, because only an unclean election loses committed records, and that puts followers outside the ISR.
  const isInSync = partition.isr.includes(nodeId)
  const dropsAll = offset <= logStartOffset
  if (isInSync && !dropsAll) return null
  return { kind: 'precaution', reason: `${leader} lacks them; they are not known to be committed`, timeMs }
}

/** Producers with acks=0 or acks=1 do not send these records again, so this replica may have their only copy. */
function acceptedCause(leaderId: number, timeMs: number): SetAsideCause {
  const reason = `leader ${leaderId} may lack them; this node has accepted them with acks=0 or acks=1`
  return { kind: 'precaution', reason, timeMs }
}

/**
 * Returns the reason to keep (set aside) a follower's records when its log ends before the leader's log starts, or null
 * to delete them. Normally they have expired or are in the object store. But after an unclean election, the leader may
 * never have had them, so this may be the only copy.
 */
export function restartCause(partition: Partition, timeMs: number): SetAsideCause | null {
  if (!partition.isPassedOver) return null
  return { kind: 'precaution', reason: "the leader's log starts behind them after an unclean election", timeMs }
}

/**
 * Returns the reason to keep (set aside) the log of a replica that was reassigned away, or null to delete it. After
 * another replica won an unclean election (`isPassedOver`), this log may be the only copy of some records. A metadata
 * snapshot does not show such elections, so the log is also kept if the change came from a snapshot.
 */
function removalCause(isPassedOver: boolean, isFromSnapshot: boolean, timeMs: number): SetAsideCause | null {
  if (isPassedOver) return { kind: 'loss', reason: 'the replica was reassigned after an unclean election', timeMs }
  if (!isFromSnapshot) return null
  return { kind: 'precaution', reason: 'the replica was reassigned while the node was cut off', timeMs }
}
