import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import type { PartitionImage } from '#src/metadata/image.js'
import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import { type PartitionHistory, Violation } from './checkers/history.js'
import type { ClusterClient } from './client/cluster-client.js'
import { unexpected } from './client/errors.js'
import { readAll } from './client/reader.js'
import { produceRequest, writeOne } from './client/write-one.js'
import type { SimNode } from './node.js'
import type { World } from './world.js'

/** This topic has replicas on the stalling node and on two others. */
const REPLICATED = 'drill'
/** This topic has its only replicas on the stalling node. */
const ALONE = 'drill-alone'

/** The longest time for a request that does not need the stalled directory. */
const PROMPT_MS = 250
/** The longest time without an acknowledgement for a partition with a stalled replica. */
const HAND_OVER_MS = 8000
/** The same if the metadata log is stalled too, so that the quorum may need a new leader first. */
const HAND_OVER_WITH_METADATA_MS = 12_000
/** The longest time for the cluster to become calm, before and after the stall. */
const SETTLE_MS = 90_000
/** A queue is full at 32 MiB, and still takes the requests that have been read by then. */
const QUEUE_BYTES_MAX = 36 * 1048576
const FLOOD_BATCHES = 44

/**
 * Stalls one directory of an otherwise healthy cluster. Among other faults every delay has an excuse, so only this
 * phase can check how long requests take. Each partition has its own connections, because a connection answers in
 * order.
 */
export class StallDrill {
  readonly #world: World
  readonly #director: ClusterClient
  readonly #random: SeededRandom
  readonly #node: SimNode
  readonly #path: string
  readonly #hasMetadata: boolean
  readonly #partitions: PartitionHistory[] = []
  #flooded: PartitionHistory | undefined
  #stalledAt: Millis = Infinity
  #isOver = false

  constructor(world: World, director: ClusterClient, node: SimNode) {
    this.#world = world
    this.#director = director
    this.#random = world.randomOf('drill')
    this.#node = node
    const { metadataLogDir } = node.config.node
    const paths = [...node.devices.keys()]
    this.#path = this.#random.pick([...paths, ...paths.filter(path => path !== metadataLogDir)])
    this.#hasMetadata = this.#path === metadataLogDir
  }

