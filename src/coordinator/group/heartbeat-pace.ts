/**
 * Shortens the heartbeat and assignment intervals if `group.fast.rebalance.enable` is set. Members learn of changes
 * only from heartbeat responses, so frequent heartbeats speed up rebalances. Larger groups get longer intervals, so
 * that a group sends at most 1,000 extra heartbeats per second, or 5,000 during a rebalance.
 */
import type { Millis } from '../../runtime/ports.js'
import type { GroupTurn } from './group-turn.js'

const CHANGING_MS_MIN: Millis = 50
const SETTLED_MS_MIN: Millis = 500
/** How long heartbeats stay fast after an assignment, because further members are likely to join soon. */
const SETTLING_MS: Millis = 2000

export interface PacedGroup {
  readonly members: { readonly size: number }
  readonly assignmentTimestampMs: Millis
}

/** The heartbeat interval for a member. `isWaiting` means that the member does not have its final assignment yet. */
export function pacedHeartbeatMs(turn: GroupTurn, group: PacedGroup, configuredMs: Millis, isWaiting: boolean): Millis {
  if (turn.config.isFastRebalanceEnabled !== true) return configuredMs
  const { size } = group.members
  const isChanging = isWaiting || Math.abs(turn.wallTimeMs - group.assignmentTimestampMs) < SETTLING_MS
  return Math.min(
    configuredMs,
    isChanging ? Math.max(CHANGING_MS_MIN, Math.ceil(size / 5)) : Math.max(SETTLED_MS_MIN, size),
  )
}

/**
 * The minimum interval between two assignor runs. With fast rebalances it is 0 for a small group and grows with the
 * group size, because running the assignor for every joining member would take quadratic time.
 */
export function pacedAssignmentMs(turn: GroupTurn, group: PacedGroup, configuredMs: Millis): Millis {
  if (turn.config.isFastRebalanceEnabled !== true) return configuredMs
  return Math.min(configuredMs, 4 * Math.floor(group.members.size / 20))
}
