import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { isOnlineDirectory } from '#src/metadata/directory-id.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { ABSTAINS_NAME } from '#src/raft/repair/folder-check.js'
import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../../support/random.js'
import { Violation } from '../checkers/history.js'
import { METADATA_PARTITION } from '../checkers/metadata.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { SimProducer } from '../client/producer.js'
import { until } from '../client/until.js'
import { CLUSTER_ID, type SimNode } from '../node.js'
import { slowProducer } from '../plan.js'
import type { World } from '../world.js'
import { Commands } from './commands.js'

/** The time limit of each step. */
const STEP_MS: Millis = 90_000
/** How long the controller gets to find a leader by itself when all replicas run. */
const LEADERLESS_MS: Millis = 2000
/** A topic with one partition, whose replicas the operator chooses. */
export const PROBE_TOPIC = 'probe'

/** The steps of which mistakes and their repairs consist. */
export class Operator {
  readonly world: World
  readonly random: SeededRandom
  readonly commands: Commands
  /** A mistake has not been undone yet. */
  isMistaken = false
  readonly #client: ClusterClient
  #producer: SimProducer | null = null
  #leaderlessSince = Infinity

  constructor(world: World) {
    this.world = world
    this.random = world.randomOf('mistakes')
    this.commands = new Commands(world)
    this.#client = world.client('operator')
  }

  /** The nodes that may be voters, in a random order. */
  pickControllers(): [SimNode, ...SimNode[]] {
    return this.shuffle(this.world.nodes.slice(0, this.world.plan.nodes)) as [SimNode, ...SimNode[]]
  }

  shuffle(nodes: readonly SimNode[]): SimNode[] {
    const left = [...nodes]
    return nodes.map(() => left.splice(this.random.below(left.length), 1)[0]!)
  }

  tossCoin(): boolean {
    return this.random.below(2) === 0
  }

  /** Waits for about one of these times. */
  pause(...choices: Millis[]): Promise<void> {
    return this.#client.pause(this.random.pick(choices))
  }

