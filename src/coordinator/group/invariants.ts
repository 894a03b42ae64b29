/**
 * Invariants of assignments. A violation is a bug. They are checked when a member gets a new assignment, and not during
 * replay: in a compacted log, two members can have the same partition for a while.
 */
import { strict as assert } from 'node:assert'
import type { TaskSet } from './assignors/assignor.js'
import type { ConsumerGroup } from './consumer/group.js'
import type { CurrentAssignment } from './consumer/member.js'
import type { TaskHolders } from './streams/task-holders.js'

/** Asserts that a member of a consumer group gains only partitions that no other member has or is still revoking. */
export function expectFreePartitions(
  group: Pick<ConsumerGroup, 'groupId' | 'isOwned'>,
  current: Pick<CurrentAssignment, 'assigned' | 'revoking'>,
  next: Pick<CurrentAssignment, 'assigned'>,
): void {
  for (const [topicId, partitions] of next.assigned) {
    const assigned = current.assigned.get(topicId)
    const revoking = current.revoking.get(topicId)
    for (const index of partitions.keys()) {
      if (assigned?.has(index) || revoking?.has(index) || !group.isOwned(topicId, index)) continue
      assert.fail(`one owner per partition: another member of ${group.groupId} has ${topicId}-${index}`)
    }
  }
}

/** Asserts that a member of a streams group gains only active tasks that no member runs or is still revoking. */
export function expectFreeTasks(groupId: string, holders: TaskHolders, current: TaskSet, next: TaskSet): void {
  for (const [id, partitions] of next.active) {
    const active = current.active.get(id)
    for (const partition of partitions) {
      if (active?.has(partition) || holders.processesOf('active', id, partition).length === 0) continue
      assert.fail(`one owner per partition: another member of ${groupId} has the task ${id}_${partition}`)
    }
  }
}
