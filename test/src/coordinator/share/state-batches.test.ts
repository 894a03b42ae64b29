import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { StateBatch } from '#src/coordinator/share/share-state.js'
import { mergeBatches } from '#src/coordinator/share/state-batches.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { batch, randomBatches } from './support.js'

function mergedByOffset(batches: readonly StateBatch[], startOffset: number): StateBatch[] {
  const ranked = batches.toSorted((a, b) => b.deliveryCount - a.deliveryCount || b.deliveryState - a.deliveryState)
  const merged: StateBatch[] = []
  for (let offset = startOffset; offset < 50; offset++) {
    const winner = ranked.find(each => each.firstOffset <= offset && offset <= each.lastOffset)
    if (winner === undefined) continue
    const { deliveryState, deliveryCount } = winner
    const last = merged.at(-1)
    const continues =
      last?.lastOffset === offset - 1 && last.deliveryState === deliveryState && last.deliveryCount === deliveryCount
    merged.push(batch(continues ? merged.pop()!.firstOffset : offset, offset, deliveryState, deliveryCount))
  }
  return merged
}

test('merging gives the same as deciding each offset by itself', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 3000; round++) {
    const [stored, added, startOffset] = [randomBatches(random, 0), randomBatches(random, 0), random.below(12) - 1]
    assert.deepEqual(
      mergeBatches(stored, added, startOffset),
      mergedByOffset([...stored, ...added], startOffset),
      `SEED=${random.seed}`,
    )
  }
})

test('many batches in reverse order and the largest offsets are merged', () => {
  const reversed = Array.from({ length: 200_000 }, (_, index) => batch(199_999 - index, 199_999 - index))
  const last = Number.MAX_SAFE_INTEGER
  assert.deepEqual(mergeBatches([batch(0, last, 0)], reversed, -1), [batch(0, 199_999), batch(200_000, last, 0)])
})
