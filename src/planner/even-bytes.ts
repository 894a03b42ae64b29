/**
 * Evens out bytes without making the replica counts less even. A heavy node swaps a large replica for a small one of a
 * light node. Each swap lowers the sum of the squared loads, so the search ends.
 */
import { sortedBy, sum } from '../base/lists.js'
import type { Steps } from '../base/slices.js'
import { allCandidates, type CopyCost, placeFor } from './candidates.js'
import { marginalCost } from './even-counts.js'
import type { Placement, PlannedNode } from './placement.js'
import { byOriginalDirectory, byRole, findBestSwap, type SwapCandidates } from './swap-candidates.js'

/** Two nodes are uneven if the ratio of their loads is above this. */
const UNEVEN = 1.1
/** Once a plan copies for balance, it aims at this lower ratio, so that a little growth needs no new plan. */
const AIM = 1.08
/** The target ratio for swaps that add no copy to the plan. */
const FREE_AIM = 1.02
const DETOUR_AIMS = [1.05, 1.01]
/** Two nodes whose loads differ by no more than this count as even. */
const DIFFERENCE_BYTES_MIN = 64 * 1024
/** A swap must shift at least this share of an average replica's size, which rules out many useless swaps. */
const GAIN_SHARE_MIN = 0.05

/** The cost limits of a swap: for the replica that the heavy node gives, and for the one that it takes. */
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
  /** Whether swaps may add copies to the plan. */
  readonly mayCopy: boolean
  /** Whether each node must keep its number of preferred leaders. */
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
  // The heaviest and lightest nodes cannot swap. Try swaps among the others, and keep them only if all end up even.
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

  /** Swaps replicas until no uneven pair of nodes has a useful swap. Returns whether anything changed. */
  *evenOut(ratio: number, costs: readonly Costs[], isDone = () => false): Steps<boolean> {
    const placement = this.#placement
    const { openNodes, version: first } = placement
    const indexes = new Map(openNodes.map((node, at) => [node, at]))
    /** For each pair of nodes, the placement version at which it last had nothing to swap. */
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
      // Build the list with the lower cost limit first. It is usually empty, which saves building the other.
      const cheap = takenCost < givenCost ? listTaken() : null
      const given = cheap?.length === 0 ? [] : allCandidates(placement, { from: heavy, to: light, costMax: givenCost })
      yield
      if (given.length === 0) continue
      const whole = { heavy, light, given, taken: cheap ?? listTaken(), mayGiveAlone: cheap === null }
      const giver = givenCost === -1 ? light : takenCost === -1 ? heavy : null
      for (const candidates of this.#keepsLeaders ? byRole(whole) : [whole]) {
        for (const part of byOriginalDirectory(candidates, giver)) yield* this.#trade(part, ratio)
        // A swap across directories makes them uneven, so allow it only if the nodes differ by more than AIM.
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
