import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { decodeResponse } from '#protocol/frame.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { type Broker, createBroker } from '#src/broker/create-broker.js'
import type { BrokerConfig } from '#src/config/broker-config.js'
import { brokerConfigFrom } from '#src/config/start.js'
import { format } from '#src/metadata/format/bootstrap.js'
import { buildFormatOptions } from '#src/metadata/format/node-format.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { syncProbeName } from '#storage/file-names.js'
import { simRandom } from '../../sim/process.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { LoopNetwork } from '../../support/network/loop-network.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { WireClient } from '../../support/wire-client.js'
import { batchOf } from '../handlers/replica-support.js'

const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qg'
const PORT = 9092
const STEP_MS = 50

/** A broker and controller whose log directories can stall. */
export class StallingNode {
  readonly logger = keepingLogger()
  readonly #config: BrokerConfig
  readonly #cluster: StallingCluster
  readonly #host: string
  /** The operations that wait for each stalled directory. */
  readonly #stalls = new Map<string, (() => void)[]>()
  #disk = new SimDisk()
  #seed: number
  broker!: Broker
  /** How far the wall clock of this node is ahead. */
  skewMs = 0
  /** How long each sync takes. */
  syncMs = 0
  syncProbes = 0
  /** With an id, the controller can tell that a process was only killed. */
  pageCacheId: string | null = null

