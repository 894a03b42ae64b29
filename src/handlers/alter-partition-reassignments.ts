import { ApiError } from '#protocol/errors.js'
import {
  AlterPartitionReassignments,
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
} from '#protocol/messages/alter-partition-reassignments.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { alterPartitionReassignments as reassignCommand } from '../controller/partitions/reassignment.js'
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
  async ({ controller }: { readonly controller: ControllerRequests }, request) => {
    try {
      const options = { timeoutMs: request.timeoutMs, untilPublished: true }
      return await controller.run(reassignCommand(request), options)
    } catch (error) {
      if (error instanceof ApiError) return failed(request, error)
      throw error
    }
  },
)

/** Builds a response that has the error at the top level and in each partition. */
function failed(
  { topics }: AlterPartitionReassignmentsRequest,
  { code: errorCode }: ApiError,
): AlterPartitionReassignmentsResponse {
  const errorMessage = null
  const responses = topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode, errorMessage })),
  }))
  return { throttleTimeMs: 0, allowReplicationFactorChange: true, errorCode, errorMessage, responses }
}
