import { ErrorCode } from '#protocol/errors.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { storedStateText } from '#src/controller/balancer/state.js'
import { NO_LEADER, ResourceType } from '#src/metadata/image.js'
import { PeerError } from '#src/peers/peer.js'
import { claimValue, RATE_OPTIONS } from '#src/planner/throttles.js'
import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import { type BalancePlan, CHECK_INTERVAL_MS } from './balance-plan.js'
import { BalancingChecker } from './checkers/balancing.js'
import { Violation } from './checkers/history.js'
import type { ClusterClient } from './client/cluster-client.js'
import { isPassing, unexpected } from './client/errors.js'
import type { SimNode } from './node.js'
import type { World } from './world.js'

const CONVERGE_MS: Millis = 90_000
/** Longer than the pause between two plans. */
const QUIET_MS: Millis = 15 * CHECK_INTERVAL_MS
const ENABLE = 'auto.balance.enable'

/** Lets nodes join, go and fill their disks during the faults, and waits until balancing has dealt with that. */
export class BalanceRun {
  readonly #world: World
  readonly #plan: BalancePlan
  readonly #checker: BalancingChecker
  readonly #random: SeededRandom
  #admin: Promise<void> = Promise.resolve()

  constructor(world: World, plan: BalancePlan) {
    this.#world = world
    this.#plan = plan
    this.#random = world.randomOf('balance')
    this.#checker = new BalancingChecker(world, plan)
    world.onCommitted = delta => this.#checker.committed(delta)
  }

  /** Call when the faults begin. */
  start(): void {
    const world = this.#world
    const { doomedNode, lastNode, lateNodes, adminMs } = this.#plan
    const sometime = (share: number, act: () => void) =>
      world.scheduler.after(this.#random.next() * share * world.plan.safetyMs, null, 'balance', act)
    for (const id of lateNodes) if (id !== lastNode || id === doomedNode) sometime(0.6, () => this.#join(id))
    if (!lateNodes.includes(doomedNode)) sometime(0.9, () => this.#leave(doomedNode))
    else {
      let moves = 1 + this.#random.below(3)
      this.#checker.onStart = ({ from, to }) => {
        const isDue = to.includes(doomedNode) && !from.includes(doomedNode) && --moves === 0
        if (isDue) world.scheduler.after(0, null, 'balance', () => this.#leave(doomedNode))
      }
    }
    this.#crowdLater()
    if (adminMs === Infinity) return
    const client = world.client('balance admin')
    this.#admin = world.spawn(client.process, () => this.#administer(client))
  }

  /** Call when the faults have ended. */
  async settle(client: ClusterClient): Promise<void> {
    await this.#admin
    await this.#converge(client, null)
  }

  /**
   * The node that was gone returns, and another one joins. The controller is killed when that is half full. At last,
   * balancing is switched off.
   */
  async finish(client: ClusterClient): Promise<void> {
    const { nodes, scheduler, truth } = this.#world
    const { doomedNode, lastNode } = this.#plan
    this.#checker.isSettled = false
    let isKillDue = !this.#plan.isBrief
    this.#checker.onStart = ({ to }) => {
      if (!isKillDue || !to.includes(lastNode)) return
      isKillDue = false
      const leader = nodes.find(({ id, broker }) => broker?.activeControllerId === id)
      scheduler.after(0, null, 'balance', () => leader?.kill())
    }
    for (const node of nodes) node.crowdedDirectory = null
    // A node that had to return early may have kept its replicas, and is not new then.
    const filled = this.#node(lastNode).isAway ? lastNode : null
    for (const id of [doomedNode, lastNode]) this.#join(id)
    await this.#converge(client, filled)
    await this.#insist(client, ENABLE, 'false')
    await this.#until(client, () => {
      const left = storedStateText(truth.image) === null ? this.#checker.findThrottle() : 'its state'
      return left && `throttles last as long as their moves: ${left} is left after balancing was switched off`
    })
    // Later moves and throttles are those of the operator's commands.
    this.#world.onCommitted = () => {}
  }

  async #converge(client: ClusterClient, filled: number | null): Promise<void> {
    const findWork = async (): Promise<string | null> => {
      // A request that the administrator had given up may arrive after its successor.
      const options = this.#world.truth.image.configs.of(ResourceType.BROKER, '')
      if (options.get(ENABLE) === 'false') await this.#insist(client, ENABLE, 'true')
      this.#recallIfNeeded()
      const work = this.#checker.findWork(filled)
      return work && `balancing converges: ${work}`
    }
    if (this.#plan.isBrief) return this.#until(client, findWork)
    // A node that has just ended may not be fenced yet, and a replica may not have reported its directory.
    for (let starts = -1; starts !== this.#world.starts || (await findWork()) !== null;) {
      starts = this.#world.starts
      await this.#until(client, findWork)
      await client.clock.sleep(QUIET_MS)
    }
    const { starts, nodes } = this.#world
    if (nodes.some(node => !node.isAway && (node.state !== 'up' || node.mayEnd || node.failedDirectories.size > 0)))
      return
    this.#checker.onStart = () => {}
    this.#checker.isSettled = true
    await client.clock.sleep(QUIET_MS)
    this.#checker.isSettled = starts === this.#world.starts
  }

