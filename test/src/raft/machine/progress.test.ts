import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ReplicaKey, replicaKey } from '#src/metadata/voters.js'
import { LeaderProgress } from '#src/raft/machine/progress.js'
import { voterOf } from '../support/replica.js'
import { keyOf, otherDiskOf, votersOf } from '../support/scripted-node.js'

/**
 * Returns the progress of leader 1 at time 0.
 * Its epoch starts at offset 4, its log ends at offset 10, and the fetch timeout is 2000 ms.
 */
function leading(voters = votersOf(1, 2, 3)): LeaderProgress {
  const progress = new LeaderProgress(keyOf(1), voters, 4, 2000, 0)
  progress.setLocalEndOffset(10)
  return progress
}

function committedAfter(progress: LeaderProgress, key: ReplicaKey, fetchOffset: number): number {
  progress.recordFetch(key, fetchOffset, 10, 0)
  progress.advance()
  return progress.highWatermark
}

/** Describes the voters and the observers, each as its id and its log end offset. */
function listed(progress: LeaderProgress, now = 0): string[] {
  const { voters, observers } = progress.view(10, now)
  return [voters, observers].map(replicas => replicas.map(({ key, endOffset }) => `${key.id}:${endOffset}`).join(' '))
}

const staticVoters = [1, 2, 3].map(id => voterOf(id, false))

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

test('a second disk with the id of a static voter does not keep the leader in office', () => {
  const progress = leading(staticVoters)
  progress.recordFetch(keyOf(2), 5, 10, 100)
  progress.recordContact(otherDiskOf(2), 200)
  assert.equal(progress.checkQuorumDeadline, 3100)
})

test('fetches with and without a directory id count for the same static voter', () => {
  const progress = leading(staticVoters)
  assert.equal(committedAfter(progress, keyOf(2), 5), 5)
  assert.equal(committedAfter(progress, replicaKey(2), 6), 6)
  assert.equal(committedAfter(progress, keyOf(2), 7), 7)
})

test('the high watermark is what a majority has, once that includes a record of the epoch, and it never falls', () => {
  const progress = leading(votersOf(1, 2, 3, 4))
  assert.equal(committedAfter(progress, keyOf(2), 9), -1)
  assert.equal(committedAfter(progress, keyOf(3), 4), -1)
  assert.equal(committedAfter(progress, keyOf(3), 6), 6)
  assert.equal(progress.advance(), false)
  assert.equal(committedAfter(progress, keyOf(3), 5), 6)
})

test("the leader's log does not count for a voter with its id and another disk", () => {
  const progress = leading([{ ...voterOf(1, true), key: otherDiskOf(1) }, ...votersOf(2, 3)])
  assert.equal(committedAfter(progress, keyOf(2), 10), -1)
  assert.equal(progress.checkQuorumDeadline, 3000)
  progress.recordContact(keyOf(2), 100)
  assert.equal(progress.checkQuorumDeadline, 3000)
})

test('a leader stays in office while a majority fetches, and counts itself only as a voter with a working disk', () => {
  const fetchesNeeded = (ids: number[], isStalled = false) => {
    const progress = leading(votersOf(...ids))
    progress.isStalled = isStalled
    const others = ids.filter(id => id !== 1)
    return (
      1 +
      others.findIndex(id => {
        progress.recordContact(keyOf(id), 100)
        return progress.checkQuorumDeadline === 3100
      })
    )
  }
  assert.deepEqual(
    [fetchesNeeded([1, 2, 3]), fetchesNeeded([1, 2, 3, 4]), fetchesNeeded([2, 3, 4]), fetchesNeeded([2])],
    [1, 2, 2, 1],
  )
  assert.deepEqual([fetchesNeeded([1, 2, 3], true), fetchesNeeded([1, 2], true)], [2, 1])
})

test('each renewal of the office needs a new majority, without observers, other disks and removed voters', () => {
  const progress = leading(votersOf(1, 2, 3, 4, 5))
  for (const id of [2, 3]) progress.recordContact(keyOf(id), 100)
  for (const key of [keyOf(2), keyOf(7), otherDiskOf(3)]) progress.recordContact(key, 200)
  progress.setVoters(votersOf(1, 3, 4, 5), 300)
  progress.recordContact(keyOf(3), 400)
  assert.equal(progress.checkQuorumDeadline, 3100)
  progress.setVoters(votersOf(1, 3, 4, 5), 500)
  progress.recordContact(keyOf(4), 600)
  assert.equal(progress.checkQuorumDeadline, 3600)
})

