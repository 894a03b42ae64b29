import { ErrorCode } from '#protocol/errors.js'
import { StreamsGroupTopologyDescriptionUpdate } from '#protocol/messages/streams-group-topology-description-update.js'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.js'
import { idError, isStreamsEnabled } from '../coordinator/group/streams/request.js'
import { keepsDescriptions, updateDescription } from '../coordinator/group/streams/topology-description.js'
import { handler } from '../request/handler.js'

const NO_PLUGIN = 'The broker has no streams group topology description plugin configured.'

/**
 * StreamsGroupTopologyDescriptionUpdate 0.
 * Behaviour: a member sends the processor graph after a heartbeat has asked for it (KIP-1331). Refused unless
 *            `group.streams.topology.description.plugin.class` names Kafka's in-memory plugin.
 * Needs:     READ on the group.
 */
export const streamsGroupTopologyDescriptionUpdate = handler(
  StreamsGroupTopologyDescriptionUpdate,
  async ({ groups }: { readonly groups: GroupCoordinator }, request, _context, permissions) => {
    if (!isStreamsEnabled(groups.cluster)) return outcome(ErrorCode.UNSUPPORTED_VERSION)
    if (!permissions.allows('READ', 'GROUP', request.groupId)) return outcome(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    if (!keepsDescriptions(groups.cluster)) return outcome(ErrorCode.UNSUPPORTED_VERSION, NO_PLUGIN)
    const error = idError(request)
    if (error !== null) return outcome(error.code, error.message)
    const failure = await groups.run(request.groupId, turn => updateDescription(turn, request), outcome)
    return failure ?? outcome(ErrorCode.NONE)
  },
)

function outcome(errorCode: ErrorCode, errorMessage: string | null = null) {
  return { errorCode, errorMessage }
}
