import { resolve } from 'node:path'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { BrokerConfig } from '../config/broker-config.js'
import { AuditLog } from '../request/audit/audit-log.js'
import { demotingLogger, silentLogger } from '../runtime/logger.js'
import type { Millis } from '../runtime/ports.js'
import { type BoundListener, NodeIdentity } from './network/identity.js'
import { withinMemory } from './network/serving.js'
import { Node } from './node.js'
import type { NodeParts } from './node-parts.js'
import type { BrokerPorts } from './ports.js'

/** A node of the cluster: a broker, a controller, or both in one. */
export interface Broker {
  /**
   * Starts the node: opens the log directories (formatting new ones), joins the quorum, recovers the logs and begins to
   * serve clients. On failure, rejects with a message that names the file or option and the remedy. Also rejects if the
   * node is stopped before it is ready.
   */
  start(): Promise<void>
  /**
   * Runs the first phase of `stop`: completes the controlled shutdown and closes the client listeners. This needs an
   * active controller, so to stop a whole cluster, call `leave` on all nodes before stopping any.
   */
  leave(): Promise<void>
  /** Stops cleanly, so that the next start needs no recovery. Never rejects; may be called at any time, and again. */
  stop(): Promise<void>
  /** Simulates a crash: closes connections and files without a clean shutdown. */
  abandon(): void
  /** Sends a request to the active controller with this node's permissions. Call this only after `start`. */
  callController<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>>
  /**
   * Sends a request to any broker in the latest version, with this node's permissions. Forwardable requests go to the
   * active controller instead. Rejects with PeerError if the broker is unavailable. Call this only after `start`.
   */
  call<Q extends Fields, R extends Fields>(
    nodeId: number,
    api: Api<Q, R>,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>>
  /** Waits up to `request.timeout.ms` for this node to have all committed metadata. Call it only after `start`. */
  catchUp(): Promise<void>
  /** Resolves with the error if the node cannot continue. The node does not stop by itself. */
  readonly failed: Promise<Error>
  /** The parts of the running node. Null until `start` is called. */
  readonly parts: NodeParts | null
  /** True from the end of `start` until `leave`, `stop` or `abandon`. */
  readonly isServing: boolean
  readonly nodeId: number
  /** The id of the active controller; -1 if this node knows none. */
  readonly activeControllerId: number
  readonly clusterId: string
  readonly logDirs: readonly string[]
  readonly listeners: readonly BoundListener[]
}

export interface BrokerHooks {
  /** Called after the node starts, stops or is abandoned. `broker.isServing` is true only after a start. */
  readonly onRun?: (broker: Broker) => void
}

/** Creates a node without starting it. */
export function createBroker(configured: BrokerConfig, ports: BrokerPorts & BrokerHooks): Broker {
  const config = withinMemory(configured, ports)
  const { promise: failed, resolve: fail } = Promise.withResolvers<Error>()
  const identity = new NodeIdentity(config, ports.hostname)
  let running: Node | null = null
  let stopping: Promise<void> | null = null
  const { promise: ended, resolve: endStart } = Promise.withResolvers<Error>()
  let clusterId = ''
  let phase: 'starting' | 'running' | 'stopping' = 'starting'
  // Log info messages at debug level during startup and shutdown, where the CLI already prints one summary line each.
  // Elections and registrations are thus logged at info level only on a running node.
  const logger = demotingLogger(ports.logger, ['info'], () => phase !== 'running')

  const broker: Broker = {
    failed,
    nodeId: config.node.nodeId,
    logDirs: config.node.logDirs,
    get parts() {
      return running?.parts ?? null
    },
    get isServing() {
      return phase === 'running'
    },
    get clusterId() {
      return clusterId
    },
    get activeControllerId() {
      return running?.activeControllerId ?? -1
    },
    get listeners() {
      return identity.listeners
    },
    start: async () => {
      // The audit log is never demoted, because a controller also makes changes while its node starts or stops.
      const audit = new AuditLog(ports.clock, config.get('audit.log.enable') ? ports.logger : silentLogger)
      running = new Node(config, { ...ports, logger }, identity, audit, fail)
      clusterId = running.clusterId
      await Promise.race([running.start(), Promise.race([failed, ended]).then(error => Promise.reject(error))])
      if (phase === 'starting') phase = 'running'
      ports.onRun?.(broker)
    },
    callController: (api, request) => running!.callController(api, request),
    call: (nodeId, api, request) => running!.call(nodeId, api, request),
    catchUp: () => running!.catchUp(),
    leave: () => {
      phase = 'stopping'
      return running?.leave() ?? Promise.resolve()
    },
    stop: () => {
      phase = 'stopping'
      endStart(new Error('the node was stopped before it was ready'))
      stopping ??= running?.stop().finally(() => ports.onRun?.(broker)) ?? Promise.resolve()
      return stopping
    },
    abandon: () => {
      phase = 'stopping'
      endStart(new Error('the node was abandoned before it was ready'))
      running?.abandon()
      ports.onRun?.(broker)
    },
  }

  return broker
}

/** Builds a node's "ready" log line, with its addresses, log directories and startup time. */
export function readyLine({ listeners, logDirs }: Broker, tookMs: Millis): string {
  const forClients = listeners.filter(({ kind }) => kind === 'broker')
  const shown = forClients.length > 0 ? forClients : listeners
  const addresses = shown.map(({ name, host, port }) => `${shown.length > 1 ? `${name}://` : ''}${host}:${port}`)
  const directories = logDirs.map(path => resolve(path))
  return `listening on ${addresses.join(', ')}; data in ${directories.join(', ')}; ready in ${Math.round(tookMs)} ms`
}
