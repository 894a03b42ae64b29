import assert from 'node:assert/strict'
import { test } from 'node:test'
import { truncationTarget } from '#src/replication/partition/truncation-target.js'

/** A log with these epochs, as [epoch, start offset], and this log end offset. */
function log(epochs: [number, number][], logEndOffset: number, highWatermark = 0) {
  return {
    logEndOffset,
    highWatermark,
    endOffsetOf: (epoch: number) => {
      const at = epochs.findLastIndex(([each]) => each <= epoch)
      if (at === -1 || epoch > epochs.at(-1)![0]) return { epoch: -1, endOffset: -1 }
      return { epoch: epochs[at]![0], endOffset: epochs[at + 1]?.[1] ?? logEndOffset }
    },
  }
}

test('both logs have the epoch: truncate to its lower end offset', () => {
  const own = log([[1, 0], [2, 50]], 70) // biome-ignore format: as in the drawing
  assert.equal(truncationTarget(own, { epoch: 1, endOffset: 40 }), 40)
  assert.equal(truncationTarget(own, { epoch: 1, endOffset: 60 }), 50)
  assert.equal(truncationTarget(own, { epoch: 2, endOffset: 60 }), 60)
})

test('the follower has only an earlier epoch: truncate to its end, and compare again', () => {
  const own = log([[1, 0], [5, 20]], 50) // biome-ignore format: as in the drawing
  assert.equal(truncationTarget(own, { epoch: 4, endOffset: 40 }), 20)
})

test("the follower has no such early epoch: truncate to the leader's end offset", () => {
  assert.equal(truncationTarget(log([[5, 20]], 50), { epoch: 3, endOffset: 30 }), 30)
  assert.equal(truncationTarget(log([[5, 20]], 50), { epoch: 3, endOffset: 80 }), 50)
})

test('the leader has no epochs: truncate to the high watermark', () => {
  assert.equal(truncationTarget(log([[1, 0]], 50, 30), { epoch: -1, endOffset: -1 }), 30)
  assert.equal(truncationTarget(log([[1, 0]], 50, 30), { epoch: -1, endOffset: 45 }), 45)
})

test("the leader knows an end offset but no epoch: truncate to that offset, whatever the follower's epochs are", () => {
  const own = { ...log([[1, 20]], 50), endOffsetOf: () => ({ epoch: -1, endOffset: 20 }) }
  assert.equal(truncationTarget(own, { epoch: -1, endOffset: 45 }), 45)
})

test('epoch 0 and end offset 0 are real values', () => {
  const own = log([[0, 0], [2, 20]], 50, 10) // biome-ignore format: as in the drawing
  assert.equal(truncationTarget(own, { epoch: 0, endOffset: 40 }), 20)
  assert.equal(truncationTarget(own, { epoch: 0, endOffset: 0 }), 0)
  const withEmptyEpoch = log([[0, 0], [2, 0]], 50) // biome-ignore format: as in the drawing
  assert.equal(truncationTarget(withEmptyEpoch, { epoch: 0, endOffset: 40 }), 0)
})

test("the follower's earlier epoch is kept whole, even if it ends after the leader's epoch", () => {
  const own = log([[1, 0], [5, 45]], 50) // biome-ignore format: as in the drawing
  assert.equal(truncationTarget(own, { epoch: 4, endOffset: 40 }), 45)
})
