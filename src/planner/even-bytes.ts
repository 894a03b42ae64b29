/**
 * Evens out bytes without making the replica counts less even. A heavy node swaps a large replica for a small one of a
 * light node. Each swap lowers the sum of the squared loads, so the search ends.
 */

import { sortedBy, sum } from '../base/lists.js'
import type { Steps } from '../base/slices.js'
import { allCandidates, type CopyCost, placeFor } from './candidates.js'
import { marginalCost } from './even-counts.js'
import { hasSeveralDirectories, type Placement, type PlannedNode } from './placement.js'
import {
  byOriginalDirectory,
  byRole,
  findBestSwap,
  type Shift,
  type Swap,
  type SwapCandidates,
} from './swap-candidates.js'

/** Two nodes are uneven if the ratio of their loads is above this. */
const UNEVEN_RATIO = 1.1
/** The load ratio that balancing aims for. It is below UNEVEN_RATIO, so slight growth triggers no new plan. */
const TARGET_RATIO = 1.08
/** The load ratio to aim for with swaps that only redirect planned copies, and so cost nothing extra. */
const FREE_TARGET_RATIO = 1.02
const DETOUR_RATIOS = [1.05, 1.01]
/** Two nodes whose loads differ by no more than this count as even. */
const DIFFERENCE_BYTES_MIN = 64 * 1024
/** The minimum net bytes of a swap, as a fraction of the average replica size. Smaller swaps are pointless. */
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
  yield* balancer.evenOut(FREE_TARGET_RATIO, FREE)
  if (!mayCopy || isEven()) return
  if (yield* balancer.evenOut(UNEVEN_RATIO, all)) {
    yield* balancer.evenOut(FREE_TARGET_RATIO, FREE)
    yield* balancer.evenOut(TARGET_RATIO, all)
  }
  if (isEven() || (placement.partitions.at(-1)?.bytes ?? 0) > UNEVEN_RATIO * balancer.meanLoad) return
  // The nodes are still uneven, but no direct swap helps. Swaps between nearly even nodes may open up new options, so
  // try tighter ratios. Undo these extra swaps unless all nodes end up even.
  const end = placement.trial()
  for (const ratio of DETOUR_RATIOS) yield* balancer.evenOut(ratio, all, isEven)
  end(isEven())
}

type Loaded = Pick<PlannedNode, 'bytes' | 'weight'>

