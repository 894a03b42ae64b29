import type { BrokerPorts } from '../broker/ports.js'
import { readyLine } from '../broker/ready-line.js'
import { type Broker, createBroker } from '../broker.js'
import type { BrokerConfig } from '../config/broker-config.js'
import type { Logger } from '../runtime/logger.js'
import { now } from '../runtime/node/real-time.js'
import { NodeStart } from './node-start.js'
import type { Roles } from './roles.js'
import { RunDisk } from './run-disk.js'
import { silentLogger } from './silent-logger.js'
import type { ClusterNode } from './start-cluster.js'
import { whileAlive } from './while-alive.js'

export const HOST = '127.0.0.1'

/** A node of an embedded cluster, which can stop and start again. */
export class EmbeddedNode implements ClusterNode {
  readonly nodeId: number
  readonly roles: Roles
  readonly controllerPort: number
  readonly directoryId: string
  directory = ''
  #logger: Logger = silentLogger
  #brokerPort = 0
  /** Set from the start of the node until it is told to stop. */
  #broker: Broker | null = null
  #disk: RunDisk | null = null
  #starting: NodeStart | null = null
  #stopping: Broker | null = null
  /** Resolves when the previous broker has closed its files and ports. */
  #stopped: Promise<void> = Promise.resolve()
  #replaceDisk: () => void = () => {}
  #create: () => Broker = () => {
    throw new Error(`node ${this.nodeId} has no data yet`)
  }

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

  prepare(
    directory: string,
    configOf: (brokerPort: number) => BrokerConfig,
    ports: BrokerPorts,
    { fail, replaceDisk }: { readonly fail: (error: Error) => void; readonly replaceDisk: () => void },
  ): void {
    this.directory = directory
    this.#logger = ports.logger
    this.#replaceDisk = replaceDisk
    this.#create = () => {
      this.#disk = new RunDisk(ports.disk)
      const broker = createBroker(configOf(this.#brokerPort), { ...ports, disk: this.#disk.disk })
      void broker.failed.then(fail)
      return broker
    }
  }

  start(): Promise<void> {
    this.#starting ??= new NodeStart(own => whileAlive(() => this.#start(own)))
    return this.#starting.ready
  }

  async #start(own: NodeStart): Promise<void> {
    try {
      await this.#stopped
      own.expectNotEnded()
      const broker = this.#create()
      this.#broker = broker
      const startedAt = now()
      await own.unlessEnded(broker.start())
      this.#logger.info({}, readyLine(broker, now() - startedAt))
      this.#brokerPort = broker.listeners.find(({ kind }) => kind === 'broker')?.port ?? 0
    } catch (error) {
      // If another call has aborted this start, the node may already be starting again.
      if (this.#starting === own) await this.stop().catch(() => {})
      throw error
    }
  }

  /** Prevents further starts. */
  retire(): void {
    this.#create = () => {
      throw new Error(`node ${this.nodeId} could not be added to the cluster`)
    }
  }

  replaceDisk(): void {
    if (this.#broker !== null || this.#stopping !== null)
      throw new Error(`node ${this.nodeId} is running: stop it first`)
    this.#replaceDisk()
  }

  leave(): Promise<void> {
    return whileAlive(async () => this.#broker?.leave())
  }

  stop(): Promise<void> {
    const broker = this.#letGo('stopped')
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
    const broker = this.#letGo('killed') ?? this.#stopping
    if (broker === null) return
    broker.abandon()
    this.#stopped = Promise.all([this.#stopped, this.#disk!.kill()]).then(() => {})
  }

  /** Aborts a start. Returns the broker that must be stopped; null if there is none. */
  #letGo(how: string): Broker | null {
    const broker = this.#broker
    this.#starting?.end(new Error(`node ${this.nodeId} was ${how} before it was ready`))
    this.#starting = null
    this.#broker = null
    return broker
  }
}
