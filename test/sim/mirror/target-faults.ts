import { FaultInjector } from '../faults.js'
import { Operator } from '../operator/operator.js'
import type { World } from '../world.js'
import { COMMAND_HOSTS } from './command.js'

/** The faults of the target, and of the network between it and the commands. */
export class TargetFaults {
  readonly #injector: FaultInjector
  readonly #world: World
  readonly #operator: Operator

  constructor(world: World) {
    this.#injector = new FaultInjector(world, COMMAND_HOSTS)
    this.#world = world
    this.#operator = new Operator(world)
    for (const host of COMMAND_HOSTS) world.network.addHost(host)
  }

  start(): void {
    this.#injector.start()
  }

  /** Ends the faults, and starts the stopped nodes at once. */
  heal(): void {
    const world = this.#world
    if (world.isHealed) return
    world.note('sim', 'the faults have ended')
    world.isHealed = true
    this.#injector.heal()
    for (const node of world.nodes) {
      node.powerOn()
      node.start()
    }
    void this.#operator.electMissingLeaders()
  }

  /** Waits until all nodes run and all replicas are in sync. */
  repair(): Promise<void> {
    return this.#operator.repair()
  }
}
