import { AllocateProducerIds } from '#protocol/messages/allocate-producer-ids.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { allocateProducerIds as allocateProducerIdsCommand } from '../controller/nodes/allocate-producer-ids.js'
import { clusterHandler } from '../request/handler.js'

/**
 * AllocateProducerIds 0.
 * Behaviour: the controller gives a broker the next block of 1000 producer ids. STALE_BROKER_EPOCH if the broker is not
 *            registered with the epoch of the request.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const allocateProducerIds = clusterHandler(
  AllocateProducerIds,
  'CLUSTER_ACTION',
  ({ controller }: { readonly controller: ControllerRequests }, request) =>
    controller.run(allocateProducerIdsCommand(request)),
)
