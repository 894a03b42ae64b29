import type { MetadataDelta } from '#src/metadata/delta.js'
import { demotionIn } from '#src/metadata/demotion.js'
import { leaderOrIsrChanges } from '../checkers/demotions.js'
import { Violation } from '../checkers/history.js'
import { findOtherImage } from '../checkers/images.js'
import { findOpenTransaction } from '../checkers/open-transactions.js'
import { AcceptedRecords } from '../client/accepted-records.js'
import type { ClusterClient } from '../client/cluster-client.js'
import { createTopic } from '../client/create-topic.js'
import { READ_COMMITTED, READ_UNCOMMITTED, readAll } from '../client/reader.js'
import { until } from '../client/until.js'
import { startNodes } from '../life-cycle.js'
import type { SimNode } from '../node.js'
import type { World } from '../world.js'
import { CONDITIONS, type Condition, heal, type Scene } from './conditions.js'
import { LOOSE_TOPIC, PROBE_TOPIC, SHORT_MS, type SickPlan, TIGHT_TOPIC } from './plan.js'
import { type Attempt, administrator, committer, consumer, probeClient, transactor, writer } from './probes.js'
import { type Probe, ProgressChecker } from './progress.js'

const METADATA_INTERVAL_MS = 250
const GIVE_UP_MS = 1000
/** The default request timeout of real clients. */
const PATIENT_MS = 30_000
/** The longest pause of a writer: the verdict, the next metadata, and one last request to the old leader. */
const WRITE_PAUSE_MS = 3600
/** The same if the leader is sick: until it hands over, or else until its session has expired. */
const HAND_OVER_PAUSE_MS = 8000
const FENCING_PAUSE_MS = 11_500
/** A writer may pause this much longer if the quorum must elect a leader first. */
const ELECTION_MS = 800
/** The longest pause of the other clients. */
const CLIENT_PAUSE_MS = 15_000
/** The default of replica.lag.time.max.ms. */
const REPLICA_LAG_MS = 30_000
/** The longest time for the cluster to become whole. A broker that has relapsed must be healthy for a while first. */
const SETTLE_MS = 60_000

/**
 * Keeps one node or link of a calm cluster sick, and demands progress meanwhile. The limits depend only on the fault
 * that was injected, never on a verdict of the controller.
 */
export class SickRun {
  readonly #world: World
  readonly #plan: SickPlan
  readonly #condition: Condition
  /** The writers with acks=0 or acks=1, by the names of their partitions. */
  readonly #accepted = new Map<string, AcceptedRecords>()
  #director!: ClusterClient
  /** Names the fault and the cluster in violations. */
  #situation = 'before the fault'
  #wasDemoted = false

  constructor(world: World, plan: SickPlan) {
    this.#world = world
    this.#plan = plan
    this.#condition = CONDITIONS[plan.condition]!
  }

