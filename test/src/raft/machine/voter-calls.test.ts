import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { type ReplicaKey, replicaKey } from '#src/metadata/voters.js'
import type { AddVoterCall, UpdateVoterCall, UpgradeKRaftVersionCall } from '#src/raft/machine/raft-calls.js'
import { endpointOf, voterOf } from '../support/replica.js'
import {
  candidate,
  follower,
  keyOf,
  leader,
  newLeader,
  otherDiskOf,
  type ScriptedNode,
  type Setup,
  storedVoters,
  votersOf,
} from '../support/scripted-node.js'

const isStatic = true

function add(node: ScriptedNode, changes: Partial<AddVoterCall> = {}): string {
  const rest = { ackWhenCommitted: true, timeoutMs: 2000 }
  return node.ask({ api: 'addVoter', voter: keyOf(0), endpoints: [endpointOf(0)], ...rest, ...changes })
}

function remove(node: ScriptedNode, voter: ReplicaKey = keyOf(3)): string {
  return node.ask({ api: 'removeVoter', voter })
}

function update(node: ScriptedNode, changes: Partial<UpdateVoterCall> = {}): string {
  const entry = { voter: keyOf(3), endpoints: [endpointOf(33)], minKRaftVersion: 0, maxKRaftVersion: 1 }
  return node.ask({ api: 'updateVoter', epoch: node.raft.epoch, ...entry, ...changes }).replace(/ epoch=.*/, '')
}

function upgrade(node: ScriptedNode, changes: Partial<UpgradeKRaftVersionCall> = {}): string {
  const { epoch } = node.raft
  return node.ask({ api: 'upgradeKRaftVersion', epoch, kraftVersion: 1, validateOnly: false, ...changes })
}

/** Returns a leader that is adding node 0 as a voter, and has sent it ApiVersions. Node 0 has the whole log. */
function adding(changes: Partial<AddVoterCall> = {}, setup: Setup = {}): ScriptedNode {
  const node = leader(setup)
  node.fetch(0)
  assert.equal(add(node, changes), 'waits')
  return node
}

test('only the leader of the epoch changes the voters', () => {
  for (const change of [add, remove, update, upgrade]) assert.match(change(follower()), /^\w+ NOT_LEADER_OR_FOLLOWER$/)
  for (const change of [update, upgrade]) {
    assert.match(change(leader(), { epoch: 3 }), /FENCED_LEADER_EPOCH/)
    assert.match(change(leader(), { epoch: 5 }), /UNKNOWN_LEADER_EPOCH/)
  }
})

test('a candidate whose last vote arrives during its shutdown changes no voters', () => {
  const node = candidate()
  node.step({ type: 'shutdown' })
  node.respond(2)
  for (const change of [add, remove, update, upgrade]) assert.match(change(node), /BROKER_NOT_AVAILABLE/)
})

test('a change needs a voter with a node id and a directory id', () => {
  for (const voter of [keyOf(-1), replicaKey(3)]) {
    assert.equal(add(leader(), { voter }), "addVoter INVALID_REQUEST: Add voter request didn't include a valid voter")
    assert.equal(
      remove(leader(), voter),
      "removeVoter INVALID_REQUEST: Remove voter request didn't include a valid voter",
    )
    assert.equal(update(leader(), { voter }), 'updateVoter INVALID_REQUEST')
  }
  assert.equal(remove(leader({ voters: [0, 1, 2] }), keyOf(0)), 'waits')
  assert.equal(update(leader({ voters: [0, 1, 2] }), { voter: keyOf(0) }), 'updateVoter')
})

test('a voter needs an address on the quorum listener', () => {
  const endpoints = [{ ...endpointOf(0), name: 'OTHER' }]
  assert.match(add(leader(), { endpoints }), /INVALID_REQUEST: .* for the default listener ListenerName\(CONTROLLER\)$/)
  assert.equal(update(leader(), { endpoints }), 'updateVoter INVALID_REQUEST')
})

test('the voters do not change before the leader has committed its epoch and the previous change', () => {
  const uncommitted = leader()
  update(uncommitted)
  assert.match(add(newLeader()), /REQUEST_TIMED_OUT: .* to establish HWM/)
  assert.match(add(adding()), /REQUEST_TIMED_OUT: .* to handle previous voter change/)
  assert.match(add(uncommitted), /REQUEST_TIMED_OUT: .* latest voter change at 5 with HWM 5$/)
  for (const node of [newLeader(), adding(), uncommitted]) {
    for (const change of [remove, update]) assert.match(change(node), /REQUEST_TIMED_OUT/)
  }
})

test('static voters cannot be added or removed', () => {
  for (const change of [add, remove]) assert.match(change(leader({ isStatic })), /UNSUPPORTED_VERSION/)
})

