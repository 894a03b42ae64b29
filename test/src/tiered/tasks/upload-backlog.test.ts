import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dueSegments } from '#src/tiered/tasks/upload-backlog.js'
import type { LogTiering } from '#storage/log/tiering/tiering-types.js'

/** How many of three segments of 100 bytes are due at time 1000. The active one has 50 bytes. */
function countDue(change: Partial<LogTiering>, times = [100, 500, 900]): number {
  const closed = times.map((time, at) => ({ baseOffset: at, nextOffset: at + 1, size: 100, largestTimestamp: time }))
  const tiering = {
    localRetentionMs: -1,
    localRetentionBytes: -1,
    copyLagMs: -1,
    copyLagBytes: -1,
    isCopyDisabled: false,
  }
  return dueSegments(closed, 50, { ...tiering, ...change }, 1000).length
}

test('either lag lets a segment go, and the first that must wait holds back the rest', () => {
  assert.deepEqual(
    [countDue({}), countDue({ copyLagMs: 0 }), countDue({ copyLagMs: 5000, copyLagBytes: 0 })],
    [0, 3, 3],
  )
  assert.deepEqual([countDue({ copyLagMs: 500 }), countDue({ copyLagMs: 501 })], [2, 1])
  assert.deepEqual([countDue({ copyLagBytes: 150 }), countDue({ copyLagBytes: 151 })], [2, 1])
  assert.equal(countDue({ copyLagMs: 500, copyLagBytes: 250 }), 2)
  assert.equal(countDue({ copyLagMs: 500 }, [2000, 900, 100]), 1, 'a time in the future does not wait')
  assert.equal(countDue({ copyLagMs: 0, isCopyDisabled: true }), 0)
})
