/** What happens to the mirror in one run, up to its promotion. */
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { mirrorTopicOf } from '#src/kafka-client/admin/mirror-marks.js'
import { Failure } from '#src/kafka-client/failure.js'
import type { SeededRandom } from '../../support/random.js'
import { Violation } from '../checkers/history.js'
import { SimMover } from '../client/mover.js'
import { until } from '../client/until.js'
import { FaultInjector } from '../faults.js'
import { Operator } from '../operator/operator.js'
import { COMMAND_HOSTS, type Command } from './command.js'
import type { Mirrors } from './mirrors.js'
import { MISHAPS } from './plan.js'
import type { Source } from './source.js'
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
  readonly #faults: FaultInjector
  readonly #clusterOperator: Operator

  constructor(world: MirrorWorld, source: Source, mirrors: Mirrors) {
    this.#world = world
    this.#source = source
    this.#mirrors = mirrors
    this.#random = world.randomOf('mirror operator')
    for (const host of COMMAND_HOSTS) world.network.addHost(host)
    this.#faults = new FaultInjector(world, COMMAND_HOSTS)
    this.#clusterOperator = new Operator(world)
  }

  async run(): Promise<void> {
    const world = this.#world
    const mirrors = this.#mirrors
    void mirrors.supervise()
    if (this.#random.below(5) > 0) await world.waitAtMost(2000, () => mirrors.status?.state === 'following')
    this.#faults.start()
    if (world.plan.directories.length > 1) void this.#moveReplicas()
    for (const endMs = world.nowMs + world.plan.safetyMs; world.nowMs < endMs; ) {
      await this.#pause(200, 1000, 2000)
      await this.#causeMishap(this.#random.pick(MISHAPS))
      await this.#deleteStoppedCopy()
    }
    // A mirror that has never reached the target leaves nothing to promote.
    if (mirrors.status === null || !world.truth.image.topics.byName(mirrorTopicOf(MIRROR_NAME))) await this.#recover()
    await this.#prepareEnding()
    await this.#promote()
    this.#healTarget()
    await this.#temptOldCommands()
    await this.#clusterOperator.repair()
  }

  #pause(...longestMs: number[]): Promise<void> {
    return this.#world.sleep(this.#random.next() * this.#random.pick(longestMs))
  }

  async #moveReplicas(): Promise<void> {
    const world = this.#world
    await world.expectSoon(() => (world.plan.topics.length > 0 ? null : 'the target has no topic'))
    const endMs = world.nowMs + 1500
    await new SimMover(world, world.client('mover')).run(() => world.isHealed || world.nowMs > endMs)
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
      case 'source away':
        this.#source.goAway()
        await this.#pause(300, 2000)
        this.#source.state = 'up'
    }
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
    const topic = world.truth.image.topics.byName(stopped?.topic ?? '')
    if (!world.mirrorPlan.copiesAnew || topic === undefined || world.deletedAtMs.has(topic.name)) return
    world.count('operator: stopped copy deleted', topic.name)
    world.deletedAtMs.set(topic.name, Infinity)
    world.forgetTopic(topic.name)
    const client = world.client('admin')
    const request = { topics: [{ name: null, topicId: topic.id }], timeoutMs: 1000 }
    const limit = world.scheduler.after(3000, null, 'heal', () => this.#healTarget())
    await until(
      client,
      client.clock.now() + LIVENESS_MS,
      'mirrors make progress: a copy cannot be deleted',
      async () => {
        await client.ask(-1, DeleteTopics, 6, request)
        return world.truth.image.topics.byId(topic.id) === undefined || null
      },
    )
    world.scheduler.cancel(limit)
    world.deletedAtMs.set(topic.name, world.nowMs)
  }

  #healTarget(): void {
    const world = this.#world
    if (world.isHealed) return
    world.note('sim', 'the faults have ended')
    world.isHealed = true
    this.#faults.heal()
    for (const node of world.nodes) {
      node.powerOn()
      node.start()
    }
    void this.#clusterOperator.electMissingLeaders()
  }

  /** Ends all faults. The mirror must reach a new checkpoint, although the source stays busy. */
  async #recover(): Promise<void> {
    const world = this.#world
    this.#healTarget()
    this.#source.heal()
    await this.#clusterOperator.repair()
    const { nowMs } = world
    await world.expectSoon(() => {
      const { status } = this.#mirrors
      if (status?.state === 'following' && status.checkpointMs! > nowMs) return null
      return `the mirror has no new checkpoint: ${status?.state}. ${status?.problems.join(' ')}`
    })
    world.repairedMs = nowMs
    world.count('check: checkpoint of a busy source')
  }

  async #prepareEnding(): Promise<void> {
    const world = this.#world
    const source = this.#source
    const mirrors = this.#mirrors
    const { ending } = world.mirrorPlan
    if (ending === 'planned' && (world.hasLostWrites || this.#random.below(2) === 0)) await this.#recover()
    mirrors.isSupervised = false
    if (ending === 'source dies during a catch-up') {
      for (const mirror of mirrors.active) mirror.kill()
      await source.activity.pass(this.#random.pick([100, 2500]), 150)
      const { servedBatches } = source
      mirrors.start()
      await world.waitAtMost(3000, () => source.servedBatches > servedBatches)
    }
    const fate = this.#random.pick(['runs', 'runs', 'is killed', 'is frozen'] as const)
    for (const mirror of mirrors.active) {
      if (fate === 'is killed') mirror.kill(1 + this.#random.below(20))
      if (fate === 'is frozen') this.#freezeSoon(mirror)
    }
    await this.#pause(50, 500)
    world.count(`ending: ${ending}`, `the mirror ${fate}`)
    if (ending === 'planned') {
      source.heal()
      source.stopClients()
    } else if (ending !== 'source goes on') source.die()
    // A service manager may go on restarting the mirror during the promotion.
    if (this.#random.below(6) === 0) void this.#pause(100, 2000).then(() => mirrors.start())
  }

  /** Repeats the command until it succeeds. The first attempts may be killed or frozen. */
  async #promote(): Promise<void> {
    const world = this.#world
    const random = this.#random
    const { ending } = world.mirrorPlan
    const waits = ending === 'planned' || (ending !== 'source goes on' && random.below(5) === 0)

    void this.#pause(0, 2000).then(() => this.#healTarget())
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
      if (!(outcome instanceof Failure)) continue
      if (outcome.message.includes('--accept-unfinished')) world.acceptsUnfinished = true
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
