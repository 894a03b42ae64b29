import type { Millis } from '#src/runtime/ports.js'
import type { SeededRandom } from '../support/random.js'
import type { Device } from './device.js'
import type { SimNode } from './node.js'
import type { World } from './world.js'

/** Injects the faults of devices, page caches and the name server. */
export class IoFaults {
  readonly #world: World
  readonly #random: SeededRandom
  #isOver = false

  constructor(world: World, random: SeededRandom) {
    this.#world = world
    this.#random = random
  }

  /** Returns false if the fault is not possible now. */
  inject(fault: string, node: SimNode): boolean {
    const random = this.#random
    if (this.#world.plan.io === null) return false
    switch (fault) {
      case 'slow directory':
        this.#slow(node)
        return true
      case 'directory stalls':
        this.#stall(node, this.#duration(), random.pick([0, 5000 * random.next()]))
        return true
      case 'several directories stall': {
        const ms = this.#duration()
        for (const each of [node, ...this.#world.nodes]) if (random.below(4) > 0) this.#stall(each, ms, 0)
        return true
      }
      case 'late write error': {
        const ms = 50 + random.below(1000)
        const device = this.#stall(node, ms, 0)
        this.#after(ms - 1, () => {
          device.failsNextAppend = true
        })
        return true
      }
      case 'crash during a stall':
        return this.#crashDuringStall(node)
      case 'cold cache':
        node.dropCache()
        return true
      case 'slow name':
        this.#slowName(node)
        return true
      default:
        throw new Error(`unknown fault: ${fault}`)
    }
  }

  heal(): void {
    this.#isOver = true
    this.#world.slowNames.clear()
    for (const node of this.#world.nodes) for (const device of node.devices.values()) device.heal()
  }

  #duration(): Millis {
    return this.#random.pick([100, 2000, 8000]) * (0.5 + this.#random.next())
  }

  #after(ms: Millis, run: () => void): void {
    this.#world.scheduler.after(ms, null, 'fault', () => {
      if (!this.#isOver) run()
    })
  }

  #slow(node: SimNode): void {
    const [path, device] = this.#random.pick([...node.devices])
    device.slowMs = this.#random.pick([10, 50, 400])
    this.#world.note(`n${node.id}`, `${path} needs up to ${device.slowMs} ms`)
    this.#after(this.#duration(), () => {
      device.slowMs = 0
    })
  }

  #stall(node: SimNode, ms: Millis, journalMs: Millis): Device {
    const [path, device] = this.#random.pick([...node.devices])
    this.#world.note(`n${node.id}`, `${path} stalls for ${Math.round(ms)} ms`)
    device.stall(ms, journalMs)
    return device
  }

  /** On container platforms, the name of a node often becomes slow because the node has died. */
  #slowName(node: SimNode): void {
    const random = this.#random
    const { slowNames } = this.#world
    const slow = { ms: random.pick([50, 1000, 10_000]), fails: random.below(3) > 0 }
    this.#world.note('sim', `lookups of ${node.hostName} ${slow.fails ? 'fail' : 'succeed'} after ${slow.ms} ms`)
    slowNames.set(node.hostName, slow)
    if (random.below(2) === 0) node.kill()
    this.#after(this.#duration(), () => slowNames.delete(node.hostName))
  }

  /** The process ends while writes are queued, or while the queue is being worked off. */
  #crashDuringStall(node: SimNode): boolean {
    const random = this.#random
    const { process } = node
    if (process === null) return false
    const ms = 50 + random.below(3000)
    this.#stall(node, ms, 0)
    this.#after(ms + random.pick([-20, 2 * random.next()]), () => {
      if (node.process !== process) return
      if (random.below(3) === 0) node.powerOff()
      else node.kill(random.pick([0, 1 + random.below(10)]))
    })
    return true
  }
}
