import type { PlannedNode, PlannedPartition } from './placement.js'

/** What two holders could give each other, the smallest first. */
export interface SwapCandidates {
  readonly heavy: PlannedNode
  readonly light: PlannedNode
  readonly given: PlannedPartition[]
  readonly taken: PlannedPartition[]
  /** Whether the heavy one may give a replica without taking one, if the counts allow that. */
  readonly mayGiveAlone: boolean
}

/** Followers for followers, and leaders for leaders. */
export function byRole({ heavy, light, given, taken, mayGiveAlone }: SwapCandidates): SwapCandidates[] {
  return [false, true].map(leads => ({
    heavy,
    light,
    given: given.filter(({ leader }) => (leader === heavy) === leads),
    taken: taken.filter(({ leader }) => (leader === light) === leads),
    mayGiveAlone: mayGiveAlone && (!leads || heavy.leaders > light.leaders),
  }))
}

/** If `giver` takes a replica back and gives another: those from the same one of its directories. */
export function byOriginalDirectory(candidates: SwapCandidates, giver: PlannedNode | null): SwapCandidates[] {
  if (giver === null || giver.directories.length <= 2) return []
  return giver.directories.map(directory => {
    const isFromThere = ({ originalDirectories }: PlannedPartition) => originalDirectories.includes(directory)
    return {
      ...candidates,
      given: candidates.given.filter(isFromThere),
      taken: candidates.taken.filter(isFromThere),
      mayGiveAlone: false,
    }
  })
}

/** The positions of the two replicas whose difference is closest to `wanted`. -1 stands for taking none. */
export function findBestSwap(
  { given, taken }: SwapCandidates,
  wanted: number,
  range: { min: number; max: number },
  isAlone: boolean,
) {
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
