import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type BatchPlace, isDamaged, judgeBatch, placeFrom, type Verdict } from '#storage/segment/batch-rule.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { batchOf } from '../support.js'

/** Returns a batch with three records in the leader epoch 4. */
const threeAt = (baseOffset: number) => batchOf({ values: ['a', 'b', 'c'], baseOffset, partitionLeaderEpoch: 4 })
const SIZE = threeAt(0).length

/** Judges the first batch of a file, which should follow offset 9. Only `readBytes` of the file were read. */
function judge(file: readonly Buffer[], known: Partial<BatchPlace> = {}, readBytes = Infinity): Verdict {
  const bytes = Buffer.concat([Buffer.alloc(3), ...file])
  return judgeBatch(bytes.subarray(0, 3 + readBytes), 3, placeFrom(10, known), bytes.length)
}

test('a batch that continues the previous one needs no successor', () => {
  assert.equal(judge([threeAt(10), threeAt(10)], { gapsEnd: 0, endOffset: 13, epochOf: () => 4 }, SIZE), 'intact')
})

test('a batch is cut off if the read ends in it, and damaged if its file does', () => {
  for (let bytes = 0; bytes < SIZE; bytes++) {
    assert.equal(judge([threeAt(10)], {}, bytes), 'cut off')
    assert.equal(judge([threeAt(10).subarray(0, bytes)]), 'wrong length')
  }
})

test('the offsets of a batch must lie after the previous one, within the known gaps, and before the end', () => {
  for (const readBytes of [12, SIZE]) assert.equal(judge([threeAt(9)], {}, readBytes), 'wrong base offset')
  assert.equal(judge([threeAt(20)], { gapsEnd: 20 }), 'intact')
  assert.equal(judge([threeAt(21)], { gapsEnd: 20 }), 'wrong base offset')
  assert.equal(judge([threeAt(10)], { endOffset: 12 }), 'wrong base offset')
  assert.equal(judge([threeAt(10).fill(0x7f, 0, 1)]), 'wrong base offset')
})

test('the leader epoch must be that of the last offset, if it is known', () => {
  assert.equal(judge([threeAt(10)], { epochOf: offset => (offset === 12 ? 4 : 3) }), 'intact')
  for (const epoch of [0, 5]) assert.equal(judge([threeAt(10)], { epochOf: () => epoch }), 'wrong leader epoch')
})

test('a batch after a gap waits for the next header, unless it ends its file', () => {
  assert.equal(judge([threeAt(20), threeAt(23)], {}, SIZE + 11), 'unconfirmed')
  assert.equal(judge([threeAt(20), threeAt(23)], {}, SIZE + 12), 'intact')
  assert.equal(judge([threeAt(20)]), 'intact')
  assert.equal(judge([threeAt(20), threeAt(13)], { endOffset: 23 }), 'wrong base offset')
})

test('a batch after a gap is damaged if the next one overlaps it, and fits the previous one', () => {
  for (const next of [10, 22]) assert.equal(judge([threeAt(20), threeAt(next)]), 'wrong base offset')
  for (const next of [threeAt(9), threeAt(13).fill(0, 8)]) assert.equal(judge([threeAt(20), next]), 'intact')
})

test('each flipped bit of a batch is damage', () => {
  for (let bit = 0; bit < 8 * SIZE; bit++) {
    const batch = threeAt(10)
    batch[bit >> 3]! ^= 1 << (bit % 8)
    assert.ok(isDamaged(judge([batch, threeAt(13)], { gapsEnd: 0, epochOf: () => 4 })), `bit ${bit}`)
  }
})

test('random bytes get a verdict, and are never intact', () => {
  const seed = testSeed()
  const random = new SeededRandom(seed)
  for (let round = 0; round < 5000; round++) {
    const bytes = Buffer.from(Array.from({ length: random.below(120) }, () => random.pick([0, 0, 0, 1, 2, 60, 255])))
    assert.notEqual(judge([bytes], {}, random.below(130)), 'intact', `seed ${seed}`)
  }
})
