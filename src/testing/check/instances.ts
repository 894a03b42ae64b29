import { existsSync } from 'node:fs'
import { shown } from '../../base/place.js'
import { poll } from '../../base/retry.js'
import { ProcessTree } from '../../runtime/node/process-tree.js'
import { startTimer } from '../../runtime/node/real-time.js'
import type { ServerConnection } from '../../server/connection.js'
import type { CheckPlan } from './check-plan.js'
import { type CheckTarget, NotShown } from './check-target.js'
import type { ClientWatch } from './client-watch.js'
import type { Relay } from './relay.js'

const OUTPUT_LENGTH_MAX = 8192
const DISCONNECT_MS_MAX = 10_000
const OTHER_GROUPS_MS_MAX = 200
/** The longest time for which we pause the consumer. The user's query may be waiting for a lock that it holds. */
const FROZEN_MS_MAX = 2000

/** The running instances of the consumer. */
export class Instances {
  running: ProcessTree[] = []
  /** A second instance that has yet to join the group. It has no records, and freezing it would delay its start. */
  joining: ProcessTree | null = null
  /** The latest output of all instances. */
  output = ''
  readonly #plan: CheckPlan
  readonly #target: CheckTarget
  readonly #watch: ClientWatch
  readonly #relays: readonly Relay[]
  #freezes = 0

  constructor(plan: CheckPlan, target: CheckTarget, watch: ClientWatch, relays: readonly Relay[]) {
    this.#relays = relays
    this.#plan = plan
    this.#target = target
    this.#watch = watch
  }

  async launch(): Promise<void> {
    const { command, cwd } = this.#plan
    const { bootstrapServers, registryUrl } = this.#target.kafka
    const env = {
      KAFKA_BOOTSTRAP_SERVERS: bootstrapServers,
      ...(registryUrl !== null && { SCHEMA_REGISTRY_URL: registryUrl }),
      OTTLA_CHECK_INSTANCE: String(this.running.length + 1),
      ...this.#plan.env,
    }
    for (const { variables } of this.#relays) Object.assign(env, variables)
    const onOutput = (text: string): void => {
      this.output = (this.output + text).slice(-OUTPUT_LENGTH_MAX)
    }
    if (cwd !== undefined && !existsSync(cwd)) throw new TypeError(`check.cwd: ${shown(cwd)} does not exist`)
    try {
      this.running.push(await ProcessTree.start(command, { env, cwd, onOutput }))
    } catch (error) {
      const hint = /\s/.test(command[0]!) ? '. No shell is used: pass the program and each argument separately' : ''
      const reason = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'no such program' : (error as Error).message
      throw new TypeError(`check.command: cannot start ${shown(command[0]!)}: ${shown(reason)}${hint}`)
    }
  }

  /** Pauses the consumer's processes, and its requests in the relays. Returns a function that resumes them. */
  freeze(): () => void {
    if (this.#freezes++ === 0) this.#setFrozen(true)
    let isFrozen = true
    const thaw = (): void => {
      cancel()
      if (isFrozen && --this.#freezes === 0) this.#setFrozen(false)
      isFrozen = false
    }
    const cancel = startTimer(FROZEN_MS_MAX, thaw)
    return thaw
  }

  #setFrozen(isFrozen: boolean): void {
    for (const tree of this.running)
      if (!isFrozen || tree !== this.joining) tree.signal(isFrozen ? 'SIGSTOP' : 'SIGCONT')
    for (const relay of this.#relays) relay.freeze(isFrozen)
  }

  kill(trees = this.running): void {
    for (const tree of trees) tree.kill()
    this.running = this.running.filter(tree => !trees.includes(tree))
    if (this.running.length === 0) for (const relay of this.#relays) relay.cut()
  }

  /**
   * Cleans up after killed consumer processes without waiting for Kafka's timeouts: removes their members from all
   * groups, and aborts their transactions. A process that is still running is removed from its group too, and rejoins.
   */
  async expire(): Promise<void> {
    const { connections, producers } = this.#watch
    const [plan, target] = [this.#plan, this.#target]
    const isGone = (group: string) => [...(connections.get(group) ?? [])].every(hasLeft)
    if (this.running.length === 0 && !(await poll(DISCONNECT_MS_MAX, 5, () => isGone(plan.group)))) {
      throw new NotShown(
        'a member of the group is still connected after the command was killed. Stop other consumers of the ' +
          'group, and run the consumer itself, not a container or service that outlives the command',
      )
    }
    // The killed consumer may also have joined other groups, for example for retries, so wait briefly for their
    // connections to close. A group that stays connected belongs to the user's test, and is left alone.
    await poll(OTHER_GROUPS_MS_MAX, 5, () => [...connections.keys()].every(isGone))
    for (const [transactionalId, connection] of producers) {
      if (!hasLeft(connection) && this.running.length > 0) continue
      producers.delete(transactionalId)
      await target.inside.fence(transactionalId)
    }
    for (const group of [...connections.keys()].filter(each => each === plan.group || isGone(each))) {
      if (isGone(group)) connections.delete(group)
      await target.kafka.evict(group, { timeout: '30s' })
    }
  }
}

/** The broker keeps the connection of a dead client until it has answered, and a JoinGroup may wait for minutes. */
function hasLeft({ closed, isClosedByClient }: ServerConnection): boolean {
  return closed || isClosedByClient
}
