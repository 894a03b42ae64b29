import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as invariants from '#src/raft/machine/log-invariants.js'
import { votersOf } from '../support/scripted-node.js'

test('a change of the log in the wrong role is a bug', () => {
  const role = { name: 'unattached', leaderId: -1, voted: null, electionDeadline: 0 } as const
  assert.throws(() => invariants.expectWriter(role, 'leader'), /log matching/)
})

test('a commit without a majority, or without a record of the epoch, is a bug', () => {
  invariants.expectCommittable(5, [9, 5, 1], 4)
  assert.throws(() => invariants.expectCommittable(5, [5, 4], 4), /leader completeness/)
  assert.throws(() => invariants.expectCommittable(5, [9, 5, 1], 5), /leader completeness/)
})

test('a change of two voters, or one before the previous change is committed, is a bug', () => {
  const history = { voters: votersOf(1, 2), votersOffset: 4 }
  invariants.expectSafeVoterChange(history, votersOf(1, 2), -1)
  invariants.expectSafeVoterChange(history, votersOf(1, 2, 3), 5)
  assert.throws(() => invariants.expectSafeVoterChange(history, votersOf(1, 3), 5), /the voters 2,3 change/)
  assert.throws(() => invariants.expectSafeVoterChange(history, votersOf(1), 4), /the voters 2 change/)
})

test('a snapshot of uncommitted records, or a deletion of records that no snapshot has, is a bug', () => {
  const id = { endOffset: 5, epoch: 1 }
  assert.throws(() => invariants.expectCommitted(id, 4), /replay is deterministic/)
  assert.throws(() => invariants.expectCovered(6, [{ id }]), /committed metadata is kept/)
})