  run(): Promise<void> {
    startNodes(this.#world, false)
    this.#director = this.#world.client('director')
    return this.#world.spawn(this.#director.process, () => this.#direct())
  }

  async #direct(): Promise<void> {
    const world = this.#world
    const { clock } = this.#director
    const { condition, topics } = this.#plan
    await this.#settle(() => (world.nodes.every(({ state }) => state === 'up') ? null : 'not all nodes are up'))
    for (const topic of topics) await createTopic(world, this.#director, topic)

    const scene = this.#drawScene()
    const suspects = this.#condition.isLink ? [scene.victim, scene.other] : [scene.victim]
    const hitsController = suspects.some(({ id }) => id === world.truth.leaderId)
    this.#situation = this.#describe(suspects)
    const progress = new ProgressChecker(world, this.#situation)
    const writers = this.#startProbes(progress, scene, suspects, hitsController)
    for (let index = 0; index < this.#plan.nodes; index++) {
      const history = world.history.partition(LOOSE_TOPIC, index)
      const records = new AcceptedRecords(world, history, {
        rule: 'leadership is given, not taken',
        acks: scene.random.pick([0, 1, 1]),
        intervalMs: () => 500,
        acceptedOnce: 'sent',
      })
      this.#accepted.set(history.name, records)
    }
    await this.#settle(() => (progress.isWarm ? this.#findDegraded() : 'not all clients work'))
    await clock.sleep(1000 + scene.random.below(2000))

    world.note('sim', `the fault begins: ${this.#situation}`)
    world.coverage.count(`sick: ${condition}`)
    world.onCommitted = delta => {
      this.#checkChanges(delta, suspects)
      if (this.#condition.isInSyncs && !world.isHealed) this.#checkStaysDemoted()
    }
    this.#condition.begin(scene)
    await clock.sleep(scene.durationMs)

    heal(scene)
    world.isHealed = true
    world.note('sim', 'the fault has ended')
    await this.#settle(() => this.#findDegraded())
    await Promise.all([progress.stop(), ...[...this.#accepted.values()].map(records => records.stop())])
    const seconds = (Math.ceil(progress.longestPauseOf(writers) / 500) / 2).toFixed(1)
    world.coverage.count(`sick: ${condition}${hitsController ? ' of the controller' : ''}: pause up to ${seconds} s`)
    await this.#checkRecords()
  }

  #drawScene(): Scene {
    const world = this.#world
    const random = world.randomOf('sickness')
    const { role } = this.#condition
    const candidates = world.nodes.filter(({ config }) => role === undefined || config.node.roles[role])
    const controller = candidates.find(({ id }) => id === world.truth.leaderId)
    const victim = controller !== undefined && random.below(4) === 0 ? controller : random.pick(candidates)
    const other = random.pick(world.nodes.filter(node => node !== victim))
    return { world, random, victim, other, durationMs: this.#plan.safetyMs }
  }

  #describe(suspects: readonly SimNode[]): string {
    const { condition, safetyMs, nodes, controllerIds } = this.#plan
    const fault = `${condition} of node ${suspects.map(({ id }) => id).join(' to ')} for ${safetyMs} ms`
    return `${fault}; ${nodes} brokers; controller ${this.#world.truth.leaderId} of ${controllerIds}`
  }

  /** Starts all clients, and returns the writers. */
  #startProbes(
    progress: ProgressChecker,
    { victim }: Scene,
    suspects: readonly SimNode[],
    hitsController: boolean,
  ): Probe[] {
    const world = this.#world
    const scout = this.#startScout()
    const start = (client: ClusterClient, create: (client: ClusterClient) => Attempt, pace = {}): Probe => {
      const probe = { client, attempt: create(client), intervalMs: 1500, limitMs: CLIENT_PAUSE_MS, ...pace }
      progress.start(probe)
      return probe
    }
    const hasty = (name: string) => probeClient(world, name, GIVE_UP_MS)
    start(hasty('transactor'), client => transactor(world, client))
    start(hasty('committer'), client => committer(world, client))
    start(hasty('admin'), administrator)

    const { partitions } = world.truth.image.topics.byName(PROBE_TOPIC)!
    const histories = partitions.map((_, index) => world.history.partition(PROBE_TOPIC, index))
    const consumed = histories.find(({ partition }) => partitions[partition]!.leader === victim.id) ?? histories[0]!
    const timeoutMs = this.#condition.isMute?.(victim) ? GIVE_UP_MS : PATIENT_MS
    start(probeClient(world, 'consumer', timeoutMs), client => consumer(world, client, scout, consumed))

    const { isHeard, isMute, isHiccup, writePauseMs = 0 } = this.#condition
    const sickLeaderMs = isHeard && !isMute?.(victim) ? HAND_OVER_PAUSE_MS : FENCING_PAUSE_MS
    return histories.map(history => {
      const isLeaderSick = suspects.some(({ id }) => id === partitions[history.partition]!.leader)
      const usualMs = isLeaderSick && !isHiccup ? sickLeaderMs : WRITE_PAUSE_MS
      const pace = { intervalMs: 400, limitMs: Math.max(writePauseMs, usualMs + (hitsController ? ELECTION_MS : 0)) }
      return start(hasty(history.name), client => writer(world, client, scout, history), pace)
    })
  }

  /** Starts the client that asks one broker after the other for the leaders, without waiting for the responses. */
  #startScout(): ClusterClient {
    const scout = probeClient(this.#world, 'scout', GIVE_UP_MS)
    void this.#world.spawn(scout.process, async () => {
      for (; ; await scout.clock.sleep(METADATA_INTERVAL_MS)) void scout.refreshQuietly([PROBE_TOPIC])
    })
    return scout
  }

  #checkChanges(delta: MetadataDelta, suspects: readonly SimNode[]): void {
    const { safetyMs } = this.#plan
    const isHealthy = (nodeId: number) => !this.#condition.isErratic && !suspects.some(({ id }) => id === nodeId)
    for (const { topic, name, before, after, text } of leaderOrIsrChanges(delta)) {
      this.#world.note('sim', text)
      const fail = (invariant: string) => this.#world.fail(new Violation(`${invariant}: ${text} (${this.#situation})`))
      if (this.#condition.isHiccup) fail('a hiccup moves nothing')
      if (after.leader !== before.leader) {
        // A machine that has lost its power registers again, perhaps without having been fenced.
        if (delta.brokers.has(before.leader)) this.#accepted.get(name)?.excuse(before.leader)
        else this.#world.coverage.count('sick: leadership given')
        const hasDied = this.#world.nodes[before.leader - 1]!.incarnation > 1
        const isShort = safetyMs + (this.#condition.lingersMs ?? 0) <= SHORT_MS
        if (isShort && !hasDied) fail('a short fault moves no leader')
      }
      // A follower that cannot reach a sick leader may leave that leader's ISR.
      const isLedBySick = suspects.some(({ id }) => id === before.leader)
      if (!isLedBySick && before.isr.some(id => isHealthy(id) && !after.isr.includes(id)))
        fail('healthy replicas stay in the ISR')
      // A partition may stay with a sick leader for its acks=1 records. Its ISR then shrinks as in Kafka, after 30 s.
      const mayShrink = topic === TIGHT_TOPIC || (topic === LOOSE_TOPIC && isLedBySick && safetyMs > REPLICA_LAG_MS)
      if (!mayShrink && after.isr.length < 2) fail('one sick node stops nothing')
    }
  }

  #checkStaysDemoted(): void {
    const isDemoted = demotionIn(this.#world.truth.image) !== null
    if (this.#wasDemoted && !isDemoted)
      this.#world.fail(new Violation(`a node stays demoted while its syncs are slow (${this.#situation})`))
    this.#wasDemoted = isDemoted
  }

  /** Describes a partition that lacks a replica in its ISR, or returns null. */
  #findDegraded(): string | null {
    const { truth, nodes, demotions } = this.#world
    if (nodes.some(({ state }) => state !== 'up')) return 'not all nodes are up'
    for (const { name, partitions } of truth.image.topics.all()) {
      for (const [index, { leader, replicas, isr }] of partitions.entries()) {
        if (isr.length === replicas.length) continue
        return `${name}-${index} has replicas ${replicas}, leader ${leader} and ISR ${isr}`
      }
    }
    return demotions.demotedId === null ? null : `node ${demotions.demotedId} is still demoted`
  }

  /** Waits until `findProblem` returns null. */
  async #settle(findProblem: () => string | null | Promise<string | null>): Promise<void> {
    const { clock } = this.#director
    for (const deadline = clock.now() + SETTLE_MS; ; await clock.sleep(100)) {
      const problem = await findProblem()
      if (problem === null) return
      if (clock.now() < deadline) continue
      throw new Violation(`a healed node is readmitted: after ${SETTLE_MS} ms, ${problem} (${this.#situation})`)
    }
  }

  async #checkRecords(): Promise<void> {
    const world = this.#world
    // The director's connections may not have survived the fault.
    const client = world.client('auditor')
    await this.#settle(() => client.refresh([PROBE_TOPIC]).then(() => findOpenTransaction(world, client)))
    await this.#settle(() => world.replicas.expectSameLogs() ?? findOtherImage(world, client))

    const committed = new Map<string, ReadonlyMap<number, string>>()
    for (const history of world.history.partitions.values()) {
      const read = (isolationLevel: number) =>
        until(client, client.clock.now() + SETTLE_MS, `cannot read ${history.name}`, () =>
          client
            .refresh([history.topic])
            .then(() => readAll(client, history.topic, history.partition, true, isolationLevel)),
        )
      const { values, start } = await read(READ_UNCOMMITTED)
      history.checkAll(values, start)
      this.#accepted.get(history.name)?.check(values.values())
      committed.set(history.name, (await read(READ_COMMITTED)).values)
    }
    world.transactions.expectWhole(committed)
    world.fencing.checkAll(
      world.logs,
      world.brokers.map(({ id }) => id),
    )
  }
}
