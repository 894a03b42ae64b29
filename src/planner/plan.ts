/** The planner: a pure function from a layout and a goal to moves. docs/internals/replication.md has its rules. */

import { runToEnd } from '#storage/control-flow.js'
import { sum } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { evenBytes } from './even-bytes.js'
import { evenDirectories } from './even-directories.js'
import { evenLeaders, swapLeaders } from './even-leaders.js'
import { evenReplicas } from './even-replicas.js'
import type { Goal, Move, MoveBlocker, Plan } from './goal.js'
import { buildPlacement } from './initial-placement.js'
import { expectSafeMove } from './invariants.js'
import { endsBelowMinIsr, type Layout, type PartitionLayout } from './layout.js'
import { applying } from './outcome.js'
import { directoryOf, type Placement, type PlannedPartition } from './placement.js'
import { makeRequiredMoves, relieve, repairRacks } from './required-moves.js'

/** A safety limit. A second pass finds moves only if the first has made room on nearly full disks. */
const PASSES_MAX = 20

export function plan(layout: Layout, goal: Goal): Plan {
  return runToEnd(planning(layout, goal))
}

/** Computes a plan in steps. It repeats passes until nothing changes, so that a second plan would be empty. */
export function* planning(layout: Layout, goal: Goal): Steps<Plan> {
  const haveChoice = new Set(layout.nodes.filter(node => node.directories.length > 1).map(({ id }) => id))
  let result = layout
  let blockers: readonly MoveBlocker[] = []
  for (let passes = 0; passes < PASSES_MAX; passes++) {
    const placement = yield* buildPlacement(result, goal)
    const remaining = yield* pass(placement, goal)
    const moves: Move[] = []
    for (const partition of placement.partitions) {
      const move = isChanged(partition) ? moveBetween(partition.source, orderReplicas(partition), haveChoice) : null
      if (move !== null) moves.push(move)
      if (isPause(partition.rank)) yield
    }
    const next = moves.length === 0 ? result : yield* applying(result, moves)
    if (passes > 0 && next !== result && !(yield* isSafe(layout, next))) break
    blockers = remaining
    if (next === result) break
    result = next
  }
  const moves: Move[] = []
  for (let at = 0; at < layout.partitions.length; at++) {
    const [before, after] = [layout.partitions[at]!, result.partitions[at]!]
    const move = before === after ? null : moveBetween(before, after, haveChoice)
    if (move !== null) {
      expectSafeMove(move, before)
      moves.push(move)
    }
    if (isPause(at)) yield
  }
  return { moves, blockers }
}

/**
 * Checks min.insync.replicas for the combined result of all planning passes. Checking each pass is not enough: if one
 * pass moves a lagging replica away and another moves it back, the planner counts it as a new, in-sync replica. In
 * reality the replica never moves and still lags.
 */
function* isSafe(before: Layout, after: Layout): Steps<boolean> {
  for (let at = 0; at < before.partitions.length; at++) {
    const [was, is] = [before.partitions[at]!, after.partitions[at]!]
    if (was !== is && endsBelowMinIsr(was, is.replicas)) return false
    if (isPause(at)) yield
  }
  return true
}

/** Runs the phases of planning in order of priority. No phase undoes the result of an earlier one. */
function* pass(placement: Placement, goal: Goal): Steps<MoveBlocker[]> {
  const { evens, onto } = goal
  const mayCopy = evens === 'all'
  const blockers = yield* makeRequiredMoves(placement, goal)
  if (goal.relieves === true) yield* relieve(placement)
  if (mayCopy) yield* repairRacks(placement)
  yield* evenReplicas(placement, mayCopy)
  const leaders = () => evenLeaders(placement, evens === undefined ? null : ({ id }) => onto?.includes(id) ?? true)
  if (mayCopy && onto === undefined && hasSeveralFactors(placement)) yield* evenLeadersThenBytes(placement, leaders)
  else {
    yield* evenBytes(placement, { mayCopy, keepsLeaders: false })
    yield* leaders()
  }
  yield* evenDirectories(placement, mayCopy && onto === undefined)
  return blockers
}

/** Whether the replication factors differ. If so, reordering replicas may not suffice to balance leaders. */
function hasSeveralFactors({ partitions }: Placement): boolean {
  return partitions.some(({ nodes }) => nodes.length !== partitions[0]!.nodes.length)
}

function* evenLeadersThenBytes(placement: Placement, leaders: () => Steps): Steps {
  yield* leaders()
  yield* swapLeaders(placement)
  const unevenness = () => sum(placement.nodes.map(node => node.leaders ** 2))
  const reached = unevenness()
  const end = placement.trial()
  yield* evenBytes(placement, { mayCopy: true, keepsLeaders: false })
  yield* leaders()
  const isAsEven = unevenness() <= reached
  end(isAsEven)
  if (!isAsEven) yield* evenBytes(placement, { mayCopy: true, keepsLeaders: true })
}

type Arrangement = Pick<PartitionLayout, 'replicas' | 'directories'>

function isChanged({ source, leader, directories, originalDirectories }: PlannedPartition): boolean {
  const isInOriginalDirectory =
    directories.length === originalDirectories.length &&
    directories.every(directory => originalDirectories.includes(directory))
  return !isInOriginalDirectory || leader?.id !== source.replicas[0]
}

/** Orders the planned replicas: the leader first, then the old order, with new nodes in place of removed ones. */
function orderReplicas(partition: PlannedPartition): Arrangement {
  const { source, nodes, leader } = partition
  const arriving = nodes.filter(({ id }) => !source.replicas.includes(id))
  const placed = source.replicas.flatMap(id => nodes.find(node => node.id === id) ?? arriving.shift() ?? [])
  const ordered = [leader!, ...[...placed, ...arriving].filter(node => node !== leader)]
  return { replicas: ordered.map(({ id }) => id), directories: ordered.map(one => directoryOf(partition, one).path) }
}

/** Builds the move from `before` to `after`. Returns null if they are equal apart from follower order. */
function moveBetween(before: PartitionLayout, after: Arrangement, haveChoice: ReadonlySet<number>): Move | null {
  const { topic, partition, bytes, replicas: from } = before
  const directories = after.replicas.map((id, at) => {
    const path = after.directories[at] ?? null
    return haveChoice.has(id) && path !== before.directories[from.indexOf(id)] ? path : null
  })
  const { replicas: to } = after
  const isSame = to.length === from.length && to[0] === from[0] && to.every(id => from.includes(id))
  if (!isSame) return { topic, partition, bytes, from, to, directories }
  if (directories.every(path => path === null)) return null
  return { topic, partition, bytes, from, to: from, directories: from.map(id => directories[to.indexOf(id)] ?? null) }
}
