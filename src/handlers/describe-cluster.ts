import { ErrorCode } from '#protocol/errors.js'
import { DescribeCluster, type DescribeClusterResponse } from '#protocol/messages/describe-cluster.js'
import { joinTags } from '#protocol/ottla/private-tag.js'
import { REFUSALS_TAG } from '#protocol/ottla/refusals-tag.js'
import { TRAFFIC_TAG } from '#protocol/ottla/traffic-tag.js'
import type { PublishedMetadata } from '../metadata/delta.js'
import { handler, requireCluster } from '../request/handler.js'
import type { RequestContext } from '../request/request-context.js'
import { clusterOperations } from '../security/acl/authorizer.js'
import { controllerForClients, endpointOf } from './support/cluster-endpoints.js'
import { answerNodeLogins, type NodeLoginsServices } from './support/node-logins.js'
import {
  type RefusalSources,
  readTrafficCounters,
  type TrafficSources,
  writeRefusals,
} from './support/traffic-counters.js'

export interface DescribeClusterServices extends NodeLoginsServices {
  readonly brokerId: number
  readonly clusterId: string
  readonly metadata: PublishedMetadata
  /** The id of the active controller; waits for an election, and returns -1 if that takes too long. */
  readonly knownController: (onClose: RequestContext['onClose']) => Promise<number>
  /** Absent on a node that is only a controller. */
  readonly traffic?: TrafficSources & RefusalSources
}

const EndpointType = { BROKER: 1, CONTROLLER: 2 } as const

const typeNames: Readonly<Record<number, string>> = { 1: 'BROKER', 2: 'CONTROLLER' }

/**
 * DescribeCluster 0-2.
 * Behaviour: returns the nodes of the cluster: brokers on a broker listener, controllers on a controller listener, and
 *            MISMATCHED_ENDPOINT_TYPE if the client asks for the other kind. On a broker listener, the reported
 *            controller is a broker. On a controller listener it is the active controller, and the response waits if an
 *            election is in progress. On request, a tagged field (not in Kafka) has those traffic counters of this
 *            broker that the client may see, and two have its recent refusals. Two others concern the logins of nodes
 *            (node-logins-tag.ts).
 * Needs:     nothing on a broker listener, ALTER on the cluster on a controller listener.
 * Versions:  1 endpoint type, 2 optionally fenced brokers.
 */
export const describeCluster = handler(
  DescribeCluster,
  async (services: DescribeClusterServices, request, context, permissions) => {
    const { listenerKind, listenerName, onClose, session } = context
    if (listenerKind === 'controller') requireCluster(permissions, DescribeCluster, 'ALTER')

    const { brokerId, clusterId, metadata, knownController, traffic } = services
    const { endpointType, includeFencedBrokers } = request
    const own = listenerKind === 'broker' ? EndpointType.BROKER : EndpointType.CONTROLLER
    const typeName = typeNames[endpointType]
    if (typeName === undefined) {
      return refused(ErrorCode.UNSUPPORTED_ENDPOINT_TYPE, `Unsupported endpoint type ${endpointType}`)
    }
    if (endpointType !== own) {
      const message =
        `The request was sent to an endpoint of type ${typeNames[own]}, ` +
        `but we wanted an endpoint of type ${typeName}`
      return refused(ErrorCode.MISMATCHED_ENDPOINT_TYPE, message)
    }

    const logins = answerNodeLogins(services, request, permissions)
    const loginsTag = logins === null ? {} : await logins
    const isBroker = own === EndpointType.BROKER
    const activeController = isBroker ? -1 : await knownController(onClose)
    const { cluster } = metadata.image
    const nodes = isBroker
      ? [...cluster.brokers.values()].filter(broker => includeFencedBrokers || !broker.fenced)
      : [...cluster.controllers.values()].map(controller => ({ ...controller, rack: null, fenced: false }))

    const brokers = nodes.flatMap(node => {
      const endpoint = endpointOf(node, listenerName)
      if (endpoint === undefined) return []
      return { brokerId: node.id, host: endpoint.host, port: endpoint.port, rack: node.rack, isFenced: node.fenced }
    })

    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      endpointType: own,
      clusterId,
      controllerId: isBroker ? controllerForClients(cluster, listenerName, brokerId) : activeController,
      brokers,
      clusterAuthorizedOperations: clusterOperations(permissions, request.includeClusterAuthorizedOperations),
      ...joinTags(
        traffic && TRAFFIC_TAG.isIn(request) ? TRAFFIC_TAG.write(readTrafficCounters(traffic, permissions)) : {},
        traffic && REFUSALS_TAG.isIn(request) ? writeRefusals(traffic, permissions, session.principal) : {},
        loginsTag,
      ),
    }
  },
)

function refused(errorCode: ErrorCode, errorMessage: string): DescribeClusterResponse {
  return { throttleTimeMs: 0, errorCode, errorMessage, clusterId: '', controllerId: -1, brokers: [] }
}
