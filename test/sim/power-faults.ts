import type { SeededRandom } from '../support/random.js'
import type { SimNode } from './node.js'
import type { World } from './world.js'

/** Faults that aim at the moments in which a power failure does most harm. */
export const AIMED_POWER_FAULTS = ['power during recovery', 'power after a failed sync', 'power after a truncation']

/** The ends of the paths whose sync may fail. The first matches every file and folder. */
const SYNCED_PATHS = ['', '.log', '/journal']

/** Injects power failures. */
export class PowerFaults {
  readonly #world: World
  readonly #random: SeededRandom
  #isOver = false

  constructor(world: World, random: SeededRandom) {
    this.#world = world
    this.#random = random
  }

  /** Returns false if the fault is not possible now. */
  inject(fault: string, node: SimNode): boolean {
    if (!node.isPowered) return false
    if (fault === 'power after a failed sync') return this.#failSync(node)
    if (fault === 'power after a truncation') return this.#awaitTruncation()
    const random = this.#random
    for (const victim of this.#cutPower(node)) {
      // Small numbers hit the first steps of the start, such as the replay of the journal.
      if (fault === 'power during recovery') victim.startLosesPowerAt = 1 + random.below(random.pick([10, 30, 100]))
    }
    return true
  }

  heal(): void {
    this.#isOver = true
    for (const node of this.#world.nodes) {
      node.startLosesPowerAt = Infinity
      node.mood.failingSync = null
    }
  }

  /** Cuts the power of this node, of several or of all, and returns them. */
  #cutPower(node: SimNode): SimNode[] {
    const { nodes, coverage } = this.#world
    const chance = this.#random.pick([1, 0.5, 0, 0])
    const victims = nodes.filter(each => each.isPowered && (each === node || this.#random.next() < chance))
    for (const victim of victims) victim.powerOff()
    if (victims.length > 1) coverage.count(`power failure of ${chance === 1 ? 'all' : 'several'} nodes`)
    return victims
  }

  /** Cuts the power of the next node that truncates a log, while its journal may still have the dropped batches. */
  #awaitTruncation(): boolean {
    const world = this.#world
    if (world.plan.nodes === 1 || world.onTruncated !== null) return false
    world.onTruncated = nodeId => {
      world.onTruncated = null
      const node = world.nodes[nodeId - 1]!
      world.scheduler.after(this.#random.pick([2, 50]) * this.#random.next(), null, 'fault', () => {
        if (this.#isOver || !node.isPowered) return
        world.coverage.count('power failure after a truncation')
        this.#cutPower(node)
      })
    }
    return true
  }

  /**
   * Fails one sync, lets the node restart without a reboot and take more records, and then cuts the power. Half of the
   * time, the disk also refuses all writes until the process has ended, like a thin volume that is full.
   */
  #failSync(node: SimNode): boolean {
    const { mood, process } = node
    if (node.state !== 'up') return false
    const random = this.#random
    const { scheduler, coverage } = this.#world
    const staysFull = random.below(2) === 0
    let isFull = false
    const watch = (): void => {
      if (this.#isOver) return
      if (isFull && node.process !== process) mood.isFull = isFull = false
      if (node.process === process || node.state !== 'up') {
        scheduler.after(20, null, 'fault', watch)
        return
      }
      scheduler.after(random.pick([500, 3000]) * random.next(), null, 'fault', () => {
        if (this.#isOver || !node.isPowered) return
        coverage.count('power failure after a failed sync')
        this.#cutPower(node)
      })
    }
    const onFailed = (): void => {
      if (staysFull) mood.isFull = isFull = true
      watch()
    }
    mood.failingSync = { pathEnd: random.pick(SYNCED_PATHS), process, onFailed }
    return true
  }
}
