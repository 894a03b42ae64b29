import { ApiError, ErrorCode } from '#protocol/errors.js'
import { ElectLeaders, type ElectLeadersRequest, type ElectLeadersResponse } from '#protocol/messages/elect-leaders.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { electLeaders as electLeadersCommand } from '../controller/partitions/elect-leaders.js'
import { clusterHandler } from '../request/handler.js'

/**
 * ElectLeaders 0-2.
 * Behaviour: the controller elects preferred leaders, or unclean leaders for partitions without a leader. A request for
 *            all partitions omits those that need no election from the response.
 * Needs:     ALTER on the cluster.
 * Versions:  1 unclean elections, top-level error code, 2 flexible.
 */
export const electLeaders = clusterHandler(
  ElectLeaders,
  'ALTER',
  async ({ controller }: { readonly controller: ControllerRequests }, request) => {
    try {
      const options = { timeoutMs: request.timeoutMs, untilPublished: true }
      return await controller.run(electLeadersCommand(request), options)
    } catch (error) {
      if (error instanceof ApiError) return failed(request, error)
      throw error
    }
  },
)

/** Sets the error for the response and for each partition. */
function failed({ topicPartitions }: ElectLeadersRequest, { code, message }: ApiError): ElectLeadersResponse {
  const errorMessage = code === ErrorCode.INVALID_REQUEST ? message : null
  const replicaElectionResults = (topicPartitions ?? []).map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map(partitionId => ({ partitionId, errorCode: code, errorMessage })),
  }))
  return { throttleTimeMs: 0, errorCode: code, replicaElectionResults }
}
