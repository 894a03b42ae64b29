import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DirectoryId } from '#src/metadata/directory-id.js'
import type { BrokerView } from '#src/replication/broker-view.js'
import { LeaderState } from '#src/replication/partition/leader.js'

const fetch = (fetchOffset: number, logStartOffset = 0) => ({ fetchOffset, logStartOffset, brokerEpoch: 7 })

/** Brokers from 2 on are unfenced with broker epoch 7, unless the test changes that. */
function brokersBut(...fenced: number[]): BrokerView {
  return {
    liveEpochOf: id => (fenced.includes(id) ? -1 : 7),
    isActive: id => !fenced.includes(id),
    hasDirectory: () => true,
  }
}

let partitionEpoch = 0
const image = (replicas: number[], isr: number[], leaderEpoch = 0) => ({
  replicas,
  isr,
  leaderEpoch,
  partitionEpoch: partitionEpoch++,
})

function leader(replicas: number[], isr: number[], minInsyncReplicas = 1, brokers = brokersBut()): LeaderState {
  const options = { nodeId: 1, minInsyncReplicas, lagMsMax: 30_000, brokers, now: 0 }
  return new LeaderState({ ...options, image: image(replicas, isr) })
}

test('without followers, all records in the log are committed', () => {
  const state = leader([1], [1])
  assert.equal(state.isAlone, true)
  assert.equal(state.highWatermark(0, 17, 0), 17)
  assert.equal(state.lowWatermark(3), 3)
})

test('the high watermark is the lowest log end offset in the ISR, and never decreases', () => {
  const state = leader([1, 2, 3], [1, 2, 3])
  assert.equal(state.highWatermark(0, 100, 0), 0, 'no follower has fetched')
  state.onFollowerFetch(2, fetch(80), 100, 10)
  assert.equal(state.highWatermark(0, 100, 10), 0)
  state.onFollowerFetch(3, fetch(60), 100, 10)
  assert.equal(state.highWatermark(0, 100, 10), 60)
  state.onFollowerFetch(3, fetch(40), 100, 20)
  assert.equal(state.highWatermark(60, 100, 20), 60)
  state.update(image([1, 2, 3], [1, 2]), 30)
  assert.equal(state.highWatermark(60, 100, 40_000), 80, 'a lagging follower outside the ISR does not count')
})

test('the high watermark waits for a replica outside the ISR that has caught up', () => {
  const state = leader([1, 2], [1])
  assert.equal(state.highWatermark(0, 100, 0), 100, 'the follower has never fetched')
  state.onFollowerFetch(2, fetch(100), 100, 10)
  assert.equal(state.highWatermark(100, 120, 20), 100)
  state.onFollowerFetch(2, fetch(120), 130, 20)
  assert.equal(state.highWatermark(100, 130, 20), 120)
})

test('a follower was caught up at its previous fetch if it has all records that the leader had then', () => {
  const state = leader([1, 2], [1, 2])
  state.onFollowerFetch(2, fetch(50), 100, 1000)
  assert.equal(state.follower(2)!.caughtUpAt, 0, 'ISR members start as caught up')
  state.onFollowerFetch(2, fetch(100), 150, 2000)
  assert.equal(state.follower(2)!.caughtUpAt, 1000)
  state.onFollowerFetch(2, fetch(150), 150, 3000)
  assert.equal(state.follower(2)!.caughtUpAt, 3000)
})

test('the high watermark stays while the ISR is smaller than min.insync.replicas, or than all replicas if there are fewer', () => {
  const state = leader([1, 2], [1], 2)
  assert.equal(state.isUnderMinInsync, true)
  assert.equal(state.highWatermark(5, 100, 0), 5)
  assert.equal(leader([1], [1], 3).isUnderMinInsync, false)
  state.minInsyncReplicas = 1
  assert.equal(state.highWatermark(5, 100, 0), 100)
})

