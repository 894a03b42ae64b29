import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { RaftEndpoint } from '#src/metadata/voters.js'
import { RaftCore } from '#src/raft/machine/core.js'
import { emptyDisk, endpointOf, queries, raftConfig, voterOf } from '../support/replica.js'
import {
  candidate,
  follower,
  keyOf,
  leader,
  newLeader,
  otherDiskOf,
  prospective,
  resigned,
  type ScriptedNode,
  type Setup,
  storedVoters,
  unattached,
  votersOf,
} from '../support/scripted-node.js'

const quick: Setup = { config: { quickElections: true } }
/** The last record of the log removes node 1 from the voters. */
const removed: Setup = { changes: [...storedVoters(votersOf(1, 2, 3)), { offset: 3, voters: votersOf(2, 3) }] }

/** Sends the node a pre-vote request, from which it learns of an epoch that has no leader. */
function hearOfEpoch(node: ScriptedNode, epoch: number): void {
  node.ask({ api: 'vote', voter: null, candidate: keyOf(3), epoch, lastEpoch: 0, lastOffset: 0, preVote: true })
}

function resignLeader(node: ScriptedNode, ...successors: number[]): void {
  const preferredCandidates = successors.map(keyOf)
  node.ask({ api: 'endQuorumEpoch', leaderId: 2, epoch: 3, preferredCandidates, leaderEndpoints: [] })
}

function loseElection(node: ScriptedNode): void {
  for (const id of [2, 3]) node.respond(id, { granted: false })
}

test('the stored election state decides the first role', () => {
  assert.equal(unattached({ election: { leaderId: 2 } }).state, 'follower epoch=3 leader=2')
  assert.equal(unattached({ election: { leaderId: 2, epoch: 2 } }).state, 'follower epoch=2 leader=2')
  assert.equal(unattached({ election: { leaderId: 9 } }).state, 'unattached epoch=3 leader=9')
  assert.equal(unattached({ election: { leaderId: 1 } }).state, 'resigned epoch=3 leader=-1')
  assert.equal(unattached({ election: { voted: keyOf(1) } }).state, 'candidate epoch=3 leader=-1')
  assert.equal(unattached({ election: { voted: keyOf(2) } }).state, 'unattached epoch=3 leader=-1')
  assert.equal(unattached({ election: { voted: otherDiskOf(1) } }).state, 'unattached epoch=3 leader=-1')
})

test('a restart rewrites the election state only if the log has a later epoch', () => {
  for (const election of [{}, { leaderId: 1 }, { leaderId: 2, voted: keyOf(3) }, { voted: keyOf(1) }])
    assert.doesNotMatch(unattached({ election }).lines.join(), /persist/)
  assert.equal(
    unattached({ election: { epoch: 1, leaderId: 2, voted: keyOf(2) } }).lines[0],
    'persist epoch=2 leader=-1 voted=-',
  )
})

test('a former candidate that is no voter keeps its vote, and does not resume its election', () => {
  const node = unattached({ voters: [2], election: { voted: keyOf(1) } })
  assert.deepEqual(node.lines, ['no leader in epoch 3', 'call node-2: fetch epoch=3 log=4/2 hw=-1'])
  assert.equal(unattached({ voters: [2], election: { voted: keyOf(1), leaderId: 9 } }).raft.leaderId, 9)
})

test('a sole voter leads at once, in a new epoch unless it was a candidate', () => {
  assert.equal(unattached({ voters: [1] }).state, 'leader epoch=4 leader=1')
  assert.equal(unattached({ voters: [1], election: { leaderId: 1 } }).state, 'leader epoch=4 leader=1')
  assert.equal(unattached({ voters: [1], election: { voted: keyOf(1) } }).state, 'leader epoch=3 leader=1')
  assert.equal(unattached({ voters: [2] }).state, 'unattached epoch=3 leader=-1')
})

test('of several election states in one step, only the last one is written', () => {
  assert.deepEqual(unattached({ voters: [1] }).lines, [
    'no leader in epoch 3',
    'no leader in epoch 4',
    'persist epoch=4 leader=1 voted=-',
    'leader of epoch 4 is 1 from 4',
    'append at 4 epoch=4: leader 1 of 1 by 1',
    'high watermark 5',
  ])
})

