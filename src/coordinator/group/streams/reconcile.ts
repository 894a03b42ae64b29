/**
 * Moves one member towards its target assignment. The member must revoke its old tasks before it gets new ones.
 *
 *   STABLE --new target--> UNREVOKED --member confirms--> UNRELEASED --other members confirm--> STABLE
 *
 * In UNREVOKED, the member still has tasks to give up. In UNRELEASED, it waits for other members to give up its new
 * tasks. It skips a state in which it has nothing to wait for. The rules are:
 *
 * - At most one member runs a task as active. Only active tasks commit, so there is one owner per partition.
 * - Within a process, at most one member holds a task in any role, because the members share a state directory.
 * - When a task changes its role, say from standby to active, the member holds it throughout and so keeps its state.
 */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../../../base/lists.js'
import type { TaskSet } from '../assignors/assignor.js'
import type { TaskHolders } from './task-holders.js'
import {
  addTask,
  forEachTask,
  hasTask,
  NO_TASKS,
  NONE,
  newTasks,
  ROLES,
  sameTasks,
  someTask,
  type TaskNumbers,
  type TaskRole,
} from './tasks.js'

/** The states of a member, with the codes that its record stores. */
export const MemberState = { STABLE: 1, UNREVOKED: 2, UNRELEASED: 3 } as const

export interface CurrentTasks {
  readonly epoch: number
  readonly previousEpoch: number
  readonly state: number
  readonly assigned: TaskSet
  readonly revoking: TaskSet
  /** The epoch in which each active task of `assigned` and `revoking` was given to the member. */
  readonly activeSince: TaskNumbers
}

export const UNASSIGNED: CurrentTasks = {
  epoch: 0,
  previousEpoch: 0,
  state: MemberState.STABLE,
  assigned: NO_TASKS,
  revoking: NO_TASKS,
  activeSince: NONE,
}

export interface Reconciliation {
  readonly current: CurrentTasks
  readonly processId: string
  readonly target: TaskSet
  readonly targetEpoch: number
  /** The tasks that the member says it owns, or null if the heartbeat omits the task lists. */
  readonly owned: TaskSet | null
  readonly holders: TaskHolders
}

export function isReconciled({ state, epoch }: CurrentTasks, targetEpoch: number): boolean {
  return state === MemberState.STABLE && epoch === targetEpoch
}

/** Computes a member's next assignment. Returns `current` itself if nothing changes. */
export function reconcile(input: Reconciliation): CurrentTasks {
  const { current, owned, targetEpoch } = input
  switch (current.state) {
    case MemberState.STABLE:
    case MemberState.UNRELEASED:
      return isReconciled(current, targetEpoch) ? current : advance(input, current.epoch)
    case MemberState.UNREVOKED:
      return owned === null || mayOwnAny(owned, current.revoking) ? current : advance(input, current.epoch + 1)
    default:
      // A newer release must have written this unknown state. Continue only once the member has given up all tasks.
      if (owned !== null && ROLES.every(role => owned[role].size === 0)) return advance(input, targetEpoch)
      throw new ApiError(
        ErrorCode.FENCED_MEMBER_EPOCH,
        'The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.',
      )
  }
}

function mayOwnAny(owned: TaskSet | null, tasks: TaskSet): boolean {
  return someTask(tasks, (role, id, partition) => owned === null || hasTask(owned[role], id, partition))
}

function advance(input: Reconciliation, epochWhileRevoking: number): CurrentTasks {
  const { current, target, targetEpoch } = input
  const { assigned, available, isWaiting } = splitTarget(input)
  const surplus = newTasks()
  const promoted = newTasks()
  forEachTask(current.assigned, (role, id, partition) => {
    if (hasTask(assigned[role], id, partition)) return
    if (role === 'active') addTask(surplus.active, id, partition)
    else if (hasTask(target.active, id, partition)) addTask(promoted[role], id, partition)
    else if (!hasRole(assigned, id, partition)) addTask(surplus[role], id, partition)
  })
  const mustRevoke = mayOwnAny(input.owned, surplus)
  if (!mustRevoke) forEachTask(available, (role, id, partition) => addTask(assigned[role], id, partition))
  // A standby or warm-up task that is to become active keeps running until then, so that its state stays up to date.
  forEachTask(promoted, (role, id, partition) => {
    if (!hasTask(assigned.active, id, partition)) addTask(assigned[role], id, partition)
  })
  const revoking = mustRevoke ? surplus : NO_TASKS
  const state = mustRevoke ? MemberState.UNREVOKED : isWaiting ? MemberState.UNRELEASED : MemberState.STABLE
  const epoch = mustRevoke ? epochWhileRevoking : targetEpoch
  const hasSameEpochs = epoch === current.epoch && epoch === current.previousEpoch
  if (hasSameEpochs && state === current.state && sameTasks(assigned, current.assigned)) return current
  const activeSince = activeEpochs([assigned, revoking], (id, partition) =>
    hasTask(current.assigned.active, id, partition) ? current.activeSince.get(id)!.get(partition)! : targetEpoch,
  )
  return { epoch, previousEpoch: current.epoch, state, assigned, revoking, activeSince }
}

function hasRole(tasks: TaskSet, id: string, partition: number): boolean {
  return ROLES.some(role => hasTask(tasks[role], id, partition))
}

/**
 * Splits a member's target tasks. `assigned` has those that it already holds and can keep. `available` has those that
 * it gets once it has revoked its old tasks. `isWaiting` is true if other target tasks are still held elsewhere.
 */
function splitTarget(input: Reconciliation) {
  const before = input.current.assigned
  const split = { assigned: newTasks(), available: newTasks(), isWaiting: false }
  forEachTask(input.target, (role, id, partition) => {
    if (hasTask(before[role], id, partition)) addTask(split.assigned[role], id, partition)
    else if (isBlocked(input, role, id, partition)) split.isWaiting = true
    else if (role !== 'active' && hasRole(before, id, partition)) addTask(split.assigned[role], id, partition)
    else addTask(split.available[role], id, partition)
  })
  return split
}

function isBlocked({ current, holders, processId }: Reconciliation, wanted: TaskRole, id: string, partition: number) {
  return ROLES.some(held => {
    const processes = holders.processesOf(held, id, partition)
    if (held === 'active' && wanted === 'active') return processes.length > 0
    if (!processes.includes(processId)) return false
    // This process already holds the task. If another of its members does, wait. If this member does, it can switch
    // roles directly, except from active to warm-up.
    return !hasTask(current.assigned[held], id, partition) || (held === 'active' && wanted === 'warmup')
  })
}

export function activeEpochs(all: readonly TaskSet[], epochOf: (id: string, partition: number) => number): TaskNumbers {
  const epochs = new Map<string, Map<number, number>>()
  for (const [id, partitions] of all.flatMap(({ active }) => [...active])) {
    const byPartition = entryOf(epochs, id, () => new Map<number, number>())
    for (const partition of partitions) byPartition.set(partition, epochOf(id, partition))
  }
  return epochs
}
