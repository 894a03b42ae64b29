/** The rules for moving a replica, and the search for replicas that may move. */
import {
  hasBit,
  inRackOf,
  lowestRank,
  type Placement,
  type PlannedDir,
  type PlannedNode,
  type PlannedPartition,
} from './placement.js'

/** Whether moving a replica keeps the partition spread over racks at least as well as before. */
export function keepsRacks(partition: PlannedPartition, from: PlannedNode, to: PlannedNode): boolean {
  return from.rack === to.rack || inRackOf(partition, to) < inRackOf(partition, from)
}

export type SpaceLimit = 'fillBytesMax' | 'fullBytes'

/** Of the node's directories that can take the replica, chooses the one with the fewest replicas for its size. */
export function openDirectory(node: PlannedNode, bytes: number, limit: SpaceLimit): PlannedDir | null {
  let best: PlannedDir | null = null
  for (const directory of node.directories) {
    if (!directory.isOpen || directory.usedBytes + bytes > directory[limit]) continue
    if (best === null || (directory.count + 1) / directory.weight < (best.count + 1) / best.weight) best = directory
  }
  return best
}

/** Chooses the directory for a new replica on a node. Returns null if the node cannot take the replica. */
export function placeFor(
  partition: PlannedPartition,
  node: PlannedNode,
  limit: SpaceLimit = 'fillBytesMax',
): PlannedDir | null {
  if (!hasBit(node.original, partition.rank)) return node.receives ? openDirectory(node, partition.bytes, limit) : null
  // The node had this replica before the plan, so moving it back just keeps the existing log. Allow that only if the
  // replica is in sync, because no reassignment would wait for it to catch up.
  const original = partition.originalDirectories[partition.source.replicas.indexOf(node.id)]!
  const mayStay = !original.isLeaving && partition.source.isr.includes(node.id)
  return mayStay && original.usedBytes + partition.bytes <= original.returnBytesMax ? original : null
}

/** How many copies a move adds to the plan: 1, 0 if it redirects a planned copy, or -1 if it undoes one. */
export type CopyCost = -1 | 0 | 1

/** A search for replicas that can move from one node to another, at a cost of at most `costMax`. */
export interface Transfer {
  readonly from: PlannedNode
  readonly to: PlannedNode
  readonly costMax: CopyCost
}

/** Lists the partitions whose replica can make the transfer, the smallest first. */
export function allCandidates(placement: Placement, transfer: Transfer): PlannedPartition[] {
  const partitions: PlannedPartition[] = []
  findCandidate(placement, transfer, 0, partition => partitions.push(partition) < 0)
  return partitions
}

/**
 * Finds a partition whose replica can make the transfer and that passes `test`. The search begins at `position` (0 is
 * the smallest partition, 1 the largest), and wraps around.
 */
export function findCandidate(
  { partitions }: Placement,
  transfer: Transfer,
  position = 0,
  test?: (partition: PlannedPartition) => boolean,
) {
  const { from, to, costMax } = transfer
  const mayArrive = to.receives && (costMax === 1 || (costMax === 0 && from.gained > 0))
  if (to.lost === 0 && !(mayArrive && openDirectory(to, 0, 'fillBytesMax') !== null)) return null
  if (costMax === -1 && from.gained === 0) return null
  const { held, original } = from
  const [, fromTwo, fromThree] = from.rack
  const [toOne, toTwo] = to.rack
  const isAcrossRacks = from.rack !== to.rack
  const start = Math.floor(position * partitions.length)
  const firstBits = -1 << start
  // Filter 32 partitions at a time. Drop those that are on the target already, break the rack rule, or cost too much.
  for (let step = 0, word = start >> 5; step <= held.length; step++, word = word + 1 < held.length ? word + 1 : 0) {
    let bits = held[word]! & ~to.held[word]!
    if (bits === 0) continue
    if (isAcrossRacks) bits &= ~toOne[word]! | (fromTwo[word]! & ~toTwo[word]!) | fromThree[word]!
    if (costMax === 0) bits &= ~original[word]! | to.original[word]!
    else if (costMax === -1) bits &= ~original[word]! & to.original[word]!
    if (step === 0) bits &= firstBits
    else if (step === held.length) bits &= ~firstBits
    for (; bits !== 0; bits &= bits - 1) {
      const partition = partitions[lowestRank(word, bits)]!
      if (partition.isFixed || (isAcrossRacks && hasBit(fromThree, partition.rank) && !keepsRacks(partition, from, to)))
        continue
      if (placeFor(partition, to) !== null && (test === undefined || test(partition))) return partition
    }
  }
  return null
}
