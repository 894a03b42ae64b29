import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import type { Millis } from '#src/runtime/ports.js'
import { SimDisk } from '../support/disks/sim-disk.js'
import type { SeededRandom } from '../support/random.js'
import type { SimConnection } from './connection.js'
import { DamageFaults } from './damage/faults.js'
import { IoFaults } from './io-faults.js'
import { IO_FAULTS } from './io-plan.js'
import { CLUSTER_ID, type SimNode } from './node.js'
import { AIMED_POWER_FAULTS, PowerFaults } from './power-faults.js'
import { WALL_ZERO } from './process.js'
import { TieredFaults } from './tiered-faults.js'
import { TIERED_FAULTS } from './tiered-plan.js'
import type { World } from './world.js'

/** Injects the faults of the plan. */
export class FaultInjector {
  readonly #world: World
  readonly #random: SeededRandom
  readonly #clientHosts: readonly string[]
  readonly #io: IoFaults
  readonly #power: PowerFaults
  readonly #tiered: TieredFaults
  readonly #damage: DamageFaults | null
  #isOver = false
  #hasReplacedDisk = false
  #isPowerFailurePlanned = false

  constructor(world: World, clientHosts: readonly string[]) {
    this.#world = world
    this.#clientHosts = clientHosts
    this.#random = world.randomOf('faults')
    this.#io = new IoFaults(world, this.#random)
    this.#power = new PowerFaults(world, this.#random)
    this.#tiered = new TieredFaults(world, this.#random)
    this.#damage = world.plan.damage && new DamageFaults(world, world.plan.damage)
  }

  start(): void {
    this.#schedule()
    this.#damage?.start()
  }

