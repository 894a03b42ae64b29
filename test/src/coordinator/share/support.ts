import type { ShareKey, StateBatch, StateWrite } from '#src/coordinator/share/share-state.js'
import type { SeededRandom } from '../../../support/random.js'

export const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAABw'

export function keyOf(partition: number, groupId = 'jobs'): ShareKey {
  return { groupId, topicId: TOPIC_ID, partition }
}

export function batch(firstOffset: number, lastOffset: number, deliveryState = 2, deliveryCount = 1): StateBatch {
  return { firstOffset, lastOffset, deliveryState, deliveryCount }
}

export function change(
  startOffset: number,
  stateBatches: readonly StateBatch[] = [],
  more: Partial<StateWrite> = {},
): StateWrite {
  return { stateEpoch: 1, leaderEpoch: 0, startOffset, deliveryCompleteCount: 0, stateBatches, ...more }
}

export function randomBatches(random: SeededRandom, from: number): StateBatch[] {
  return Array.from({ length: random.below(7) }, () => {
    const first = from + random.below(30)
    return batch(first, first + random.below(10), random.pick([0, 2, 3, 4]), random.below(3))
  })
}
