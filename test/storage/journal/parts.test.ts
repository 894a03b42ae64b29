import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Parts } from '#storage/journal/parts.js'
import { range } from './support.js'

const FRAME_BYTES = 4096
const FRAMES_PER_PART = 16

/** Parts in which 200 logs have entries. No log syncs by itself. */
function busyParts() {
  const parts = new Parts(FRAME_BYTES * FRAMES_PER_PART, 1)
  const users = range(200).map(() => ({ syncInBackground: () => {} }))
  let frames = 0
  /** Writes frames until the checkpoint holds them back, and returns how many parts are filled. */
  const fill = (partsMax = Infinity): number => {
    while (!parts.isAheadOfCheckpoint && !parts.isFull && frames < partsMax * FRAMES_PER_PART) {
      for (const user of users) parts.pin(user, frames)
      parts.place(++frames, FRAME_BYTES)
    }
    return frames / FRAMES_PER_PART
  }
  const sync = (from: number, to: number): void => {
    for (const user of users.slice(from, to)) parts.unpin(user, FRAMES_PER_PART)
  }
  return { parts, fill, sync }
}

test('a checkpoint that has not ended within a part is late, and syncs more logs at a time', () => {
  const { parts, fill } = busyParts()
  fill(9)
  assert.deepEqual({ isLate: parts.isCheckpointLate, syncs: parts.syncsWanted }, { isLate: false, syncs: 2 })
  fill(9.1)
  assert.deepEqual({ isLate: parts.isCheckpointLate, syncs: parts.syncsWanted }, { isLate: true, syncs: 13 })
})

test('the last parts fill up in step with the checkpoint, and its last log holds up nobody', () => {
  const { parts, fill, sync } = busyParts()
  assert.equal(fill(), 11 + 1 / FRAMES_PER_PART)
  sync(0, 100)
  assert.equal(fill(), 12.25 + 1 / FRAMES_PER_PART)
  sync(100, 198)
  assert.deepEqual({ filled: fill(), isFull: parts.isFull }, { filled: 13.5, isFull: false })
  sync(198, 199)
  fill()
  assert.equal(parts.isFull, true)
})
