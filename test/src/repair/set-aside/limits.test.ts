import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entriesToGiveUp, type SetAsideLimits } from '#src/repair/set-aside/limits.js'
import type { SetAsideEntry, SetAsideKind } from '#storage/set-aside/entry.js'

const GIB = 2 ** 30
const entry = (kind: SetAsideKind, timeMs: number, bytes = GIB) => ({ kind, timeMs, bytes }) as SetAsideEntry
const entries = [entry('stray', 0), entry('loss', 2), entry('loss', 1), entry('precaution', 3)]

/** The times of the entries that go. Sizes are in GiB. */
function givenUp(limits: Partial<SetAsideLimits>, total = 100, free = 50, all = entries): number[] {
  const space = { totalBytes: total * GIB, usableBytes: free * GIB }
  const found = entriesToGiveUp(all, { retentionMs: -1, retentionBytes: null, ...limits }, space, 10)
  return found.map(({ entry }) => entry.timeMs)
}

test('entries expire, but strays never do', () => {
  assert.deepEqual(givenUp({}), [])
  assert.deepEqual(givenUp({ retentionMs: 8 }), [1])
  assert.deepEqual(givenUp({ retentionMs: 0, retentionBytes: 0 }, 100, 0), [1, 2, 3])
})

test('above the size or the number, precautions go first, and then the oldest losses', () => {
  assert.deepEqual(givenUp({ retentionBytes: GIB }), [3, 1])
  assert.deepEqual(givenUp({}, 5, 1), [3])
  assert.deepEqual(givenUp({}, 100, 40, [entry('loss', 1, 60 * GIB)]), [])
  assert.deepEqual(givenUp({ retentionBytes: -1 }, 5, 1), [])
  assert.deepEqual(givenUp({}, 100, 50, [...Array(20_000).fill(entry('loss', 1, 1)), entry('precaution', 3, 1)]), [3])
})

test('a nearly full disk gets as much as helps it, and one of unknown size gets nothing', () => {
  assert.deepEqual(givenUp({}, 100, 2), [3])
  assert.deepEqual(givenUp({}, 100, 2, [entry('precaution', 1, 1000)]), [])
  assert.deepEqual(givenUp({}, 100, 0.1, [entry('precaution', 1, 1000)]), [1])
  assert.deepEqual(givenUp({}, -1, -1), [])
  assert.deepEqual(givenUp({}, 0, 0), [])
})

test('by default, a precaution expires after seven days, and a loss never does', () => {
  const [sixDays, year] = [-6 * 86_400_000, -365 * 86_400_000]
  const all = [entry('loss', year - 1), entry('precaution', year), entry('precaution', sixDays)]
  assert.deepEqual(givenUp({ retentionMs: null }, 100, 50, all), [year])
})

test('losses within their budget stay on a full disk, however many they are', () => {
  assert.deepEqual(givenUp({}, 100, 0), [3])
  assert.deepEqual(givenUp({ retentionBytes: 10 * GIB }, 100, 0), [3])
  assert.deepEqual(givenUp({}, 100, 50, Array(20_001).fill(entry('loss', 1, 1))), [])
})

test('losses above their budget make room on a full disk, unless the user has set no limit', () => {
  const all = [entry('loss', 1, 30 * GIB), entry('loss', 2, 30 * GIB)]
  assert.deepEqual(givenUp({}, 100, 0, all), [1])
  assert.deepEqual(givenUp({ retentionBytes: -1 }, 100, 0, all), [])
})
