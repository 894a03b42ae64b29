import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { type ReplicaKey, replicaKey } from '#src/metadata/voters.js'
import type { BeginQuorumEpochCall, EndQuorumEpochCall, VoteCall } from '#src/raft/machine/raft-calls.js'
import { endpointOf } from '../support/replica.js'
import {
  candidate,
  follower,
  keyOf,
  leader,
  otherDiskOf,
  prospective,
  resigned,
  type ScriptedNode,
  unattached,
} from '../support/scripted-node.js'

/**
 * Sends a vote request from node 3, which has the same epoch as `node` and a longer log. Returns the response as text,
 * without the epoch and the leader.
 */
function vote(node: ScriptedNode, changes: Partial<VoteCall> = {}): string {
  const log = { lastEpoch: 2, lastOffset: 9 }
  const keys = { voter: keyOf(1), candidate: keyOf(3) }
  return node
    .ask({ api: 'vote', ...keys, epoch: node.raft.epoch, ...log, preVote: false, ...changes })
    .replace(/^vote | epoch.*/g, '')
}

function begin(node: ScriptedNode, changes: Partial<BeginQuorumEpochCall> = {}): string {
  return node.ask({ api: 'beginQuorumEpoch', voter: keyOf(1), leaderId: 2, epoch: 3, leaderEndpoints: [], ...changes })
}

function end(node: ScriptedNode, changes: Partial<EndQuorumEpochCall> = {}): string {
  const preferredCandidates = [keyOf(3), keyOf(1)]
  return node.ask({
    api: 'endQuorumEpoch',
    leaderId: 2,
    epoch: 3,
    preferredCandidates,
    leaderEndpoints: [],
    ...changes,
  })
}

test('an impossible vote request is invalid, and does not raise the epoch', () => {
  const impossible = [
    { lastOffset: -1 },
    { lastEpoch: -1 },
    { lastEpoch: 5 },
    { lastEpoch: 6, preVote: true },
    { candidate: replicaKey(-1) },
  ]
  for (const changes of impossible) {
    const node = unattached()
    assert.equal(vote(node, { epoch: 5, ...changes }), 'INVALID_REQUEST refused')
    assert.equal(node.raft.epoch, 3)
  }
})

test('a pre-vote may come from a log that ends in the current epoch', () => {
  assert.equal(vote(unattached(), { lastEpoch: 3, preVote: true }), 'granted')
})

test('node 0 with an empty log can get the first vote of a cluster', () => {
  const node = unattached({ isStatic: true, voters: [0, 1, 2], log: [], election: null })
  assert.equal(vote(node, { candidate: keyOf(0), epoch: 1, lastEpoch: 0, lastOffset: 0 }), 'granted')
})

test('a vote request of an earlier epoch is fenced', () => {
  assert.equal(vote(unattached(), { epoch: 2, lastEpoch: 1 }), 'FENCED_LEADER_EPOCH refused')
})

test('a vote request for another node or disk raises the epoch, but gets no vote', () => {
  for (const voter of [otherDiskOf(1), keyOf(2), replicaKey(2)]) {
    const node = unattached()
    assert.equal(vote(node, { voter, epoch: 5 }), 'INVALID_VOTER_KEY refused')
    assert.deepEqual(node.replica.disk.election, { epoch: 5, leaderId: -1, voted: null })
  }
  for (const voter of [null, replicaKey(1)]) assert.equal(vote(unattached(), { voter }), 'granted')
})

test('a vote needs a log that is at least as complete, and its last epoch counts before its length', () => {
  for (const preVote of [false, true]) {
    const voteFor = (lastEpoch: number, lastOffset: number) =>
      vote(unattached(), { epoch: 4, lastEpoch, lastOffset, preVote })
    assert.deepEqual([voteFor(2, 4), voteFor(3, 1)], ['granted', 'granted'])
    assert.deepEqual([voteFor(2, 3), voteFor(1, 9)], ['refused', 'refused'])
  }
})

test('a vote is stored before the response, and a pre-vote or a refusal stores nothing', () => {
  const node = unattached()
  vote(node, { preVote: true })
  assert.deepEqual(node.lines, ['response vote granted epoch=3 leader=-1'])
  vote(node, { lastOffset: 1 })
  assert.deepEqual(node.lines, ['response vote refused epoch=3 leader=-1'])
  vote(node)
  assert.deepEqual(node.lines, ['persist epoch=3 leader=-1 voted=3', 'response vote granted epoch=3 leader=-1'])
})

