import { entryOf } from '../base/lists.js'
import { isPause, type Steps } from '../base/slices.js'
import { findCandidate, placeFor } from './candidates.js'
import { evenCounts, positionOf, SAMPLES, spreadGain } from './even-counts.js'
import { type Holder, type Item, isReassigned, type Placement, willBeInSync } from './placement.js'

/**
 * Evens out the preferred leaders by reordering replicas. It first uses the partitions that are reassigned anyway.
 * Others go only to a holder that `mayTakeAny`.
 */
export function* evenLeaders(placement: Placement, mayTakeAny: ((holder: Holder) => boolean) | null): Steps {
  yield* reorder(placement, isReassigned)
  if (mayTakeAny !== null) yield* reorder(placement, (item, to) => mayTakeAny(to) || isReassigned(item))
}

function* reorder(placement: Placement, isAllowed: (item: Item, to: Holder) => boolean): Steps {
  const holders = placement.holders.filter(({ isActive }) => isActive)
  const counts = holders.map(({ leaders }) => leaders)
  if (Math.max(...counts) - Math.min(...counts) < 2) return
  const offers = new Offers(isAllowed)
  for (const item of placement.items) {
    offers.add(item)
    if (isPause(item.rank)) yield
  }
  yield* evenCounts(placement, {
    holders,
    countOf: ({ leaders }) => leaders,
    canShift: (from, to) => offers.choose(from, to, 1) !== null,
    shift: (from, to) => {
      const item = offers.choose(from, to, SAMPLES)
      if (item === null) return false
      placement.lead(item, to)
      offers.add(item, from)
      return true
    },
  })
}

/** The partitions whose leadership one holder could give to another. */
class Offers {
  readonly #isAllowed: (item: Item, to: Holder) => boolean
  /** By giver and taker. A list may still have items that the giver no longer leads. */
  readonly #lists = new Map<Holder, Map<Holder, Item[]>>()
  readonly #topics = new Map<Holder, Int32Array>()
  #samples = 0

  constructor(isAllowed: (item: Item, to: Holder) => boolean) {
    this.#isAllowed = isAllowed
  }

  /** Notes the leader of the item. */
  add(item: Item, previous?: Holder): void {
    const { leader, topic } = item
    if (leader === null) return
    this.#topicsOf(leader)[topic]!++
    if (previous !== undefined) this.#topicsOf(previous)[topic]!--
    if (item.isFixed) return
    const lists = entryOf(this.#lists, leader, () => new Map<Holder, Item[]>())
    for (const to of item.holders) {
      if (to !== leader && this.#isAllowed(item, to) && willBeInSync(item, to)) entryOf(lists, to, () => []).push(item)
    }
  }

  choose(from: Holder, to: Holder, samples: number): Item | null {
    const list = this.#lists.get(from)?.get(to) ?? []
    let best: Item | null = null
    let bestGain = -Infinity
    for (let tried = 0; tried < samples && list.length > 0; ) {
      const at = Math.floor(positionOf(this.#samples++) * list.length)
      const item = list[at]!
      if (item.leader !== from) {
        list[at] = list.at(-1)!
        list.pop()
        continue
      }
      tried++
      const spread = spreadGain(this.#topicsOf(from)[item.topic]!, this.#topicsOf(to)[item.topic]!)
      // Giving a leadership back takes a change out of the plan.
      const gain = item.source.replicas[0] === to.id ? 2 : spread
      if (gain > bestGain) [best, bestGain] = [item, gain]
    }
    return best
  }

  /** How many partitions of each topic it leads. */
  #topicsOf(holder: Holder): Int32Array {
    return entryOf(this.#topics, holder, () => new Int32Array(holder.topics.length))
  }
}

/**
 * For what reordering cannot even out, as when one node has all partitions with a single replica. A holder may then
 * also give a replica with its leadership, and take a follower for it.
 */
export function* tradeLeaders(placement: Placement): Steps {
  const stepOf = (from: Holder, to: Holder): (() => void) | null => {
    const isLed = (item: Item) => item.leader === from && !item.isFixed
    const shared = placement.findShared(from, to, item => isLed(item) && willBeInSync(item, to))
    if (shared !== null) return () => placement.lead(shared, to)
    const led = findCandidate(placement, { from, to, costMax: 1 }, 0, isLed)
    if (led === null) return null
    const give = () => placement.move(led, from, to, placeFor(led, to)!)
    if (from.count > to.count) return give
    const followed = findCandidate(placement, { from: to, to: from, costMax: 1 }, 0, item => item.leader !== to)
    if (followed === null) return null
    return () => {
      const here = placeFor(followed, from)!
      give()
      placement.move(followed, to, from, here)
    }
  }
  yield* evenCounts(placement, {
    holders: placement.members,
    countOf: ({ leaders }) => leaders,
    canShift: (from, to) => stepOf(from, to) !== null,
    shift: (from, to) => {
      const step = stepOf(from, to)
      step?.()
      return step !== null
    },
  })
}
