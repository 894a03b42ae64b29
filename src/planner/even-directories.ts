import { isPause, type Steps } from '../base/slices.js'
import { evenBytes, haveEvenBytes } from './even-bytes.js'
import { marginOf } from './even-counts.js'
import { evenReplicas } from './even-replicas.js'
import { placementOf } from './initial-placement.js'
import type { NodeLayout, PartitionLayout } from './layout.js'
import { type Directory, directoryOf, type Holder, type Item, type Placement } from './placement.js'

/**
 * Evens out the directories of each node. They are planned like a cluster of their own, in which each directory is a
 * node and each partition has one replica. Unless `mayCopy`, only replicas that are copied anyway change directories.
 */
export function* evenDirectories(placement: Placement, mayCopy: boolean): Steps {
  for (const holder of placement.members) {
    const open = holder.directories.filter(({ isOpen }) => isOpen)
    if (open.length < 2 || (holder.version === 0 && (!mayCopy || areEven(open)))) continue
    const items = placement.itemsOf(holder).filter(item => directoryOf(item, holder).isOpen)
    const partitions: PartitionLayout[] = []
    for (const item of items) {
      const replicas = [open.indexOf(directoryOf(item, holder))]
      const { topic, bytes, isMoving, leader } = item.source
      const partition = partitions.length
      partitions.push({
        topic,
        partition,
        bytes,
        isMoving,
        leader,
        replicas,
        isr: replicas,
        directories: [''],
        minIsr: 1,
      })
      if (isPause(partition)) yield
    }
    const weights = new Map(open.map(({ weight }, id) => [id, weight]))
    const inner = yield* placementOf({ nodes: open.map(nodeOf), partitions }, {}, weights)
    for (const [id, { directories }] of inner.holders.entries()) Object.assign(directories[0]!, limitsOf(open[id]!))
    for (const item of inner.items) {
      if (!isAtHome(items[item.source.partition]!, holder)) markAsCopied(item)
      if (isPause(item.rank)) yield
    }
    yield* evenReplicas(inner, mayCopy)
    yield* evenBytes(inner, { mayCopy, keepsLeaders: false })
    for (const { source, holders, rank } of inner.items) {
      const { id } = holders[0]!
      if (id !== source.replicas[0]) placement.move(items[source.partition]!, holder, holder, open[id]!)
      if (isPause(rank)) yield
    }
  }
}

function areEven(directories: readonly Directory[]): boolean {
  const highest = Math.max(...directories.map(one => marginOf(one.count - 1, one)))
  return directories.every(one => marginOf(one.count, one) >= highest) && haveEvenBytes(directories)
}

function nodeOf(_directory: Directory, id: number): NodeLayout {
  return { id, rack: null, isUp: true, directories: [{ path: '', isOnline: true, isCordoned: false, space: null }] }
}

function limitsOf({ fillBytesMax, fullBytes, returnBytesMax, usedBytes }: Directory) {
  return { fillBytesMax, fullBytes, returnBytesMax, usedBytes }
}

function isAtHome(item: Item, holder: Holder): boolean {
  return item.homes.includes(directoryOf(item, holder))
}

function markAsCopied({ holders: [holder], rank }: Item): void {
  holder!.original[rank >> 5]! &= ~(1 << rank)
  holder!.gained++
}