  async waitUntil(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const problem = `a mistake can be repaired: the operator waits in vain until ${what}`
    await until(this.#client, this.#client.clock.now() + STEP_MS, problem, async () => (await isDone()) || null)
  }

  async waitFor(what: string, work: Promise<void>): Promise<void> {
    let isDone = false
    await Promise.all([work.then(() => (isDone = true)), this.waitUntil(what, () => isDone)])
  }

  /** Kills the nodes at once, or stops them cleanly. They stay down until `start`. */
  async stop(nodes: readonly SimNode[], isKill = this.tossCoin()): Promise<void> {
    for (const node of nodes) {
      node.isHeld = true
      if (isKill || node.state !== 'up') node.kill()
      else void node.stop()
    }
    // Like a service manager, kill what does not stop.
    const deadline = this.#client.clock.now() + 5000
    while (nodes.some(node => node.isRunning) && this.#client.clock.now() < deadline) await this.pause(50)
    for (const node of nodes) node.kill()
  }

  /** Starts the nodes in a random order, some of them late. */
  async start(nodes: readonly SimNode[]): Promise<void> {
    for (const [index, node] of this.shuffle(nodes).entries()) {
      if (index > 0) await this.pause(0, 0, 300, 3000)
      node.isHeld = false
      node.powerOn()
      node.start()
    }
  }

  /** Starts a node that may refuse to run. Resolves with its last words, or with null if it still runs after `ms`. */
  async tryStart(node: SimNode, ms: Millis): Promise<string | null> {
    let refusal: string | null = null
    node.onRefusal = message => {
      node.isHeld = true
      refusal = message
    }
    await this.start([node])
    const deadline = this.#client.clock.now() + ms
    while (refusal === null && this.#client.clock.now() < deadline) await this.pause(50)
    node.onRefusal = null
    return refusal
  }

  /** Starts a node on an empty disk, and formats that if the node asks for it. */
  async startEmpty(node: SimNode): Promise<void> {
    const refusal = await this.tryStart(node, 100)
    if (refusal === null) return
    if (!refusal.includes('--no-initial-controllers')) throw new Violation(`a mistake can be repaired: ${refusal}`)
    node.format(CLUSTER_ID, { kind: 'noInitialControllers' })
    await this.start([node])
  }

  /** Waits until all nodes run, all controllers vote and all replicas are in sync, and does what that needs. */
  async repair(): Promise<void> {
    const { nodes, truth, plan } = this.world
    const isUp = (node: SimNode) => node.isHealthy && truth.image.cluster.broker(node.id)?.fenced === false
    // A node may not have noticed a failed directory yet, which works again only after a restart.
    for (const node of nodes) if (node.failedDirectories.size > 0) node.kill()
    await this.waitUntil('all nodes run', () => nodes.every(isUp))
    for (const node of nodes.slice(0, plan.nodes)) {
      await this.waitUntil(`node ${node.id} votes`, () => truth.isVoter(node) || this.commands.addVoter(node))
      const abstains = `${node.config.node.metadataLogDir}/${METADATA_PARTITION}/${ABSTAINS_NAME}`
      await this.waitUntil(`node ${node.id} has caught up after damage`, () => !node.disk.exists(abstains))
    }
    await this.waitUntil('all replicas are in sync', () => {
      const partitions = [...truth.image.topics.all()].flatMap(topic => topic.partitions)
      return nodes.every(isUp) && partitions.every(({ isr, replicas }) => isr.length === replicas.length)
    })
  }

  /**
   * After a node has lost writes, a partition may wait for `elect-leaders --unclean`. The operator runs it when all
   * replicas are back. That excuses no loss, because the command can then choose the most complete replica.
   */
  async electMissingLeaders(): Promise<never> {
    for (; ; await this.pause(500)) if (!this.isMistaken) await this.#electIfStuck()
  }

  async #electIfStuck(): Promise<void> {
    const { truth, scheduler, nodes, hasLostWrites } = this.world
    if (!hasLostWrites) return
    const isBack = (id: number) => nodes[id - 1]!.isHealthy && truth.image.cluster.broker(id)?.fenced === false
    const topics = [...truth.image.topics.all()].filter(({ name, partitions }) => {
      const leaderless = [...partitions.entries()].filter(([, { leader }]) => leader < 0)
      return (
        leaderless.every(([, { replicas }]) => replicas.every(isBack)) &&
        leaderless.some(([number, partition]) => this.#needsDecision(`${name}-${number}`, partition))
      )
    })
    this.#leaderlessSince = topics.length === 0 ? Infinity : Math.min(this.#leaderlessSince, scheduler.now)
    if (scheduler.now < this.#leaderlessSince + LEADERLESS_MS) return
    this.#leaderlessSince = Infinity
    this.world.coverage.count('unclean election requested with all replicas back')
    await this.commands.electUnclean(topics.map(({ name }) => name))
  }

  /** If every replica is on its disk, and one log contains the others, the controller must find a leader alone. */
  #needsDecision(name: string, { replicas, directories }: PartitionImage): boolean {
    const { truth, logs } = this.world
    const { cluster } = truth.image
    if (replicas.some((id, index) => !isOnlineDirectory(directories[index]!, cluster.broker(id)!.directories)))
      return true
    const held = replicas.flatMap(id => logs.log(id, name) ?? [])
    const lastBatches = held.flatMap(log => log.history().at(-1) ?? [])
    return !held.some(log => lastBatches.every(last => log.find(last.baseOffset)?.leaderEpoch === last.leaderEpoch))
  }

  /** Waits for a moment at which every controller has all metadata. */
  waitForEqualMetadata(): Promise<void> {
    const { nodes, plan, logs, truth } = this.world
    const isComplete = ({ id }: SimNode) => logs.log(id, METADATA_PARTITION)?.end === truth.committedEnd
    return this.waitUntil('all voters have all metadata', () => nodes.slice(0, plan.nodes).every(isComplete))
  }

  /** Creates the probe topic on these nodes, and writes to it. */
  async createProbe(replicas: readonly SimNode[]): Promise<void> {
    const assignments = [{ partitionIndex: 0, brokerIds: replicas.map(({ id }) => id) }]
    const configs = [{ name: 'min.insync.replicas', value: '1' }]
    const topics = [{ name: PROBE_TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    await this.waitUntil('a topic is created', async () => {
      const { errorCode } = (await this.#client.ask(-1, CreateTopics, 5, { topics, timeoutMs: 5000 })).topics[0]!
      return errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS
    })
    await this.writeProbe()
  }

  async writeProbe(): Promise<void> {
    this.#producer ??= new SimProducer(this.world, this.#client, { ...slowProducer(PROBE_TOPIC, 0), pauseMs: 0 })
    const producer = this.#producer
    const goal = producer.acknowledged + 3
    await this.waitFor(
      'records are acknowledged',
      producer.run(() => producer.acknowledged >= goal),
    )
  }
}
