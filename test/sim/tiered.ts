import { PeerError } from '#src/peers/peer.js'
import type { Millis } from '#src/runtime/ports.js'
import type { SimBucket } from './bucket.js'
import { type PartitionHistory, Violation } from './checkers/history.js'
import { ObjectChecker } from './checkers/objects.js'
import { findForgotten, findWrongLookup } from './checkers/remote-parts.js'
import type { KnownSegment } from './checkers/remote-segments.js'
import { TierChecker } from './checkers/tiers.js'
import type { ClusterClient } from './client/cluster-client.js'
import { SimProducer } from './client/producer.js'
import { READ_COMMITTED, SimReader } from './client/reader.js'
import { Recreator } from './client/recreator.js'
import { TierAdmin } from './client/tier-admin.js'
import type { SimNode } from './node.js'
import { OUTPUT_TOPIC, slowProducer } from './plan.js'
import type { TieredPlan } from './tiered-plan.js'
import type { World } from './world.js'

const SETTLE_MS: Millis = 90_000

type Program = (client: ClusterClient) => () => Promise<void>

/** The clients and the checks of a run with tiered storage. */
export class TieredRun {
  readonly #world: World
  readonly #plan: TieredPlan
  readonly #tiers: TierChecker
  readonly #objects: ObjectChecker
  readonly #partitions: readonly PartitionHistory[]
  #isGivingUp = false

  /** The topics must exist. */
  constructor(world: World, plan: TieredPlan, bucket: SimBucket) {
    const { segments, history, coverage } = world
    this.#world = world
    this.#plan = plan
    this.#tiers = new TierChecker(world, plan, bucket, segments)
    this.#objects = new ObjectChecker(world, plan, bucket, segments)
    this.#partitions = plan.topicPlans.flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, index) => history.partition(name, index)),
    )
    // The promises that an event has settled run after this call, so their effects are checked after the next event.
    let previous: SimNode | undefined
    world.scheduler.afterEvent = () => {
      const node = world.nodes.find(({ process }) => process !== null && process === world.scheduler.current)
      if (previous !== undefined && previous !== node) this.#tiers.check(previous)
      if (node !== undefined) this.#tiers.check(node)
      previous = node
      if (segments.isVoid && !this.#isGivingUp) this.#giveUpLostSegments()
    }
    segments.onCopied = segment => {
      coverage.count('tiered: segment copied')
      this.#objects.copied(segment)
      this.#tiers.mindSwitches()
    }
    bucket.events.count = what => coverage.count(what)
    bucket.events.removed = (_process, key) => {
      const segment = segments.byKey(key)
      if (segment !== undefined) this.#tiers.removed(segment)
    }
  }

