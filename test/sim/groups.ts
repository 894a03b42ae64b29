import { ErrorCode } from '#protocol/errors.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { findUnsettled } from './checkers/assignments.js'
import { DeliveryChecker } from './checkers/deliveries.js'
import { Violation } from './checkers/history.js'
import { OwnershipChecker } from './checkers/ownership.js'
import type { ClusterClient } from './client/cluster-client.js'
import { isPassing, unexpected } from './client/errors.js'
import { ClassicMembership } from './client/groups/classic-membership.js'
import { Committer } from './client/groups/committer.js'
import { CoordinatorLink, Unavailable } from './client/groups/coordinator-link.js'
import { HeartbeatMembership } from './client/groups/heartbeat-membership.js'
import { consumerProtocol, shareProtocol, streamsProtocol } from './client/groups/heartbeat-protocols.js'
import { type Incarnation, Member } from './client/groups/member.js'
import { indexOf, partitionNames, topicOf } from './client/groups/membership.js'
import { checkOffsets, listGroup, shareOffsets } from './client/groups/observer.js'
import { ShareConsumer } from './client/groups/share-consumer.js'
import { SimProducer } from './client/producer.js'
import { readAll } from './client/reader.js'
import { until } from './client/until.js'
import { DEAD_LETTER_TOPIC, type GroupKind, type GroupPlan, QUEUE_TOPIC } from './group-plan.js'
import { slowProducer } from './plan.js'
import type { World } from './world.js'

/** Enough for a request timeout (15 s), a session timeout and the refresh of a regular expression (10 s). */
const SETTLE_MS = 40_000
const GROUP_RESOURCE = 32

interface Group {
  readonly kind: GroupKind
  readonly members: Member[]
  readonly ownership: OwnershipChecker
}

/** The members of consumer, share and streams groups in a run, and the checks of their results. */
export class GroupRun {
  readonly #world: World
  readonly #plan: GroupPlan
  readonly #groups: Group[] = []
  readonly #deliveries = new Map<number, DeliveryChecker>()
  readonly #running: Promise<void>[] = []
  #isShareStateLost = false
  #areDeadLettersLost = false
  #isOver = false

  constructor(world: World, plan: GroupPlan) {
    this.#world = world
    this.#plan = plan
    world.onDisaster = partition => this.#excuseLoss(partition)
  }

  #excuseLoss(partition: string): void {
    const topic = topicOf(partition)
    if (topic === DEAD_LETTER_TOPIC) this.#areDeadLettersLost = true
    if (topic === QUEUE_TOPIC) this.#deliveriesOf(indexOf(partition)).isVoid = true
    if (topic === '__consumer_offsets') for (const { ownership } of this.#groups) ownership.isVoid = true
    if (topic === '__consumer_offsets' || topic === '__share_group_state') this.#isShareStateLost = true
  }