test('a node votes again only for the same node with the same disk', () => {
  for (const start of [unattached, prospective]) {
    const voteAfter = (voted: ReplicaKey, candidate: ReplicaKey) => vote(start({ election: { voted } }), { candidate })
    assert.equal(voteAfter(keyOf(3), keyOf(3)), 'granted')
    assert.equal(voteAfter(keyOf(3), keyOf(2)), 'refused')
    assert.equal(voteAfter(keyOf(3), otherDiskOf(3)), 'refused')
    assert.equal(voteAfter(replicaKey(3), keyOf(3)), 'granted')
    assert.equal(voteAfter(replicaKey(3), keyOf(2)), 'refused')
  }
})

test('each role grants only the votes and pre-votes that KIP-996 allows', () => {
  const fetched = follower()
  fetched.respond(2)
  const outcomes = (node: ScriptedNode) =>
    `${vote(node, { preVote: true, lastEpoch: node.raft.epoch })}, ${vote(node, { lastEpoch: node.raft.epoch - 1 })}`
  assert.equal(outcomes(unattached()), 'granted, granted')
  assert.equal(outcomes(prospective()), 'granted, granted')
  assert.equal(outcomes(unattached({ election: { leaderId: 9 } })), 'granted, refused')
  assert.equal(outcomes(prospective({ election: { leaderId: 2 } })), 'granted, refused')
  assert.equal(outcomes(follower()), 'granted, refused')
  assert.equal(outcomes(fetched), 'refused, refused')
  assert.equal(outcomes(candidate()), 'granted, refused')
  assert.equal(outcomes(leader()), 'refused, refused')
  assert.equal(outcomes(resigned()), 'granted, refused')
})

test('a prospective node that votes starts its pre-vote again', () => {
  const node = prospective({ voters: [1, 2, 3, 4, 5] })
  node.respond(2)
  vote(node)
  node.respond(4)
  assert.equal(node.raft.role, 'prospective')
  assert.deepEqual(node.awaited, ['2 vote', '3 vote', '5 vote'])
})

test('a vote response with an error does not count, and the voter is asked again after the backoff', () => {
  const node = candidate()
  assert.deepEqual(node.respond(2, { error: ErrorCode.INVALID_VOTER_KEY, granted: true }), [])
  assert.equal(node.dueIn, 20)
  assert.deepEqual(node.wait(20), ['call node-2: vote for 1 epoch=4 log=4/2'])
})

test('a vote that was granted in an earlier epoch does not count', () => {
  const node = candidate()
  assert.deepEqual(node.respond(2, { epoch: 3 }), [])
  assert.equal(node.raft.role, 'candidate')
})

test('a vote response that names the leader ends the election', () => {
  assert.deepEqual(candidate().respond(2, { leaderId: 2, granted: false }), [
    'persist epoch=4 leader=2 voted=1',
    'leader of epoch 4 is 2',
    'call node-2: fetch epoch=4 log=4/2 hw=-1',
  ])
})

test('BeginQuorumEpoch and EndQuorumEpoch need a current epoch and its one leader', () => {
  for (const ask of [begin, end]) {
    const node = follower()
    assert.match(ask(node, { epoch: 2 }), / FENCED_LEADER_EPOCH epoch=3 leader=2/)
    assert.match(ask(node, { epoch: 4, leaderId: -1 }), / INVALID_REQUEST epoch=3 leader=2/)
    assert.match(ask(node, { leaderId: 3 }), / INVALID_REQUEST epoch=3 leader=2/)
    assert.match(node.lines[0]!, /^warn \w+ names node 3 as the leader of epoch 3, but node 2 leads it/)
    assert.equal(node.dueIn, 2000)
    assert.match(ask(node, { epoch: 4, leaderId: 3 }), /Epoch epoch=4 leader=3/)
  }
})

test('a BeginQuorumEpoch for another disk is refused, but the node follows its sender', () => {
  const node = unattached()
  assert.equal(begin(node, { voter: otherDiskOf(1) }), 'beginQuorumEpoch INVALID_VOTER_KEY epoch=3 leader=2')
  assert.equal(node.raft.role, 'follower')
})

test('BeginQuorumEpoch ends a pre-vote, if it comes from a leader with an address', () => {
  const node = prospective({ election: { leaderId: 2 } })
  begin(node, { leaderId: 1 })
  assert.equal(node.raft.role, 'prospective')
  begin(node)
  assert.equal(node.state, 'follower epoch=3 leader=2')

  const lost = prospective({ election: { leaderId: 9 } })
  begin(lost, { leaderId: 9 })
  assert.equal(lost.raft.role, 'prospective')
  begin(lost, { leaderId: 9, leaderEndpoints: [endpointOf(9)] })
  assert.equal(lost.state, 'follower epoch=3 leader=9')
})