test('followers are added and removed with the replicas', () => {
  const state = leader([1, 2], [1, 2])
  state.onFollowerFetch(2, fetch(10, 4), 10, 0)
  assert.equal(state.lowWatermark(6), 4)
  state.update(image([1, 3], [1]), 100)
  assert.equal(state.follower(2), undefined)
  assert.equal(state.follower(3)!.logEndOffset, -1)
  assert.throws(() => state.onFollowerFetch(2, fetch(1), 10, 0), /not a follower/)
})

test('a pending ISR change counts: records need an added replica already, and a removed one still', () => {
  const state = leader([1, 2, 3], [1, 2])
  state.onFollowerFetch(2, fetch(100), 100, 10)
  state.onFollowerFetch(3, fetch(100), 100, 10)
  assert.deepEqual(state.expand(3, 100, 0)?.isr, [1, 2, 3])
  assert.equal(state.expand(3, 100, 0), null, 'one change at a time')
  state.onFollowerFetch(2, fetch(150), 150, 20)
  assert.equal(state.highWatermark(100, 150, 50_000), 100, 'the follower may be in the ISR already')
  const shrinking = leader([1, 2, 3], [1, 2, 3])
  shrinking.onFollowerFetch(2, fetch(100), 100, 29_000)
  assert.equal(shrinking.shrink(100, 29_500), null)
  const proposal = shrinking.shrink(100, 31_000)!
  assert.deepEqual(proposal.isr, [1, 2])
  assert.equal(shrinking.highWatermark(0, 100, 31_000), 0)
  const answer = { errorCode: ErrorCode.NONE, leaderEpoch: 0, partitionEpoch: proposal.partitionEpoch + 1, isr: [1, 2] }
  assert.equal(shrinking.isr.settle(proposal, answer), 'committed')
  assert.equal(shrinking.highWatermark(0, 100, 31_000), 100)
})

test('a replica joins the ISR only with all committed records, unfenced, and with the broker epoch of its fetch', () => {
  const state = leader([1, 2], [1])
  assert.equal(state.expand(2, 0, 0), null, 'the follower has not fetched')
  state.onFollowerFetch(2, fetch(50), 100, 10)
  assert.equal(state.expand(2, 51, 0), null)
  assert.equal(state.expand(2, 50, 51), null)
  assert.notEqual(state.expand(2, 50, 50), null)
  const fenced = leader([1, 2], [1], 1, brokersBut(2))
  fenced.onFollowerFetch(2, fetch(50), 100, 10)
  assert.equal(fenced.expand(2, 50, 50), null)
  const older = leader([1, 2], [1])
  older.onFollowerFetch(2, { ...fetch(50), brokerEpoch: 6 }, 100, 10)
  assert.equal(older.expand(2, 50, 50), null)
  assert.equal(older.isStaleFetch(2, 6), true)
  assert.equal(older.isStaleFetch(2, -1), false, 'old versions have no broker epoch')
})

test('a leader that is elected again keeps the offsets of its followers, which start as caught up', () => {
  const state = leader([1, 2, 3], [1, 2])
  state.onFollowerFetch(2, fetch(100), 100, 10)
  state.onFollowerFetch(3, fetch(100), 100, 10)
  state.renew(image([1, 2, 3], [1, 2], 1), 100, 40_000)
  assert.equal(state.highWatermark(90, 100, 40_000), 100)
  assert.equal(state.shrink(120, 60_000), null)
  assert.equal(state.follower(3)!.caughtUpAt, -Infinity)
})

test('a leader that missed an epoch forgets the offsets of its followers', () => {
  const state = leader([1, 2, 3], [1, 2])
  state.onFollowerFetch(2, fetch(100), 100, 10)
  state.renew(image([1, 2, 3], [1, 2], 2), 100, 40_000)
  assert.deepEqual([state.highWatermark(90, 100, 40_000), state.follower(2)!.logEndOffset], [90, -1])
  assert.equal(state.shrink(120, 60_000), null)
  state.onFollowerFetch(2, fetch(100), 100, 40_010)
  assert.equal(state.highWatermark(90, 100, 40_010), 100)
})

test('the low watermark ignores fenced brokers', () => {
  const state = leader([1, 2, 3], [1, 2, 3], 1, brokersBut(3))
  state.onFollowerFetch(2, fetch(10, 5), 10, 0)
  assert.equal(state.lowWatermark(6), 5)
})