  #deliveriesOf(partition: number): DeliveryChecker {
    const checker =
      this.#deliveries.get(partition) ?? new DeliveryChecker(`${QUEUE_TOPIC}-${partition}`, this.#plan.deliveryLimit)
    this.#deliveries.set(partition, checker)
    checker.isVoid ||= this.#isShareStateLost
    return checker
  }

  /** Sets the options of the share group, and waits until all brokers have them. */
  async configure(director: ClusterClient): Promise<void> {
    const { groups, deliveryLimit, hasDeadLetters } = this.#plan
    if (!groups.some(({ kind }) => kind === 'share')) return
    const configs = Object.entries({
      'share.auto.offset.reset': 'earliest',
      'share.delivery.count.limit': String(deliveryLimit),
      ...(hasDeadLetters && {
        'errors.deadletterqueue.topic.name': DEAD_LETTER_TOPIC,
        'errors.deadletterqueue.copy.record.enable': 'true',
      }),
    }).map(([name, value]) => ({ name, value, configOperation: 0 }))
    const resource = { resourceType: GROUP_RESOURCE, resourceName: 'share' }
    await until(director, director.clock.now() + SETTLE_MS, 'cannot configure the share group', async () => {
      const change = { resources: [{ ...resource, configs }], validateOnly: false }
      const { errorCode } = (await director.ask(-1, IncrementalAlterConfigs, 1, change)).responses[0]!
      if (errorCode !== ErrorCode.NONE && !isPassing(errorCode)) throw unexpected('IncrementalAlterConfigs', errorCode)
      for (const address of this.#world.bootstrap) {
        const resources = [{ ...resource, configurationKeys: ['share.auto.offset.reset'] }]
        const { results } = await director.askAt(address, DescribeConfigs, 4, { resources })
        if (results[0]!.configs[0]?.value !== 'earliest') return null
      }
      return true
    })
  }

  /** Starts the members and returns their host names. They run until the end of `check`. */
  start(): string[] {
    const world = this.#world
    const hosts: string[] = []
    for (const { kind, members, staticMembers } of this.#plan.groups) {
      const group: Group = { kind, members: [], ownership: new OwnershipChecker(kind) }
      this.#groups.push(group)
      for (let i = 0; i < members; i++) {
        const name = `${kind}${i}`
        const link = new CoordinatorLink(world, world.client(name), kind)
        const member = new Member(link, this.#plan, id =>
          this.#incarnate(group, link, id, i < staticMembers ? name : null),
        )
        group.members.push(member)
        hosts.push(name)
        this.#running.push(world.spawn(link.client.process, () => member.run(() => this.#isOver)))
      }
      const link = new CoordinatorLink(world, world.client(`o-${kind}`), kind)
      this.#running.push(world.spawn(link.client.process, () => this.#observe(group, link)))
    }
    return hosts
  }

  #incarnate(
    { kind, ownership }: Group,
    link: CoordinatorLink,
    memberId: string,
    instanceId: string | null,
  ): Incarnation {
    const { world, client, groupId } = link
    if (kind === 'share') {
      const checkerOf = (partition: number) => this.#deliveriesOf(partition)
      const worker = new ShareConsumer({ world, client: client.withOwnConnections(), groupId, memberId, checkerOf })
      return { membership: new HeartbeatMembership(link, shareProtocol(link), memberId, null), worker }
    }
    const protocol = kind === 'streams' ? streamsProtocol : consumerProtocol
    const membership =
      kind === 'migrating' && client.random.below(3) > 0
        ? new ClassicMembership(link, instanceId, this.#plan.sessionMs)
        : new HeartbeatMembership(link, protocol(link), memberId, instanceId)
    return { membership, worker: new Committer(link, membership, ownership) }
  }

  /** Writes to the first partition that the administrator adds to the queue. */
  async fillNewPartition(client: ClusterClient, isOver: () => boolean): Promise<void> {
    const { queuePartitions } = this.#plan
    while (!isOver() && this.#queuePartitions.length === queuePartitions) await client.pause(200)
    if (isOver()) return
    this.#world.coverage.count('subscribed topic grew')
    await new SimProducer(this.#world, client, slowProducer(QUEUE_TOPIC, queuePartitions)).run(isOver)
  }

  get #queuePartitions(): number[] {
    return [...this.#world.truth.image.topics.byName(QUEUE_TOPIC)!.partitions.keys()]
  }

  /** Checks the offsets of a group again and again, because the next commit would hide a lost one. */
  async #observe({ kind, ownership }: Group, link: CoordinatorLink): Promise<void> {
    let type: string | undefined
    while (!this.#isOver) {
      await link.client.pause(kind === 'share' ? 1000 : 250)
      try {
        if (kind === 'share') {
          for (const { partitionIndex, startOffset } of await shareOffsets(link, this.#queuePartitions)) {
            this.#deliveriesOf(partitionIndex).completed(startOffset)
          }
        } else await checkOffsets(link, ownership)
        if (kind !== 'migrating') continue
        const before = type
        type = (await listGroup(link))?.groupType ?? before
        if (before !== undefined && type !== before) this.#world.coverage.count(`group migrated to ${type}`)
      } catch (error) {
        if (!(error instanceof Unavailable)) throw error
      }
    }
  }

  /** Call when all replicas are in sync, the other clients have ended and all partitions were read to their ends. */
  async check(director: ClusterClient): Promise<void> {
    await this.#expectSettled(director)
    // Until now, the changes of members would have hidden a group that ignores those of topics.
    await this.#growQueue(director)
    await this.#expectSettled(director)
    for (const { kind, ownership } of this.#groups) {
      const isVoid = kind === 'share' ? this.#isShareStateLost : ownership.isVoid
      this.#world.coverage.count(`${kind} group ${isVoid ? 'only settled after a disaster' : 'checked'}`)
      if (kind !== 'share') continue
      const link = new CoordinatorLink(this.#world, director, kind)
      await expectToSettle(director, 'no share record is skipped', () => this.#findUndelivered(link))
    }
    this.#isOver = true
    await Promise.all(this.#running)
    if (this.#plan.hasDeadLetters && !this.#areDeadLettersLost) await this.#checkDeadLetters(director)
  }

  async #expectSettled(director: ClusterClient): Promise<void> {
    const checks = this.#groups.map(({ kind, members, ownership }) => {
      const link = new CoordinatorLink(this.#world, director, kind)
      const before = ownership.floors()
      return expectToSettle(director, `assignments settle in group ${kind}`, async () => {
        const state = (await listGroup(link))?.groupState
        const views = members.map(({ view }) => view)
        const unsettled = findUnsettled(views, kind === 'share') ?? (state === 'Stable' ? null : `it is ${state}`)
        if (unsettled !== null || kind === 'share') return unsettled
        const now = ownership.floors()
        const idle = partitionNames(QUEUE_TOPIC, this.#queuePartitions).find(name => now.get(name) === before.get(name))
        return idle === undefined ? null : `nobody commits ${idle}`
      })
    })
    await Promise.all(checks)
  }

  async #growQueue(director: ClusterClient): Promise<void> {
    const count = this.#queuePartitions.length + 1
    const request = { topics: [{ name: QUEUE_TOPIC, count, assignments: null }], timeoutMs: 8000, validateOnly: false }
    await until(director, director.clock.now() + SETTLE_MS, `cannot add a partition to ${QUEUE_TOPIC}`, async () => {
      await director.ask(-1, CreatePartitions, 1, request)
      return this.#queuePartitions.length >= count || null
    })
  }

  async #checkDeadLetters(director: ClusterClient): Promise<void> {
    const { history, coverage } = this.#world
    const { values } = await until(director, director.clock.now() + SETTLE_MS, 'cannot read dead letters', async () => {
      await director.refresh([DEAD_LETTER_TOPIC])
      return readAll(director, DEAD_LETTER_TOPIC, 0, true)
    })
    const letters = new Set<string | undefined>(values.values())
    coverage.count('dead letter', letters.size)
    for (const index of this.#queuePartitions) {
      const partition = history.partition(QUEUE_TOPIC, index)
      this.#deliveriesOf(index).expectDeadLetters(partition.firmEnd, offset => letters.has(partition.valueAt(offset)))
    }
  }

  async #findUndelivered(link: CoordinatorLink): Promise<string | null> {
    const found = await shareOffsets(link, this.#queuePartitions)
    for (const { topic, partition, name, firmEnd } of this.#world.history.partitions.values()) {
      if (topic !== QUEUE_TOPIC || firmEnd === 0 || this.#deliveriesOf(partition).isVoid) continue
      const lag = found.find(({ partitionIndex }) => partitionIndex === partition)?.lag
      if (lag !== 0) return `the lag of ${name} is ${lag ?? 'unknown'}`
      this.#deliveriesOf(partition).completed(firmEnd)
    }
    return null
  }
}

/** Waits until `find` returns no problem. */
async function expectToSettle(
  client: ClusterClient,
  invariant: string,
  find: () => Promise<string | null>,
): Promise<void> {
  const deadline = client.clock.now() + SETTLE_MS
  for (;;) {
    const problem = await find().catch(describeUnavailable)
    if (problem === null) return
    if (client.clock.now() > deadline) throw new Violation(`${invariant}: after ${SETTLE_MS} ms, ${problem}`)
    await client.pause(200)
  }
}

function describeUnavailable(error: unknown): string {
  if (error instanceof Unavailable) return 'the coordinator is not available'
  throw error
}
