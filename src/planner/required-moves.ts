/** Plans the moves that a goal requires, even at the cost of balance. Each goes to the emptiest allowed target. */
import { sortedBy, sum, unique } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { keepsRacks, openDirectory, placeFor, type SpaceLimit } from './candidates.js'
import type { Goal, MoveBlocker } from './goal.js'
import { endsBelowMinIsr, minIsrWith } from './layout.js'
import {
  directoryOf,
  hasBit,
  inRackOf,
  type Placement,
  type PlannedDir,
  type PlannedNode,
  type PlannedPartition,
  willBeInSync,
} from './placement.js'

const ALL_LIMITS: readonly SpaceLimit[] = ['fillBytesMax', 'fullBytes']

/** Drains nodes and directories, and changes replication factors. The largest partitions are placed first. */
export function* makeRequiredMoves(
  placement: Placement,
  { factors, factorMax = Infinity }: Goal,
): Steps<MoveBlocker[]> {
  const blockers: MoveBlocker[] = []
  for (let rank = placement.partitions.length - 1; rank >= 0; rank--) {
    if (isPause(rank)) yield
    const partition = placement.partitions[rank]!
    const { topic } = partition.source
    const factor = factors?.get(topic) ?? partition.nodes.length
    if (factor === partition.nodes.length && !partition.directories.some(({ isLeaving }) => isLeaving)) continue
    const end = placement.trial()
    const reason = replaceReplicas(placement, partition, factor, factorMax)
    end(reason === null)
    if (reason !== null) blockers.push({ topic, partition: partition.source.partition, reason })
    yield
  }
  return blockers
}

function replaceReplicas(
  placement: Placement,
  partition: PlannedPartition,
  wanted: number,
  factorMax: number,
): MoveBlocker['reason'] | null {
  const { source, nodes } = partition
  if (partition.isFixed) return source.isMoving ? 'moving' : 'offline'
  if (wanted < nodes.length && wanted < minIsrWith(source, wanted)) return 'min-isr'
  const staying = partition.directories.filter(({ isLeaving }) => !isLeaving).length
  const factor = Math.min(wanted, Math.max(factorMax, staying))
  while (nodes.length > factor) placement.remove(partition, leastNeeded(partition))
  let lacksRoom = false
  for (const node of nodes.filter(one => directoryOf(partition, one).isLeaving)) {
    const canCopy = node.isActive && directoryOf(partition, node).isOnline
    const sibling = canCopy ? openDirectory(node, partition.bytes, 'fullBytes') : null
    lacksRoom ||= canCopy && sibling === null && node.directories.some(({ isOpen }) => isOpen)
    if (sibling === null) placement.remove(partition, node)
    else placement.move(partition, node, node, openDirectory(node, partition.bytes, 'fillBytesMax') ?? sibling)
  }
  while (nodes.length < factor) {
    const isNew = (node: PlannedNode) => node.receives && !hasBit(node.original, partition.rank)
    const place = bestPlace(placement, partition, ALL_LIMITS, isNew)
    if (place === null) {
      return lacksRoom || placement.openNodes.some(one => isNew(one) && !nodes.includes(one)) ? 'space' : 'nodes'
    }
    placement.add(partition, place.node, place.directory)
  }
  if (partition.leader === null) {
    const inSync = nodes.filter(node => willBeInSync(partition, node))
    placement.lead(partition, sortedBy(inSync, ({ leaders }) => leaders)[0] ?? nodes[0]!)
  }
  const replicas = nodes.map(({ id }) => id)
  return endsBelowMinIsr(source, replicas) ? 'min-isr' : null
}

/** The replica to drop when the replication factor is lowered. */
function leastNeeded(partition: PlannedPartition): PlannedNode {
  const reasonsOf = (node: PlannedNode) => [
    Number(directoryOf(partition, node).isLeaving),
    Number(!partition.source.isr.includes(node.id)),
    inRackOf(partition, node),
    node.count,
    Number(node !== partition.leader),
  ]
  return partition.nodes.reduce((one, other) => {
    const others = reasonsOf(other)
    const differences = reasonsOf(one).map((reason, at) => reason - others[at]!)
    return (differences.find(difference => difference !== 0) ?? 0) >= 0 ? one : other
  })
}

