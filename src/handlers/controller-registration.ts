import { ControllerRegistration } from '#protocol/messages/controller-registration.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { registerController } from '../controller/nodes/register-controller.js'
import { clusterHandler } from '../request/handler.js'

/**
 * ControllerRegistration 0.
 * Behaviour: a controller registers its endpoints and supported features with the active controller.
 * Needs:     CLUSTER_ACTION on the cluster.
 */
export const controllerRegistration = clusterHandler(
  ControllerRegistration,
  'CLUSTER_ACTION',
  ({ controller }: { readonly controller: ControllerRequests }, request) => controller.run(registerController(request)),
)
