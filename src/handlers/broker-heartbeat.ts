import { BrokerHeartbeat } from '#protocol/messages/broker-heartbeat.js'
import type { ControllerRequests } from '../controller/controller-driver.js'
import { processHeartbeat } from '../controller/nodes/broker-heartbeat.js'
import { clusterHandler } from '../request/handler.js'
import { OWN_PROCESS, type RequestContext } from '../request/request-context.js'

/** An observer that tracks the connection on which each broker sends its heartbeats. */
export interface HeartbeatWatch {
  /** Called after the controller has accepted a broker's heartbeat. */
  heard(brokerId: number, brokerEpoch: number, context: RequestContext): void
  /** Called before a broker registers, to check whether the previous process with that broker id is dead. */
  registering?(brokerId: number, incarnationId: string): Promise<void>
}

export interface BrokerHeartbeatServices {
  readonly controller: ControllerRequests
  readonly heartbeatWatch?: HeartbeatWatch
}

/**
 * BrokerHeartbeat 0-2.
 * Behaviour: a broker reports to the controller that it is alive, how much metadata it has replayed, and whether it
 *            wants to be unfenced, to be fenced or to stop. STALE_BROKER_EPOCH if it is not registered with this epoch.
 * Needs:     CLUSTER_ACTION on the cluster.
 * Versions:  1 failed log directories, 2 cordoned log directories.
 */
export const brokerHeartbeat = clusterHandler(
  BrokerHeartbeat,
  'CLUSTER_ACTION',
  async ({ controller, heartbeatWatch }: BrokerHeartbeatServices, request, context) => {
    const isThisProcess = context.connectionId === OWN_PROCESS
    // For a broker in this process, respond only after its metadata image shows the new state.
    const options = { untilPublished: isThisProcess }
    const response = await controller.run(processHeartbeat(request, isThisProcess), options)
    heartbeatWatch?.heard(request.brokerId, request.brokerEpoch, context)
    return response
  },
)
