import { RefusedError } from '../../base/errors.js'
import { type Broker, type BrokerHooks, createBroker } from '../../broker/create-broker.js'
import type { BrokerPorts } from '../../broker/ports.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { whileAlive } from '../../runtime/node/real-next-tick.js'
import { keepProcessAlive } from '../../runtime/node/real-time.js'
import type { LoadRoutes } from '../../services/node-servers.js'
import type { HttpControls, TestControls } from './control-types.js'
import { createDataControls } from './data/data-controls.js'
import type { DataControls } from './data/data-types.js'
import type { SchemaSupport } from './data/encoding-input.js'
import { Operation } from './data/operation.js'
import { OwnProducer, type Warn } from './data/produce.js'
import type { PartitionControls } from './faults/fault-types.js'
import type { RequestWatcher } from './faults/tapped-connection.js'
import { Traffic } from './faults/traffic.js'
import { Lifecycle } from './lifecycle/lifecycle.js'
import type { ClockOptions, NodeSwitch } from './lifecycle/lifecycle-types.js'
import type { NodeSet } from './lifecycle/node-set.js'

const FENCE_MS_MAX = 30_000

export interface ControlsOptions {
  readonly clock: ClockOptions['clock']
  readonly transientErrors?: boolean | undefined
  /** Whether running nodes keep the process alive. */
  readonly keepsAlive: boolean
  readonly schemas: SchemaSupport
  /** Shows a warning to the author of the test. Warnings with the same `key` need to be shown only once. */
  readonly warn: Warn
  /** The temporary folder of tiered storage, if there is one. */
  readonly temporaryStore?: string | undefined
}

/** Connects the test controls to a set of nodes. */
export class Controls {
  readonly lifecycle: Lifecycle
  readonly forTests: TestControls
  readonly forClusters: TestControls & PartitionControls
  readonly #nodes: NodeSet
  readonly #traffic: Traffic
  readonly #producer: OwnProducer
  /** Callbacks that abort the `DataControls` calls in progress, one per call. */
  readonly #interrupts = new Set<(reason: string) => void>()
  readonly #options: ControlsOptions
  #releaseProcess: (() => void) | null = null
  #isClosed = false

  /** Throws TypeError if `options.clock` or `options.transientErrors` is invalid. */
  constructor(nodes: NodeSet, ports: Pick<BrokerPorts, 'clock' | 'disk'>, options: ControlsOptions) {
    const { clock: kind = 'real', transientErrors = false, temporaryStore } = options
    if (kind !== 'real' && kind !== 'virtual') throw new TypeError("clock: allowed are 'real' and 'virtual'")
    if (typeof transientErrors !== 'boolean') throw new TypeError('transientErrors: allowed are true and false')
    this.#nodes = nodes
    this.#options = options
    this.#producer = new OwnProducer(options.warn)
    const traffic = new Traffic(ports.clock, transientErrors)
    this.#traffic = traffic
    this.lifecycle = new Lifecycle({
      ...ports,
      nodes,
      isVirtual: kind === 'virtual',
      temporaryStore,
      onRestore: () => this.#interrupt('the broker was reset or restored during this call'),
      // Clear the trace again after a restore, because removing the snapshot's group members adds rebalances to it.
      onRestored: () => traffic.reset(),
    })
    const { clock, reset, snapshot, restore } = this.lifecycle
    this.forTests = {
      createTopics: (...args) => this.#withData('createTopics', data => data.createTopics(...args)),
      produce: (...args) => this.#withData('produce', data => data.produce(...args)),
      records: (...args) => this.#withData('records', data => data.records(...args)),
      groupStable: (...args) => this.#withData('groupStable', data => data.groupStable(...args)),
      consumed: (...args) => this.#withData('consumed', data => data.consumed(...args)),
      evict: (...args) => this.#withData('evict', data => data.evict(...args)),
      rebalance: (...args) => this.#withData('rebalance', data => data.rebalance(...args)),
      offsets: (...args) => this.#withData('offsets', data => data.offsets(...args)),
      rewind: (...args) => this.#withData('rewind', data => data.rewind(...args)),
      configureGroup: (...args) => this.#withData('configureGroup', data => data.configureGroup(...args)),
      fault: options => traffic.fault(options),
      trace: options => traffic.trace(options),
      clock,
      reset,
      snapshot,
      restore,
    }
    this.forClusters = {
      ...this.forTests,
      partition: (...sides) => traffic.cuts.cut(sides),
      heal: () => traffic.cuts.heal(),
    }
  }