/** A new leader with 80 inherited records, for which all three replicas must be in sync. */
function successor(isr: number[], elr: number[]): LeaderState {
  const options = { nodeId: 1, minInsyncReplicas: 3, lagMsMax: 30_000, brokers: brokersBut(), now: 0 }
  return new LeaderState({ ...options, inheritedEnd: 80, image: { ...image([1, 2, 3], isr), elr } })
}

test('below min.insync.replicas, only inherited records are committed, and only while the ELR is empty', () => {
  const state = successor([1], [2])
  assert.equal(state.highWatermark(5, 100, 0), 5)
  state.update({ ...image([1, 2, 3], [1]), elr: [] }, 0)
  assert.equal(state.highWatermark(5, 60, 0), 60, 'the others are not written yet')
  assert.equal(state.highWatermark(60, 100, 0), 80)
  state.renew({ ...image([1, 2, 3], [1], 1), elr: [] }, 100, 0)
  assert.equal(state.highWatermark(80, 100, 0), 80, 'requests may wait for the records of this leader')
})

test('inherited records wait for a follower in the ISR, and also when it may just have entered the ELR', () => {
  const state = successor([1, 2], [])
  state.onFollowerFetch(2, fetch(40), 80, 0)
  assert.equal(state.highWatermark(5, 80, 0), 40)
  const proposal = state.shrink(80, 40_000)!
  const response = { ...proposal, errorCode: ErrorCode.NONE, partitionEpoch: proposal.partitionEpoch + 1 }
  assert.equal(state.isr.settle(proposal, response), 'committed')
  assert.equal(state.highWatermark(40, 80, 40_000), 40)
})

test('a replica that is being added counts for the maximal ISR, but not yet for acks=all', () => {
  const state = leader([1, 2], [1], 2)
  assert.deepEqual([state.isUnderMinInsync, state.isMaximalIsrUnderMin], [true, true])
  state.onFollowerFetch(2, fetch(0), 0, 0)
  state.expand(2, 0, 0)
  assert.deepEqual([state.isUnderMinInsync, state.isMaximalIsrUnderMin], [true, false])
})

test('a new leader with an empty ELR commits inherited records before any further metadata', () => {
  assert.equal(successor([1], []).highWatermark(5, 100, 0), 80)
  const state = successor([1], [])
  state.update({ ...image([1, 2, 3], [1]), elr: [2] }, 0)
  assert.equal(state.highWatermark(5, 100, 0), 5)
})

test('a fetch is stale only if the broker has registered again since', () => {
  const state = leader([1, 2], [1, 2])
  assert.deepEqual([state.isStaleFetch(2, 7), state.isStaleFetch(2, 8)], [false, false])
})

test('a follower leaves the ISR when it has lagged for longer than replica.lag.time.max.ms', () => {
  const state = leader([1, 2], [1, 2])
  assert.equal(state.shrink(100, 30_000), null)
  assert.deepEqual(state.shrink(100, 30_001)?.isr, [1])
  assert.equal(state.shrink(100, 30_002), null, 'one change at a time')
})

test('a follower that has all records stays in the ISR however long ago it fetched', () => {
  const state = leader([1, 2], [1, 2])
  state.onFollowerFetch(2, fetch(100), 100, 0)
  assert.equal(state.shrink(100, 90_000), null)
})

test('a follower that fetches but never reaches an earlier end of the leader leaves the ISR', () => {
  const state = leader([1, 2], [1, 2])
  for (const step of [1, 2, 3, 4]) state.onFollowerFetch(2, fetch(step), 100 * step, 10_000 * step)
  assert.deepEqual(state.shrink(400, 40_000)?.isr, [1])
})

test('a member of the ISR that is no replica is removed, but the last member never is', () => {
  assert.deepEqual(leader([1], [1, 2]).shrink(0, 0)?.isr, [1])
  assert.equal(leader([1, 2], [2]).shrink(100, 90_000), null)
})

