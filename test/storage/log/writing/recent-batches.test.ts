import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecentBatches } from '#storage/log/writing/recent-batches.js'

test('the sixteen newest batches are found at every position of the ring, and older ones are not', () => {
  const recent = new RecentBatches()
  assert.equal(recent.slotOf(0), -1)
  // Batch n has 100 bytes and the offsets 4n to 4n + 2. Offset 4n + 3 is a gap.
  for (let count = 1; count <= 34; count++) {
    recent.add(4 * (count - 1), 4 * (count - 1) + 2, 100 * (count - 1))
    for (let offset = 0; offset <= 4 * count; offset++) {
      const wanted = Math.floor((offset + 1) / 4)
      const isKnown = offset >= 4 * (count - 16) && wanted < count
      const slot = recent.slotOf(offset)
      const found =
        slot < 0 ? null : [recent.baseOffsetAt(slot), recent.positionAt(slot), recent.endOf(slot, 100 * count)]
      assert.deepEqual(found, isKnown ? [4 * wanted, 100 * wanted, 100 * wanted + 100] : null, `${offset} of ${count}`)
    }
  }
  recent.clear()
  assert.equal(recent.slotOf(4 * 33), -1)
})
