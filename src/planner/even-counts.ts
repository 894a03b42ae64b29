/**
 * Evens out the number of replicas or preferred leaders. The fullest node gives one to the emptiest that can take it.
 * If no direct shift helps, a chain passes one on through other nodes, whose counts stay the same:
 *
 *     counts of three nodes:   7 --> 6 --> 5      become      6     6     6
 *
 * Each step lowers the sum of the squared counts, so the search ends. When no chain is left, that sum is minimal.
 */
import { entryOf, sortedBy } from '../base/lists.js'
import type { Steps } from '../base/slices.js'
import type { Placement, PlannedNode } from './placement.js'

export interface Counted {
  readonly nodes: readonly PlannedNode[]
  countOf(node: PlannedNode): number
  canShift(from: PlannedNode, to: PlannedNode): boolean
  /** Moves one replica or leadership between the nodes. Returns false if none can move. */
  shift(from: PlannedNode, to: PlannedNode): boolean
}

export function* evenCounts(placement: Placement, counted: Counted): Steps {
  // The from -> to links at which a chain of shifts has failed. Later searches avoid them. A link fails if another link
  // of the same chain has already moved the only suitable partition.
  const broken = new Map<PlannedNode, Set<PlannedNode>>()
  do yield* shiftDirectly(counted)
  while (yield* shiftAlongChains(placement, counted, broken))
}

/** How much the weighted sum of squared counts grows when a node goes from `count` to `count + 1`. */
export function marginalCost(count: number, { weight }: Pick<PlannedNode, 'weight'>): number {
  return (2 * count + 1) / weight
}

function helps(counted: Counted, from: PlannedNode, to: PlannedNode): boolean {
  return marginalCost(counted.countOf(to), to) < marginalCost(counted.countOf(from) - 1, from)
}

function* shiftDirectly(counted: Counted): Steps {
  const givers = new Map(counted.nodes.map(node => [node, new Set<PlannedNode>()]))
  const { nodes, countOf } = counted
  while (givers.size > 0) {
    let from = nodes[0]!
    let margin = -Infinity
    for (const node of givers.keys()) {
      const own = marginalCost(countOf(node) - 1, node)
      if (own <= margin) continue
      from = node
      margin = own
    }
    const refusing = givers.get(from)!
    let to: PlannedNode | null = null
    for (const node of nodes) {
      const own = marginalCost(countOf(node), node)
      if (own >= margin || refusing.has(node)) continue
      to = node
      margin = own
    }
    if (to === null) givers.delete(from)
    else if (!counted.shift(from, to)) refusing.add(to)
    yield
  }
}

/** Shifts along chains of nodes until no useful chain is left. Returns whether there was any. */
function* shiftAlongChains(
  placement: Placement,
  counted: Counted,
  broken: Map<PlannedNode, Set<PlannedNode>>,
): Steps<boolean> {
  let hasFound = false
  for (;;) {
    const chain = yield* findChain(counted, broken)
    if (chain === null) return hasFound
    hasFound = true
    const [first, last] = [chain[0]!, chain.at(-1)!]
    // Searching is expensive, so shift along the same chain several times. Stop after an eighth of the difference
    // between its first and last node, to avoid overshooting.
    const times = Math.ceil((counted.countOf(first) - counted.countOf(last)) / 8)
    for (let time = 0; time < Math.max(times, 1) && helps(counted, first, last); time++) {
      if (time > 0 && chain.some((to, at) => at > 0 && !counted.canShift(chain[at - 1]!, to))) break
      const end = placement.trial()
      const failed = chain.findLastIndex((to, at) => at > 0 && !counted.shift(chain[at - 1]!, to))
      end(failed < 0)
      yield
      if (failed < 0) continue
      entryOf(broken, chain[failed - 1]!, () => new Set()).add(chain[failed]!)
      break
    }
  }
}

/** Searches breadth first for a chain from a full node to an emptier one, visiting each node only once. */
function* findChain(
  counted: Counted,
  broken: ReadonlyMap<PlannedNode, ReadonlySet<PlannedNode>>,
): Steps<PlannedNode[] | null> {
  const { nodes, countOf } = counted
  const emptiestFirst = sortedBy(nodes, node => marginalCost(countOf(node), node))
  const reached = new Map<PlannedNode, PlannedNode | null>()
  for (const first of sortedBy(nodes, node => -marginalCost(countOf(node) - 1, node))) {
    if (!helps(counted, first, emptiestFirst[0]!)) break
    if (reached.has(first)) continue
    reached.set(first, null)
    const queue = [first]
    for (const from of queue) {
      for (const to of emptiestFirst) {
        if (reached.has(to) || broken.get(from)?.has(to)) continue
        yield
        if (!counted.canShift(from, to)) continue
        reached.set(to, from)
        queue.push(to)
        if (!helps(counted, first, to)) continue
        const chain = [to]
        for (let one: PlannedNode | null = from; one !== null; one = reached.get(one)!) chain.unshift(one)
        return chain
      }
    }
  }
  return null
}

/** The number of candidates to sample for each shift. The one that best spreads its topic wins. */
export const SAMPLES = 4

/** Scores how much a move evens out one topic. The arguments are its counts on the source and the target node. */
export function spreadGain(given: number, taken: number): number {
  return (given - taken - 1) / (given + taken)
}

/** The n-th number of the golden ratio sequence, which covers 0 to 1 evenly without randomness. */
export function samplePosition(n: number): number {
  return (n * 0.6180339887498949) % 1
}
