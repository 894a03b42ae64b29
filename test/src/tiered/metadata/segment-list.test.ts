import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SegmentList } from '#src/tiered/metadata/segment-list.js'
import type { RemoteSegment } from '#src/tiered/remote-segment.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { segmentOf } from '../segments.js'

test('the list finds what a search of all segments finds', () => {
  const random = new SeededRandom(testSeed())
  const list = new SegmentList()
  let all: RemoteSegment[] = []
  for (let step = 0; step < 5000; step++) {
    if (all.length > 0 && random.below(all.length + 30) >= 15) {
      const gone = random.below(2) === 0 ? all[0]! : random.pick(all)
      list.remove(gone)
      all = all.filter(segment => segment !== gone)
    } else {
      const start = random.below(200)
      const segment = segmentOf(`${step}`, start, start + random.below(random.pick([3, 30, 150])))
      list.add(segment)
      all = [...all, segment].sort((one, other) => one.startOffset - other.startOffset)
    }
    const offset = random.below(220)
    const found = { all: [...list], holding: list.holding(offset).reverse(), after: list.after(offset) }
    const holding = all.filter(({ startOffset, endOffset }) => startOffset <= offset && offset <= endOffset)
    const after = all.find(({ startOffset }) => startOffset > offset)
    assert.deepEqual(found, { all, holding, after }, `seed ${random.seed}`)
  }
})
