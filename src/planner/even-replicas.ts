import { Candidates, type Cost, placeFor } from './candidates.js'
import { evenCounts, positionOf, SAMPLES, spreadGain } from './even-counts.js'
import type { Holder, Item, Placement } from './placement.js'
import type { Steps } from './steps.js'

/** Evens out the number of replicas. Unless `mayCopy`, it only redirects what the plan copies anyway. */
export function* evenReplicas(placement: Placement, mayCopy: boolean): Steps {
  const candidates = new Candidates(placement)
  let samples = 0
  const choose = (from: Holder, to: Holder, costMax: Cost): Item | null => {
    let best: Item | null = null
    let bestGain = -Infinity
    for (let tried = 0; tried < SAMPLES; tried++) {
      const item = candidates.next(from, to, costMax, positionOf(samples++))
      if (item === null) break
      const gain = spreadGain(from.topics.get(item.source.topic), to.topics.get(item.source.topic))
      if (gain > bestGain) [best, bestGain] = [item, gain]
    }
    return best
  }
  for (const costMax of mayCopy ? ([0, 1] as const) : ([0] as const)) {
    yield* evenCounts(placement, {
      holders: placement.members,
      countOf: ({ count }) => count,
      canShift: (from, to) => candidates.next(from, to, costMax, 0) !== null,
      shift: (from, to) => {
        const item = (costMax === 1 && from.gained > 0 ? choose(from, to, 0) : null) ?? choose(from, to, costMax)
        if (item !== null) placement.move(item, from, to, placeFor(item, to)!)
        return item !== null
      },
    })
  }
}
