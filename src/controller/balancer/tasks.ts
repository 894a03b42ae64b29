/** Turns a task of the balancer into moves: calls the planner, then filters and orders its moves. */
import { groupBy, sortedBy, sum } from '../../base/lists.js'
import { isPause, type Steps } from '../../base/slices.js'
import type { Goal, Move, Plan } from '../../planner/goal.js'
import type { Layout } from '../../planner/layout.js'
import { planning } from '../../planner/plan.js'
import type { MoveReason } from './state.js'

export interface BalancerTask {
  readonly reason: MoveReason
  /** The nodes that this task concerns: lost nodes, nodes with a full disk, or new nodes. */
  readonly nodes: readonly number[]
}

export interface BalancerInput {
  readonly layout: Layout
  readonly fullPercent: number
  /** The number of replicas by node. */
  readonly counts: ReadonlyMap<number, number>
  /** The nodes that are up, but are demoted or did not answer DescribeLogDirs. No replicas are moved onto them. */
  readonly silent: readonly number[]
}

const GOALS: Readonly<Record<MoveReason, (nodes: readonly number[]) => Goal>> = {
  repair: nodes => ({ leaving: nodes.map(node => ({ node })) }),
  relief: () => ({ relieves: true }),
  fill: nodes => ({ evens: 'all', onto: nodes }),
}

export function* planTask({ reason, nodes }: BalancerTask, input: BalancerInput): Steps<Plan> {
  const { layout, fullPercent, silent } = input
  const plan = yield* planning(layout, { ...GOALS[reason](nodes), fullPercent })
  const racks = new Map(layout.nodes.map(({ id, rack }) => [id, rack]))
  const silentRacks = silent.map(id => racks.get(id))
  const counts = new Map(input.counts)
  const moves: Move[] = []
  for (const [at, planned] of plan.moves.entries()) {
    if (isPause(at)) yield
    const move = reduceToOneSwap(planned, racks)
    // Skip a move that puts more replicas into one rack if the partition could use another rack instead, whose node is
    // up but has not responded. A later plan may be able to use that node.
    const isCrowding = scoreRackSharing(move.to, racks) > scoreRackSharing(move.from, racks)
    if (isCrowding && silentRacks.some(rack => !move.to.some(id => racks.get(id) === rack))) continue
    if (reason !== 'fill' || evensCounts(move, nodes, counts)) moves.push(move)
  }
  if (reason !== 'repair') return { moves, blockers: plan.blockers }
  // The partitions that have lost the most replicas go first.
  const lost = ({ from }: Move) => from.filter(id => nodes.includes(id)).length
  return {
    moves: sortedBy(groupBy(moves, lost), ([count]) => -count).flatMap(([, all]) => all),
    blockers: plan.blockers,
  }
}

type Racks = ReadonlyMap<number, string | null>

/** Scores how many replicas share a rack. A lower score means a more even spread. */
function scoreRackSharing(replicas: readonly number[], racks: Racks): number {
  return sum(replicas.map(id => replicas.filter(other => racks.get(other) === racks.get(id)).length))
}

/**
 * Reduces a move so that it replaces only one replica; later plans replace the rest. This makes the move safe to
 * cancel: it completes as soon as its only new replica joins the ISR, so a cancellation never shrinks the ISR.
 */
function reduceToOneSwap(move: Move, racks: Racks): Move {
  const { from, to } = move
  const added = to.filter(id => !from.includes(id))
  if (added.length < 2) return move
  const removed = from.filter(id => !to.includes(id))
  const swaps = added.flatMap(next => removed.map(old => from.map(id => (id === old ? next : id))))
  const best = sortedBy(swaps, swap => scoreRackSharing(swap, racks))[0]!
  const directories = best.map(id => (added.includes(id) ? (move.directories[to.indexOf(id)] ?? null) : null))
  return { ...move, to: best, directories }
}

/**
 * Returns whether a move helps to fill the new nodes, and if so applies it to `counts`. A move between two new nodes
 * helps only if it evens out their replica counts. Balancing their bytes might never finish, because sizes change.
 */
function evensCounts({ from, to }: Move, filled: readonly number[], counts: Map<number, number>): boolean {
  const source = from.find(id => !to.includes(id))
  const target = to.find(id => !from.includes(id))
  if (source === undefined || target === undefined) return true
  const [given, taken] = [counts.get(source) ?? 0, counts.get(target) ?? 0]
  if (filled.includes(source) && given - taken < 2) return false
  counts.set(source, given - 1).set(target, taken + 1)
  return true
}