/**
 * Chooses the node and directory for a new replica. Prefers the rack with the fewest of the partition's replicas, then
 * a directory that fits an earlier entry of `limits`, then the node with the fewest replicas.
 */
function bestPlace(
  placement: Placement,
  partition: PlannedPartition,
  limits: readonly SpaceLimit[],
  isAllowed: (node: PlannedNode) => boolean,
) {
  let best: { node: PlannedNode; directory: PlannedDir } | null = null
  let bestScore = Infinity
  const countsMax = placement.partitions.length + 1
  for (const node of placement.openNodes) {
    if (hasBit(node.held, partition.rank)) continue
    let score = inRackOf(partition, node) * limits.length * countsMax + node.count
    for (let at = 0; at < limits.length && score < bestScore && isAllowed(node); at++, score += countsMax) {
      const directory = placeFor(partition, node, limits[at])
      if (directory !== null) [best, bestScore] = [{ node, directory }, score]
    }
  }
  return best
}

/** Spreads the replicas of each partition over the racks as evenly as their nodes allow. */
export function* repairRacks(placement: Placement): Steps {
  if (unique(placement.nodes.map(({ rack }) => rack)).length < 2) return
  for (const partition of placement.partitions) {
    if (isPause(partition.rank)) yield
    while (!partition.isFixed && partition.nodes.some(node => inRackOf(partition, node) > 1)) {
      yield
      const fullestFirst = sortedBy(partition.nodes, ({ count }) => -count)
      const from = sortedBy(fullestFirst, node => -inRackOf(partition, node))[0]!
      const crowd = inRackOf(partition, from)
      const place = bestPlace(placement, partition, ALL_LIMITS, node => inRackOf(partition, node) <= crowd - 2)
      if (place === null) break
      placement.move(partition, from, place.node, place.directory)
    }
  }
}

/** Moves replicas out of each full directory, to the other directories of its node or else to other nodes. */
export function* relieve(placement: Placement): Steps {
  for (const node of placement.nodes.filter(({ isActive }) => isActive)) {
    for (const full of node.directories.filter(one => one.isOnline && one.usedBytes > one.fullBytes)) {
      full.returnBytesMax = full.fillBytesMax
      const excess = () => full.usedBytes - full.fillBytesMax
      const partitions = placement.partitionsOn(node).filter(one => !one.isFixed && one.bytes > 0)
      const moveOut = (partition: PlannedPartition) => {
        if (!hasBit(node.held, partition.rank) || directoryOf(partition, node) !== full) return
        const sibling = openDirectory(node, partition.bytes, 'fillBytesMax')
        if (sibling !== null) return placement.move(partition, node, node, sibling)
        const place = bestPlace(placement, partition, ['fillBytesMax'], other => keepsRacks(partition, node, other))
        if (place !== null) placement.move(partition, node, place.node, place.directory)
      }
      // Free the excess bytes with few moves and little overshoot. A replica is "small" if it is no larger than the
      // excess. If the small ones suffice, move them largest first while they fit into the remaining excess, and then
      // the smallest replica left. If they do not suffice, move the smallest of the large ones.
      const small = partitions.filter(partition => partition.bytes <= excess() && directoryOf(partition, node) === full)
      const areEnough = sum(small.map(({ bytes }) => bytes)) >= excess()
      const large = partitions.filter(({ bytes }) => bytes > excess())
      const rounds = areEnough ? [small.toReversed(), partitions] : [[], large, small.toReversed()]
      for (const [round, candidates] of rounds.entries()) {
        for (const partition of candidates) {
          if (excess() <= 0) break
          if (round > 0 || partition.bytes <= excess()) moveOut(partition)
          yield
        }
      }
    }
  }
}