test('with quick elections, voters that start together take turns', () => {
  const startOf = (nodeId: number) => unattached({ config: { nodeId, quickElections: true } })
  assert.equal(startOf(1).raft.role, 'prospective')
  assert.deepEqual([startOf(2).dueIn, startOf(3).dueIn], [30, 50])
  assert.equal(unattached().dueIn, 1500)
})

test('a restarted leader names successors only with quick elections', () => {
  const election = { leaderId: 1 }
  assert.equal(unattached({ election }).lines[1], 'call node-2: end epoch=3 leader=1 preferred=')
  assert.equal(unattached({ election, ...quick }).lines[1], 'call node-2: end epoch=3 leader=1 preferred=2,3')
})

test('a broker never votes for itself, even if the voters have its id', () => {
  for (const setup of [{}, removed]) {
    const node = prospective({ ...setup, config: { isController: false } })
    assert.equal(node.raft.role, 'unattached')
  }
})

test('a removed voter starts elections until it knows that its removal is committed', () => {
  const roleAfterTimeout = (highWatermark: number, setup: Setup) => {
    const node = follower(setup)
    node.respond(2, { highWatermark })
    node.wait(2000)
    return node.raft.role
  }
  assert.equal(roleAfterTimeout(3, removed), 'prospective')
  assert.equal(roleAfterTimeout(4, removed), 'follower')
  assert.equal(roleAfterTimeout(3, { ...removed, config: { nodeId: 7 } }), 'follower')
})

test('a vote lasts for its epoch, through all changes of role', () => {
  const node = prospective({ election: { voted: keyOf(3) } })
  loseElection(node)
  assert.deepEqual([node.raft.role, node.replica.disk.election?.voted], ['unattached', keyOf(3)])
  node.ask({ api: 'beginQuorumEpoch', voter: null, leaderId: 2, epoch: 3, leaderEndpoints: [] })
  assert.deepEqual(node.replica.disk.election, { epoch: 3, leaderId: 2, voted: keyOf(3) })
  node.respond(2, { epoch: 4, leaderId: 3 })
  assert.deepEqual(node.replica.disk.election, { epoch: 4, leaderId: 3, voted: null })

  const former = candidate()
  hearOfEpoch(former, 5)
  assert.deepEqual(former.replica.disk.election, { epoch: 5, leaderId: -1, voted: null })
})

test('a resigned leader stays the stored leader of its epoch', () => {
  assert.deepEqual(resigned().replica.disk.election, { epoch: 4, leaderId: 1, voted: null })
  assert.deepEqual(resigned().lines, [
    'no leader in epoch 4',
    'call node-2: end epoch=4 leader=1 preferred=2,3',
    'call node-3: end epoch=4 leader=1 preferred=2,3',
  ])
})

test('a later epoch does not delay an election that is coming', () => {
  const dueAfterNewEpoch = (node: ScriptedNode) => {
    node.wait(100)
    hearOfEpoch(node, 9)
    return node.dueIn
  }
  const orphan = follower(quick)
  resignLeader(orphan, 3, 1)
  assert.deepEqual([unattached(), candidate(), orphan].map(dueAfterNewEpoch), [1400, 1400, 400])
  assert.deepEqual([follower(), prospective(), leader()].map(dueAfterNewEpoch), [1500, 1500, 1500])
})

test('a node that loses its pre-vote returns to its leader, or waits for a new election timeout', () => {
  const afterLoss = (leaderId: number) => {
    const node = prospective({ election: { leaderId } })
    node.wait(100)
    loseElection(node)
    return `${node.state} due=${node.dueIn}`
  }
  assert.equal(afterLoss(2), 'follower epoch=3 leader=2 due=2000')
  assert.equal(afterLoss(9), 'unattached epoch=3 leader=9 due=1500')
  assert.equal(afterLoss(-1), 'unattached epoch=3 leader=-1 due=1500')
})

test('with quick elections, a pre-vote that fails after a resignation is repeated soon', () => {
  const dueAfterLoss = (setup: Setup) => {
    const node = follower(setup)
    resignLeader(node, 1, 3)
    loseElection(node)
    node.wait(100)
    return node.dueIn
  }
  assert.deepEqual([dueAfterLoss(quick), dueAfterLoss({})], [20, 1900])
})