  async #until({ clock }: ClusterClient, findProblem: () => string | null | Promise<string | null>): Promise<void> {
    const deadline = clock.now() + CONVERGE_MS
    for (let problem = await findProblem(); problem !== null; problem = await findProblem()) {
      if (clock.now() > deadline) throw new Violation(`${problem}, ${CONVERGE_MS} ms after the last change`)
      await clock.sleep(CHECK_INTERVAL_MS)
    }
  }

  /** If the node that has gone may have the most records of a partition, nothing can replace it. */
  #recallIfNeeded(): void {
    const { doomedNode } = this.#plan
    const isNeeded = this.#checker.partitions.some(
      ({ leader, replicas }) => leader === NO_LEADER && replicas.includes(doomedNode),
    )
    const others = this.#world.nodes.filter(({ isAway }) => !isAway)
    const areOthersUp = others.every(({ id }) => this.#world.truth.image.cluster.broker(id)?.fenced === false)
    if (isNeeded && areOthersUp) this.#join(doomedNode)
  }

  #node(id: number): SimNode {
    return this.#world.nodes[id - 1]!
  }

  #join(id: number): void {
    const node = this.#node(id)
    if (!node.isAway) return
    this.#world.note('sim', `node ${id} joins`)
    node.isAway = false
    node.powerOn()
    node.start()
  }

  #leave(id: number): void {
    const node = this.#node(id)
    this.#world.note('sim', `node ${id} goes for good`)
    this.#world.coverage.count('balancing: node gone for good')
    node.isAway = true
    if (node.isPowered) node.powerOff()
  }

  /** One disk is full at a time. The last one stays so. */
  #crowdLater(): void {
    const { nodes, plan, scheduler } = this.#world
    const { crowdingMs } = this.#plan
    if (crowdingMs === Infinity) return
    scheduler.after(this.#random.next() * 2 * crowdingMs, null, 'balance', () => {
      if (this.#world.isHealed) return
      for (const node of nodes) node.crowdedDirectory = null
      const node = this.#random.pick(nodes.filter(({ isAway }) => !isAway))
      node.crowdedDirectory = this.#random.pick(plan.directories)
      this.#checker.crowded.add(node.id)
      this.#world.note(`n${node.id}`, `${node.crowdedDirectory} is nearly full`)
      this.#crowdLater()
    })
  }

  async #administer(client: ClusterClient): Promise<void> {
    const world = this.#world
    const { random, clock } = client
    for (let turn = 0; !world.isHealed; turn++) {
      await clock.sleep(random.next() * 2 * this.#plan.adminMs)
      const choice = random.below(4)
      if (choice < 2) await this.#reassign(client, turn)
      else {
        const claim = claimValue(turn)
        const [name, during, after] = choice === 2 ? [RATE_OPTIONS[0], claim, null] : [ENABLE, 'false', 'true']
        this.#checker.askedAt.set(claim, world.scheduler.now)
        await this.#insist(client, name, during)
        world.coverage.count(choice === 2 ? 'balancing: claim of a command' : 'balancing: switched off')
        await clock.sleep(random.next() * 3000)
        await this.#insist(client, name, after)
      }
    }
    client.close()
  }

  /** Moves a partition to the voters, which always return. Each is moved once, so that its request can be told. */
  async #reassign(client: ClusterClient, partitionIndex: number): Promise<void> {
    const { topic, partitions, replicationFactor } = this.#plan
    if (partitionIndex >= partitions) return
    const first = client.random.below(3)
    const replicas = Array.from({ length: replicationFactor }, (_, at) => ((first + at) % 3) + 1)
    this.#checker.askedAt.set(partitionIndex, this.#world.scheduler.now)
    try {
      const topics = [{ name: topic, partitions: [{ partitionIndex, replicas }] }]
      const answer = await client.ask(-1, AlterPartitionReassignments, 1, { timeoutMs: 8000, topics })
      if (answer.responses[0]?.partitions[0]?.errorCode === ErrorCode.NONE) {
        this.#world.coverage.count('balancing: reassignment by hand')
      }
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
    }
  }

  /** Sets an option of the cluster, and tries until that has worked. */
  async #insist(client: ClusterClient, name: string, value: string | null): Promise<void> {
    const configs = [{ name, configOperation: value === null ? 1 : 0, value }]
    const resources = [{ resourceType: ResourceType.BROKER, resourceName: '', configs }]
    for (; ; await client.pause(200)) {
      try {
        const answer = await client.ask(-1, IncrementalAlterConfigs, 1, { resources, validateOnly: false })
        const { errorCode } = answer.responses[0]!
        if (errorCode === ErrorCode.NONE) return
        if (!isPassing(errorCode)) throw unexpected('IncrementalAlterConfigs', errorCode)
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
    }
  }
}
