import { isPause, type Steps } from '../base/slices.js'
import { evenBytes, haveEvenBytes } from './even-bytes.js'
import { marginalCost } from './even-counts.js'
import { evenReplicas } from './even-replicas.js'
import { buildPlacement } from './initial-placement.js'
import type { NodeLayout, PartitionLayout } from './layout.js'
import { directoryOf, type Placement, type PlannedDir, type PlannedNode, type PlannedPartition } from './placement.js'

/**
 * Balances each node's log directories by planning them as a miniature cluster: each directory acts as a node, and each
 * partition has one replica. If `mayCopy` is false, only replicas that the plan already copies may change directory.
 */
export function* evenDirectories(placement: Placement, mayCopy: boolean): Steps {
  for (const node of placement.openNodes) {
    const open = node.directories.filter(({ isOpen }) => isOpen)
    if (open.length < 2 || (node.version === 0 && (!mayCopy || areEven(open)))) continue
    const partitions = placement.partitionsOn(node).filter(partition => directoryOf(partition, node).isOpen)
    const layouts: PartitionLayout[] = []
    for (const partition of partitions) {
      const replicas = [open.indexOf(directoryOf(partition, node))]
      const index = layouts.length
      layouts.push({ ...partition.source, partition: index, replicas, isr: replicas, directories: [''], minIsr: 1 })
      if (isPause(index)) yield
    }
    const weights = new Map(open.map(({ weight }, id) => [id, weight]))
    const inner = yield* buildPlacement({ nodes: open.map(directoryAsNode), partitions: layouts }, {}, weights)
    for (const [id, { directories }] of inner.nodes.entries()) Object.assign(directories[0]!, limitsOf(open[id]!))
    for (const partition of inner.partitions) {
      if (!isInOriginalDirectory(partitions[partition.source.partition]!, node)) markAsCopied(partition)
      if (isPause(partition.rank)) yield
    }
    yield* evenReplicas(inner, mayCopy)
    yield* evenBytes(inner, { mayCopy, keepsLeaders: false })
    for (const { source, nodes, rank } of inner.partitions) {
      const { id } = nodes[0]!
      if (id !== source.replicas[0]) placement.move(partitions[source.partition]!, node, node, open[id]!)
      if (isPause(rank)) yield
    }
  }
}

function areEven(directories: readonly PlannedDir[]): boolean {
  const highest = Math.max(...directories.map(one => marginalCost(one.count - 1, one)))
  return directories.every(one => marginalCost(one.count, one) >= highest) && haveEvenBytes(directories)
}

function directoryAsNode(_directory: PlannedDir, id: number): NodeLayout {
  return { id, rack: null, isUp: true, directories: [{ path: '', isOnline: true, isCordoned: false, space: null }] }
}

function limitsOf({ fillBytesMax, fullBytes, returnBytesMax, usedBytes }: PlannedDir) {
  return { fillBytesMax, fullBytes, returnBytesMax, usedBytes }
}

function isInOriginalDirectory(partition: PlannedPartition, node: PlannedNode): boolean {
  return partition.originalDirectories.includes(directoryOf(partition, node))
}

function markAsCopied({ nodes: [node], rank }: PlannedPartition): void {
  node!.original[rank >> 5]! &= ~(1 << rank)
  node!.gained++
}
