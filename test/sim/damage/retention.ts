import { Violation } from '../checkers/history.js'
import { splitPartition } from '../checkers/logs.js'
import { WALL_ZERO } from '../process.js'
import type { World } from '../world.js'

/** Judges the log start offsets of topics without tiered storage by the true time, in runs with damage. */
export class RetentionChecker {
  readonly #world: World
  /** The highest log start offset that has been justified, by partition. */
  readonly #starts = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Checks the log start offset of a replica. */
  check(nodeId: number, name: string): void {
    const { plan, nodes, history, logs, losses, scheduler } = this.#world
    const known = history.partitions.get(name)
    // Without damage, clocks are set by minutes on several nodes at once, so there is no majority with the true time.
    if (plan.damage === null || plan.tiered !== null || known === undefined) return
    const node = nodes[nodeId - 1]!
    const log = node.logOf(...splitPartition(name))
    // Nobody acts on a doubted start. It is judged once it is settled, and all replicas must be equal in the end.
    const start = log === undefined || log.state.integrity.mayStartEarlier ? 0 : log.logStartOffset
    const from = Math.max(this.#starts.get(name) ?? 0, known.requestedEnd)
    if (start <= from) return

    const configs = plan.topics.find(topic => topic.name === known.topic)?.configs
    const retentionMs = Number(configs?.find(config => config.name === 'retention.ms')?.value ?? Infinity)
    // No clock that is right is further ahead than this.
    const nowMs = WALL_ZERO + 1000 + Math.max(scheduler.now, node.process!.busyUntil) * 1.001
    const young = logs
      .writtenBetween(name, from, start)
      .find(found => nowMs - found.maxTimestamp < retentionMs && losses.committedLog(name).has(found))
    this.#starts.set(name, start)
    if (young === undefined) return
    const text = `node ${nodeId} starts ${name} at ${start}, but offset ${young.baseOffset} has not expired`
    this.#world.fail(new Violation(`no record expires early: ${text}`))
  }
}
