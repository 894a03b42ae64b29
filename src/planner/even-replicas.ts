import type { Steps } from '../base/slices.js'
import { type CopyCost, findCandidate, placeFor, type Transfer } from './candidates.js'
import { evenCounts, SAMPLES, samplePosition, spreadGain } from './even-counts.js'
import {
  directoryOf,
  hasSeveralDirectories,
  type Placement,
  type PlannedDir,
  type PlannedNode,
  type PlannedPartition,
} from './placement.js'

/** Evens out the number of replicas. If `mayCopy` is false, it only redirects copies that are already planned. */
export function* evenReplicas(placement: Placement, mayCopy: boolean): Steps {
  let samples = 0
  const choose = (transfer: Transfer, test?: (partition: PlannedPartition) => boolean): PlannedPartition | null => {
    let best: PlannedPartition | null = null
    let bestGain = -Infinity
    for (let tried = 0; tried < SAMPLES; tried++) {
      const partition = findCandidate(placement, transfer, samplePosition(samples++), test)
      if (partition === null) break
      const gain = spreadGain(transfer.from.topics[partition.topic]!, transfer.to.topics[partition.topic]!)
      if (gain <= bestGain) continue
      best = partition
      bestGain = gain
    }
    return best
  }
  // Prefer a replica from the node's fullest directory, which saves a later move between its directories.
  const chooseForDirectories = (transfer: Transfer): PlannedPartition | null => {
    const fullest = fullestDirectory(transfer.from)
    return (
      (fullest && choose(transfer, partition => directoryOf(partition, transfer.from) === fullest)) ?? choose(transfer)
    )
  }
  const costs: readonly CopyCost[] = mayCopy ? [0, 1] : [0]
  for (const costMax of costs) {
    yield* evenCounts(placement, {
      nodes: placement.openNodes,
      countOf: ({ count }) => count,
      canShift: (from, to) => findCandidate(placement, { from, to, costMax }) !== null,
      shift: (from, to) => {
        const redirected = costMax === 1 && from.gained > 0 ? choose({ from, to, costMax: 0 }) : null
        const partition = redirected ?? chooseForDirectories({ from, to, costMax })
        if (partition !== null) placement.move(partition, from, to, placeFor(partition, to)!)
        return partition !== null
      },
    })
  }
}

/** The open directory with the most replicas for its size, or null if the node has only one directory. */
function fullestDirectory(node: PlannedNode): PlannedDir | null {
  if (!hasSeveralDirectories(node)) return null
  const levelOf = ({ count, weight, isOpen }: PlannedDir) => (isOpen ? count / weight : 0)
  return node.directories.reduce((one, other) => (levelOf(other) > levelOf(one) ? other : one))
}
