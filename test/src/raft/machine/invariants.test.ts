import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaKey } from '#src/metadata/voters.js'
import { Election } from '#src/raft/machine/election.js'
import {
  expectNextElection,
  expectNextRole,
  expectOneLeader,
  expectOneVote,
  expectStored,
  expectSyncedClaim,
} from '#src/raft/machine/invariants.js'
import { follower, votersOf } from '../support/scripted-node.js'

const known = { config: { nodeId: 1 }, epoch: 4, leaderId: 2 }
const endpoints = [{ name: 'CONTROLLER', host: 'node2', port: 9093 }]
const stored = { epoch: 4, leaderId: -1, voted: replicaKey(2) }

test('a decreasing epoch, or a vote that is forgotten within its epoch, is a bug', () => {
  expectNextElection(stored, { epoch: 5, leaderId: -1, voted: null }, 1)
  assert.throws(() => expectNextElection(stored, { ...stored, epoch: 3 }, 1), /epochs never decrease: 4 -> 3/)
  assert.throws(() => expectNextElection(stored, { ...stored, voted: null }, 1), /one vote per epoch/)
})

test('a leader that has not won the election of its epoch is a bug', () => {
  const candidateOf = (...ids: number[]) =>
    ({ name: 'candidate', election: new Election(votersOf(...ids), 1), electionDeadline: 0 }) as const
  expectNextRole(candidateOf(1), 'leader', false)
  assert.throws(() => expectNextRole(candidateOf(1), 'leader', true), /one leader per epoch/)
  assert.throws(() => expectNextRole(candidateOf(1, 2), 'leader', false), /one leader per epoch/)
})

test('a message that is ahead of the disk is a bug', () => {
  expectStored(stored, 4, stored.voted)
  assert.throws(() => expectStored(stored, 5, stored.voted), /only written data counts/)
  assert.throws(() => expectStored({ ...stored, voted: null }, 4, stored.voted), /only written data counts/)
  assert.throws(() => expectSyncedClaim(follower().callTo(2).call, 'follower', 3), /reports offset 4, but 3 is synced/)
})

test('a second leader in an epoch is a bug', () => {
  expectOneLeader(known, 4, 2, endpoints)
  expectOneLeader(known, 5, 3, endpoints)
  expectOneLeader({ ...known, leaderId: -1 }, 4, 3, endpoints)
  assert.throws(() => expectOneLeader(known, 4, 3, endpoints), /one leader per epoch: 2 leads epoch 4, not 3/)
})

test('a second vote in an epoch is a bug', () => {
  const role = { name: 'unattached', leaderId: -1, voted: replicaKey(2, 'a'), electionDeadline: 0 } as const
  expectOneVote(role, 4, replicaKey(2, 'a'))
  expectOneVote({ ...role, voted: null }, 4, replicaKey(3, 'b'))
  assert.throws(
    () => expectOneVote(role, 4, replicaKey(3, 'b')),
    /one vote per epoch: that of epoch 4 is for 2, not for 3/,
  )
})
