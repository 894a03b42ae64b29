/** The moves that a goal demands, whatever they do to the balance. Each picks the emptiest place allowed. */
import { sortedBy, sum, unique } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { keepsRacks, type Limit, openDirectory, placeFor } from './candidates.js'
import type { Goal, Obstacle } from './goal.js'
import { endsBelowMinIsr } from './layout.js'
import {
  type Directory,
  directoryOf,
  type Holder,
  hasBit,
  type Item,
  inRackOf,
  type Placement,
  willBeInSync,
} from './placement.js'

const ALL_LIMITS: readonly Limit[] = ['fillBytesMax', 'fullBytes']

/** Empties the places that leave, and changes replication factors. The largest partitions choose first. */
export function* meetDemands(placement: Placement, { factors }: Goal): Steps<Obstacle[]> {
  const obstacles: Obstacle[] = []
  for (let rank = placement.items.length - 1; rank >= 0; rank--) {
    if (isPause(rank)) yield
    const item = placement.items[rank]!
    const { topic, partition } = item.source
    const factor = factors?.get(topic) ?? item.holders.length
    if (factor === item.holders.length && !item.directories.some(({ isLeaving }) => isLeaving)) continue
    const end = placement.trial()
    const reason = resettle(placement, item, factor)
    end(reason === null)
    if (reason !== null) obstacles.push({ topic, partition, reason })
    yield
  }
  return obstacles
}

function resettle(placement: Placement, item: Item, factor: number): Obstacle['reason'] | null {
  const { source, holders } = item
  if (item.isFixed) return source.isMoving ? 'moving' : 'offline'
  if (factor < holders.length && factor < source.minIsr) return 'min-isr'
  while (holders.length > factor) placement.remove(item, leastNeeded(item))
  let lacksRoom = false
  for (const holder of holders.filter(one => directoryOf(item, one).isLeaving)) {
    const canCopy = holder.isActive && directoryOf(item, holder).isOnline
    const sibling = canCopy ? openDirectory(holder, item.bytes, 'fullBytes') : null
    lacksRoom ||= canCopy && sibling === null && holder.directories.some(({ isOpen }) => isOpen)
    if (sibling === null) placement.remove(item, holder)
    else placement.move(item, holder, holder, openDirectory(holder, item.bytes, 'fillBytesMax') ?? sibling)
  }
  while (holders.length < factor) {
    const isNew = (holder: Holder) => holder.receives && !hasBit(holder.original, item.rank)
    const place = bestPlace(placement, item, ALL_LIMITS, isNew)
    if (place === null) {
      return lacksRoom || placement.members.some(one => isNew(one) && !holders.includes(one)) ? 'space' : 'nodes'
    }
    placement.add(item, place.holder, place.directory)
  }
  if (item.leader === null) {
    const inSync = holders.filter(holder => willBeInSync(item, holder))
    placement.lead(item, sortedBy(inSync, ({ leaders }) => leaders)[0] ?? holders[0]!)
  }
  const replicas = holders.map(({ id }) => id)
  return endsBelowMinIsr(source, replicas) ? 'min-isr' : null
}

/** The replica to drop when the replication factor is lowered. */
function leastNeeded(item: Item): Holder {
  const reasonsOf = (holder: Holder) => [
    Number(directoryOf(item, holder).isLeaving),
    Number(!item.source.isr.includes(holder.id)),
    inRackOf(item, holder),
    holder.count,
    Number(holder !== item.leader),
  ]
  return item.holders.reduce((one, other) => {
    const others = reasonsOf(other)
    const differences = reasonsOf(one).map((reason, at) => reason - others[at]!)
    return (differences.find(difference => difference !== 0) ?? 0) >= 0 ? one : other
  })
}

/** The place for one more replica: in the least used rack, then with the most comfortable limit, then the emptiest. */
function bestPlace(placement: Placement, item: Item, limits: readonly Limit[], isAllowed: (holder: Holder) => boolean) {
  let best: { holder: Holder; directory: Directory } | null = null
  let bestScore = Infinity
  const countsMax = placement.items.length + 1
  for (const holder of placement.members) {
    if (hasBit(holder.held, item.rank)) continue
    let score = inRackOf(item, holder) * limits.length * countsMax + holder.count
    for (let at = 0; at < limits.length && score < bestScore && isAllowed(holder); at++, score += countsMax) {
      const directory = placeFor(item, holder, limits[at])
      if (directory !== null) [best, bestScore] = [{ holder, directory }, score]
    }
  }
  return best
}

/** Spreads the replicas of each partition over the racks as evenly as their nodes allow. */
export function* repairRacks(placement: Placement): Steps {
  if (unique(placement.holders.map(({ rack }) => rack)).length < 2) return
  for (const item of placement.items) {
    if (isPause(item.rank)) yield
    while (!item.isFixed && item.holders.some(holder => inRackOf(item, holder) > 1)) {
      yield
      const fullestFirst = sortedBy(item.holders, ({ count }) => -count)
      const from = sortedBy(fullestFirst, holder => -inRackOf(item, holder))[0]!
      const crowd = inRackOf(item, from)
      const place = bestPlace(placement, item, ALL_LIMITS, holder => inRackOf(item, holder) <= crowd - 2)
      if (place === null) break
      placement.move(item, from, place.holder, place.directory)
    }
  }
}

/** Moves replicas out of each full directory, to the other directories of its node or else to other nodes. */
export function* relieve(placement: Placement): Steps {
  for (const holder of placement.holders.filter(({ isActive }) => isActive)) {
    for (const full of holder.directories.filter(one => one.isOnline && one.usedBytes > one.fullBytes)) {
      full.returnBytesMax = full.fillBytesMax
      const excess = () => full.usedBytes - full.fillBytesMax
      const items = placement.itemsOf(holder).filter(one => !one.isFixed && one.bytes > 0)
      const moveOut = (item: Item) => {
        if (!hasBit(holder.held, item.rank) || directoryOf(item, holder) !== full) return
        const sibling = openDirectory(holder, item.bytes, 'fillBytesMax')
        if (sibling !== null) return placement.move(item, holder, holder, sibling)
        const place = bestPlace(placement, item, ['fillBytesMax'], other => keepsRacks(item, holder, other))
        if (place !== null) placement.move(item, holder, place.holder, place.directory)
      }
      // Few moves are best: the largest that are not too large, and then the smallest. But if the small ones are not
      // enough, a larger one must go anyway, and then they can stay.
      const small = items.filter(item => item.bytes <= excess() && directoryOf(item, holder) === full)
      const areEnough = sum(small.map(({ bytes }) => bytes)) >= excess()
      const large = items.filter(({ bytes }) => bytes > excess())
      const rounds = areEnough ? [small.toReversed(), items] : [[], large, small.toReversed()]
      for (const [round, candidates] of rounds.entries()) {
        for (const item of candidates) {
          if (excess() <= 0) break
          if (round > 0 || item.bytes <= excess()) moveOut(item)
          yield
        }
      }
    }
  }
}
