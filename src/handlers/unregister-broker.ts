import { ErrorCode } from '#protocol/errors.js'
import { UnregisterBroker } from '#protocol/messages/unregister-broker.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { unregisterBroker as unregisterBrokerCommand } from '../controller/nodes/register-broker.js'
import { clusterHandler } from '../request/handler.js'

/**
 * UnregisterBroker 0.
 * Behaviour: the controller removes a broker for good. BROKER_ID_NOT_REGISTERED for an unknown one. A broker that
 *            is alive stays unregistered until it restarts.
 * Needs:     ALTER on the cluster.
 */
export const unregisterBroker = clusterHandler(
  UnregisterBroker,
  'ALTER',
  async ({ controller }: { readonly controller: ControllerRequests }, request) => {
    await controller.run(unregisterBrokerCommand(request.brokerId), { untilPublished: true })
    return { errorCode: ErrorCode.NONE, errorMessage: '' }
  },
)
