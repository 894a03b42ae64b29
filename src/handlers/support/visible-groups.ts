import { ErrorCode } from '#protocol/errors.js'
import type { GroupCoordinator } from '../../coordinator/group/group-coordinator.js'
import type { GroupTurn } from '../../coordinator/group/group-turn.js'
import { type Permissions, splitAllowed } from '../../security/acl/authorizer.js'
import { RepeatedItems } from './repeated-items.js'

export interface GroupDescriber<Group> {
  /** Describes one group. Throws ApiError if the group does not exist. */
  describe(turn: GroupTurn, groupId: string): Group
  failed(groupId: string, errorCode: ErrorCode, errorMessage: string | null): Group
  /** Lists the topics in a group's description. The client needs DESCRIBE on all of them. */
  topicsOf(group: Group): Iterable<string>
  readonly topicDeniedMessage: string
}

/** Describes consumer, share or streams groups. A group gets an error if the client may not see it or its topics. */
export async function visibleGroups<Group extends { readonly groupId: string; readonly errorCode: number }>(
  groups: GroupCoordinator,
  request: { readonly groupIds: readonly string[]; readonly includeAuthorizedOperations: boolean },
  permissions: Permissions,
  { describe, failed, topicsOf, topicDeniedMessage }: GroupDescriber<Group>,
): Promise<Group[]> {
  const visible = (group: Group): Group => {
    const { groupId } = group
    for (const name of new Set(topicsOf(group))) {
      if (!permissions.allows('DESCRIBE', 'TOPIC', name))
        return failed(groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, topicDeniedMessage)
    }
    if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group
    return { ...group, authorizedOperations: permissions.operations('GROUP', groupId) }
  }

  const { allowed, denied } = splitAllowed(request.groupIds, id => permissions.allows('DESCRIBE', 'GROUP', id))
  const named = allowed.filter(id => id !== '')
  const described = await groups.runEach(named, describe, failed)

  const repeated = new RepeatedItems()
  const shown = new Map<string, Group>()
  for (const group of described) {
    if (shown.has(group.groupId)) repeated.add(group)
    else shown.set(group.groupId, visible(group))
  }

  return [
    ...denied.map(id => failed(id, ErrorCode.GROUP_AUTHORIZATION_FAILED, null)),
    ...allowed.filter(id => id === '').map(id => failed(id, ErrorCode.INVALID_GROUP_ID, null)),
    ...described.map(({ groupId }) => shown.get(groupId)!),
  ]
}
