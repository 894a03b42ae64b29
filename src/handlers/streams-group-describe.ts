import { ErrorCode } from '#protocol/errors.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { type DescribedStreamsGroup, describe } from '../coordinator/group/streams/describe.js'
import { isStreamsEnabled } from '../coordinator/group/streams/request.js'
import { topicNamesOf } from '../coordinator/group/streams/topology.js'
import { handler } from '../request/handler.js'
import { visibleGroups } from './support/visible-groups.js'

/**
 * StreamsGroupDescribe 0-1.
 * Behaviour: describes the topology, members and tasks of streams groups. GROUP_ID_NOT_FOUND for other groups.
 * Needs:     DESCRIBE on the group and on all topics of its topology.
 * Versions:  1 the assignor, and the topology description on request (KIP-1331).
 */
export const streamsGroupDescribe = handler(
  StreamsGroupDescribe,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, _context, permissions) => ({
    groups: isStreamsEnabled(groups.cluster)
      ? await visibleGroups(groups, request, permissions, {
          describe: (turn, groupId) => describe(turn, groupId, request.includeTopologyDescription),
          failed,
          topicsOf: group => topicNamesOf(group.topology?.subtopologies ?? []),
          topicDeniedMessage: 'The described group uses topics that the client is not authorized to describe.',
        })
      : request.groupIds.map(id => failed(id, ErrorCode.UNSUPPORTED_VERSION)),
  }),
)

function failed(groupId: string, errorCode: ErrorCode, errorMessage: string | null = null): DescribedStreamsGroup {
  return { groupId, errorCode, errorMessage, groupState: '', groupEpoch: 0, assignmentEpoch: 0, members: [] }
}
