import { AlterPartition } from '#protocol/messages/alter-partition.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { alterPartition as alterPartitionCommand } from '../controller/partitions/alter-partition.js'
import { clusterHandler } from '../request/handler.js'

/**
 * AlterPartition 2-3.
 * Behaviour: the leaders on a broker propose new ISRs of their partitions to the controller. The error of a partition
 *            tells its leader what to do: give up the proposal (INELIGIBLE_REPLICA), wait for metadata
 *            (FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION, NEW_LEADER_ELECTED) or find the active controller
 *            (NOT_CONTROLLER).
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  3 broker epochs of the ISR members.
 */
export const alterPartition = clusterHandler(
  AlterPartition,
  'CLUSTER_ACTION',
  ({ controller }: { readonly controller: ControllerRequests }, request, { apiVersion }) =>
    controller.run(alterPartitionCommand(request, apiVersion)),
)