  constructor(cluster: StallingCluster, id: number, options: Readonly<Record<string, string>>) {
    this.#cluster = cluster
    this.#host = `node${id}`
    this.#seed = 100 * id
    const properties = Object.entries({
      'node.id': String(id),
      'process.roles': 'broker,controller',
      'controller.quorum.voters': '1@node1:9093,2@node2:9093,3@node3:9093',
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://${this.#host}:${PORT},CONTROLLER://${this.#host}:9093`,
      'log.dirs': '/a,/b',
      'metadata.log.dir': '/metadata',
      'log.dir.io.mode': 'queued',
      'min.insync.replicas': '2',
      'auto.leader.rebalance.enable': 'false',
      ...options,
    })
    const loaded = brokerConfigFrom({ properties: new Map(properties) })
    if (!loaded.ok) throw new Error(loaded.lines.join('\n'))
    this.#config = loaded.config
    const random = simRandom(this.#seed)
    const ports = { disk: this.#disk, wallTime: () => cluster.clock.wallTime(), uuid: () => random.uuid() }
    const choices = { clusterId: CLUSTER_ID, quorum: { kind: 'static' }, ignoreFormatted: false } as const
    format(buildFormatOptions(this.#config, choices), ports)
  }

  start(): Promise<void> {
    const { clock, network } = this.#cluster
    const disk = this.#disk
    const wait = (what: string): Promise<void> =>
      new Promise(resolve => {
        const waiting = this.#stalls.get(/\/[^/]+/.exec(what)![0])
        if (waiting === undefined) resolve()
        else waiting.push(resolve)
      })
    const waitForDevice = async (what: string): Promise<void> => {
      if (what.endsWith(syncProbeName)) this.syncProbes++
      if (this.syncMs > 0) await new Promise<void>(resolve => clock.at(clock.now() + this.syncMs, resolve))
      return wait(what)
    }
    const ignore = (): void => {}
    const watchers = { beforeIo: ignore, beforeRead: ignore, blockOnDevice: ignore, changed: ignore }
    disk.keepsTrace = false
    disk.waitForThread = wait
    disk.machine = { ...watchers, waitForDevice, wallTime: () => clock.wallTime() }
    const [now, at, soon] = [clock.now.bind(clock), clock.at.bind(clock), clock.soon.bind(clock)]
    const skewed = { now, at, soon, wallTime: () => clock.wallTime() + this.skewMs }
    const own = {
      clock: skewed,
      disk,
      network: network.of(this.#host),
      logger: this.logger,
      pageCacheId: () => this.pageCacheId,
      random: simRandom(++this.#seed),
    }
    this.broker = createBroker(this.#config, { ...embeddedPorts(false), ...own })
    return this.broker.start()
  }

  /** Operations that wait for a stalled directory never happen. */
  kill(): void {
    this.broker.abandon()
    this.#cluster.network.remove(this.#host)
    this.#disk = this.#disk.killed()
    this.#stalls.clear()
  }

  /** Simulates a power loss. Of 30 random outcomes, it picks the one in which the most files lose unsynced data. */
  losePower(): void {
    this.kill()
    // A file that keeps some of its sectors does not count as lost, so such outcomes would be of no use here.
    this.#disk.keepsWriteOrder = true
    const outcomes = Array.from({ length: 30 }, (_, seed) => this.#disk.crashed(seed))
    this.#disk = outcomes.sort((one, other) => other.crash.lost - one.crash.lost)[0]!
  }

  /** Restarts the node after a controlled shutdown. */
  async restart(): Promise<void> {
    await this.broker.stop()
    this.kill()
    await this.start()
  }

  get disk(): SimDisk {
    return this.#disk
  }

  /** Gives a node that is not running another disk, such as an old copy of its own. */
  set disk(disk: SimDisk) {
    this.#disk = disk
  }

  stall(...paths: readonly string[]): void {
    for (const path of paths) this.#stalls.set(path, [])
  }

  recover(): void {
    for (const resume of [...this.#stalls.values()].flat()) resume()
    this.#stalls.clear()
  }

  connect(): WireClient {
    return new WireClient(this.#cluster.network.dial(this.#host, PORT))
  }

  /** The log directory of a replica. */
  pathOf(topic: string, index = 0): string {
    return this.broker.parts!.broker!.replicas.partitionOf(topic, index).directory.path
  }
}

/** Three whole nodes on virtual time. */
export class StallingCluster {
  readonly clock = new VirtualClock()
  readonly network = new LoopNetwork(this.clock)
  readonly nodes: readonly [StallingNode, StallingNode, StallingNode]

  private constructor(options: Readonly<Record<string, string>>) {
    const nodeOf = (id: number) => new StallingNode(this, id, options)
    this.nodes = [nodeOf(1), nodeOf(2), nodeOf(3)]
  }

  static async start(t: TestContext, options: Readonly<Record<string, string>> = {}): Promise<StallingCluster> {
    const cluster = new StallingCluster(options)
    t.after(() => {
      for (const { broker } of cluster.nodes) broker.abandon()
    })
    await cluster.finish(Promise.all(cluster.nodes.map(node => node.start())))
    return cluster
  }

  /** Runs the nodes until a condition holds, and returns how long that took. */
  async until(isDone: () => boolean, msMax = 60_000): Promise<number> {
    const start = this.clock.now()
    while (!isDone()) {
      assert.ok(this.clock.now() - start < msMax, `not within ${msMax} ms: ${isDone}`)
      await this.clock.advance(STEP_MS)
    }
    return this.clock.now() - start
  }

  async finish<T>(work: Promise<T>, msMax?: number): Promise<T> {
    let hasEnded = false
    const end = (): void => void (hasEnded = true)
    work.then(end, end)
    await this.until(() => hasEnded, msMax)
    return work
  }

  async ask<Q extends Fields, R extends Fields>(
    nodeId: number,
    [api, version]: readonly [Api<Q, R>, number],
    request: Encodable<Q>,
    msMax?: number,
  ): Promise<DecodedFields<R>> {
    const client = this.nodes[nodeId - 1]!.connect()
    client.send(api, version, request)
    let frame: Buffer | null = null
    await this.until(() => (frame = client.receiveFrame()) !== null, msMax)
    return decodeResponse(api, version, frame!).response
  }

  /** `replicas` has the brokers of each partition. */
  async createTopic(name: string, replicas: readonly number[][], config: Record<string, string> = {}): Promise<void> {
    const topics = [placedTopic(name, replicas, config)]
    const response = await this.ask(3, [CreateTopics, 6], { topics, timeoutMs: 10_000 })
    assert.equal(response.topics[0]!.errorCode, 0)
    await this.clock.advance(200)
  }

  /** Writes a record with acks=all, and returns the error code. */
  async produce(nodeId: number, name: string, index = 0, msMax = 5000, records = batchOf(['record'])): Promise<number> {
    const topicData = [{ name, partitionData: [{ index, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await this.ask(nodeId, [Produce, 9], request, msMax)
    return responses[0]!.partitionResponses[0]!.errorCode
  }

  /** A partition according to node 3. */
  partition(topic: string, index = 0): PartitionImage {
    return this.nodes[2].broker.parts!.image().topics.partition(topic, index)!
  }

  /** The leader and the sorted ISR, such as '1: 1,2,3'. */
  state(topic: string, index = 0): string {
    const { leader, isr } = this.partition(topic, index)
    return `${leader}: ${[...isr].sort()}`
  }

  isFenced(nodeId: number): boolean {
    return this.nodes[2].broker.parts!.image().cluster.broker(nodeId)!.fenced
  }
}
