import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataImage } from '../../metadata/image.js'
import { ConnectedBrokers, type ConnectedBrokersParts } from '../../peers/broker-clients.js'
import type { LocalRequests } from '../../peers/controller-channel.js'
import type { BrokerPorts } from '../ports.js'

/** The maximum number of requests in progress to one broker. */
const CALLS_MAX = 100

type ConnectionLimits = Pick<ConnectedBrokersParts, 'callsMax' | 'connectTimeoutMs' | 'requestTimeoutMs' | 'idleMs'>

export interface BrokerConnectionParts {
  readonly config: () => BrokerConfig
  readonly image: () => MetadataImage
  readonly ports: BrokerPorts
  /** Handles the requests to this broker. */
  readonly ownRequests: LocalRequests
}

/** Creates connections to the other brokers for one purpose. The caller must subscribe the result to the metadata. */
export function connectBrokers(
  parts: BrokerConnectionParts,
  clientId: string,
  limits: Partial<ConnectionLimits> = {},
): ConnectedBrokers {
  const { image, ports, ownRequests } = parts
  const config = parts.config()
  const { nodeId, interBrokerListenerName } = config.node
  const idleMs = config.get('connections.max.idle.ms')
  return new ConnectedBrokers({
    nodeId,
    local: ownRequests,
    image,
    interBrokerListener: interBrokerListenerName.toUpperCase(),
    network: ports.network,
    clock: ports.clock,
    clientId,
    connectTimeoutMs: config.get('socket.connection.setup.timeout.ms'),
    requestTimeoutMs: config.get('request.timeout.ms'),
    idleMs: idleMs < 0 ? Infinity : idleMs,
    callsMax: CALLS_MAX,
    ...limits,
  })
}