test('a node id is a voter only once, and only the disk that votes can be removed or updated', () => {
  assert.match(add(leader(), { voter: otherDiskOf(3) }), /DUPLICATE_VOTER/)
  assert.match(remove(leader(), otherDiskOf(3)), /VOTER_NOT_FOUND/)
  assert.match(update(leader(), { voter: otherDiskOf(3) }), /VOTER_NOT_FOUND/)
})

test('a new voter counts at once, and the response waits until the new majority has its record', () => {
  const node = adding()
  assert.equal(node.respond(0)[0], 'append at 5 epoch=4: voters 0,1,2,3')
  assert.deepEqual(node.raft.voters[0], voterOf(0, true))
  assert.equal(node.response, undefined)
  node.fetch(2)
  assert.deepEqual(node.lines, ['response fetch epoch=4 leader=1 hw=5'])
  node.fetch(0)
  assert.deepEqual(node.lines, ['high watermark 6', 'response fetch epoch=4 leader=1 hw=6', 'response addVoter'])
})

test('a voter that joins by itself gets its response before the commit, and the leader calls it at once', () => {
  const node = adding({ ackWhenCommitted: false })
  assert.deepEqual(node.respond(0), [
    'append at 5 epoch=4: voters 0,1,2,3',
    'response addVoter',
    'call node-0: begin epoch=4 leader=1',
  ])
})

test('a node is not added unless it supports the finalized kraft.version', () => {
  for (const kraftVersions of [null, { min: 0, max: 0 }, { min: 2, max: 3 }]) {
    const node = adding()
    assert.match(
      node.respond(0, { kraftVersions }).join(),
      /^response addVoter INVALID_REQUEST: .* finalized version 1$/,
    )
    assert.equal(add(node), 'waits')
  }
  assert.match(adding().respond(0, { kraftVersions: { min: 1, max: 1 } })[0]!, /^append/)
})

test('a node is not added if its answer fails, and it is not asked again during the backoff', () => {
  const failures = [
    (node: ScriptedNode) => node.fail(0),
    (node: ScriptedNode) => node.respond(0, { error: ErrorCode.UNKNOWN_SERVER_ERROR }),
    (node: ScriptedNode) => node.respond(0, { addressProblem: 'node 5 answers' }),
  ]
  for (const fail of failures) {
    const node = adding()
    assert.match(fail(node).join(), /^response addVoter REQUEST_TIMED_OUT: Aborted/)
    assert.match(add(node), /REQUEST_TIMED_OUT: New voter .* is not ready to receive requests$/)
    node.wait(20)
    assert.equal(add(node), 'waits')
  }
})

test('a node that lags is not added', () => {
  const node = leader()
  node.fetch(0, { fetchOffset: 2 })
  add(node)
  assert.match(node.respond(0).join(), /^response addVoter REQUEST_TIMED_OUT: .* lagging behind$/)
})

test('a change times out, and a late answer of its node does not affect the next change', () => {
  const timedOut = () => {
    const node = adding({}, { config: { fetchTimeoutMs: 60_000 } })
    assert.equal(node.dueIn, 2000)
    assert.deepEqual(node.wait(1999), [])
    assert.deepEqual(node.wait(1), ['response addVoter REQUEST_TIMED_OUT'])
    return node
  }
  for (const next of [() => '', remove, (node: ScriptedNode) => add(node, { voter: keyOf(5) })]) {
    const node = timedOut()
    next(node)
    assert.deepEqual(node.respond(0), [])
  }
})

test('a failed BeginQuorumEpoch does not end a change, even if it went to the same node', () => {
  const node = leader({ voters: [0, 1, 2], config: { requestTimeoutMs: 9000 } })
  node.wait(1000)
  remove(node, keyOf(0))
  assert.deepEqual(node.fail(0), [])
})

test('a leader that resigns fails the pending change', () => {
  assert.ok(adding().step({ type: 'resign', epoch: 4 }).includes('response addVoter NOT_LEADER_OR_FOLLOWER'))
})

test('a leader that removes itself leads until the remaining voters have committed that', () => {
  const node = leader()
  assert.equal(remove(node, keyOf(1)), 'waits')
  node.fetch(2)
  assert.equal(node.raft.role, 'leader')
  node.fetch(3)
  assert.ok(node.lines.includes('response removeVoter'))
  assert.equal(node.raft.role, 'resigned')
})

test('an update needs a range of versions that includes the finalized one', () => {
  const updateTo = (node: ScriptedNode, minKRaftVersion: number, maxKRaftVersion: number) =>
    update(node, { minKRaftVersion, maxKRaftVersion })
  for (const [min, max] of [
    [-1, 1],
    [0, 0],
    [2, 3],
  ] as const)
    assert.equal(updateTo(leader(), min, max), 'updateVoter INVALID_REQUEST')
  assert.equal(updateTo(leader({ isStatic }), 1, 0), 'updateVoter INVALID_REQUEST')

  const node = leader()
  assert.equal(updateTo(node, 1, 1), 'updateVoter')
  assert.deepEqual(node.raft.voters[2], {
    key: keyOf(3),
    endpoints: [endpointOf(33)],
    minKRaftVersion: 1,
    maxKRaftVersion: 1,
  })
})