test('a repeated BeginQuorumEpoch does not replace a successful fetch', () => {
  const node = follower()
  node.wait(1000)
  begin(node)
  assert.deepEqual(node.lines, ['response beginQuorumEpoch epoch=3 leader=2'])
  assert.equal(node.dueIn, 1000)
})

test('only the leader itself corrects its address, and only with one on the quorum listener', () => {
  const node = follower()
  begin(node, { leaderId: 1, leaderEndpoints: [endpointOf(7)] })
  begin(node, { leaderEndpoints: [{ ...endpointOf(7), name: 'OTHER' }] })
  assert.equal(node.raft.leaderAddress?.host, 'node-2')
  begin(node, { leaderEndpoints: [endpointOf(7)] })
  assert.equal(node.raft.leaderAddress?.host, 'node-7')
})

test('after a resignation, the delay of an election doubles with each place in the list of candidates', () => {
  const delayAmong = (...preferredCandidates: ReplicaKey[]) => {
    const node = follower()
    end(node, { preferredCandidates })
    return node.raft.role === 'prospective' ? 0 : node.dueIn
  }
  assert.equal(delayAmong(keyOf(1), keyOf(3), keyOf(4), keyOf(5)), 0)
  assert.equal(delayAmong(keyOf(3), keyOf(1), keyOf(4), keyOf(5)), 125)
  assert.equal(delayAmong(keyOf(3), keyOf(4), keyOf(1), keyOf(5)), 250)
  assert.equal(delayAmong(keyOf(3), keyOf(4), keyOf(5), keyOf(1)), 500)
  assert.equal(delayAmong(replicaKey(3), replicaKey(1)), 500)
  assert.equal(delayAmong(otherDiskOf(1), keyOf(3)), 1000)
})

test('a follower grants pre-votes after its own leader has resigned', () => {
  const node = follower()
  node.respond(2)
  end(node, { leaderId: 1 })
  assert.equal(vote(node, { preVote: true }), 'refused')
  end(node)
  assert.equal(vote(node, { preVote: true }), 'granted')
})

test('a resigned leader repeats EndQuorumEpoch until the voter accepts it', () => {
  const node = resigned()
  node.respond(2)
  assert.deepEqual(node.respond(3, { error: ErrorCode.INVALID_REQUEST }), [])
  assert.equal(node.dueIn, 20)
  assert.deepEqual(node.wait(20), ['call node-3: end epoch=4 leader=1 preferred=2,3'])
})

test('a voter that answers EndQuorumEpoch as the next leader is followed at once', () => {
  const node = resigned()
  node.respond(2, { error: ErrorCode.FENCED_LEADER_EPOCH, epoch: 5, leaderId: 2 })
  assert.deepEqual(node.awaited, ['2 fetch'])

  const other = resigned()
  other.respond(2, { epoch: 5, leaderId: 2 })
  assert.equal(other.state, 'follower epoch=5 leader=2')
})

test('a leader ignores a BeginQuorumEpoch in its own name', () => {
  const node = leader()
  begin(node, { epoch: 4, leaderId: 1, leaderEndpoints: [endpointOf(7)] })
  assert.deepEqual([node.state, node.raft.leaderAddress?.host], ['leader epoch=4 leader=1', 'node-1'])
})

test('EndQuorumEpoch shortens only the timeout of a follower', () => {
  const node = prospective({ election: { leaderId: 2 }, config: { quickElections: true } })
  end(node)
  assert.equal(node.dueIn, 1500)
  for (const id of [2, 3]) node.respond(id, { granted: false })
  node.wait(1999)
  assert.equal(node.raft.role, 'follower')
})

const AFTER_SILENT_LEADER = { election: { leaderId: 2 }, config: { quickElections: true } }

test('a voter that rejected a pre-vote is asked again when it stands itself, with a shorter log', () => {
  const node = prospective(AFTER_SILENT_LEADER)
  node.respond(3, { granted: false })
  vote(node, { preVote: true })
  assert.deepEqual(node.awaited, ['2 vote'])
  vote(node, { preVote: true, lastOffset: 3 })
  assert.deepEqual(node.awaited, ['2 vote', '3 vote'])
})

test('a split vote does not wait for the leader that has fallen silent', () => {
  const node = prospective(AFTER_SILENT_LEADER)
  node.respond(3)
  node.respond(3, { granted: false })
  assert.equal(node.raft.role, 'candidate')
  node.wait(220)
  assert.equal(node.raft.role, 'prospective')
})
