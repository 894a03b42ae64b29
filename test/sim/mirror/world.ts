import { ResourceType } from '#src/metadata/image.js'
import type { Batch } from '../backup/batches.js'
import { Violation } from '../checkers/history.js'
import { startNodes } from '../life-cycle.js'
import type { SimNode } from '../node.js'
import type { TopicPlan } from '../plan.js'
import { WALL_ZERO } from '../process.js'
import { World } from '../world.js'
import type { Occurrence } from './coverage.js'
import { drawMirrorPlan, type Episode, type MirrorPlan } from './plan.js'

export const MIRROR_NAME = 'standby'
/** The time limit of each step after the faults have ended. */
export const LIVENESS_MS = 60_000

export interface TargetPartition {
  readonly name: string
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly leader: number
}

/** The target cluster, and what the parts of one run know about it. */
export class MirrorWorld {
  readonly target: World
  readonly mirrorPlan: MirrorPlan
  /** When the operator first said yes to a promotion. */
  confirmedMs = Infinity
  /**
   * Whether the process of any command has been frozen. The next field says whether any attempt to promote the mirror
   * has failed, been frozen or been killed.
   */
  hadFrozenCommand = false
  hadInterruptedPromotion = false
  /** Whether the operator passes --accept-unfinished, after a promotion has asked for that. */
  acceptsUnfinished = false
  /** When a command first reported that the promotion is complete. */
  promotedMs = Infinity
  /** By partition: when the target last lost committed records in a disaster. Only the LossChecker decides that. */
  readonly lostAtMs = new Map<string, number>()
  /** By partition: all batches that a node of the target has ever written. */
  readonly arrivals = new Map<string, Batch[]>()
  /** A mirror has had the time to repair the disasters before this time. */
  repairedMs = 0
  /** By topic: when the operator deleted its copy. It is Infinity while the request is under way. */
  readonly deletedAtMs = new Map<string, number>()
  /** As in Kafka, a node stores start offsets only now and then. So its crash may undo the last command's. */
  mayHaveOldStarts = false
  readonly #topicPlans: TopicPlan[]

  constructor(seed: number, logsDebug: boolean, episode?: Episode) {
    const plan = drawMirrorPlan(seed, episode)
    const topics: TopicPlan[] = []
    this.target = new World(seed, { ...plan.target, topics }, logsDebug)
    this.mirrorPlan = plan
    this.#topicPlans = topics
    this.target.onDisaster = partition => this.lostAtMs.set(partition, this.nowMs)
    this.target.onNodeDown = node => this.#mindNodeDown(node)
  }

  async startTarget(): Promise<void> {
    startNodes(this.target, false)
    await this.expectSoon(() =>
      this.target.nodes.every(({ state }) => state === 'up') ? null : 'the target has not started',
    )
  }

  get mayHaveTargetFaults(): boolean {
    return this.target.plan.faults.size > 0 || this.target.plan.nodes > 1
  }

  /** The partitions of all topics but the internal ones and that of the mirror's state. */
  get partitions(): TargetPartition[] {
    const topics = [...this.target.truth.image.topics.all()].filter(({ name }) => !name.startsWith('__'))
    return topics.flatMap(({ name: topic, id: topicId, partitions }) =>
      partitions.map(({ leader }, partition) => ({ name: `${topic}-${partition}`, topic, topicId, partition, leader })),
    )
  }

  readOptions(topic: string): ReadonlyMap<string, string> {
    return this.target.truth.image.configs.of(ResourceType.TOPIC, topic)
  }

  /** Tells the checkers of logs what the options of the topics allow. Call after each change of the metadata. */
  adoptTopics(): void {
    for (const { name, partitions } of this.target.truth.image.topics.all()) {
      const options = this.readOptions(name)
      if (this.mirrorPlan.compacts && options.get('cleanup.policy')?.includes('compact'))
        this.target.logs.compactedTopics.add(name)
      for (const at of partitions.keys()) this.target.history.partition(name, at).willDelete(Infinity)
      // The option of a topic replaces that of the nodes.
      const { syncedTopics } = this.target.replicas
      if (Number(options.get('flush.messages')) > 1) {
        Object.assign(this.target.plan, { isFlushed: false })
        syncedTopics.delete(name)
      } else if (this.mirrorPlan.target.isFlushed && !this.#topicPlans.some(one => one.name === name))
        syncedTopics.add(name)
      const allowsUnclean = options.get('unclean.leader.election.enable') === 'true'
      if (this.#topicPlans.some(one => one.name === name && one.allowsUnclean === allowsUnclean)) continue
      const size = { partitions: partitions.length, replicationFactor: partitions[0]!.replicas.length }
      this.#topicPlans.push({ name, ...size, configs: [], allowsUnclean, deletes: 'never' })
    }
  }

  /** The checkers of logs know partitions by their names, so they must leave out a topic that is made again. */
  forgetTopic(topic: string): void {
    this.target.logs.recreatedTopics.add(topic)
    for (const one of this.partitions) if (one.topic === topic) this.target.losses.committedLog(one.name).giveUp(0, -1)
  }

  #mindNodeDown({ isPowered }: SimNode): void {
    this.mayHaveOldStarts ||= this.nowMs >= this.confirmedMs
    if (isPowered) return
    // Nobody knows what a forgotten topic loses, so each power failure counts as its disaster.
    for (const { name } of this.partitions) if (this.target.logs.isRecreated(name)) this.target.onDisaster(name)
  }

  /** Whether a partition has lost records that no mirror could copy again. */
  isDamaged(partition: string): boolean {
    return (this.lostAtMs.get(partition) ?? 0) > this.repairedMs
  }

  /** Milliseconds since 1970, by the clock of the source and of all commands. */
  get nowMs(): number {
    return WALL_ZERO + this.target.scheduler.now
  }

  count(what: Occurrence, detail = ''): void {
    if (detail !== '') this.target.note('sim', `${what}: ${detail}`)
    this.target.coverage.count(what)
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.target.scheduler.after(ms, null, 'sleep', resolve))
  }

  /** Resolves with whether `isDone` has become true in time. */
  async waitAtMost(ms: number, isDone: () => boolean): Promise<boolean> {
    for (const deadlineMs = this.nowMs + ms; !isDone(); await this.sleep(50)) if (this.nowMs > deadlineMs) return false
    return true
  }

  /** Waits until `findProblem` returns null. */
  async expectSoon(findProblem: () => string | null): Promise<void> {
    if (await this.waitAtMost(LIVENESS_MS, () => findProblem() === null)) return
    throw new Violation(`mirrors make progress: after ${LIVENESS_MS} ms, ${findProblem()}`)
  }
}
