import { toStartError } from '../../base/errors.js'
import type { Broker } from '../../broker/create-broker.js'
import type { BrokerPorts } from '../../broker/ports.js'
import { type BrokerConfig, directoriesOf } from '../../config/broker-config.js'
import { Controls, type ControlsOptions } from './controls.js'
import { KillableDisk } from './lifecycle/killable-disk.js'
import type { NodeSwitch } from './lifecycle/lifecycle-types.js'
import type { NodeSet } from './lifecycle/node-set.js'
import { SamePorts } from './lifecycle/same-ports.js'

/** One node with test controls. Create it before its directories are formatted. */
export class SingleNode implements NodeSet {
  readonly controls: Controls
  readonly #failure = Promise.withResolvers<Error>()
  readonly failed = this.#failure.promise
  readonly #config: BrokerConfig
  readonly #ports: BrokerPorts
  readonly #samePorts = new SamePorts()
  #run: { readonly broker: Broker; readonly disk: KillableDisk }
  #isRunning = false

  constructor(config: BrokerConfig, ports: BrokerPorts, options: ControlsOptions) {
    this.#config = config
    this.#ports = ports
    this.controls = new Controls(this, ports, options)
    this.controls.lifecycle.protectKeptData(directoriesOf(config.node))
    this.#run = this.#create()
  }

  /** The node's current broker. A reset, or a start after `stop`, creates a new one. */
  get broker(): Broker {
    return this.#run.broker
  }

  start(): Promise<void> {
    this.#isRunning = true
    return this.controls.lifecycle.start(this.broker)
  }

  /** Stops the node for good. */
  async close(): Promise<void> {
    await this.controls.close()
    await this.#stop()
  }

  node(nodeId: number | null): NodeSwitch {
    const own = this.#config.node.nodeId
    if ((nodeId ?? own) !== own) throw new TypeError(`node: this is node ${own}`)
    const { lifecycle } = this.controls
    return {
      stop: () => lifecycle.stopAlone('stop', () => this.#stop()),
      kill: () => lifecycle.stopAlone('kill', () => this.kill()),
      start: () => lifecycle.startAlone(() => this.#startAgain()),
    }
  }

  running(): readonly Broker[] {
    return this.#isRunning ? [this.broker] : []
  }

  directories(): readonly string[] {
    return directoriesOf(this.#config.node)
  }

  kill(): Promise<void> {
    if (this.#isRunning) this.broker.abandon()
    this.#isRunning = false
    return this.#run.disk.kill()
  }

  save(): () => Promise<void> {
    return () => {
      this.#run = this.#create()
      return this.start()
    }
  }

  async #stop(): Promise<void> {
    if (!this.#isRunning) return
    await this.broker.stop()
    this.#isRunning = false
  }

  async #startAgain(): Promise<void> {
    if (this.#isRunning) return
    // Wait for the disk operations of the previous run, which may still be deleting files.
    await this.kill()
    try {
      await this.save()()
    } catch (error) {
      await this.#stop()
      throw toStartError(error)
    }
  }

  #create() {
    const disk = new KillableDisk(this.#ports.disk)
    const network = this.#samePorts.networkOf(this.#ports.network)
    const broker = this.controls.createBroker(this.#config, { ...this.#ports, network, disk: disk.disk })
    void broker.failed.then(this.#failure.resolve)
    return { broker, disk }
  }
}