  #giveUpLostSegments(): void {
    const world = this.#world
    this.#isGivingUp = true
    const client = world.client('loss admin')
    void world.spawn(client.process, () => new TierAdmin(world, client, this.#plan).truncateAsAdvised())
  }

  /** Adds the clients. */
  start(add: (name: string, program: Program) => void, isOver: () => boolean): void {
    const world = this.#world
    for (const { name, topic, partition } of this.#partitions) {
      const isolationLevel = topic === OUTPUT_TOPIC ? READ_COMMITTED : 0
      add(
        `again-${name}`,
        client => () => new SimReader(world, client, topic, partition, isolationLevel).reread(isOver),
      )
      if (topic !== OUTPUT_TOPIC) add(`once-${name}`, client => () => this.#visit(client, topic, partition))
    }
    add('tier admin', client => () => new TierAdmin(world, client, this.#plan).run())
    if (this.#plan.hasRecreatedTopic) add('recreator', client => () => new Recreator(world, client).run())
  }

  /** A producer that writes only once. A follower that skips its records learns of it only from the store. */
  async #visit(client: ClusterClient, topic: string, partition: number): Promise<void> {
    const world = this.#world
    await client.pause(1000)
    const producer = new SimProducer(world, client, slowProducer(topic, partition))
    await producer.run(() => producer.acknowledged > 0 || world.isHealed)
  }

  /** Call when the clients have ended and all replicas are in sync. */
  async check(client: ClusterClient): Promise<void> {
    const world = this.#world
    if (world.segments.isVoid) return world.coverage.count('tiered storage not checked after a disaster')
    for (const history of this.#partitions) {
      await this.#expectSoon(client, 'uploads catch up', () => this.#findLag(history))
      await this.#expectSoon(client, 'remote reads follow the leader', () => findWrongLookup(world, client, history))
      for (const node of this.#replicasOf(history)) {
        await this.#expectSoon(client, 'replicas know the remote part', () =>
          findForgotten(world, client, node, history),
        )
      }
    }
    const findOrphan = () =>
      this.#objects.findOrphan(
        segment => this.#isNeeded(segment),
        segment => this.#isReplaced(segment),
      )
    await this.#expectSoon(client, 'the store ends without orphans', findOrphan)
    world.coverage.count('tiered storage checked')
  }

  async #expectSoon(
    { clock }: ClusterClient,
    invariant: string,
    findProblem: () => string | null | Promise<string | null>,
  ): Promise<void> {
    for (const deadline = clock.now() + SETTLE_MS; ; await clock.sleep(500)) {
      try {
        const problem = await findProblem()
        if (problem === null) return
        if (clock.now() > deadline)
          throw new Violation(`${invariant}: ${problem}, ${SETTLE_MS} ms after the last change`)
      } catch (error) {
        if (!(error instanceof PeerError) || clock.now() > deadline) throw error
      }
    }
  }

  #replicasOf({ topic, partition }: Pick<PartitionHistory, 'topic' | 'partition'>) {
    const { truth, nodes } = this.#world
    return truth.image.topics.partition(topic, partition)!.replicas.map(id => nodes[id - 1]!)
  }

  #leaderLogOf({ topic, partition }: Pick<PartitionHistory, 'topic' | 'partition'>) {
    const { truth, nodes } = this.#world
    return nodes[truth.image.topics.partition(topic, partition)!.leader - 1]?.logOf(topic, partition)
  }

  #isTiered(topic: string): boolean {
    return this.#tiers.optionOf(topic, 'remote.storage.enable') === 'true'
  }

  /** All closed segments of the leader must be copied, and every replica must learn that, so that it can delete them. */
  #findLag(history: PartitionHistory): string | null {
    const { name, topic, partition } = history
    if (!this.#isTiered(topic) || this.#tiers.optionOf(topic, 'remote.log.copy.disable') === 'true') return null
    const log = this.#leaderLogOf(history)
    if (log === undefined || !log.areEpochsLoaded) return `${name} has no leader`
    // After a disaster, a transaction may stay open, and the segments behind its start are never copied.
    if (topic === OUTPUT_TOPIC && this.#world.transactions.isVoid) return null
    const end = log.activeBaseOffset
    const missing = this.#tiers.findUncopied(history, log, 0, end)
    if (missing !== null) return `offset ${missing} of ${name} has no copy`
    if (end <= log.logStartOffset) return null
    const behind = this.#replicasOf(history).find(
      node => (node.logOf(topic, partition)?.highestRemoteOffset ?? -1) < end - 1,
    )
    return behind === undefined ? null : `node ${behind.id} does not know that ${name} is copied up to ${end}`
  }

  /** Whether complete copies have all offsets of the segment that the leader has not deleted. */
  #isReplaced(segment: KnownSegment): boolean {
    const { topic, partition, startOffset, nextOffset } = segment
    const log = this.#leaderLogOf(segment)!
    const history = this.#partitions.find(each => each.topic === topic && each.partition === partition)
    if (history === undefined || !log.areEpochsLoaded || nextOffset > log.highestRemoteOffset + 1) return false
    return this.#tiers.findUncopied(history, log, startOffset, nextOffset) === null
  }

  /** As in Kafka, a segment of a history that was given up stays until the log start offset has passed its epochs. */
  #isNeeded(segment: KnownSegment): boolean {
    return (
      this.#isTiered(segment.topic) && segment.nextOffset > (this.#leaderLogOf(segment)?.logStartOffset ?? Infinity)
    )
  }
}
