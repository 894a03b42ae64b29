import { AssignReplicasToDirs } from '#protocol/messages/assign-replicas-to-dirs.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { assignReplicasToDirs as assignCommand } from '../controller/partitions/assign-replicas-to-dirs.js'
import { clusterHandler } from '../request/handler.js'

/**
 * AssignReplicasToDirs 0.
 * Behaviour: a broker tells the controller in which log directories its replicas are (KIP-858).
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const assignReplicasToDirs = clusterHandler(
  AssignReplicasToDirs,
  'CLUSTER_ACTION',
  ({ controller }: { readonly controller: ControllerRequests }, request) => controller.run(assignCommand(request)),
)