  /** Returns a function that lazily loads the HTTP routes for these controls, and for stopping and starting nodes. */
  forHttp(controls: TestControls): LoadRoutes {
    const node: HttpControls['node'] = nodeId => {
      const found = this.#nodes.node(nodeId)
      const end = (how: 'stop' | 'kill') => (): Promise<void> => {
        // Keep the process alive, so that a later HTTP request can restart the node. Our HTTP servers do not do that.
        if (this.#options.keepsAlive && !this.#isClosed) this.#releaseProcess ??= keepProcessAlive()
        return found[how]()
      }
      return { stop: end('stop'), kill: end('kill'), start: () => found.start() }
    }
    return async () => (await import('./http/routes.js')).controlRoutes({ ...controls, node })
  }

  /** Creates a node that is wired to these test controls. Start it with `lifecycle.start`. */
  createBroker(config: BrokerConfig, ports: BrokerPorts & BrokerHooks): Broker {
    const { nodeId, quorumVoters } = config.node
    return createBroker(config, this.#traffic.portsOf(nodeId, this.lifecycle.portsOf(config, ports), quorumVoters))
  }

  /** Calls `watcher` for each client request. Returns a function that stops the calls. */
  watch(watcher: RequestWatcher): () => void {
    return this.#traffic.watch(watcher)
  }

  runningBrokers(): NodeSwitch[] {
    return this.#nodes.running().flatMap(({ nodeId, parts }) => (parts?.broker ? this.#nodes.node(nodeId) : []))
  }

  /** Returns the id and the number of partitions of a topic; undefined if no running node knows it. */
  topic(name: string): { readonly id: string; readonly partitions: number } | undefined {
    const [topic] = this.#nodes.running().flatMap(node => node.parts?.image().topics.byName(name) ?? [])
    return topic && { id: topic.id, partitions: topic.partitions.length }
  }

  /** Aborts the open transaction of a producer, as its timeout would. */
  async fence(transactionalId: string): Promise<void> {
    const { fence } = await import('./data/fence.js')
    const operation = new Operation('fence', () => this.#nodes.running(), { timeoutMs: FENCE_MS_MAX })
    await operation.run(() => fence(operation, transactionalId))
  }

  /** Rejects the running calls and removes all faults. Call it before the nodes stop. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#releaseProcess?.()
    this.#releaseProcess = null
    this.#interrupt('the broker was closed during this call')
    await this.lifecycle.close()
  }

  #interrupt(reason: string): void {
    for (const interrupt of this.#interrupts) interrupt(reason)
    this.#traffic.reset()
  }

  /** Runs a call such as `produce`. A reset aborts the call, so that its retries cannot affect the next test. */
  async #withData<T>(name: string, call: (data: DataControls) => Promise<T>): Promise<T> {
    while (this.lifecycle.busy !== null) await this.lifecycle.busy
    if (this.#isClosed) throw new RefusedError(`${name}: the broker is closed`)
    let failure: Error | null = null
    const interrupted = Promise.withResolvers<never>()
    const interrupt = (reason: string): void => {
      failure = new RefusedError(`${name}: ${reason}`)
      interrupted.reject(failure)
    }
    const brokers = (): readonly Broker[] => {
      if (failure !== null) throw failure
      return this.#nodes.running()
    }
    this.#interrupts.add(interrupt)
    try {
      const data = createDataControls(brokers, this.#producer, this.#options.schemas)
      return await whileAlive(() => Promise.race([interrupted.promise, call(data)]))
    } finally {
      this.#interrupts.delete(interrupt)
    }
  }
}
