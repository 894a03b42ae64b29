import { BrokerRegistration } from '#protocol/messages/broker-registration.js'
import { registerBroker } from '../controller/nodes/register-broker.js'
import { clusterHandler } from '../request/handler.js'
import { OWN_PROCESS } from '../request/request-context.js'
import type { BrokerHeartbeatServices } from './broker-heartbeat.js'

/**
 * BrokerRegistration 0-4.
 * Behaviour: a broker registers its endpoints, supported features and log directories with the controller and receives
 *            its broker epoch. DUPLICATE_BROKER_REGISTRATION while another process with the same id is alive.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 migration from ZooKeeper (refused), 2 log directories, 3 the previous broker epoch, which proves a clean
 *            shutdown, 4 features whose range starts at 0.
 */
export const brokerRegistration = clusterHandler(
  BrokerRegistration,
  'CLUSTER_ACTION',
  async ({ controller, heartbeatWatch }: BrokerHeartbeatServices, request, { connectionId }) => {
    await heartbeatWatch?.registering?.(request.brokerId, request.incarnationId)
    // For a broker in this process, respond only after its metadata image shows the registration.
    const untilPublished = connectionId === OWN_PROCESS
    return controller.run(registerBroker(request, connectionId === OWN_PROCESS), { untilPublished })
  },
)
