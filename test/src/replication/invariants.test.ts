import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FollowerFetchState, type FollowerReplica } from '#src/replication/follower/follower-replica.js'
import {
  expectCaughtUp,
  expectCurrentLeader,
  expectElected,
  expectFollower,
  expectNewOffsets,
  expectReplicated,
  expectShrunk,
} from '#src/replication/invariants.js'

const known = { name: 't-0', leaderId: 1, leaderEpoch: 4 }
const elected = (nodeId: number, leaderEpoch: number, partitionEpoch: number) => () =>
  expectElected(known, nodeId, { leaderEpoch, partitionEpoch }, 7)
const follower = (isLeader: boolean, gatheredBytes: number) => () =>
  expectFollower({ name: 't-0', isLeader, log: { gatheredBytes } })
const shrunk = (after: number[]) => () => expectShrunk('t-0', 1, [1, 2, 3], after)
const leader = {
  isr: { mayHave: (id: number) => id === 2 },
  followers: () => [[2, at(5)] as const, [3, at(0)] as const],
}
const at = (logEndOffset: number) => ({ logEndOffset })

/** For each invariant, a state at its limit, and states just beyond it. */
const CASES: readonly (readonly [string, () => void, ...(() => void)[]])[] = [
  ['one leader per epoch', elected(1, 4, 7), elected(2, 4, 7), elected(1, 3, 7), elected(1, 4, 6)],
  ['the high watermark never decreases', follower(false, 0), follower(true, 0)],
  ['log matching', () => expectCurrentLeader(known, 1, 4), () => expectCurrentLeader(known, 1, 3), follower(false, 1)],
  ['acknowledged records are kept', () => expectNewOffsets('t-0', 5, 5), () => expectNewOffsets('t-0', 4, 5)],
  [
    'the ISR has all committed records',
    () => [expectReplicated('t-0', leader, 5), shrunk([1, 3])()],
    () => expectReplicated('t-0', leader, 6),
    () => expectCaughtUp('t-0', 3, 4, 5),
    ...[
      [2, 3],
      [1, 4],
      [1, 2, 3],
    ].map(shrunk),
  ],
]

for (const [name, holds, ...violations] of CASES)
  test(name, () => {
    holds()
    for (const violation of violations) assert.throws(violation, { message: new RegExp(`^${name}: `) })
  })

test('a follower that waits for its disk does nothing else first, and one that has failed does not go on', () => {
  const state = new FollowerFetchState({ name: 't-0' } as FollowerReplica, 4)
  state.enter('syncing')
  assert.throws(() => state.enter('resetting'), /only written data counts: .* from syncing to resetting/)
  state.enter('failed')
  assert.throws(() => state.enter('fetching'), /from failed to fetching/)
})
