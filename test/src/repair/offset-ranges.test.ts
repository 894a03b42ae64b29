import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'
import { addRange, covers, formatRanges } from '#src/repair/offset-ranges.js'
import { range } from '../../support/fixtures/scrub-status.js'

test('ranges that touch are merged, and are shown with their last offsets', () => {
  const ranges: OffsetRange[] = []
  for (const one of [range(2, 2), range(4, 6), range(4, 5), range(6, 8), range(9, 10), range(0, 2)])
    addRange(ranges, one)
  assert.equal(formatRanges(ranges), '4-7, 9, 0-1')
  assert.deepEqual(
    [range(4, 8), range(3, 8), range(4, 9)].map(one => covers(ranges, one)),
    [true, false, false],
  )
})