test('a sole voter needs no fetches, and gets a full timeout when a voter joins', () => {
  const progress = leading(votersOf(1))
  assert.equal(progress.checkQuorumDeadline, Infinity)
  progress.setVoters(votersOf(1, 2), 9000)
  assert.equal(progress.checkQuorumDeadline, 12_000)
})

test('a replica keeps its progress when it becomes a voter or an observer, but a new disk starts with none', () => {
  const progress = leading()
  for (const id of [2, 3, 7]) progress.recordFetch(keyOf(id), id, 10, 0)
  progress.setVoters(votersOf(1, 2, 7), 0)
  assert.deepEqual(listed(progress), ['1:10 2:2 7:7', '3:3'])
  progress.setVoters([{ ...voterOf(2, true), key: otherDiskOf(2) }, voterOf(7, true)], 0)
  assert.deepEqual(listed(progress), ['2:-1 7:7', '3:3 2:2'])
})

test('a leader that is added to the voters again counts with its synced log', () => {
  const progress = leading(votersOf(2, 3))
  progress.setVoters(votersOf(1, 2, 3), 0)
  assert.equal(committedAfter(progress, keyOf(2), 8), 8)
})

test('a replica was last caught up at the latest fetch whose log end it has reached', () => {
  const progress = leading()
  const caughtUpAfter = (fetchOffset: number, leaderEnd: number, now: number) => {
    progress.recordFetch(keyOf(2), fetchOffset, leaderEnd, now)
    return progress.view(leaderEnd, now).voters[1]!.lastCaughtUpTime
  }
  assert.equal(caughtUpAfter(5, 10, 100), -1)
  assert.equal(caughtUpAfter(9, 12, 200), -1)
  assert.equal(caughtUpAfter(12, 14, 300), 200)
  assert.equal(caughtUpAfter(14, 14, 400), 400)
  assert.deepEqual(progress.view(20, 500).voters.slice(0, 2), [
    { key: keyOf(1), endOffset: 20, lastFetchTime: 500, lastCaughtUpTime: 500 },
    { key: keyOf(2), endOffset: 14, lastFetchTime: 400, lastCaughtUpTime: 400 },
  ])
})

test('an observer is caught up if it has reached the end of the log, and has fetched within an hour', () => {
  const progress = leading()
  progress.recordFetch(keyOf(7), 10, 10, 0)
  progress.recordFetch(keyOf(8), 9, 10, 0)
  assert.deepEqual(
    [7, 8, 9].map(id => progress.isCaughtUp(keyOf(id), 3_599_999)),
    [true, false, false],
  )
  assert.equal(progress.isCaughtUp(keyOf(7), 3_600_000), false)
})

test('an observer is forgotten after five minutes without a fetch', () => {
  const progress = leading()
  progress.recordFetch(keyOf(7), 10, 10, 0)
  assert.deepEqual([listed(progress, 299_999)[1], listed(progress, 300_000)[1]], ['7:10', ''])
})

test('observer number 10,001 replaces the first of those that have been silent for longest', () => {
  const progress = leading()
  for (let id = 10; id < 10_010; id++) progress.recordFetch(replicaKey(id), 10, 10, 0)
  progress.recordFetch(replicaKey(10), 10, 10, 1)
  progress.recordFetch(replicaKey(7), 10, 10, 1)
  const ids = progress.view(10, 1).observers.map(({ key }) => key.id)
  assert.deepEqual([ids.length, ids[0], ids[1], ids.at(-1)], [10_000, 10, 12, 7])
})

test('the successors are the other voters, with the longest log first and then by id', () => {
  const progress = leading(votersOf(1, 4, 3, 2))
  progress.recordFetch(keyOf(3), 9, 10, 0)
  assert.deepEqual(progress.successors, [3, 2, 4].map(keyOf))
})

test('the leader sends no BeginQuorumEpoch to itself or to a node that is no voter', () => {
  const progress = new LeaderProgress(keyOf(1), votersOf(1), 4, 2000, 100)
  progress.notified(7, 100)
  assert.deepEqual([progress.votersToNotify(100), progress.nextNotificationAfter(0)], [[], Infinity])
})