test('with quick elections, a candidate tries again soon, but only when it has lost', () => {
  const restart = (setup: Setup) => unattached({ ...setup, election: { voted: keyOf(1) } })
  const node = restart(quick)
  node.respond(2, { granted: false })
  assert.equal(node.dueIn, 1500)
  node.respond(3, { granted: false })
  assert.equal(node.dueIn, 120)

  const slow = restart({})
  loseElection(slow)
  assert.equal(slow.dueIn, 1500)
})

test('after a split vote beside a dead voter, a candidate tries again soon', () => {
  const stateAfter = (...events: ('rejects' | 'refused' | 'disconnected')[]) => {
    const node = unattached({ ...quick, election: { voted: keyOf(1) } })
    for (const [at, event] of events.entries()) {
      if (event === 'rejects') node.respond(2 + at, { granted: false })
      else node.fail(2 + at, event)
    }
    node.wait(120)
    return node.raft.role
  }
  assert.deepEqual([stateAfter('rejects', 'refused'), stateAfter('refused', 'rejects')], ['prospective', 'prospective'])
  assert.deepEqual(
    [stateAfter('rejects', 'disconnected'), stateAfter('refused', 'refused')],
    ['candidate', 'candidate'],
  )
})

test('further refusals of a dead voter do not draw the delay again, which would make all candidates equally quick', () => {
  const node = unattached({ ...quick, election: { voted: keyOf(1) } })
  node.respond(2, { granted: false })
  node.fail(3, 'refused')
  node.chance = 0
  node.wait(50)
  node.fail(3, 'refused')
  node.wait(69)
  assert.equal(node.raft.role, 'candidate')
})

test('a new leader writes the voters only if they are not in the log, or if its own entry is out of date', () => {
  const firstBatch = (setup: Setup) => newLeader(setup).replica.disk.batches.at(-1)!.text
  const [plain, withVoters] = ['leader 1 of 1,2,3 by 1,2', 'leader 1 of 1,2,3 by 1,2, kraft.version 1, voters 1,2,3']
  const formatted = {
    snapshots: [{ endOffset: 0, epoch: 0 }],
    changes: [{ offset: -1, kraftVersion: 1, voters: votersOf(1, 2, 3) }],
  }
  assert.equal(firstBatch({}), plain)
  assert.equal(firstBatch({ isStatic: true }), plain)
  assert.equal(firstBatch(formatted), withVoters)
  assert.equal(
    firstBatch({ changes: storedVoters([{ ...voterOf(1, true), maxKRaftVersion: 2 }, ...votersOf(2, 3)]) }),
    withVoters,
  )
})

test('a leader stores a new address of its own only if it is the sole voter, but always its other listeners', () => {
  const stored = (voters: number[], localEndpoints: RaftEndpoint[]) =>
    newLeader({ voters, config: { localEndpoints } }).raft.voters[0]!.endpoints
  const twoListeners = [endpointOf(1), { ...endpointOf(11), name: 'OTHER' }]
  assert.deepEqual(stored([1, 2, 3], [endpointOf(11)]), [endpointOf(1)])
  assert.deepEqual(stored([1], [endpointOf(11)]), [endpointOf(11)])
  assert.deepEqual(stored([1, 2, 3], twoListeners), twoListeners)
})

test('the sync of a new leader counts only once it covers the first record of the epoch', () => {
  const node = candidate()
  node.holdsSyncs = true
  node.respond(2)
  node.fetch(2)
  assert.equal(node.raft.highWatermark, -1)
  assert.deepEqual(node.sync(), ['high watermark 5'])
})

test('a leader that steps down fails each waiting fetch once', () => {
  const node = leader()
  node.fetch(7, { waitMsMax: 500 })
  hearOfEpoch(node, 5)
  assert.deepEqual(
    node.lines.filter(line => line.startsWith('response fetch')),
    ['response fetch NOT_LEADER_OR_FOLLOWER epoch=5 leader=-1 hw=-1'],
  )
})

