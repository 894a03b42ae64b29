import { BrokerConfig } from '../../config/broker-config.js'
import { type BrokerServices, brokerHandlers } from '../../handlers/broker.js'
import { type ControllerServices, controllerHandlers } from '../../handlers/controller.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Turn } from '../../runtime/turn.js'
import type { ClientQuotas } from '../../security/quota/client-quotas.js'
import type { ConnectionRates } from '../../security/quota/connection-rates.js'
import { Dispatcher, type TappedNode } from '../../server/dispatcher.js'
import { Server, type ServerLimits } from '../../server/server.js'
import type { BrokerPorts } from '../ports.js'
import type { AddressOverrides } from './address-overrides.js'
import type { NodeIdentity } from './identity.js'
import type { NodeSecurity } from './security.js'

/** Per-connection limits on the number and total memory of requests in flight. */
const IN_FLIGHT_REQUESTS_MAX = 1000
const IN_FLIGHT_BYTES_MAX = 128 * 1024 * 1024
/** A connection starts no further request while its unsent responses exceed this size. */
const UNSENT_BYTES_MAX = 8 * 1024 * 1024

/** The services that the handlers of all listeners use. */
export type NodeServices = BrokerServices & ControllerServices

export interface ServingParts {
  readonly ports: BrokerPorts
  readonly turn: Turn
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly services: NodeServices
  readonly config: BrokerConfig
  readonly overrides: AddressOverrides
  readonly quotas: ClientQuotas
  readonly rates: ConnectionRates
  readonly writeGathered: () => void
  readonly noteRefusal: TappedNode['noteRefusal']
  readonly isMetadataOutdated: () => boolean
}

/** Lowers `socket.request.max.bytes` if it does not fit into memory, so that DescribeConfigs shows the real limit. */
export function withinMemory(config: BrokerConfig, { requestBytesMax, logger }: BrokerPorts): BrokerConfig {
  const name = 'socket.request.max.bytes'
  const configured = config.get(name)
  if (configured <= requestBytesMax) return config
  const text = `${name} is lowered from ${configured} to ${requestBytesMax}: a larger request would not fit into memory`
  logger.warn({}, text)
  return BrokerConfig.ofStatic(config.node, new Map([...config.staticConfig, [name, String(requestBytesMax)]]))
}

/** Creates the server and its dispatcher. New connections wait until `updateLimits` admits them. */
export function openServer(parts: ServingParts): { server: Server; dispatcher: Dispatcher<NodeServices> } {
  const { ports, turn, pool, budget, services, config, noteRefusal } = parts
  const { clock, logger, network } = ports
  const { roles } = config.node

  const frames = new Dispatcher<NodeServices>({
    broker: roles.broker ? brokerHandlers : [],
    controller: roles.controller ? controllerHandlers : [],
    services,
    turn,
    clock,
    logger: logger.child({ component: 'server' }),
    unstableVersions: config.get('unstable.api.versions.enable'),
    quotas: parts.quotas,
    writeGathered: parts.writeGathered,
    isMetadataOutdated: parts.isMetadataOutdated,
  })

  const limits = buildClosedLimits(config, parts.overrides)
  const server = new Server({
    network,
    clock,
    logger: logger.child({ component: 'server' }),
    turn,
    pool,
    budget,
    frames: ports.tap?.({ frames, turn, image: () => services.metadata.image, noteRefusal }) ?? frames,
    limits,
    rates: parts.rates,
  })
  return { server, dispatcher: frames }
}

/** Opens all listeners of the node. */
export async function listen(
  server: Server,
  config: BrokerConfig,
  identity: NodeIdentity,
  nodeSecurity: NodeSecurity,
): Promise<void> {
  const { listeners, brokerListeners } = config.node
  const backlog = config.get('socket.listen.backlog.size')
  for (const endpoint of listeners) {
    const { name, port } = endpoint
    // As in Kafka, `localhost` may share its port with an IPv6 listener, which then gets the IPv6 clients.
    const isShared = port !== 0 && listeners.some(other => other.port === port && other.host?.includes(':'))
    const host = isShared && endpoint.host === 'localhost' ? '127.0.0.1' : endpoint.host
    const security = nodeSecurity.ofListener(endpoint)
    const kind = brokerListeners.some(listener => listener.name === name) ? 'broker' : 'controller'
    identity.bound(name, await server.listen({ name, kind, host: host ?? '', port, backlog, security }))
  }
}

/** Builds the server limits used during startup. They make all new connections wait. */
export function buildClosedLimits(config: BrokerConfig, overrides: AddressOverrides): ServerLimits {
  return { ...buildLimits(config, overrides), connectionsMax: 0, protectedListener: null }
}

export function buildLimits(config: BrokerConfig, overrides: AddressOverrides): ServerLimits {
  const idleMs = config.get('connections.max.idle.ms')
  const queuedBytes = config.get('queued.max.request.bytes')
  const { listeners, brokerListeners, interBrokerListenerName } = config.node
  const names = listeners.map(({ name }) => name)
  return {
    requestBytesMax: config.get('socket.request.max.bytes'),
    inFlightRequestsMax: IN_FLIGHT_REQUESTS_MAX,
    queuedRequestsMax: config.get('queued.max.requests'),
    queuedBytesMax: queuedBytes > 0 ? queuedBytes : Infinity,
    inFlightBytesMax: IN_FLIGHT_BYTES_MAX,
    unsentBytesMax: UNSENT_BYTES_MAX,
    connectionsMax: config.get('max.connections'),
    connectionsMaxByListener: new Map(names.map(name => [name, config.getForListener(name, 'max.connections')])),
    protectedListener: brokerListeners.length > 1 ? interBrokerListenerName : null,
    connectionsPerIpMax: config.get('max.connections.per.ip'),
    connectionsPerIpOverrides: overrides.byAddress,
    idleMs: idleMs < 0 ? Infinity : idleMs,
  }
}
