import { entryOf, sortedBy, sum } from '../base/lists.js'
import { Candidates, placeFor } from './candidates.js'
import { evenCounts, positionOf, SAMPLES, spreadGain } from './even-counts.js'
import { type Holder, hasBit, type Item, isReassigned, type Placement } from './placement.js'
import { isPause, type Steps } from './steps.js'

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
  readonly #topics = new Map<Holder, Map<string, number>>()
  #samples = 0

  constructor(isAllowed: (item: Item, to: Holder) => boolean) {
    this.#isAllowed = isAllowed
  }

  /** Notes the leader of the item. */
  add(item: Item, previous?: Holder): void {
    const { leader, source } = item
    if (leader === null) return
    this.#count(leader, source.topic, 1)
    if (previous !== undefined) this.#count(previous, source.topic, -1)
    if (item.isFixed) return
    const lists = entryOf(this.#lists, leader, () => new Map<Holder, Item[]>())
    for (const to of item.holders) {
      const willBeInSync = !hasBit(to.original, item.rank) || source.isr.includes(to.id)
      if (to !== leader && willBeInSync && this.#isAllowed(item, to)) entryOf(lists, to, () => []).push(item)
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
      const { topic, replicas } = item.source
      const spread = spreadGain(this.#topics.get(from)!.get(topic), this.#topics.get(to)?.get(topic))
      // Giving a leadership back takes a change out of the plan.
      const gain = replicas[0] === to.id ? 2 : spread
      if (gain > bestGain) [best, bestGain] = [item, gain]
    }
    return best
  }

  #count(holder: Holder, topic: string, change: number): void {
    const topics = entryOf(this.#topics, holder, () => new Map<string, number>())
    topics.set(topic, (topics.get(topic) ?? 0) + change)
  }
}

/**
 * For what reordering cannot even out, as when one node has all partitions with a single replica. A holder that leads
 * too much gives a replica with its leadership, and takes a follower for it. Returns whether anything changed.
 */
export function* tradeLeaders(placement: Placement): Steps<boolean> {
  const { members, version } = placement
  const candidates = new Candidates(placement)
  const mean = sum(members.map(({ leaders }) => leaders)) / members.length
  for (const from of sortedBy(members, ({ leaders }) => -leaders)) {
    for (const to of sortedBy(members, ({ leaders }) => leaders)) {
      const isNeeded = () => from.leaders - to.leaders >= 2 && from.leaders > mean && to.leaders < mean
      if (!isNeeded()) continue
      const led = candidates.all(from, to, 1).filter(item => item.leader === from)
      const followed = led.length === 0 ? [] : candidates.all(to, from, 1).filter(item => item.leader !== to)
      followed.reverse()
      for (const item of led) {
        yield
        if (!isNeeded() || placeFor(item, to) === null) break
        if (from.count <= to.count) {
          const other = followed.pop()
          if (other === undefined || placeFor(other, from) === null) break
          placement.move(other, to, from, placeFor(other, from)!)
        }
        placement.move(item, from, to, placeFor(item, to)!)
      }
      yield
    }
  }
  return placement.version !== version
}
