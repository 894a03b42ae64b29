/** The rules for moving a replica, and the search for replicas that may move. */
import { type Directory, type Holder, hasBit, type Item, inRackOf, lowestRank, type Placement } from './placement.js'

/** The rack rule: no move crowds the replicas of a partition into racks more than they are. */
export function keepsRacks(item: Item, from: Holder, to: Holder): boolean {
  return from.rack === to.rack || inRackOf(item, to) < inRackOf(item, from)
}

export type Limit = 'fillBytesMax' | 'fullBytes'

/** The open directory with room that has the fewest replicas for its size. */
export function openDirectory(holder: Holder, bytes: number, limit: Limit): Directory | null {
  let best: Directory | null = null
  for (const directory of holder.directories) {
    if (!directory.isOpen || directory.usedBytes + bytes > directory[limit]) continue
    if (best === null || (directory.count + 1) / directory.weight < (best.count + 1) / best.weight) best = directory
  }
  return best
}

/** Where a holder that has no replica of the item would put one; null if it cannot take one. */
export function placeFor(item: Item, holder: Holder, limit: Limit = 'fillBytesMax'): Directory | null {
  if (!hasBit(holder.original, item.rank)) return holder.receives ? openDirectory(holder, item.bytes, limit) : null
  // The replica would stay where it is. A reassignment does not wait for such a one, so it must be in sync.
  const home = item.homes[item.source.replicas.indexOf(holder.id)]!
  const mayStay = !home.isLeaving && item.source.isr.includes(holder.id)
  return mayStay && home.usedBytes + item.bytes <= home.returnBytesMax ? home : null
}

/** By how many replicas a move raises those that the plan copies: 1, 0 if it redirects a copy, -1 if it saves one. */
export type Cost = -1 | 0 | 1

/** The replicas that one holder can give to another. */
export interface Way {
  readonly from: Holder
  readonly to: Holder
  readonly costMax: Cost
}

/** The smallest first. */
export function allCandidates(placement: Placement, way: Way): Item[] {
  const items: Item[] = []
  findCandidate(placement, way, 0, item => items.push(item) < 0)
  return items
}

/** The first one that passes the test, from a position on: 0 is the smallest item, 1 the largest. It wraps around. */
export function findCandidate({ items }: Placement, way: Way, position = 0, test?: (item: Item) => boolean) {
  const { from, to, costMax } = way
  const mayArrive = to.receives && (costMax === 1 || (costMax === 0 && from.gained > 0))
  if (to.lost === 0 && !(mayArrive && openDirectory(to, 0, 'fillBytesMax') !== null)) return null
  if (costMax === -1 && from.gained === 0) return null
  const { held, original } = from
  const [, fromTwo, fromThree] = from.rack
  const [toOne, toTwo] = to.rack
  const isAcrossRacks = from.rack !== to.rack
  const start = Math.floor(position * items.length)
  const firstBits = -1 << start
  // Most items fail for the same few reasons, which are checked for 32 of them at once.
  for (let step = 0, word = start >> 5; step <= held.length; step++, word = word + 1 < held.length ? word + 1 : 0) {
    let bits = held[word]! & ~to.held[word]!
    if (bits === 0) continue
    if (isAcrossRacks) bits &= ~toOne[word]! | (fromTwo[word]! & ~toTwo[word]!) | fromThree[word]!
    if (costMax === 0) bits &= ~original[word]! | to.original[word]!
    else if (costMax === -1) bits &= ~original[word]! & to.original[word]!
    if (step === 0) bits &= firstBits
    else if (step === held.length) bits &= ~firstBits
    for (; bits !== 0; bits &= bits - 1) {
      const item = items[lowestRank(word, bits)]!
      if (item.isFixed || (isAcrossRacks && hasBit(fromThree, item.rank) && !keepsRacks(item, from, to))) continue
      if (placeFor(item, to) !== null && (test === undefined || test(item))) return item
    }
  }
  return null
}
