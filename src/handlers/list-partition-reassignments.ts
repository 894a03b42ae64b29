import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { listPartitionReassignments as listCommand } from '../controller/partitions/reassignment.js'
import { clusterHandler } from '../request/handler.js'

/**
 * ListPartitionReassignments 0.
 * Behaviour: the controller lists ongoing reassignments of the requested partitions or of all. Unknown partitions are
 *            not in the response. Ignores the timeout, as Kafka does.
 * Needs:     DESCRIBE on the cluster.
 */
export const listPartitionReassignments = clusterHandler(
  ListPartitionReassignments,
  'DESCRIBE',
  ({ controller }: { readonly controller: ControllerRequests }, request) =>
    controller.run(({ image }) => ({ records: [], response: listCommand(image, request) })),
)
