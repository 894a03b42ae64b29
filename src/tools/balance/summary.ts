import { addCount, sum } from '../../base/lists.js'
import { nameOf } from '../../kafka-client/partitions.js'
import type { Plan } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { applied, computeLoads, copiedBytes } from '../../planner/outcome.js'
import { copiesOf } from '../../planner/schedule.js'

/** Summarizes a plan for the user to confirm. The fields appear in JSON output. `throttle` is in bytes/s. */
export function summarizePlan(layout: Layout, { moves, blockers }: Plan, throttle: number | null) {
  return {
    moves,
    obstacles: blockers,
    inProgress: layout.partitions.filter(({ isMoving }) => isMoving).length,
    copiedBytes: sum(moves.map(copiedBytes)),
    estimatedMs: throttle === null ? null : Math.ceil((busiestBytes(layout, moves) / throttle) * 1000),
    before: computeLoads(layout),
    after: computeLoads(applied(layout, moves)),
  }
}

export type Summary = ReturnType<typeof summarizePlan>

/** The most bytes that any node sends, receives or copies locally. Each of these flows is throttled separately. */
export function busiestBytes({ partitions }: Layout, moves: Plan['moves']): number {
  const leaders = new Map(partitions.map(one => [nameOf(one), one.leader]))
  const flows = new Map<string, number>()
  for (const move of moves) {
    for (const { node } of copiesOf(move)) {
      const used = move.from.includes(node) ? [`within ${node}`] : [`to ${node}`, `from ${leaders.get(nameOf(move))}`]
      for (const flow of used) addCount(flows, flow, move.bytes)
    }
  }
  return Math.max(0, ...flows.values())
}
