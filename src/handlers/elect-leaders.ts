import { ApiError, ErrorCode } from '#protocol/errors.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { electLeaders as electLeadersCommand } from '../controller/partitions/elect-leaders.js'
import { errorResponse } from '../request/error-response.js'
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
  async ({ controller }: { readonly controller: ControllerRequests }, request, { apiVersion }) => {
    try {
      const options = { timeoutMs: request.timeoutMs, untilPublished: true }
      return await controller.run(electLeadersCommand(request), options)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const message = error.code === ErrorCode.INVALID_REQUEST ? error.message : null
      return errorResponse(ElectLeaders, apiVersion, request, error.code, message)
    }
  },
)
