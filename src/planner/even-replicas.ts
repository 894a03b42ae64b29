import type { Steps } from '../base/slices.js'
import { type Cost, findCandidate, placeFor, type Way } from './candidates.js'
import { evenCounts, positionOf, SAMPLES, spreadGain } from './even-counts.js'
import { type Directory, directoryOf, type Holder, type Item, type Placement } from './placement.js'

/** Evens out the number of replicas. Unless `mayCopy`, it only redirects what the plan copies anyway. */
export function* evenReplicas(placement: Placement, mayCopy: boolean): Steps {
  let samples = 0
  const choose = (way: Way, test?: (item: Item) => boolean): Item | null => {
    let best: Item | null = null
    let bestGain = -Infinity
    for (let tried = 0; tried < SAMPLES; tried++) {
      const item = findCandidate(placement, way, positionOf(samples++), test)
      if (item === null) break
      const gain = spreadGain(way.from.topics[item.topic]!, way.to.topics[item.topic]!)
      if (gain <= bestGain) continue
      best = item
      bestGain = gain
    }
    return best
  }
  // A replica from the fullest directory saves a move between the directories.
  const chooseForDirectories = (way: Way): Item | null => {
    const fullest = fullestDirectory(way.from)
    return (fullest && choose(way, item => directoryOf(item, way.from) === fullest)) ?? choose(way)
  }
  const costs: readonly Cost[] = mayCopy ? [0, 1] : [0]
  for (const costMax of costs) {
    yield* evenCounts(placement, {
      holders: placement.members,
      countOf: ({ count }) => count,
      canShift: (from, to) => findCandidate(placement, { from, to, costMax }) !== null,
      shift: (from, to) => {
        const redirected = costMax === 1 && from.gained > 0 ? choose({ from, to, costMax: 0 }) : null
        const item = redirected ?? chooseForDirectories({ from, to, costMax })
        if (item !== null) placement.move(item, from, to, placeFor(item, to)!)
        return item !== null
      },
    })
  }
}

/** Null if there is no choice. */
function fullestDirectory({ directories }: Holder): Directory | null {
  if (directories.length <= 2) return null
  const levelOf = ({ count, weight, isOpen }: Directory) => (isOpen ? count / weight : 0)
  return directories.reduce((one, other) => (levelOf(other) > levelOf(one) ? other : one))
}
