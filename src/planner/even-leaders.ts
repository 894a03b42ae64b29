import { entryOf } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { findCandidate, keepsRacks, placeFor } from './candidates.js'
import { evenCounts, SAMPLES, samplePosition, spreadGain } from './even-counts.js'
import { isReassigned, type Placement, type PlannedNode, type PlannedPartition, willBeInSync } from './placement.js'

/**
 * Evens out the preferred leaders by reordering replicas. It first uses the partitions that are reassigned anyway. The
 * leadership of other partitions goes only to nodes for which `mayTakeAny` is true.
 */
export function* evenLeaders(placement: Placement, mayTakeAny: ((node: PlannedNode) => boolean) | null): Steps {
  yield* reorder(placement, isReassigned)
  if (mayTakeAny !== null) yield* reorder(placement, (partition, to) => mayTakeAny(to) || isReassigned(partition))
}

function* reorder(placement: Placement, isAllowed: (partition: PlannedPartition, to: PlannedNode) => boolean): Steps {
  const nodes = placement.nodes.filter(({ isActive }) => isActive)
  const counts = nodes.map(({ leaders }) => leaders)
  if (Math.max(...counts) - Math.min(...counts) < 2) return
  const candidates = new LeaderCandidates(isAllowed)
  for (const partition of placement.partitions) {
    candidates.add(partition)
    if (isPause(partition.rank)) yield
  }
  yield* evenCounts(placement, {
    nodes,
    countOf: ({ leaders }) => leaders,
    canShift: (from, to) => candidates.choose(from, to, 1) !== null,
    shift: (from, to) => {
      const partition = candidates.choose(from, to, SAMPLES)
      if (partition === null) return false
      placement.lead(partition, to)
      candidates.add(partition, from)
      return true
    },
  })
}

/** An index of the partitions whose leadership could move from one node to another. */
class LeaderCandidates {
  readonly #isAllowed: (partition: PlannedPartition, to: PlannedNode) => boolean
  /** Maps current leader -> candidate leader -> partitions. `choose` removes stale entries lazily. */
  readonly #lists = new Map<PlannedNode, Map<PlannedNode, PlannedPartition[]>>()
  readonly #topics = new Map<PlannedNode, Int32Array>()
  #samples = 0

  constructor(isAllowed: (partition: PlannedPartition, to: PlannedNode) => boolean) {
    this.#isAllowed = isAllowed
  }

  /** Indexes a partition under its current leader. `previous` is its former leader, if that has changed. */
  add(partition: PlannedPartition, previous?: PlannedNode): void {
    const { leader, topic } = partition
    if (leader === null) return
    this.#topicsOf(leader)[topic]!++
    if (previous !== undefined) this.#topicsOf(previous)[topic]!--
    if (partition.isFixed) return
    const lists = entryOf(this.#lists, leader, () => new Map<PlannedNode, PlannedPartition[]>())
    for (const to of partition.nodes) {
      if (to !== leader && this.#isAllowed(partition, to) && willBeInSync(partition, to))
        entryOf(lists, to, () => []).push(partition)
    }
  }

  choose(from: PlannedNode, to: PlannedNode, samples: number): PlannedPartition | null {
    const list = this.#lists.get(from)?.get(to) ?? []
    let best: PlannedPartition | null = null
    let bestGain = -Infinity
    for (let tried = 0; tried < samples && list.length > 0;) {
      const at = Math.floor(samplePosition(this.#samples++) * list.length)
      const partition = list[at]!
      if (partition.leader !== from) {
        list[at] = list.at(-1)!
        list.pop()
        continue
      }
      tried++
      const spread = spreadGain(this.#topicsOf(from)[partition.topic]!, this.#topicsOf(to)[partition.topic]!)
      // Prefer a partition whose preferred leader was originally `to`, because that undoes a planned change.
      const gain = partition.source.replicas[0] === to.id ? 2 : spread
      if (gain > bestGain) [best, bestGain] = [partition, gain]
    }
    return best
  }

  /** The number of partitions that the node leads, by topic. */
  #topicsOf(node: PlannedNode): Int32Array {
    return entryOf(this.#topics, node, () => new Int32Array(node.topics.length))
  }
}

/**
 * Evens out leaders where reordering is not enough, as when one node has all single-replica partitions. A node may then
 * swap a leader replica for a follower replica of another node.
 */
export function* swapLeaders(placement: Placement): Steps {
  const findShift = (from: PlannedNode, to: PlannedNode): (() => void) | null => {
    const isLed = (partition: PlannedPartition) => partition.leader === from && !partition.isFixed
    const shared = placement.findShared(from, to, partition => isLed(partition) && willBeInSync(partition, to))
    if (shared !== null) return () => placement.lead(shared, to)
    const led = findCandidate(placement, { from, to, costMax: 1 }, 0, isLed)
    if (led === null) return null
    const give = () => giveLeader(placement, led, from, to)
    if (from.count > to.count) return give
    const followed = findCandidate(
      placement,
      { from: to, to: from, costMax: 1 },
      0,
      partition => partition.leader !== to,
    )
    if (followed === null) return null
    return () => {
      const here = placeFor(followed, from)!
      give()
      placement.move(followed, to, from, here)
    }
  }
  yield* evenCounts(placement, {
    nodes: placement.openNodes,
    countOf: ({ leaders }) => leaders,
    canShift: (from, to) => findShift(from, to) !== null,
    shift: (from, to) => {
      const step = findShift(from, to)
      step?.()
      return step !== null
    },
  })
}

/**
 * Moves a leader replica away, so that `to` has one more. If the plan takes another leader replica from `to` to a third
 * node, that one stays instead, and the third node gets this one. That saves a copy.
 */
function giveLeader(placement: Placement, led: PlannedPartition, from: PlannedNode, to: PlannedNode): void {
  const canTake = (node: PlannedNode) =>
    node !== to && !led.nodes.includes(node) && keepsRacks(led, from, node) && placeFor(led, node) !== null
  for (const third of placement.openNodes.filter(canTake)) {
    const kept = findCandidate(placement, { from: third, to, costMax: -1 }, 0, ({ leader }) => leader === third)
    if (kept === null) continue
    placement.move(kept, third, to, placeFor(kept, to)!)
    placement.move(led, from, third, placeFor(led, third)!)
    return
  }
  placement.move(led, from, to, placeFor(led, to)!)
}
