/**
 * Evens out bytes without changing how even the counts are: a heavy holder gives a large replica to a light one, and
 * takes a small one for it. Each trade lowers the sum of squares, so this ends.
 */
import { sortedBy, sum } from '../base/lists.js'
import { Candidates, type Cost, placeFor } from './candidates.js'
import { marginOf } from './even-counts.js'
import type { Holder, Item, Placement } from './placement.js'
import type { Steps } from './steps.js'

/** Two holders are uneven if one has more than this times the bytes of the other. */
const UNEVEN = 1.1
/** A plan that copies because of that goes further, so that a little growth does not call for the next plan. */
const AIM = 1.08
/** The same for trades that copy no additional replica. */
const FREE_AIM = 1.02
/** Smaller differences are ignored. */
const DIFFERENCE_BYTES_MIN = 64 * 1024
/** A trade must shift this part of an average replica. That limits the work beside a partition too large to even out. */
const GAIN_SHARE_MIN = 0.05

/** The highest costs of the replica that the heavy holder gives, and of the one that it takes. */
type Costs = readonly [given: Cost, taken: Cost]
const FREE: readonly Costs[] = [
  [0, 0],
  [-1, 1],
  [1, -1],
]
const PAID: readonly Costs[] = [
  [0, 1],
  [1, 0],
  [1, 1],
]

export interface ByteRules {
  /** Whether trades may copy replicas that would stay otherwise. */
  readonly mayCopy: boolean
  /** Whether each holder must keep its number of leaders. */
  readonly keepsLeaders: boolean
}

export function* evenBytes(placement: Placement, { mayCopy, keepsLeaders }: ByteRules): Steps {
  const trader = new Trader(placement, keepsLeaders)
  yield* trader.evenOut(FREE_AIM, FREE)
  if (!mayCopy || !(yield* trader.evenOut(UNEVEN, [...FREE, ...PAID]))) return
  yield* trader.evenOut(FREE_AIM, FREE)
  yield* trader.evenOut(AIM, [...FREE, ...PAID])
}

function loadOf({ bytes, weight }: Holder): number {
  return bytes / weight
}

function isUneven(heavy: Holder, light: Holder, ratio: number): boolean {
  return loadOf(heavy) > ratio * loadOf(light) && loadOf(heavy) - loadOf(light) > DIFFERENCE_BYTES_MIN
}

class Trader {
  readonly #placement: Placement
  readonly #candidates: Candidates
  /** Whether a replica leads, for each kind of replicas that may be traded for each other; null for any. */
  readonly #roles: readonly (boolean | null)[]
  readonly #meanLoad: number
  readonly #gainBytesMin: number

  constructor(placement: Placement, keepsLeaders: boolean) {
    const total = (key: 'bytes' | 'count' | 'weight') => sum(placement.members.map(holder => holder[key]))
    this.#placement = placement
    this.#candidates = new Candidates(placement)
    this.#roles = keepsLeaders ? [false, true] : [null]
    this.#meanLoad = total('bytes') / total('weight')
    this.#gainBytesMin = Math.max((GAIN_SHARE_MIN * total('bytes')) / total('count'), 1)
  }

  /** Trades until no uneven pair can. Returns whether anything changed. */
  *evenOut(ratio: number, costs: readonly Costs[]): Steps<boolean> {
    const placement = this.#placement
    const { members, version: first } = placement
    const indexes = new Map(members.map((holder, at) => [holder, at]))
    /** For each pair, the version at which it had nothing to trade. */
    const failed = new Float64Array(members.length ** 2).fill(-1)
    search: for (;;) {
      const lightestFirst = sortedBy(members, loadOf)
      for (const heavy of lightestFirst.toReversed()) {
        for (const light of lightestFirst) {
          if (!isUneven(heavy, light, ratio)) break
          const pair = indexes.get(heavy)! * members.length + indexes.get(light)!
          if (failed[pair]! >= Math.max(heavy.version, light.version)) continue
          const { version } = placement
          yield* this.#tradeCheapest(heavy, light, ratio, costs)
          if (placement.version !== version) continue search
          failed[pair] = version
        }
      }
      return placement.version !== first
    }
  }

