/** What happens to the mirror in one run, up to its promotion. */
import { ErrorCode } from '#protocol/errors.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { mirrorTopicOf } from '#src/kafka-client/admin/mirror-marks.js'
import { Failure } from '#src/kafka-client/failure.js'
import { nameOf } from '#src/kafka-client/partitions.js'
import type { SeededRandom } from '../../support/random.js'
import { Violation } from '../checkers/history.js'
import { SimMover } from '../client/mover.js'
import { until } from '../client/until.js'
import type { Command } from './command.js'
import { Drills } from './drills.js'
import type { Mirrors } from './mirrors.js'
import type { MISHAPS } from './plan.js'
import type { Source } from './source.js'
import { TargetFaults } from './target-faults.js'
import { runTrial } from './trial.js'
import { LIVENESS_MS, MIRROR_NAME, type MirrorWorld } from './world.js'

const RARE_CHANGES = [CreateTopics, CreatePartitions, IncrementalAlterConfigs, AlterShareGroupOffsets].map(
  ({ key }) => key,
)
const WAIT_MS = 30_000

export class MirrorOperator {
  /** When the first promotion was started. */
  promotingMs = Infinity
  readonly #world: MirrorWorld
  readonly #source: Source
  readonly #mirrors: Mirrors
  readonly #random: SeededRandom
  readonly #faults: TargetFaults

  constructor(world: MirrorWorld, source: Source, mirrors: Mirrors) {
    this.#world = world
    this.#source = source
    this.#mirrors = mirrors
    this.#random = world.target.randomOf('mirror operator')
    this.#faults = new TargetFaults(world.target)
  }

