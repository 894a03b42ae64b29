import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import { CALM_STORE, type StoreMood } from './bucket.js'
import type { SimNode } from './node.js'
import type { SimProcess } from './process.js'
import type { World } from './world.js'

/** The faults of the object store, and faults of nodes that are aimed at uploads. */
export class TieredFaults {
  readonly #world: World
  readonly #random: SeededRandom
  /** What happens to the next node that changes the store. */
  #ambush: ((node: SimNode) => void) | null = null
  #areTurnsTaken = false

  constructor(world: World, random: SeededRandom) {
    this.#world = world
    this.#random = random
    if (world.bucket !== null) world.bucket.events.changing = process => this.#changing(process)
  }

  inject(fault: string, node: SimNode): boolean {
    const random = this.#random
    switch (fault) {
      case 'slow store':
        return this.#spoil(node, 'latencyMs', random.pick([100, 900]))
      case 'store fails':
        return this.#spoil(node, 'failOneIn', random.pick([2, 10]))
      case 'store is down':
        return this.#spoil(node, 'isDown', true)
      case 'late store':
        return this.#spoil(node, 'lateOneIn', random.pick([2, 10]))
      case 'crash during an upload':
        this.#ambush = victim => (random.below(2) === 0 ? victim.kill() : victim.powerOff())
        return true
      case 'pause during an upload':
        this.#ambush = victim => victim.pause(random.pick([4000, 12_000]))
        return true
      default:
        return this.#takeTurns()
    }
  }

  heal(): void {
    this.#ambush = null
    for (const { storeMood } of this.#world.nodes) Object.assign(storeMood, CALM_STORE)
  }

  /** Changes how the store answers one node or all of them, for a while. */
  #spoil<K extends keyof StoreMood>(node: SimNode, what: K, value: StoreMood[K]): boolean {
    const random = this.#random
    const nodes = random.below(2) === 0 ? [node] : this.#world.nodes
    this.#world.note('store', `${what} is ${value} for nodes ${nodes.map(({ id }) => id)}`)
    for (const { storeMood } of nodes) storeMood[what] = value
    this.#after(random.pick([500, 2000, 8000]) * (0.5 + random.next()), () => {
      for (const { storeMood } of nodes) storeMood[what] = CALM_STORE[what]
    })
    return true
  }

  #changing(process: SimProcess): void {
    const ambush = this.#ambush
    if (ambush === null) return
    this.#ambush = null
    // The rest of a copy takes about this long, so the fault may hit any of its steps.
    this.#after(this.#random.next() * 50, () => {
      const node = this.#world.nodes.find(each => each.process === process)
      if (node !== undefined) ambush(node)
    })
  }

  /**
   * A follower stops, and returns when its leader has tiered what it lacks. Then the leader stops. If the two are the
   * only replicas, the election is unclean, and the store has segments of a history that was given up.
   */
  #takeTurns(): boolean {
    const { plan, truth, nodes, scheduler } = this.#world
    const random = this.#random
    const topic = random.pick(plan.topics)
    const { leader, isr } = truth.image.topics.partition(topic.name, random.below(topic.partitions))!
    const followers = isr.filter(id => id !== leader)
    if (this.#areTurnsTaken || leader < 0 || followers.length === 0) return false
    this.#areTurnsTaken = true
    const stop = (id: number, ms: Millis): void => {
      const node = nodes[id - 1]!
      node.restartAt = scheduler.now + ms
      if (node.state === 'up') void node.stop()
    }
    const awayMs = 1500 + random.below(3000)
    stop(random.pick(followers), awayMs)
    this.#after(awayMs + random.pick([-200, -200, 1500]), () => stop(leader, 1500 + random.below(3000)))
    this.#after(awayMs + 5000, () => {
      this.#areTurnsTaken = false
    })
    return true
  }

  #after(ms: Millis, act: () => void): void {
    this.#world.scheduler.after(ms, null, 'fault', () => {
      if (!this.#world.isHealed) act()
    })
  }
}