test('a node learns the leader from a response, with the address from the response or from the voters', () => {
  const learn = (epoch: number, leaderId: number, leaderEndpoints: RaftEndpoint[] = []) => {
    const node = unattached()
    node.respond(3, { error: ErrorCode.NOT_LEADER_OR_FOLLOWER, epoch, leaderId, leaderEndpoints })
    return `${node.state} at ${node.raft.leaderAddress?.host}`
  }
  for (const epoch of [3, 4]) {
    assert.equal(learn(epoch, 2), `follower epoch=${epoch} leader=2 at node-2`)
    assert.equal(learn(epoch, 2, [endpointOf(22)]), `follower epoch=${epoch} leader=2 at node-22`)
    assert.equal(learn(epoch, -1, [endpointOf(22)]), `unattached epoch=${epoch} leader=-1 at undefined`)
    assert.equal(learn(epoch, 1), `unattached epoch=${epoch} leader=-1 at undefined`)
  }
  assert.equal(learn(4, 9), 'unattached epoch=4 leader=9 at undefined')
  assert.equal(learn(2, 2), 'unattached epoch=3 leader=-1 at undefined')
})

test('a node follows the leader that it knows as soon as it learns the address', () => {
  for (const start of [unattached, prospective]) {
    const node = start({ election: { leaderId: 9 } })
    node.respond(3, { error: ErrorCode.NOT_LEADER_OR_FOLLOWER, leaderEndpoints: [endpointOf(9)] })
    assert.equal(node.state, 'follower epoch=3 leader=9')
  }
})

test('a pre-vote goes on although a voter still names the old leader, or none', () => {
  for (const leaderId of [2, -1]) {
    const node = prospective({ election: { leaderId: 2 } })
    assert.deepEqual(node.respond(3, { granted: false, leaderId }), [])
    assert.equal(node.state, 'prospective epoch=3 leader=2')
  }
})

test('a follower takes the endpoints of its leader from a failed fetch only if they are more', () => {
  const hostAfter = (leaderEndpoints: RaftEndpoint[]) => {
    const node = follower()
    node.respond(2, { error: ErrorCode.NOT_LEADER_OR_FOLLOWER, leaderEndpoints })
    return node.raft.leaderAddress?.host
  }
  assert.equal(hostAfter([endpointOf(22)]), 'node-2')
  assert.equal(hostAfter([endpointOf(22), { ...endpointOf(2), name: 'OTHER' }]), 'node-22')
})

test("a follower keeps its leader's other listeners when a response names only the address that it knows", () => {
  const leaderEndpoints = [endpointOf(2), { ...endpointOf(22), name: 'OTHER' }]
  const node = follower()
  node.respond(2, { leaderEndpoints })
  node.respond(2, { leaderEndpoints: [endpointOf(2)] })
  node.fetch(7)
  assert.deepEqual(node.response?.api === 'fetch' && node.response.leaderEndpoints, leaderEndpoints)
})

test('a truncation brings back the previous voters', () => {
  const node = follower(removed)
  node.respond(2, { diverging: { epoch: 2, endOffset: 3 } })
  assert.deepEqual(node.raft.voters, votersOf(1, 2, 3))
})

test('a leader of an earlier epoch is never followed', () => {
  const start = { election: { epoch: 3, leaderId: -1, voted: null }, endOffset: 0, lastEpoch: 0, changes: [] }
  const core = new RaftCore(raftConfig(1), queries(emptyDisk()), start, () => 0)
  core.start()
  assert.equal(core.learn(2, 2, [endpointOf(2)], 'fetch'), true)
  assert.deepEqual([core.epoch, core.leaderId], [3, -1])
})

test('a candidate that is removed and added again waits for a whole election timeout', () => {
  const node = candidate()
  node.wait(100)
  node.installVoters(2, 3)
  node.installVoters(1, 2, 3)
  assert.deepEqual([node.raft.role, node.dueIn], ['unattached', 1500])
})

test('a candidate whose last vote arrives during its shutdown serves no fetch', () => {
  const node = candidate()
  node.step({ type: 'shutdown' })
  node.respond(2)
  assert.match(node.fetch(2), /^fetch BROKER_NOT_AVAILABLE/)
})
