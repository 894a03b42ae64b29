import { hasSeveralDirectories, type PlannedNode, type PlannedPartition } from './placement.js'

/** The replicas that a heavy and a light node could exchange. Both lists are sorted by size. */
export interface SwapCandidates {
  readonly heavy: PlannedNode
  readonly light: PlannedNode
  readonly given: PlannedPartition[]
  readonly taken: PlannedPartition[]
  /** Whether the heavy node may give a replica without taking one back, if replica counts stay as even. */
  readonly mayGiveAlone: boolean
}

/** Splits the candidates, so that followers are swapped only for followers, and leaders for leaders. */
export function byRole({ heavy, light, given, taken, mayGiveAlone }: SwapCandidates): SwapCandidates[] {
  return [false, true].map(leads => ({
    heavy,
    light,
    given: given.filter(({ leader }) => (leader === heavy) === leads),
    taken: taken.filter(({ leader }) => (leader === light) === leads),
    mayGiveAlone: mayGiveAlone && (!leads || heavy.leaders > light.leaders),
  }))
}

/**
 * Splits the candidates by their original directory on node `giver`. Swapping within one group replaces a replica with
 * another on the same disk, which keeps that node's disks balanced.
 */
export function byOriginalDirectory(candidates: SwapCandidates, giver: PlannedNode | null): SwapCandidates[] {
  if (giver === null || !hasSeveralDirectories(giver)) return []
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

/** The net bytes that a swap should move: the ideal amount and the acceptable range. */
export type Shift = Readonly<Record<'wanted' | 'min' | 'max', number>>
/** Indexes into the two lists of `SwapCandidates`. `taken` is -1 if no replica is taken in return. */
export type Swap = Readonly<Record<'given' | 'taken', number>>

/** Finds the two replicas whose difference in size is closest to `wanted`. Returns null if none is in range. */
export function findBestSwap({ given, taken }: SwapCandidates, { wanted, min, max }: Shift, mayTakeNone: boolean) {
  const first = mayTakeNone ? -1 : 0
  if (given.length === 0 || taken.length === first) return null
  const takenBytes = (at: number) => (at < 0 ? 0 : taken[at]!.bytes)
  const largest = given.length - 1
  let best: Swap | null = null
  let bestMiss = Infinity
  // Shortcut: if even the biggest possible swap moves no more than `wanted`, try only the largest replica.
  const start = given[largest]!.bytes - takenBytes(first) <= wanted ? largest : 0
  for (let at = start, near = first; at <= largest; at++) {
    const { bytes } = given[at]!
    while (near + 1 < taken.length && takenBytes(near + 1) < bytes - wanted) near++
    for (let other = near; other <= near + 1 && other < taken.length; other++) {
      const gain = bytes - takenBytes(other)
      // Add 1% of the copied bytes as a penalty, so that the smaller of two similar swaps wins.
      const miss = Math.abs(gain - wanted) + (bytes + takenBytes(other)) / 100
      if (gain >= min && gain <= max && miss < bestMiss) [best, bestMiss] = [{ given: at, taken: other }, miss]
    }
  }
  return best
}