  #schedule(): void {
    const { scheduler, plan } = this.#world
    scheduler.after(this.#random.next() * 2 * plan.faultMs, null, 'fault', () => {
      if (this.#isOver) return
      this.#one()
      this.#schedule()
    })
  }

  #one(): void {
    const { faults } = this.#world.plan
    const total = [...faults.values()].reduce((sum, weight) => sum + weight, 0)
    let at = this.#random.below(total)
    for (const [fault, weight] of faults) {
      at -= weight
      if (at < 0) {
        if (this.#do(fault)) this.#world.coverage.count(`fault: ${fault}`)
        return
      }
    }
  }

  /** Ends all lasting faults. */
  heal(): void {
    this.#isOver = true
    const { network, nodes, scheduler } = this.#world
    this.#io.heal()
    this.#power.heal()
    this.#tiered.heal()
    this.#damage?.heal()
    network.openAll()
    network.healWays()
    for (const node of nodes) {
      node.mood.errorOneIn = Infinity
      node.mood.isFull = false
      node.mood.hasLittleSpace = false
      node.mood.segmentDelayMs = 0
      node.mood.syncMs = [0.05, 1]
      node.restartAt = 0
      if (node.process !== null) {
        node.process.dieAtEffect = Infinity
        node.process.wake(scheduler.now)
        scheduler.hurry(node.process)
      }
    }
  }

  #do(fault: string): boolean {
    const { nodes, network, coverage } = this.#world
    const random = this.#random
    const node = random.pick(nodes)
    switch (fault) {
      case 'kill':
        if (!node.isRunning) return false
        node.kill()
        return true
      case 'kill at an effect':
        if (!node.isRunning) return false
        node.kill(1 + random.below(60))
        return true
      case 'power':
        return this.#power.inject(fault, node)
      case 'power after a kill':
        return this.#powerAfterKill(node)
      case 'replace a disk':
        return this.#replaceDisk(node)
      case 'pause':
        if (!node.isRunning) return false
        node.pause(random.pick([50, 1000, 12_000]) * (0.5 + random.next()))
        return true
      case 'clean restart':
        if (node.state !== 'up') return false
        void node.stop()
        return true
      case 'break a connection':
        return network.breakOne()
      case 'cut clients off':
        return this.#cut([random.pick(this.#clientHosts)], [node.hostName], true)
      case 'cut one way':
        return random.below(2) === 0
          ? this.#cut([random.pick(this.#clientHosts)], [node.hostName], false)
          : this.#cut([node.hostName], [random.pick(this.#clientHosts)], false)
      case 'slow way':
        return this.#slow(node)
      case 'lossy way':
        return this.#lossy(node)
      case 'late markers and verifications':
        if (network.onSending !== null) return false
        network.onSending = (connection, bytes) => this.#disturbTransaction(connection, bytes)
        this.#later(() => {
          network.onSending = null
        })
        return true
      case 'little free space':
        node.mood.hasLittleSpace = true
        this.#later(() => {
          node.mood.hasLittleSpace = false
        })
        return true
      case 'slow disk':
        node.mood.syncMs = [random.below(50), random.pick([100, 1500])]
        this.#later(() => {
          node.mood.syncMs = [0.05, 1]
        })
        return true
      case 'slow segments':
        node.mood.segmentDelayMs = random.pick([500, 1500])
        this.#later(() => {
          node.mood.segmentDelayMs = 0
        })
        return true
      case 'disk errors':
        node.mood.errorOneIn = random.pick([5, 50, 500])
        this.#later(() => {
          node.mood.errorOneIn = Infinity
        })
        return true
      case 'disk full':
        node.mood.isFull = true
        this.#later(() => {
          node.mood.isFull = false
        })
        return true
      case 'directory fails':
        return this.#failDirectory(node)
      case 'clock jump':
        return this.#jump(node)
      case 'partition':
        return this.#partition()
      case 'isolate':
        return this.#cut(
          [node.hostName],
          nodes.filter(other => other !== node).map(other => other.hostName),
          true,
        )
      case 'cut one way between nodes': {
        const other = random.pick(nodes)
        return other !== node && this.#cut([node.hostName], [other.hostName], false)
      }
      default:
        if (AIMED_POWER_FAULTS.includes(fault)) return this.#power.inject(fault, node)
        if (IO_FAULTS.includes(fault)) return this.#io.inject(fault, node)
        if (TIERED_FAULTS.includes(fault)) return this.#tiered.inject(fault, node)
        coverage.count(`unknown fault: ${fault}`)
        return false
    }
  }

  /**
   * Makes a node's wall clock jump. Returns false if the clock would end up too far from the true time. The limit is
   * normally 25 minutes, because brokers reject timestamps that are an hour off.
   *
   * The limit is only one second in three kinds of runs:
   * - With transactions: a large jump could delay their timeout, which uses the coordinator's clock, as in Kafka.
   * - With tiered storage: a large jump would falsify the ages of remote segments and of orphaned objects.
   * - With damaged files: another fault moves one clock by years, and all other clocks must stay accurate.
   */
  #jump(node: SimNode): boolean {
    const random = this.#random
    const { transactions, tiered, damage } = this.#world.plan
    const most = transactions === null && tiered === null && damage === null ? 1_500_000 : 1000
    const jumped = node.clock.wallZero + random.pick([-1, 1]) * random.pick([10, 1000, most]) * random.next()
    if (Math.abs(jumped - WALL_ZERO) > most) return false
    node.clock.wallZero = jumped
    return true
  }

  /**
   * Lets requests on other connections overtake the response to a verification, or a request with markers. Meanwhile the
   * markers may get lost, and their coordinator may be killed. Random faults hardly ever hit these milliseconds.
   */
  #disturbTransaction(connection: SimConnection, frame: Buffer): void {
    const { scheduler, nodes } = this.#world
    const random = this.#random
    const delay = ({ incoming }: SimConnection, ms: Millis): void => {
      incoming.last = Math.max(incoming.last, scheduler.now + ms)
    }
    const apiKey = frame.length < 6 ? -1 : frame.readInt16BE(4)
    if (apiKey === AddPartitionsToTxn.key && random.below(2) === 0) delay(connection, random.below(300))
    if (apiKey !== WriteTxnMarkers.key || random.below(4) > 0) return
    delay(connection.peer, 200 + random.below(2000))
    scheduler.after(100, null, 'fault', () => {
      if (this.#isOver || connection.isGone) return
      if (random.below(3) === 0) connection.breakNow()
      const coordinator = nodes.find(node => node.process === connection.process)
      if (random.below(2) === 0 && coordinator?.isRunning) coordinator.kill()
    })
  }

  #later(undo: () => void): void {
    const wait: Millis = this.#random.pick([100, 2000, 8000]) * (0.5 + this.#random.next())
    this.#world.scheduler.after(wait, null, 'undo', () => {
      if (!this.#isOver) undo()
    })
  }

  /**
   * Kills a process while it waits for a sync, lets consumers read from its successor, and cuts the power before
   * producers cause the next sync. Random faults hardly ever do that. Only for --faults.
   */
  #powerAfterKill(node: SimNode): boolean {
    const { scheduler, network, plan } = this.#world
    if (node.state !== 'up' || this.#isPowerFailurePlanned) return false
    this.#isPowerFailurePlanned = true
    const producers = this.#clientHosts.slice(0, plan.producers.length)
    node.mood.syncMs = [500, 0]
    scheduler.after(400, null, 'fault', () => {
      if (this.#isOver) return
      node.kill()
      node.mood.syncMs = [0.05, 1]
      for (const host of producers) network.cut(host, node.hostName)
    })
    scheduler.after(3000, null, 'fault', () => {
      if (this.#isOver) return
      if (node.isPowered) node.powerOff()
      for (const host of producers) network.open(host, node.hostName)
      this.#isPowerFailurePlanned = false
    })
    return true
  }

  /**
   * Replaces the disk of a node by an empty one. Only once, because a second replacement could affect a majority of the
   * voters.
   */
  #replaceDisk(node: SimNode): boolean {
    const { truth, plan, damage } = this.#world
    if (damage.isNeeded(node.id) || (damage.hasDamagedMetadata && node.id !== plan.damage?.metadataNode)) return false
    if (this.#hasReplacedDisk || plan.nodes < 3 || truth.voterCount < 3 || !node.isPowered) return false
    this.#hasReplacedDisk = true
    node.powerOff()
    node.replaceDisk(new SimDisk())
    node.format(CLUSTER_ID, { kind: 'noInitialControllers' })
    return true
  }

  /** All I/O in a log directory fails until the node is restarted. */
  #failDirectory(node: SimNode): boolean {
    const { plan } = this.#world
    if (!node.isRunning || plan.directories.length === 1) return false
    const path = this.#random.pick(plan.directories)
    this.#world.note(`n${node.id}`, `${path} fails`)
    node.failedDirectories.add(path)
    return true
  }

  #cut(from: readonly string[], to: readonly string[], both: boolean): boolean {
    const { network } = this.#world
    const pairs = from.flatMap(one => to.map(other => [one, other] as const))
    const ways = both ? pairs.flatMap(([one, other]) => [[one, other] as const, [other, one] as const]) : pairs
    for (const [one, other] of ways) network.cut(one, other)
    this.#world.note('sim', `cut ${ways.map(([one, other]) => `${one}>${other}`).join(' ')}`)
    this.#later(() => {
      for (const [one, other] of ways) network.open(one, other)
    })
    return true
  }

  #partition(): boolean {
    const { nodes } = this.#world
    const left = nodes.filter(() => this.#random.below(2) === 0)
    const right = nodes.filter(node => !left.includes(node))
    if (left.length === 0 || right.length === 0) return false
    return this.#cut(
      left.map(node => node.hostName),
      right.map(node => node.hostName),
      true,
    )
  }

  #slow(node: SimNode): boolean {
    const { network, nodes } = this.#world
    const other = this.#random.pick([...this.#clientHosts, ...nodes.map(each => each.hostName)])
    const way = network.way(node.hostName, other)
    const before = way.baseMs
    way.baseMs = 20 + this.#random.below(300)
    this.#later(() => {
      way.baseMs = before
    })
    return true
  }

  #lossy(node: SimNode): boolean {
    const { network, nodes } = this.#world
    const other = this.#random.pick([...this.#clientHosts, ...nodes.map(each => each.hostName)])
    const way = network.way(other, node.hostName)
    way.lossOneIn = this.#random.pick([3, 20])
    this.#later(() => {
      way.lossOneIn = Infinity
    })
    return true
  }
}