export function haveEvenBytes(all: readonly Loaded[]): boolean {
  const lightestFirst = sortedBy(all, loadOf)
  return all.length < 2 || !isUneven(lightestFirst.at(-1)!, lightestFirst[0]!, UNEVEN_RATIO)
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
    /** For each node pair, `placement.version` at its last failed search. We retry only after a node changes. */
    const failed = new Float64Array(openNodes.length ** 2).fill(-1)
    search: while (!isDone()) {
      const lightestFirst = sortedBy(openNodes, loadOf)
      for (const heavy of lightestFirst.toReversed()) {
        for (const light of lightestFirst) {
          if (!isUneven(heavy, light, ratio)) break
          const pair = indexes.get(heavy)! * openNodes.length + indexes.get(light)!
          if (failed[pair]! >= Math.max(heavy.version, light.version)) continue
          const { version } = placement
          yield* this.#swapCheapest(heavy, light, ratio, costs)
          if (placement.version !== version) continue search
          failed[pair] = version
        }
      }
      break
    }
    return placement.version !== first
  }

  /** Tries the cost limits in order, and stops at the first that allows a swap between the two nodes. */
  *#swapCheapest(heavy: PlannedNode, light: PlannedNode, ratio: number, costs: readonly Costs[]): Steps {
    const placement = this.#placement
    const { version } = placement
    const hasSwapped = () => placement.version !== version
    for (const [givenCost, takenCost] of costs) {
      const listTaken = () => allCandidates(placement, { from: light, to: heavy, costMax: takenCost })
      // Build the list with the lower cost limit first. It is usually empty, which saves building the other.
      const cheap = takenCost < givenCost ? listTaken() : null
      const given = cheap?.length === 0 ? [] : allCandidates(placement, { from: heavy, to: light, costMax: givenCost })
      yield
      if (given.length === 0) continue
      const whole = { heavy, light, given, taken: cheap ?? listTaken(), mayGiveAlone: cheap === null }
      // A cost of -1 means that the swap undoes a planned move, so a replica returns to its original node. `giver` is
      // that node, which gives away a different replica instead.
      const giver = givenCost === -1 ? light : takenCost === -1 ? heavy : null
      for (const candidates of this.#keepsLeaders ? byRole(whole) : [whole]) {
        for (const part of byOriginalDirectory(candidates, giver)) yield* this.#swapUntilEven(part, ratio)
        // If the two replicas come from different directories of `giver`, the swap unbalances its disks. Accept that
        // only while the two nodes are still uneven.
        const mayMix = giver === null || !hasSeveralDirectories(giver) || isUneven(heavy, light, TARGET_RATIO)
        if (!hasSwapped() && mayMix) yield* this.#swapUntilEven(candidates, ratio)
        if (hasSwapped()) return
      }
    }
  }

  /**
   * Swaps replicas between a heavy and a light node until their loads are within `ratio`, or no swap helps. A swap
   * shifts the difference between the sizes of its two replicas. If the nodes lie on opposite sides of the cluster's
   * mean, swapping ends when either reaches the mean, because it would have to pass further bytes on to a third node.
   *
   * For example, the heavy node has 160 GB, the light one 80 GB, the mean is 100 GB, and `ratio` is 1.1:
   *
   *   1. Shifting 40 GB would make the two equal, so any shift between 0 and 80 GB brings them closer.
   *   2. The light node reaches the mean after 20 GB. With a third of the 10 GB tolerance, we want about 23 GB.
   *   3. The heavy node can give 30 or 50 GB, and take 5 or 15 GB. The closest swap is 30 for 5, which shifts 25 GB.
   *   4. The nodes now have 135 and 105 GB. The light one has reached the mean, so `evenOut` picks the next pair.
   */
  *#swapUntilEven(candidates: SwapCandidates, ratio: number): Steps {
    const { heavy, light } = candidates
    const stopsAtMean = this.#bytesToMean(candidates) > 0
    // Allow a one-way move only as the first swap, and only if the replica counts do not get less even.
    let mayTakeNone =
      candidates.mayGiveAlone && marginalCost(light.count, light) <= marginalCost(heavy.count - 1, heavy)
    while (isUneven(heavy, light, ratio) && (!stopsAtMean || this.#bytesToMean(candidates) > 0)) {
      yield
      const swap = findBestSwap(candidates, this.#chooseShift(candidates, ratio, stopsAtMean), mayTakeNone)
      if (swap === null) return
      this.#applySwap(candidates, swap)
      mayTakeNone = false
    }
  }

  /** The bytes that can shift from the heavy node to the light one before either reaches the mean load. */
  #bytesToMean({ heavy, light }: SwapCandidates): number {
    return Math.min(heavy.bytes - this.meanLoad * heavy.weight, this.meanLoad * light.weight - light.bytes)
  }

  /** Decides how many bytes the next swap should shift from the heavy node to the light one. */
  #chooseShift(candidates: SwapCandidates, ratio: number, stopsAtMean: boolean): Shift {
    const { heavy, light } = candidates
    const toEqual = (heavy.bytes * light.weight - light.bytes * heavy.weight) / (heavy.weight + light.weight)
    const tolerance = this.meanLoad * light.weight * (ratio - 1)
    const wanted = stopsAtMean ? Math.min(toEqual, this.#bytesToMean(candidates) + tolerance / 3) : toEqual
    const min = this.#gainBytesMin
    return { wanted: Math.max(wanted, min), min, max: 2 * toEqual - min }
  }

  /** Removes the two replicas from the candidates, and swaps them if both nodes still have room. */
  #applySwap({ heavy, light, given, taken }: SwapCandidates, swap: Swap): void {
    const [large] = given.splice(swap.given, 1)
    const [small] = swap.taken < 0 ? [] : taken.splice(swap.taken, 1)
    const onLight = placeFor(large!, light)
    const onHeavy = small && placeFor(small, heavy)
    if (onLight === null || onHeavy === null) return
    this.#placement.move(large!, heavy, light, onLight)
    if (onHeavy !== undefined) this.#placement.move(small!, light, heavy, onHeavy)
  }
}
