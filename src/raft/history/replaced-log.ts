import type { SetAsideCause } from '#storage/set-aside/entry.js'
import { committedSpans, contradict, type History, missedRecoveries } from './history.js'

/**
 * Returns why the log must be set aside before a snapshot from the leader replaces it. Returns null if the log has no
 * committed records or shares the leader's history. `leader` is null if the leader sends no history.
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
