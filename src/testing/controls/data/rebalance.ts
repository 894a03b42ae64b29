import { rulesOf } from '../../../coordinator/group/group-types.js'
import { missingGroupError, runInCoordinator } from './group-requests.js'
import type { Operation } from './operation.js'

/** Starts a rebalance. Throws if the group has no members, because the test would then prove nothing. */
export async function rebalance(operation: Operation, groupId: string): Promise<void> {
  const members = await operation.retry(() =>
    runInCoordinator(operation, groupId, (turn, group) => {
      if (group.members.size > 0) rulesOf(group).rebalance(turn, group, 'a test has forced a rebalance')
      return group.members.size
    }),
  )
  if (members === null) throw await missingGroupError(operation)
  if (members === 0) throw operation.error('the group has no members; wait for them with groupStable')
}
