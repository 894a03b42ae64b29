import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaKey } from '#src/metadata/voters.js'
import { LeaderProgress } from '#src/raft/machine/progress.js'

test('another disk with the id of a static voter counts only when the first has fallen silent', () => {
  const voters = [1, 2, 3].map(id => ({ key: replicaKey(id), endpoints: [], minKRaftVersion: 0, maxKRaftVersion: 1 }))
  const progress = new LeaderProgress(replicaKey(1, 'leader'), voters, 0, 2000, 0)
  progress.setLocalEndOffset(10)
  const committedAfterFetch = (directoryId: string, offset: number, now: number) => {
    progress.recordFetch(replicaKey(2, directoryId), offset, 10, now)
    progress.advance()
    return progress.highWatermark
  }
  assert.equal(committedAfterFetch('first', 5, 100), 5)
  assert.equal(committedAfterFetch('second', 10, 2099), 5)
  assert.equal(committedAfterFetch('second', 10, 2100), 10)
})
