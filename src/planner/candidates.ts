/** The rules for moving a replica, and the search for replicas that may move. */
import { type Directory, type Holder, hasBit, type Item, lowestRank, type Placement } from './placement.js'

/** How many replicas of the item are in the holder's rack. */
export function inRackOf(item: Item, { rack }: Holder): number {
  let count = 0
  for (const holder of item.holders) if (holder.rack === rack) count++
  return count
}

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

export class Candidates {
  readonly #placement: Placement
  /** Racks to which a holder can give nothing. That is found out once for all nodes of the rack. */
  #closed = { from: null as Holder | null, version: -1, racks: new Set<string | null>() }

  constructor(placement: Placement) {
    this.#placement = placement
  }

  /** The smallest first. */
  all(from: Holder, to: Holder, costMax: Cost): Item[] {
    const items: Item[] = []
    this.#scan(from, to, costMax, 0, item => items.push(item) < 0)
    return items
  }

  /** The first one from a position on, which is a part of all ranks from 0 to 1. The search wraps around. */
  next(from: Holder, to: Holder, costMax: Cost, position: number): Item | null {
    return this.#scan(from, to, costMax, Math.floor(position * this.#placement.items.length), () => true)
  }

  #scan(from: Holder, to: Holder, costMax: Cost, start: number, isLast: (item: Item) => boolean): Item | null {
    const mayReturn = to.lost > 0
    const mayArrive = to.receives && (costMax === 1 || (costMax === 0 && from.gained > 0))
    if (!(mayReturn || mayArrive) || (!mayReturn && openDirectory(to, 0, 'fillBytesMax') === null)) return null
    if (costMax === -1 && from.gained === 0) return null
    if (this.#closedRacks(from).has(to.rack)) return null
    const { items } = this.#placement
    const words = from.held.length
    const firstBits = -1 << start
    let passedRacks = false
    for (let step = 0; step <= words; step++) {
      const word = ((start >> 5) + step) % words
      let bits = from.held[word]! & (step === 0 ? firstBits : step === words ? ~firstBits : -1)
      if (costMax === 0) bits &= ~from.original[word]! | to.original[word]!
      else if (costMax === -1) bits &= ~from.original[word]! & to.original[word]!
      for (; bits !== 0; bits &= bits - 1) {
        const item = items[lowestRank(word, bits)]!
        if (item.isFixed || !keepsRacks(item, from, to)) continue
        passedRacks = true
        if (!hasBit(to.held, item.rank) && placeFor(item, to) !== null && isLast(item)) return item
      }
    }
    if (!passedRacks && costMax === 1) this.#closedRacks(from).add(to.rack)
    return null
  }

  #closedRacks(from: Holder): Set<string | null> {
    const { version } = this.#placement
    if (this.#closed.from !== from || this.#closed.version !== version)
      this.#closed = { from, version, racks: new Set() }
    return this.#closed.racks
  }
}