  *#tradeCheapest(heavy: Holder, light: Holder, ratio: number, costs: readonly Costs[]): Steps {
    const { version } = this.#placement
    for (const [givenCost, takenCost] of costs) {
      // The list with the lower cost is the shorter one, and mostly empty.
      const isTakenCheaper = takenCost < givenCost
      const cheap = isTakenCheaper ? this.#candidates.all(light, heavy, takenCost) : null
      yield
      if (cheap?.length === 0) continue
      const given = this.#candidates.all(heavy, light, givenCost)
      yield
      if (given.length === 0) continue
      const taken = cheap ?? this.#candidates.all(light, heavy, takenCost)
      for (const leads of this.#roles) {
        const of = (items: Item[], holder: Holder) =>
          leads === null ? items : items.filter(item => (item.leader === holder) === leads)
        const mayGiveAlone = !isTakenCheaper && (leads !== true || heavy.leaders > light.leaders)
        yield* this.#trade({ heavy, light, given: of(given, heavy), taken: of(taken, light) }, ratio, mayGiveAlone)
        if (this.#placement.version !== version) return
      }
    }
  }

  *#trade(market: Market, ratio: number, mayGiveAlone: boolean): Steps {
    const { heavy, light, given, taken } = market
    const mean = this.#meanLoad
    const toMean = () => Math.min(heavy.bytes - mean * heavy.weight, mean * light.weight - light.bytes)
    // A holder that passes the mean would have to pass on what it gets.
    const stopsAtMean = toMean() > 0
    for (let isFirst = true; isUneven(heavy, light, ratio) && !(stopsAtMean && toMean() <= 0); isFirst = false) {
      yield
      const even = (heavy.bytes * light.weight - light.bytes * heavy.weight) / (heavy.weight + light.weight)
      const range = { min: this.#gainBytesMin, max: 2 * even - this.#gainBytesMin }
      const wanted = stopsAtMean ? Math.min(even, toMean() + (mean * light.weight * (ratio - 1)) / 3) : even
      const isAlone = isFirst && mayGiveAlone && marginOf(light.count, light) <= marginOf(heavy.count - 1, heavy)
      const trade = bestTrade(market, Math.max(wanted, range.min), range, isAlone)
      if (trade === null) return
      const [large] = given.splice(trade.given, 1)
      const [small] = trade.taken < 0 ? [] : taken.splice(trade.taken, 1)
      const there = placeFor(large!, light)
      const here = small && placeFor(small, heavy)
      if (there === null || here === null) continue
      this.#placement.move(large!, heavy, light, there)
      if (here !== undefined) this.#placement.move(small!, light, heavy, here)
    }
  }
}

/** What two holders could give each other, the smallest first. */
interface Market {
  readonly heavy: Holder
  readonly light: Holder
  readonly given: Item[]
  readonly taken: Item[]
}

/** The positions of the two replicas whose difference is closest to `wanted`. -1 stands for taking none. */
function bestTrade({ given, taken }: Market, wanted: number, range: { min: number; max: number }, isAlone: boolean) {
  const first = isAlone ? -1 : 0
  if (given.length === 0 || taken.length === first) return null
  const takenBytes = (at: number) => (at < 0 ? 0 : taken[at]!.bytes)
  const largest = given.length - 1
  let best: { given: number; taken: number } | null = null
  let bestMiss = Infinity
  // If the largest difference is not enough, there is nothing to search.
  const start = given[largest]!.bytes - takenBytes(first) <= wanted ? largest : 0
  for (let at = start, near = first; at <= largest; at++) {
    const { bytes } = given[at]!
    while (near + 1 < taken.length && takenBytes(near + 1) < bytes - wanted) near++
    for (let other = near; other <= near + 1 && other < taken.length; other++) {
      const gain = bytes - takenBytes(other)
      // Of two trades that are about as good, the one that copies less wins.
      const miss = Math.abs(gain - wanted) + (bytes + takenBytes(other)) / 100
      if (gain >= range.min && gain <= range.max && miss < bestMiss)
        [best, bestMiss] = [{ given: at, taken: other }, miss]
    }
  }
  return best
}
