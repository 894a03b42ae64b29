import { Violation } from '../checkers/history.js'
import { splitPartition } from '../checkers/logs.js'
import { WALL_ZERO } from '../process.js'
import type { World } from '../world.js'
import { SECTORS } from './bad-sector.js'

/**
 * Checks that retention deletes no record too early, measured by the simulator's true time. It applies to runs with
 * damage and without tiered storage.
 */
export class RetentionChecker {
  readonly #world: World
  /** For each partition, the highest log start offset that has been checked so far. */
  readonly #starts = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
  }

  /** Checks the log start offset of a replica. */
  check(nodeId: number, name: string): void {
    const { plan, nodes, history, logs, losses, scheduler, damage } = this.#world
    const known = history.partitions.get(name)
    // Check only runs that inject damage, where at most one clock is far off. In other runs, several clocks may be off
    // by minutes, so the nodes cannot find the true time by comparing their clocks.
    if (plan.damage === null || plan.tiered !== null || known === undefined) return
    const node = nodes[nodeId - 1]!
    const log = node.logOf(...splitPartition(name))
    // If a fault may have removed the first segments, ignore the log start offset while a repair may still lower it.
    // Nothing relies on it yet. At the end of the run, other checks require all replicas to be equal.
    const isOpen = log === undefined || (damage.isScarred(nodeId, name) && log.state.integrity.mayStartEarlier)
    const start = isOpen ? 0 : log.logStartOffset
    const from = Math.max(this.#starts.get(name) ?? 0, known.requestedEnd)
    if (start <= from) return

    const configs = [...plan.topics, SECTORS].find(topic => topic.name === known.topic)?.configs
    const retentionMs = Number(configs?.find(config => config.name === 'retention.ms')?.value ?? Infinity)
    // This is the latest time that a correct clock can show, allowing for normal offset and drift.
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
