/**
 * Evens out bytes without changing how even the counts are: a heavy holder gives a large replica to a light one, and
 * takes a small one for it. Each trade lowers the sum of squares, so this ends.
 */
import { sortedBy, sum } from '../base/lists.js'
import type { Steps } from '../base/slices.js'
import { allCandidates, type CopyCost, placeFor } from './candidates.js'
import { marginalCost } from './even-counts.js'
import type { Placement, PlannedNode } from './placement.js'
import { byOriginalDirectory, byRole, findBestSwap, type SwapCandidates } from './swap-candidates.js'

/** Two holders are uneven if one has more than this times the bytes of the other. */
const UNEVEN = 1.1
/** A plan that copies because of that goes further, so that a little growth does not call for the next plan. */
const AIM = 1.08
/** The same for trades that copy no additional replica. */
const FREE_AIM = 1.02
const DETOUR_AIMS = [1.05, 1.01]
/** Smaller differences are ignored. */
const DIFFERENCE_BYTES_MIN = 64 * 1024
/** A trade must shift this part of an average replica. That limits the trades beside a huge partition. */
const GAIN_SHARE_MIN = 0.05

/** The highest costs of the replica that the heavy holder gives, and of the one that it takes. */
type Costs = readonly [given: CopyCost, taken: CopyCost]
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
  const balancer = new ByteBalancer(placement, keepsLeaders)
  const all = [...FREE, ...PAID]
  const isEven = () => haveEvenBytes(placement.openNodes)
  yield* balancer.evenOut(FREE_AIM, FREE)
  if (!mayCopy || isEven()) return
  if (yield* balancer.evenOut(UNEVEN, all)) {
    yield* balancer.evenOut(FREE_AIM, FREE)
    yield* balancer.evenOut(AIM, all)
  }
  if (isEven() || (placement.partitions.at(-1)?.bytes ?? 0) > UNEVEN * balancer.meanLoad) return
  // The heaviest and the lightest cannot trade, but trades among the others may open a way. Otherwise they are useless.
  const end = placement.trial()
  for (const ratio of DETOUR_AIMS) yield* balancer.evenOut(ratio, all, isEven)
  end(isEven())
}

type Loaded = Pick<PlannedNode, 'bytes' | 'weight'>

export function haveEvenBytes(all: readonly Loaded[]): boolean {
  const lightestFirst = sortedBy(all, loadOf)
  return all.length < 2 || !isUneven(lightestFirst.at(-1)!, lightestFirst[0]!, UNEVEN)
}

function loadOf({ bytes, weight }: Loaded): number {
  return bytes / weight
}

function isUneven(heavy: Loaded, light: Loaded, ratio: number): boolean {
  return loadOf(heavy) > ratio * loadOf(light) && loadOf(heavy) - loadOf(light) > DIFFERENCE_BYTES_MIN
}

class ByteBalancer {
  readonly #placement: Placement
  readonly #keepsLeaders: boolean
  readonly meanLoad: number
  readonly #gainBytesMin: number

  constructor(placement: Placement, keepsLeaders: boolean) {
    const total = (key: 'bytes' | 'count' | 'weight') => sum(placement.openNodes.map(node => node[key]))
    this.#placement = placement
    this.#keepsLeaders = keepsLeaders
    this.meanLoad = total('bytes') / total('weight')
    this.#gainBytesMin = Math.max((GAIN_SHARE_MIN * total('bytes')) / total('count'), 1)
  }

  /** Trades until no uneven pair can. Returns whether anything changed. */
  *evenOut(ratio: number, costs: readonly Costs[], isDone = () => false): Steps<boolean> {
    const placement = this.#placement
    const { openNodes, version: first } = placement
    const indexes = new Map(openNodes.map((node, at) => [node, at]))
    /** For each pair, the version at which it had nothing to trade. */
    const failed = new Float64Array(openNodes.length ** 2).fill(-1)
    search: while (!isDone()) {
      const lightestFirst = sortedBy(openNodes, loadOf)
      for (const heavy of lightestFirst.toReversed()) {
        for (const light of lightestFirst) {
          if (!isUneven(heavy, light, ratio)) break
          const pair = indexes.get(heavy)! * openNodes.length + indexes.get(light)!
          if (failed[pair]! >= Math.max(heavy.version, light.version)) continue
          const { version } = placement
          yield* this.#tradeCheapest(heavy, light, ratio, costs)
          if (placement.version !== version) continue search
          failed[pair] = version
        }
      }
      break
    }
    return placement.version !== first
  }

  *#tradeCheapest(heavy: PlannedNode, light: PlannedNode, ratio: number, costs: readonly Costs[]): Steps {
    const placement = this.#placement
    const { version } = placement
    for (const [givenCost, takenCost] of costs) {
      const listTaken = () => allCandidates(placement, { from: light, to: heavy, costMax: takenCost })
      // The list with the lower cost is the shorter one, and mostly empty.
      const cheap = takenCost < givenCost ? listTaken() : null
      const given = cheap?.length === 0 ? [] : allCandidates(placement, { from: heavy, to: light, costMax: givenCost })
      yield
      if (given.length === 0) continue
      const whole = { heavy, light, given, taken: cheap ?? listTaken(), mayGiveAlone: cheap === null }
      const giver = givenCost === -1 ? light : takenCost === -1 ? heavy : null
      for (const candidates of this.#keepsLeaders ? byRole(whole) : [whole]) {
        for (const part of byOriginalDirectory(candidates, giver)) yield* this.#trade(part, ratio)
        // Replicas from different directories make those uneven, which is not worth a small gain.
        const isDivided = giver !== null && giver.directories.length > 2
        if (placement.version === version && (!isDivided || isUneven(heavy, light, AIM)))
          yield* this.#trade(candidates, ratio)
        if (placement.version !== version) return
      }
    }
  }

  *#trade(candidates: SwapCandidates, ratio: number): Steps {
    const { heavy, light, given, taken, mayGiveAlone } = candidates
    const mean = this.meanLoad
    const toMean = () => Math.min(heavy.bytes - mean * heavy.weight, mean * light.weight - light.bytes)
    // A holder that passes the mean would have to pass on what it gets.
    const stopsAtMean = toMean() > 0
    for (let isFirst = true; isUneven(heavy, light, ratio) && !(stopsAtMean && toMean() <= 0); isFirst = false) {
      yield
      const even = (heavy.bytes * light.weight - light.bytes * heavy.weight) / (heavy.weight + light.weight)
      const range = { min: this.#gainBytesMin, max: 2 * even - this.#gainBytesMin }
      const wanted = stopsAtMean ? Math.min(even, toMean() + (mean * light.weight * (ratio - 1)) / 3) : even
      const isAlone =
        isFirst && mayGiveAlone && marginalCost(light.count, light) <= marginalCost(heavy.count - 1, heavy)
      const trade = findBestSwap(candidates, Math.max(wanted, range.min), range, isAlone)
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
