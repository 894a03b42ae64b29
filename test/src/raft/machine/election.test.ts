import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Election, sameElection } from '#src/raft/machine/election.js'
import { keyOf, otherDiskOf, votersOf } from '../support/scripted-node.js'

test('an election needs more than half of the voters, and is lost when half have refused', () => {
  const outcome = (...votes: boolean[]) => {
    const election = new Election(votersOf(1, 2, 3, 4), 1)
    for (const [index, granted] of votes.entries()) election.record(index + 2, granted)
    return election.isWon ? 'won' : election.isLost ? 'lost' : `waits for ${election.missing}`
  }
  assert.equal(outcome(true), 'waits for 3,4')
  assert.equal(outcome(true, false), 'waits for 4')
  assert.equal(outcome(true, false, true), 'won')
  assert.equal(outcome(false, false), 'lost')
})

test('only voters count in an election, even if the candidate is none', () => {
  const election = new Election(votersOf(2, 3, 4), 1)
  election.record(2, true)
  election.record(9, true)
  assert.deepEqual([election.isWon, election.granting], [false, [2]])
})

test('election states differ by their epoch, their leader or their vote', () => {
  const state = { epoch: 3, leaderId: 2, voted: keyOf(2) }
  const states = [
    state,
    { ...state, epoch: 4 },
    { ...state, leaderId: -1 },
    { ...state, voted: null },
    { ...state, voted: otherDiskOf(2) },
  ]
  for (const a of states) for (const b of states) assert.equal(sameElection(a, { ...b }), a === b)
})
