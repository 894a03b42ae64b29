import type { BrokerConfig } from '../../config/broker-config.js'
import { SECURITY_PROTOCOLS, usesSasl, usesTls } from '../../config/listeners.js'
import { BalancerDriver } from '../../controller/balancer/balancer-driver.js'
import type { MoveCounts } from '../../controller/balancer/journal.js'
import type { ControllerRequests } from '../../controller/controller-driver.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import type { LocalRequests } from '../../peers/controller-channel.js'
import { createDialer, type DialSecurity } from '../../peers/dialer.js'
import { PeerError } from '../../peers/peer.js'
import type { Millis, Network } from '../../runtime/ports.js'
import { connectBrokers } from '../network/broker-connections.js'
import type { BrokerPorts } from '../ports.js'

/** The timeout of the balancer's requests to brokers. */
const ANSWER_MS_MAX: Millis = 5000
const CALLS_MAX = 1000

export interface BalancerParts {
  readonly ports: BrokerPorts
  readonly controller: ControllerRequests
  readonly counts: MoveCounts
  /** The options in force on this node. */
  readonly config: () => BrokerConfig
  /** The network to other brokers and the handler of local requests. Null if this node is not a broker. */
  readonly broker: { readonly network: Network; readonly local: LocalRequests } | null
}

/** Starts automatic balancing on the active controller. */
export function startBalancer(parts: BalancerParts, image: MetadataImage, config: BrokerConfig): BalancerDriver {
  const { ports, controller, counts } = parts
  const { nodeId } = config.node
  const brokers = connectToBrokers(parts, image, config)
  const logger = ports.logger.child({ component: 'balancer' })
  return new BalancerDriver({ nodeId, image, config, controller, brokers, counts, clock: ports.clock, logger })
}

/** Creates separate broker connections for the balancer, so that other slow requests do not delay it. */
function connectToBrokers(parts: BalancerParts, image: MetadataImage, config: BrokerConfig): BrokerClients {
  const { nodeId, interBrokerListenerName, securityProtocols } = config.node
  const listener = interBrokerListenerName.toUpperCase()
  const protocol = securityProtocols.get(listener) ?? 'PLAINTEXT'

  const closing = new AbortController()
  const network = parts.broker?.network ?? controllersNetwork(parts, listener, closing.signal)
  const ownRequests = parts.broker?.local ?? { call: () => Promise.reject(new PeerError('this node is no broker')) }
  const brokers = connectBrokers(
    { config: () => config, image: () => image, ports: { ...parts.ports, network }, ownRequests },
    `balancer-${nodeId}`,
    { connectTimeoutMs: ANSWER_MS_MAX, requestTimeoutMs: ANSWER_MS_MAX, callsMax: CALLS_MAX },
  )

  return {
    call: async (id, api, minVersion, request) => {
      const endpoints = image.cluster.broker(id)?.endpoints
      const protocolId = SECURITY_PROTOCOLS.indexOf(protocol)
      if (endpoints?.every(one => one.name !== listener || one.securityProtocol !== protocolId) === true) {
        throw new PeerError(
          `broker ${id} has no listener ${listener} with ${protocol}: give this controller the ` +
            'inter.broker.listener.name of the brokers, with its protocol, TLS stores and credentials',
        )
      }
      return brokers.call(id, api, minVersion, request)
    },
    close: () => {
      closing.abort()
      brokers.close()
    },
  }
}

/**
 * Creates the network with which a controller-only node connects to brokers. The TLS stores and SASL login for the
 * brokers' listener are loaded at the first connection, so that the node can start without them. They are reloaded
 * after a failure or an option change.
 */
function controllersNetwork({ ports, config }: BalancerParts, listener: string, closed: AbortSignal): Network {
  let opened: {
    readonly text: string
    readonly security: Promise<() => DialSecurity>
    readonly end: AbortController
  } | null = null
  closed.addEventListener('abort', () => opened?.end.abort())
  const open = (): Promise<() => DialSecurity> => {
    const text = JSON.stringify([...config().effective].filter(([name]) => /(^|\.)(ssl|sasl)\./.test(name)))
    if (opened?.text === text && !opened.end.signal.aborted) return opened.security
    opened?.end.abort()
    const end = new AbortController()
    opened = { text, end, security: openSecurity(config(), ports, listener, end.signal) }
    opened.security.catch(() => end.abort())
    return opened.security
  }
  const { network, clock } = ports
  return {
    listen: (options, onConnection) => network.listen(options, onConnection),
    addressOf: host => network.addressOf(host),
    connect: async options => createDialer({ network, clock, security: await open() }).connect(options),
  }
}

async function openSecurity(config: BrokerConfig, ports: BrokerPorts, listenerName: string, end: AbortSignal) {
  const protocol = config.node.securityProtocols.get(listenerName) ?? 'PLAINTEXT'
  const mechanism = usesSasl(protocol) ? await openLogin(config, ports, listenerName, end) : null
  if (!usesTls(protocol)) return (): DialSecurity => ({ tls: null, mechanism })
  const { openNodeTls } = await import('../../security/tls/node-tls.js')
  const use = {
    name: listenerName,
    protocol,
    listens: false,
    isInterBroker: false,
    connects: true,
    advertisedHost: null,
  }
  const tls = await openNodeTls(config, ports, [use])
  if (end.aborted) tls.close()
  end.addEventListener('abort', () => tls.close())
  return (): DialSecurity => ({ tls: tls.client(listenerName), mechanism })
}

async function openLogin(config: BrokerConfig, ports: BrokerPorts, listenerName: string, end: AbortSignal) {
  const { openLoginAtBrokers } = await import('../../security/sasl/node-sasl.js')
  const { web, systemProperties = new Map() } = ports
  if (web === undefined) throw new Error('SASL needs the port web')
  return openLoginAtBrokers(config, listenerName, { ...ports, web, systemProperties }, end)
}