  async run(): Promise<void> {
    const world = this.#world
    const mirrors = this.#mirrors
    void mirrors.supervise()
    if (this.#random.below(5) > 0) await world.waitAtMost(2000, () => mirrors.status?.state === 'following')
    this.#faults.start()
    if (world.target.plan.directories.length > 1) void this.#moveReplicas()
    for (const endMs = world.nowMs + world.target.plan.safetyMs; world.nowMs < endMs;) {
      await this.#pause(200, 1000, 2000)
      await this.#causeMishap(this.#random.pick(world.mirrorPlan.mishaps))
      await this.#deleteStoppedCopy()
    }
    // A mirror that has never reached the target leaves nothing to promote, and one without a checkpoint little to check.
    const isMissing = mirrors.status === null || !world.target.truth.image.topics.byName(mirrorTopicOf(MIRROR_NAME))
    if (isMissing || (mirrors.status!.checkpointMs === null && this.#random.below(3) > 0)) await this.#recover()
    const drills = new Drills(world, this.#source, mirrors)
    if (drills.drawIsWanted()) {
      await this.#recover()
      await drills.run()
    }
    if (world.mirrorPlan.trial !== null) await runTrial(world)
    await (world.mirrorPlan.losesPurgedRecords ? this.#losePurgedRecords() : this.#prepareEnding())
    await this.#promote()
    this.#faults.heal()
    await this.#temptOldCommands()
    await this.#faults.repair()
  }

  #pause(...longestMs: number[]): Promise<void> {
    return this.#world.sleep(this.#random.next() * this.#random.pick(longestMs))
  }

  async #moveReplicas(): Promise<void> {
    const world = this.#world
    await world.expectSoon(() => (world.target.plan.topics.length > 0 ? null : 'the target has no topic'))
    const endMs = world.nowMs + 1500
    await new SimMover(world.target, world.target.client('mover')).run(
      () => world.target.isHealed || world.nowMs > endMs,
    )
  }

  async #causeMishap(mishap: (typeof MISHAPS)[number]): Promise<void> {
    const random = this.#random
    const mirrors = this.#mirrors
    const mirror = random.pick(mirrors.active)
    if (mirror === undefined) return
    this.#world.count(`mishap: ${mishap}`, mirror.process.name)
    switch (mishap) {
      case 'killed':
        return mirror.kill(random.pick([0, 1 + random.below(20)]))
      case 'interrupted':
        return mirror.interrupt()
      case 'started twice':
        if (random.below(2) === 0) mirrors.start()
        return void mirrors.start()
      case 'frozen and replaced':
        this.#freezeSoon(mirror)
        if (random.below(2) === 0) void this.#pause(3000).then(() => mirror.wake())
        return
      case 'frozen':
        mirrors.isSupervised = false
        mirror.freeze()
        await this.#pause(300, 1000, 5000)
        mirrors.isSupervised = true
        return mirror.wake()
      case 'source in a rush':
        return this.#source.rush()
      case 'source forgets':
        mirrors.isSupervised = false
        if (random.below(2) === 0) mirror.kill()
        else mirror.freeze()
        await this.#source.forget()
        mirrors.isSupervised = true
        return mirror.wake()
      case 'leader cut off':
        return this.#cutOffLeader(mirror)
      case 'source away':
        this.#source.goAway()
        await this.#pause(300, 2000)
        this.#source.state = 'up'
    }
  }

  /** A leader takes batches that no follower gets. The next mirror may find a gap at their offsets in the source. */
  async #cutOffLeader(mirror: Command): Promise<void> {
    const { nodes, network, isHealed } = this.#world.target
    if (nodes.length === 1 || isHealed) return
    const leader = this.#random.pick(nodes)
    const others = nodes.filter(node => node !== leader)
    for (const { hostName } of others) network.cut(leader.hostName, hostName)
    await this.#source.rush()
    if (this.#random.below(2) === 0) mirror.kill()
    await this.#pause(100, 4000)
    if (this.#random.below(2) === 0) leader.kill()
    for (const { hostName } of others) network.open(leader.hostName, hostName)
  }

  /** The command freezes while one of its changes is under way. */
  #freezeSoon(command: Command): void {
    const random = this.#random
    const keys = [random.pick([OffsetCommit.key, WriteTxnMarkers.key]), ...RARE_CHANGES]
    command.freezesAt = key => keys.includes(key) && random.below(2) === 0
  }

  async #deleteStoppedCopy(): Promise<void> {
    const world = this.#world
    const stopped = this.#mirrors.status?.partitions.find(one => one.stopped !== null)
    const topic = world.target.truth.image.topics.byName(stopped?.topic ?? '')
    if (!world.mirrorPlan.copiesAnew || topic === undefined || world.deletedAtMs.has(topic.name)) return
    world.count('operator: stopped copy deleted', topic.name)
    world.deletedAtMs.set(topic.name, Infinity)
    world.forgetTopic(topic.name)
    const client = world.target.client('admin')
    const request = { topics: [{ name: null, topicId: topic.id }], timeoutMs: 1000 }
    const limit = world.target.scheduler.after(3000, null, 'heal', () => this.#faults.heal())
    await until(
      client,
      client.clock.now() + LIVENESS_MS,
      'mirrors make progress: a copy cannot be deleted',
      async () => {
        await client.ask(-1, DeleteTopics, 6, request)
        return world.target.truth.image.topics.byId(topic.id) === undefined || null
      },
    )
    world.target.scheduler.cancel(limit)
    world.deletedAtMs.set(topic.name, world.nowMs)
  }

  /** Ends all faults. The mirror must reach a new checkpoint, although the source stays busy. */
  async #recover(): Promise<void> {
    const world = this.#world
    this.#faults.heal()
    this.#source.heal()
    await this.#faults.repair()
    const { nowMs } = world
    await world.expectSoon(() => {
      const { status } = this.#mirrors
      if (status?.state === 'following' && status.checkpointMs! > nowMs) return null
      return `the mirror has no new checkpoint: ${status?.state}. ${status?.problems.map(({ text }) => text).join(' ')}`
    })
    world.repairedMs = nowMs
    world.count('check: checkpoint of a busy source')
  }

  async #prepareEnding(): Promise<void> {
    const world = this.#world
    const source = this.#source
    const mirrors = this.#mirrors
    const { ending } = world.mirrorPlan
    if (ending === 'planned' && (world.target.hasLostWrites || this.#random.below(2) === 0)) await this.#recover()
    mirrors.isSupervised = false
    if (ending === 'source dies during a catch-up') {
      for (const mirror of mirrors.active) mirror.kill()
      await source.activity.pass(this.#random.pick([100, 2500]), 150)
      const { servedBatches } = source
      mirrors.start()
      await world.waitAtMost(3000, () => source.servedBatches > servedBatches)
    }
    if (ending === 'source dies at a checkpoint') await this.#dieAtCheckpoint()
    const fate = this.#random.pick(['runs', 'runs', 'is killed', 'is frozen'] as const)
    for (const mirror of mirrors.active) {
      if (fate === 'is killed') mirror.kill(1 + this.#random.below(20))
      if (fate === 'is frozen') this.#freezeSoon(mirror)
    }
    await (this.#random.below(2) === 0 && source.isBusy ? source.rush() : this.#pause(50, 500))
    world.count(`ending: ${ending}`, `the mirror ${fate}`)
    if (ending === 'planned') {
      source.heal()
      source.stopClients()
    } else if (ending !== 'source goes on') source.die()
    // A service manager may go on restarting the mirror during the promotion.
    if (this.#random.below(6) === 0) void this.#pause(100, 2000).then(() => mirrors.start())
  }

  /** The mirror stores a checkpoint of a busy source, and can fetch nothing more to make up for a flaw in it. */
  async #dieAtCheckpoint(): Promise<void> {
    const source = this.#source
    const { events } = this.#world.target.logs
    const { written } = events
    if (this.#mirrors.active.length === 0) this.#mirrors.start()
    await source.rush()
    events.written = (nodeId, partition, batch, bytes, position) => {
      written(nodeId, partition, batch, bytes, position)
      if (source.isBusy && bytes.includes('"isSnapshot":false,"change":{"checkpoint"')) {
        this.#world.count('source: dead at a checkpoint')
        source.die()
      }
    }
    await source.rush()
    await this.#world.waitAtMost(2000, () => !source.isBusy)
    events.written = written
  }

  /**
   * A checkpoint includes records of the repartition topic that the pipeline has not read yet. The target loses them in
   * a power failure, and the source purges them. The next mirror skips them, and the source dies before that mirror can
   * take a checkpoint. So the pipeline will need records that neither cluster has.
   */
  async #losePurgedRecords(): Promise<void> {
    const world = this.#world
    const source = this.#source
    const mirrors = this.#mirrors
    const { cluster, activity } = source
    const log = cluster.topic('app-repartition')!.logs[0]!
    await this.#recover()
    source.stopClients()
    for (let count = 0; count < 4; count++) activity.workload.produce(log)
    await this.#recover()

    mirrors.isSupervised = false
    for (const mirror of mirrors.active) mirror.kill()
    const node = world.target.nodes[0]!
    node.powerOff()
    node.powerOn()
    node.start()
    await this.#faults.repair()
    const { end } = log
    while (log.start.value < end) activity.workload.step()

    // An offline partition holds up the checkpoints.
    cluster.faults.takeOffline(cluster.topic('table')!.logs[0]!, LIVENESS_MS)
    mirrors.start()
    const hasSkipped = () => mirrors.status!.partitions.some(one => nameOf(one) === log.name && one.endOffset > end)
    await world.waitAtMost(3000, hasSkipped)
    source.die()
  }

  /** Repeats the command until it succeeds. The first attempts may be killed or frozen. */
  async #promote(): Promise<void> {
    const world = this.#world
    const random = this.#random
    const { ending } = world.mirrorPlan
    const waits = ending === 'planned' || (ending !== 'source goes on' && random.below(5) === 0)

    void this.#pause(0, 2000).then(() => this.#faults.heal())
    await world.sleep(2)
    this.promotingMs = world.nowMs
    for (let mishaps = random.pick([0, 0, 1, 2]); world.promotedMs === Infinity; await this.#pause(300)) {
      const command = this.#mirrors.promote(waits ? WAIT_MS : null, confirmed => {
        if (mishaps-- <= 0) return
        if (random.below(4) === 0) this.#freezeSoon(confirmed)
        else confirmed.kill(1 + random.below(random.pick([15, 60])))
      })
      await world.expectSoon(() => (command.isActive ? 'the promotion hangs' : null))
      const { outcome } = command
      world.count(`promotion: ${outcome instanceof Failure ? 'failed' : (outcome ?? 'frozen')}`)
      world.hadInterruptedPromotion ||= outcome !== 'done'
      if (!(outcome instanceof Failure)) continue
      if (outcome.code === ErrorCode.POLICY_VIOLATION) world.acceptsUnfinished = true
      if (world.nowMs > this.promotingMs + LIVENESS_MS)
        throw new Violation(`mirrors make progress: the promotion keeps failing: ${outcome.message}`)
    }
  }

  /** The source returns with news of all kinds. Frozen commands wake, and both commands are run again. */
  async #temptOldCommands(): Promise<void> {
    const world = this.#world
    const mirrors = this.#mirrors
    const all = [...mirrors.mirrors, ...mirrors.promotions]
    this.#source.returnWithNews()
    for (const command of all) {
      if (command.isFrozen && command.outcome === null) world.count('command: wakes after the promotion')
      command.wake()
    }
    if (this.#random.below(4) === 0) all.push(mirrors.start())
    if (this.#random.below(4) === 0) all.push(mirrors.promote(null))
    await world.expectSoon(() => {
      const running = all.find(({ outcome }) => outcome === null)
      return running === undefined ? null : `${running.process.name} still runs after the promotion`
    })
  }
}