test('a fetch that finds nothing new keeps a follower in sync only if it had all records', () => {
  const state = leader([1, 2, 3], [1, 2, 3])
  state.onFollowerFetch(2, fetch(100), 100, 0)
  state.onFollowerFetch(3, fetch(99), 100, 0)
  for (const id of [2, 3, 4]) state.onIdleFollower(id, 20_000)
  assert.deepEqual(state.shrink(101, 40_000)?.isr, [1, 2])
})

test('only a follower outside the ISR is added, and only while no other change is pending', () => {
  const state = leader([1, 2, 3, 4], [1, 2])
  for (const id of [2, 3, 4]) state.onFollowerFetch(id, fetch(100), 100, 0)
  assert.deepEqual([state.expand(2, 100, 0), state.expand(5, 0, 0)], [null, null])
  assert.deepEqual(state.expand(3, 100, 0)?.isr, [1, 2, 3])
  assert.equal(state.expand(4, 100, 0), null)
})

/**
 * Returns whether follower 2, caught up at offset 100, holds back the high watermark,
 * and whether it may join the ISR.
 */
function standingOf(brokers: Partial<BrokerView>, directory = 'second', brokerEpoch = 7) {
  const state = leader([1, 2], [1], 1, { ...brokersBut(), ...brokers })
  state.update({ ...image([1, 2], [1]), directories: ['first', directory] }, 0)
  state.onFollowerFetch(2, { ...fetch(100), brokerEpoch }, 100, 0)
  return { isAwaited: state.highWatermark(100, 120, 0) === 100, mayJoin: state.expand(2, 100, 0) !== null }
}

test('a follower that the controller would refuse is neither awaited nor proposed', () => {
  const refused = { isAwaited: false, mayJoin: false }
  assert.deepEqual(standingOf({ isActive: () => false }), refused, 'it is shutting down')
  assert.deepEqual(standingOf({}, DirectoryId.LOST), refused, 'it has given up its replica')
  assert.deepEqual(standingOf({}, 'second', 6), refused, 'it has registered again')
  assert.deepEqual(standingOf({}, 'second', -1), { isAwaited: true, mayJoin: true }, 'its fetch has no broker epoch')
})

test('the high watermark does not wait for a follower outside the ISR whose log directory is offline', () => {
  const hasDirectory = (_: number, directory: string) => directory === 'second'
  assert.equal(standingOf({ hasDirectory }).isAwaited, true)
  assert.equal(standingOf({ hasDirectory }, 'failed').isAwaited, false)
})

test('a follower outside the ISR starts as lagging, also in a new leader epoch', () => {
  const state = leader([1, 2], [1])
  state.onFollowerFetch(2, fetch(50), 100, 10)
  assert.equal(state.highWatermark(0, 100, 10), 100)
  state.renew(image([1, 2], [1], 1), 100, 20)
  state.onFollowerFetch(2, fetch(100), 120, 30)
  assert.equal(state.highWatermark(100, 120, 30), 120)
})

test('after a new leader epoch, a member of the ISR is judged as if it had just fetched', () => {
  const state = leader([1, 2, 3], [1, 2])
  state.renew(image([1, 2, 3], [1, 2], 1), 100, 5000)
  assert.deepEqual([state.follower(2)!.leaderEndAtFetch, state.follower(2)!.lastFetchAt], [100, 5000])
  assert.equal(state.follower(3)!.lastFetchAt, -Infinity)
})

test('after a new leader epoch, a follower outside of the ISR is not caught up while it is behind', () => {
  const state = leader([1, 2, 3], [1, 2])
  state.onFollowerFetch(3, fetch(50), 100, 10)
  state.renew(image([1, 2, 3], [1, 2], 1), 100, 5000)
  state.onIdleFollower(3, 6000)
  assert.equal(state.follower(3)!.caughtUpAt, -Infinity)
})

test('the slowest member of the ISR decides the high watermark, wherever it is in the list of replicas', () => {
  for (const slowest of [2, 3]) {
    const state = leader([1, 2, 3], [1, 2, 3])
    for (const id of [2, 3]) state.onFollowerFetch(id, fetch(id === slowest ? 60 : 80), 100, 0)
    assert.equal(state.highWatermark(0, 100, 0), 60)
  }
})
