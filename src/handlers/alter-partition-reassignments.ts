import { ApiError } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { alterPartitionReassignments as reassignCommand } from '../controller/partitions/reassignment.js'
import { errorResponse } from '../request/error-response.js'
import { clusterHandler } from '../request/handler.js'

/**
 * AlterPartitionReassignments 0-1.
 * Behaviour: the controller starts, changes or (replicas null) cancels the reassignment of partitions. A reassignment
 *            completes when all new replicas are in sync.
 * Needs:     ALTER on the cluster.
 * Versions:  1 the client can forbid a change of the replication factor.
 */
export const alterPartitionReassignments = clusterHandler(
  AlterPartitionReassignments,
  'ALTER',
  async ({ controller }: { readonly controller: ControllerRequests }, request, { apiVersion }) => {
    try {
      const options = { timeoutMs: request.timeoutMs, untilPublished: true }
      return await controller.run(reassignCommand(request), options)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      return errorResponse(AlterPartitionReassignments, apiVersion, request, error.code, null)
    }
  },
)
