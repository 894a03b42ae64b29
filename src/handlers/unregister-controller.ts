import { ErrorCode } from '#protocol/errors.js'
import { UnregisterController } from '#protocol/messages/unregister-controller.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { unregisterController as unregisterControllerCommand } from '../controller/nodes/register-controller.js'
import { clusterHandler } from '../request/handler.js'

/**
 * UnregisterController 0.
 * Behaviour: the active controller removes another controller for good (KIP-1312). CONTROLLER_ID_NOT_REGISTERED for an
 *            unknown one.
 * Needs:     ALTER on the cluster.
 */
export const unregisterController = clusterHandler(
  UnregisterController,
  'ALTER',
  async ({ controller }: { readonly controller: ControllerRequests }, request) => {
    await controller.run(unregisterControllerCommand(request.controllerId), { untilPublished: true })
    return { errorCode: ErrorCode.NONE, errorMessage: '' }
  },
)
