import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { committedSpans, contradict, type History, missedRecoveries } from './history.js'

/**
 * Why a log must be set aside before a snapshot from the leader replaces it. Null if the leader continues the same
 * history, or if the log has nothing committed. `leader` is null if it does not tell its history.
 */
export function causeToKeepLog(own: History, leader: History | null): Omit<SetAsideCause, 'timeMs'> | null {
  const committed = committedSpans(own)
  if (committed.length === 0) return null
  if (leader !== null && missedRecoveries(own, leader).length > 0) {
    const kind = contradict(committed, leader.spans) ? 'loss' : 'precaution'
    return { kind, reason: 'the metadata of recover-quorum replaced it' }
  }
  if (leader?.spans.some(({ epoch }) => committed.some(span => span.epoch === epoch))) return null
  return { kind: 'precaution', reason: 'a snapshot of an unknown history replaced it' }
}
