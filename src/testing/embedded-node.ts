import { OperationError, toStartError } from '../base/errors.js'
import { type Broker, readyLine } from '../broker/create-broker.js'
import type { BrokerPorts } from '../broker/ports.js'
import { type BrokerConfig, directoriesOf } from '../config/broker-config.js'
import { whileAlive } from '../runtime/node/real-next-tick.js'
import { now } from '../runtime/node/real-time.js'
import type { RegistryAccess } from '../serde/registry/registry-calls.js'
import { NodeServers } from '../services/node-servers.js'
import type { Controls } from './controls/controls.js'
import { KillableDisk } from './controls/lifecycle/killable-disk.js'
import type { Roles } from './option-texts.js'
import type { ClusterNode } from './start-cluster.js'

export const HOST = '127.0.0.1'

/** The settings and callbacks that a cluster gives to each of its nodes. */
export interface NodeSetup {
  readonly configOf: (brokerPort: number) => BrokerConfig
  readonly ports: BrokerPorts
  readonly controls: Controls
  /** Resolves when the cluster's initial topics and records have been written. */
  readonly seeded: Promise<void>
  readonly fail: (error: Error) => void
  readonly replaceDisk: () => void
}

/** A node of an embedded cluster, which can stop and start again. */
export class EmbeddedNode implements ClusterNode {
  readonly nodeId: number
  readonly roles: Roles
  readonly controllerPort: number
  readonly directoryId: string
  directory = ''
  logDirectories: readonly string[] = []
  httpUrl: string | null = null
  registryUrl: string | null = null
  consoleUrl: string | null = null
  /** Unrestricted access to this node's schema registry, if it has one. */
  registry: RegistryAccess | null = null
  #brokerPort = 0
  /** The starting or running broker. It becomes null as soon as the node is told to stop. */
  #broker: Broker | null = null
  #disk: KillableDisk | null = null
  #starting: NodeStart | null = null
  #stopping: Broker | null = null
  /** Resolves when the previous broker has closed its files and ports. */
  #stopped: Promise<void> = Promise.resolve()
  #setup: NodeSetup | null = null
  #servers: Promise<NodeServers> | null = null

  constructor(nodeId: number, roles: Roles, controllerPort: number, directoryId: string) {
    this.nodeId = nodeId
    this.roles = roles
    this.controllerPort = controllerPort
    this.directoryId = directoryId
  }

  get bootstrapServers(): string {
    return this.roles === 'controller' ? '' : `${HOST}:${this.#brokerPort}`
  }

  get bootstrapControllers(): string {
    return this.roles === 'broker' ? '' : `${HOST}:${this.controllerPort}`
  }

  get running(): Broker | null {
    return this.#broker
  }

  get isRunning(): boolean {
    return this.#broker !== null
  }

  get activeControllerId(): number {
    return this.#broker?.activeControllerId ?? -1
  }

  prepare(directory: string, setup: NodeSetup): void {
    this.directory = directory
    this.#setup = setup
  }

  start(): Promise<void> {
    this.#starting ??= new NodeStart(own => whileAlive(() => this.#start(own)))
    return this.#starting.ready
  }

  async #start(own: NodeStart): Promise<void> {
    try {
      await this.#stopped
      own.expectNotEnded()
      const { configOf, ports, controls, fail } = this.#expectSetup()
      const config = configOf(this.#brokerPort)
      this.logDirectories = directoriesOf(config.node)
      this.#servers ??= this.#startServers(config)
      const { onRun } = await this.#servers
      own.expectNotEnded()
      this.#disk = new KillableDisk(ports.disk)
      const broker = controls.createBroker(config, { ...ports, disk: this.#disk.disk, onRun })
      void broker.failed.then(fail)
      this.#broker = broker
      const startedAt = now()
      await own.unlessEnded(controls.lifecycle.start(broker))
      ports.logger.info({}, readyLine(broker, now() - startedAt))
      this.#brokerPort = broker.listeners.find(({ kind }) => kind === 'broker')?.port ?? 0
    } catch (error) {
      // Clean up only if this start is still the current one. After an abort, the node may be starting again.
      if (this.#starting === own) await this.stop().catch(() => {})
      throw toStartError(error)
    }
  }

  /** Starts the HTTP servers. They keep running while the node is stopped, until it leaves the cluster. */
  async #startServers(config: BrokerConfig): Promise<NodeServers> {
    const { ports, controls, seeded } = this.#expectSetup()
    const options = { config, logger: ports.logger, broker: () => this.#broker }
    const servers = new NodeServers()
    await servers.start(options, controls.forHttp(controls.forClusters))
    Object.assign(this, servers.urls)
    this.registry = servers.registry()
    void seeded.then(() => servers.ready())
    return servers
  }

  async closeServers(): Promise<void> {
    // Ignore a failed start of the servers, which `start` has already reported.
    const servers = this.#servers?.catch(() => null)
    this.#servers = null
    await (await servers)?.close()
  }

  /** Prevents further starts. */
  retire(): void {
    this.#setup = null
  }

  #expectSetup(): NodeSetup {
    if (this.#setup === null) throw new OperationError(`node ${this.nodeId} could not be added to the cluster`)
    return this.#setup
  }

  replaceDisk(): void {
    if (this.#broker !== null || this.#stopping !== null)
      throw new OperationError(`node ${this.nodeId} is running: stop it first`)
    this.#expectSetup().replaceDisk()
  }

  leave(): Promise<void> {
    return whileAlive(async () => this.#broker?.leave())
  }

  stop(): Promise<void> {
    const broker = this.#detachBroker('stopped')
    if (broker === null) return this.#stopped
    this.#stopping = broker
    const stopped = whileAlive(() => broker.stop())
    const over = (): void => {
      this.#stopping = null
    }
    this.#stopped = stopped.then(over, over)
    return stopped
  }

  kill(): void {
    const broker = this.#detachBroker('killed') ?? this.#stopping
    if (broker === null) return
    broker.abandon()
    this.#stopped = Promise.all([this.#stopped, this.#disk!.kill()]).then(() => {})
  }

  /** Aborts any start in progress and clears `#broker`. Returns that broker, if any, for the caller to stop. */
  #detachBroker(how: string): Broker | null {
    const broker = this.#broker
    this.#starting?.end(new Error(`node ${this.nodeId} was ${how} before it was ready`))
    this.#starting = null
    this.#broker = null
    return broker
  }
}

/** One attempt to start a node. Calling `end` aborts the attempt. */
class NodeStart {
  readonly ready: Promise<void>
  readonly #ended = Promise.withResolvers<never>()
  #error: Error | null = null

  constructor(run: (own: NodeStart) => Promise<void>) {
    // Prevents an unhandled rejection if nothing waits for the promise.
    this.#ended.promise.catch(() => {})
    this.ready = Promise.resolve().then(() => run(this))
  }

  end(error: Error): void {
    this.#error = error
    this.#ended.reject(error)
  }

  expectNotEnded(): void {
    if (this.#error !== null) throw this.#error
  }

  unlessEnded(step: Promise<void>): Promise<void> {
    return Promise.race([step, this.#ended.promise])
  }
}