test('a leader of static voters accepts updates only from voters, and only after its first commit', () => {
  assert.equal(update(newLeader({ isStatic })), 'updateVoter REQUEST_TIMED_OUT')
  assert.equal(update(leader({ isStatic }), { voter: keyOf(7) }), 'updateVoter VOTER_NOT_FOUND')
})

test('kraft.version is upgraded only when every voter has reported that it supports the version', () => {
  const node = leader({ isStatic })
  update(node, { voter: keyOf(2), endpoints: [endpointOf(2)] })
  assert.match(upgrade(node), /INVALID_UPDATE_VERSION: .* not all voters have reported/)
  update(node, { maxKRaftVersion: 0 })
  assert.match(upgrade(node), /INVALID_UPDATE_VERSION: .* not supported by \[3-\w+\]$/)
  update(node, { endpoints: [endpointOf(3)] })
  assert.equal(upgrade(node, { validateOnly: true }), 'upgradeKRaftVersion')
  assert.deepEqual([node.raft.kraftVersion, node.raft.endOffset], [0, 5])
  assert.equal(upgrade(node), 'upgradeKRaftVersion')
  assert.deepEqual([node.raft.kraftVersion, node.raft.voters], [1, votersOf(1, 2, 3)])
})

test('kraft.version stays the same for a repeated, lower, unknown or early upgrade', () => {
  const node = leader()
  upgrade(node)
  assert.deepEqual(node.lines, ['response upgradeKRaftVersion'])
  assert.match(upgrade(node, { kraftVersion: 0 }), /INVALID_UPDATE_VERSION: .* Can't downgrade/)
  assert.match(upgrade(node, { kraftVersion: 2 }), /INVALID_UPDATE_VERSION: .* only supports versions 0-1$/)
  assert.match(upgrade(newLeader({ isStatic })), /REQUEST_TIMED_OUT/)
})

/** Lets a follower fetch for twice the fetch timeout, and returns the request that it sends next, as text. */
function nextOwnRequest(node: ScriptedNode): string {
  for (let step = 0; step < 4; step++) {
    node.now += 1000
    node.respond(2)
  }
  return node.lines.join().replace(/^call node-2: | epoch.*/g, '')
}

test('a voter reports its entry while the stored one is out of date', () => {
  assert.equal(nextOwnRequest(follower()), 'fetch')
  const node = follower({ config: { localEndpoints: [endpointOf(11)] } })
  assert.equal(nextOwnRequest(node), 'updateVoter 1')
  node.respond(2)
  assert.equal(nextOwnRequest(node), 'updateVoter 1')
})

test('a static voter reports its entry until the leader has accepted it', () => {
  const node = follower({ isStatic })
  assert.equal(nextOwnRequest(node), 'updateVoter 1')
  assert.deepEqual(node.respond(2, { error: ErrorCode.REQUEST_TIMED_OUT }), [])
  node.wait(20)
  assert.equal(nextOwnRequest(node), 'updateVoter 1')
  assert.match(node.respond(2).join(), /^call node-2: fetch/)
  assert.equal(nextOwnRequest(node), 'fetch')
})

test('only a controller with auto join adds itself, after it has removed its old disk', () => {
  const config = { nodeId: 7, autoJoin: true }
  assert.equal(nextOwnRequest(follower({ config })), 'addVoter 7')
  assert.equal(nextOwnRequest(follower({ config: { ...config, autoJoin: false } })), 'fetch')
  assert.equal(nextOwnRequest(follower({ config: { ...config, isController: false } })), 'fetch')
  assert.equal(nextOwnRequest(follower({ config, isStatic })), 'fetch')

  const node = follower({
    config,
    changes: storedVoters([...votersOf(2, 3), { ...voterOf(7, true), key: otherDiskOf(7) }]),
  })
  nextOwnRequest(node)
  assert.deepEqual(node.callTo(2).call, { api: 'removeVoter', voter: otherDiskOf(7) })
})

test('a node that asked to join goes on fetching, after a backoff if it was refused', () => {
  const afterAnswer = (error: ErrorCode) => {
    const node = follower({ config: { nodeId: 7, autoJoin: true } })
    nextOwnRequest(node)
    node.respond(2, { error })
    return node.awaited
  }
  assert.deepEqual(afterAnswer(ErrorCode.NONE), ['2 fetch'])
  assert.deepEqual(afterAnswer(ErrorCode.REQUEST_TIMED_OUT), ['3 fetch'])
})
