import { ErrorCode } from '#protocol/errors.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { type DescribedStreamsGroup, describe } from '../coordinator/group/streams/describe.js'
import { isStreamsEnabled } from '../coordinator/group/streams/request.js'
import { topicNamesOf } from '../coordinator/group/streams/topology.js'
import { handler } from '../request/handler.js'
import { type Permissions, splitAllowed } from '../security/acl/authorizer.js'
import { RepeatedItems } from './repeated-items.js'

/**
 * StreamsGroupDescribe 0-1.
 * Behaviour: describes the topology, members and tasks of streams groups. Any other group is not found.
 * Needs:     DESCRIBE on the group and on all topics of its topology.
 * Versions:  1 the assignor, and the topology description on request (KIP-1331).
 */
export const streamsGroupDescribe = handler(
  StreamsGroupDescribe,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, _context, permissions) => {
    const { groupIds, includeTopologyDescription } = request
    if (!isStreamsEnabled(groups.cluster))
      return { groups: groupIds.map(id => failed(id, ErrorCode.UNSUPPORTED_VERSION)) }
    const { allowed, denied } = splitAllowed(groupIds, id => permissions.allows('DESCRIBE', 'GROUP', id))
    const named = allowed.filter(id => id !== '')
    const described = await groups.runEach(named, (turn, id) => describe(turn, id, includeTopologyDescription), failed)
    const repeated = new RepeatedItems()
    const shown = new Map<string, DescribedStreamsGroup>()
    for (const group of described) {
      if (shown.has(group.groupId)) repeated.add(group)
      else shown.set(group.groupId, visible(group, permissions, request.includeAuthorizedOperations))
    }
    return {
      groups: [
        ...denied.map(id => failed(id, ErrorCode.GROUP_AUTHORIZATION_FAILED)),
        ...allowed.filter(id => id === '').map(id => failed(id, ErrorCode.INVALID_GROUP_ID)),
        ...described.map(({ groupId }) => shown.get(groupId)!),
      ],
    }
  },
)

function failed(groupId: string, errorCode: ErrorCode, errorMessage: string | null = null): DescribedStreamsGroup {
  return { groupId, errorCode, errorMessage, groupState: '', groupEpoch: 0, assignmentEpoch: 0, members: [] }
}

function visible(group: DescribedStreamsGroup, permissions: Permissions, withOperations: boolean) {
  if (!topicNamesOf(group.topology?.subtopologies ?? []).every(name => permissions.allows('DESCRIBE', 'TOPIC', name))) {
    const message = 'The described group uses topics that the client is not authorized to describe.'
    return failed(group.groupId, ErrorCode.TOPIC_AUTHORIZATION_FAILED, message)
  }
  if (!withOperations || group.errorCode !== ErrorCode.NONE) return group
  return { ...group, authorizedOperations: permissions.operations('GROUP', group.groupId) }
}