  async run(): Promise<void> {
    const world = this.#world
    await this.#createTopics()
    await this.#settle('before')
    const writers = this.#partitions.map(partition => this.#spawn(partition.name, own => this.#write(own, partition)))
    await this.#director.clock.sleep(1000)
    const others = await this.#stall()
    this.#isOver = true
    await Promise.all([...writers, ...others])
    await this.#settle('after')
    for (const partition of this.#partitions) if (partition !== this.#flooded) await this.#expectRecords(partition)
    world.coverage.count(this.#hasMetadata ? 'drill: metadata log stalled' : 'drill: data directory stalled')
  }

  async #createTopics(): Promise<void> {
    const { nodes, plan, history } = this.#world
    const ids = [this.#node, ...nodes.filter(node => node !== this.#node)].slice(0, 3).map(({ id }) => id)
    const rotated = (by: number) => ids.map((_, index) => ids[(index + by) % ids.length]!)
    const count = plan.directories.length
    const alone = Array.from({ length: count }, () => [this.#node.id])
    const replicated = Array.from({ length: count === 1 ? 2 : 5 }, (_, index) => rotated(index))
    const topics = new Map([[ALONE, alone], ...(ids.length > 1 ? [[REPLICATED, replicated] as const] : [])])
    for (const [name, all] of topics) {
      const assignments = all.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
      const topic = { name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
      const answer = await this.#director.ask(-1, CreateTopics, 5, { topics: [topic], timeoutMs: 10_000 })
      if (answer.topics[0]!.errorCode !== ErrorCode.NONE) throw unexpected('CreateTopics', answer.topics[0]!.errorCode)
      for (const index of all.keys()) this.#partitions.push(history.partition(name, index))
    }
  }

  #imageOf({ topic, partition }: PartitionHistory): PartitionImage {
    return this.#world.truth.image.topics.partition(topic, partition)!
  }

  /** Waits until all replicas are in sync in a known directory. */
  async #settle(when: string): Promise<void> {
    const { clock } = this.#director
    const deadline = clock.now() + SETTLE_MS
    const isSettled = ({ replicas, isr, directories }: PartitionImage): boolean =>
      isr.length === replicas.length &&
      replicas.every((id, index) => this.#world.nodes[id - 1]!.pathOf(directories[index]!) !== '')
    for (;;) {
      const odd = this.#partitions.find(partition => !isSettled(this.#imageOf(partition)))
      if (odd === undefined) return
      if (clock.now() > deadline) {
        const text = `${SETTLE_MS} ms ${when} the stall, ${odd.name} is ${JSON.stringify(this.#imageOf(odd))}`
        throw new Violation(`replicas leave a stalled directory and return: ${text}`)
      }
      await clock.sleep(200)
    }
  }

  get #handOverMs(): Millis {
    return this.#hasMetadata ? HAND_OVER_WITH_METADATA_MS : HAND_OVER_MS
  }

  /** Returns the clients that it has started. */
  async #stall(): Promise<Promise<void>[]> {
    const { scheduler } = this.#world
    const node = this.#node
    const ms = this.#handOverMs + 1000
    const alone = this.#partitions.filter(({ topic }) => topic === ALONE)
    const epochs = alone.map(partition => this.#imageOf(partition).leaderEpoch)
    this.#world.note(`n${node.id}`, `drill: ${this.#path} stalls for ${ms} ms`)
    this.#stalledAt = scheduler.now
    node.devices.get(this.#path)!.stall(ms, this.#random.pick([0, 5000 * this.#random.next()]))
    node.dropCache()
    const clients = alone.map(partition => this.#spawn(`${partition.name}-r`, own => this.#read(own, partition)))
    if (node.ioMode === 'queued' && this.#random.below(4) === 0) this.#flooded = alone.find(this.#needsStalled)
    const flooded = this.#flooded
    if (flooded !== undefined) clients.push(this.#spawn('flood', own => this.#flood(own, flooded)))
    await this.#director.clock.sleep(ms - 100)
    const { bytes } = node.broker!.parts!.directories.all.find(({ path }) => path === this.#path)!.io.load
    if (bytes > QUEUE_BYTES_MAX) throw new Violation(`queues are bounded: ${this.#path} holds ${bytes} bytes`)
    const lost = alone.find((partition, index) => this.#imageOf(partition).leaderEpoch !== epochs[index])
    if (lost !== undefined && !this.#isBlocked && !this.#hasMetadata) {
      throw new Violation(`the last in-sync replica is not given up: ${lost.name} has lost its leader`)
    }
    return clients
  }

  /** In the adaptive mode, an append may meet the stall before the node has noticed it. */
  get #isBlocked(): boolean {
    return this.#node.devices.get(this.#path)!.blockedUntil > this.#stalledAt
  }

  /** Whether the replica of the stalling node is in the stalled directory. */
  readonly #needsStalled = ({ name }: PartitionHistory): boolean => this.#node.disk.exists(`${this.#path}/${name}`)

  #spawn(name: string, program: (client: ClusterClient) => Promise<void>): Promise<void> {
    const client = this.#world.client(name)
    return this.#world.spawn(client.process, () => program(client).finally(() => client.close()))
  }

  /** Fails the run unless the returned function is called within `ms`, or the stall has an excuse. */
  #expectWithin(ms: Millis, violation: string): () => void {
    const { scheduler, coverage } = this.#world
    const event = scheduler.after(ms, null, 'limit', () => {
      if (this.#isOver || scheduler.now - ms < this.#stalledAt - PROMPT_MS) return
      if (this.#isBlocked) coverage.count('drill: an inline append met the stall')
      else this.#world.fail(new Violation(`${violation} within ${ms} ms`))
    })
    return () => scheduler.cancel(event)
  }

  #expectAcknowledgement(partition: PartitionHistory): () => void {
    const text = `${partition.name} has acknowledged nothing`
    // Without this voter there may be no majority, and then the controller can move nothing.
    const { truth } = this.#world
    if (this.#hasMetadata && truth.isNeededVoter(this.#node.id)) return () => {}
    // A node whose metadata log is stalled hands over all its replicas.
    const isHandedOver = partition.topic === REPLICATED && (this.#hasMetadata || this.#needsStalled(partition))
    if (isHandedOver) {
      return this.#expectWithin(this.#handOverMs, `replicas leave a stalled directory and return: ${text}`)
    }
    if (this.#needsStalled(partition) || this.#hasMetadata) return () => {}
    return this.#expectWithin(PROMPT_MS, `a stalled directory delays only its own requests: ${text}`)
  }

  /** Writes one record after the other with acks=all. */
  async #write(client: ClusterClient, history: PartitionHistory): Promise<void> {
    let met = (): void => {}
    let isWaiting = false
    for (let number = 0; !this.#isOver; number++) {
      if (!isWaiting) met = this.#expectAcknowledgement(history)
      isWaiting = !(await this.#writeOne(client, history, number))
      if (isWaiting) await client.refreshQuietly([history.topic])
      else met()
      await client.pause(isWaiting ? 100 : 300)
    }
    met()
  }

  async #writeOne(client: ClusterClient, history: PartitionHistory, number: number): Promise<boolean> {
    const leader = await client.leaderOf(history.topic, history.partition, () => this.#isOver)
    return leader !== null && writeOne(client, leader, history, number)
  }

  /** Asks the stalling node for metadata, and for records that have left the page cache. */
  async #read(client: ClusterClient, history: PartitionHistory): Promise<void> {
    const address = { host: this.#node.hostName, port: 9092 }
    const prompt = async (what: string, asking: Promise<unknown>): Promise<void> => {
      const met = this.#expectWithin(
        PROMPT_MS,
        `a stalled directory delays only its own requests: no answer to ${what}`,
      )
      await asking.finally(met)
    }
    const partitions = [{ partition: history.partition, fetchOffset: 0, partitionMaxBytes: 1000 }]
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: history.topic, partitions }] }
    while (!this.#isOver) {
      // A node that cannot store new metadata does not answer with the old one.
      if (!this.#hasMetadata) await prompt('Metadata', client.askAt(address, Metadata, 12, { topics: [] }))
      const fetching = client.askAt(address, Fetch, 12, request)
      await (this.#needsStalled(history) ? fetching : prompt(`a Fetch of ${history.name}`, fetching))
      await client.pause(500)
    }
  }

  /** Sends more than the queue may hold. With acks=0, only the node can slow the client down. */
  async #flood(client: ClusterClient, history: PartitionHistory): Promise<void> {
    const request = produceRequest(client, history, Buffer.alloc(1_000_000), 0)
    await client.leaderOf(history.topic, history.partition, () => false)
    for (let count = 0; count < FLOOD_BATCHES; count++) await client.tell(this.#node.id, Produce, 9, request)
    this.#world.coverage.count('drill: stalled directory flooded')
    while (!this.#isOver) await client.pause(500)
  }

  async #expectRecords(history: PartitionHistory): Promise<void> {
    const director = this.#director
    const deadline = director.clock.now() + SETTLE_MS
    for (;;) {
      await director.refreshQuietly([history.topic])
      const found = await readAll(director, history.topic, history.partition, true)
      if (found !== null) return history.checkAll(found.values, found.start)
      if (director.clock.now() > deadline) throw new Violation(`cannot read ${history.name} to its end`)
      await director.pause(100)
    }
  }
}
