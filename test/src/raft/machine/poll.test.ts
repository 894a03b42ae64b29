import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { FetchCall } from '#src/raft/machine/raft-calls.js'
import { endpointOf, voterOf } from '../support/replica.js'
import {
  batch,
  candidate,
  follower,
  keyOf,
  leader,
  newLeader,
  prospective,
  resigned,
  type ScriptedNode,
  type Setup,
  storedVoters,
  unattached,
  votersOf,
} from '../support/scripted-node.js'

const observer: Setup = { config: { nodeId: 7 } }
/** A request timeout that is longer than all other timeouts, so that it never determines the node's next deadline. */
const patient = { requestTimeoutMs: 60_000 }
/** Voter 3 has no address on the quorum listener. */
const unreachable: Setup = { changes: storedVoters([...votersOf(1, 2), { ...voterOf(3, true), endpoints: [] }]) }

function assertRoleChangesAfter(node: ScriptedNode, ms: number, state: string): void {
  const { role } = node.raft
  node.wait(ms - 1)
  assert.deepEqual([node.raft.role, node.dueIn], [role, 1])
  node.wait(1)
  assert.equal(node.state, state)
}

test('each role of a voter ends exactly at its timeout', () => {
  const setup = { config: patient }
  assertRoleChangesAfter(unattached(setup), 1500, 'prospective epoch=3 leader=-1')
  assertRoleChangesAfter(prospective(setup), 1500, 'unattached epoch=3 leader=-1')
  assertRoleChangesAfter(candidate(setup), 1500, 'prospective epoch=4 leader=-1')
  assertRoleChangesAfter(follower(setup), 2000, 'prospective epoch=3 leader=2')
  assertRoleChangesAfter(leader(setup), 3000, 'resigned epoch=4 leader=-1')
  assertRoleChangesAfter(resigned(setup), 1500, 'unattached epoch=5 leader=-1')
})

test('an observer has no election timeout', () => {
  const node = unattached(observer)
  assert.equal(node.dueIn, 2000)
  node.wait(60_000)
  assert.equal(node.raft.role, 'unattached')
})

test('a voter that has voted waits for the winner, and other nodes without a leader search for one', () => {
  const voted = keyOf(3)
  assert.deepEqual(unattached({ election: { voted } }).awaited, [])
  assert.deepEqual(unattached({ election: { voted, leaderId: 9 } }).awaited, ['3 fetch'])
  assert.deepEqual(unattached({ ...observer, election: { voted } }).awaited, ['2 fetch'])
  assert.deepEqual(unattached().awaited, ['3 fetch'])
})

test('a node that searches for the leader does not name itself while records of its epoch are unsynced', () => {
  const idIn = (epoch: number) => {
    const node = unattached({ holdsSyncs: true, election: { epoch, leaderId: 9 } })
    return (node.callTo(3).call as FetchCall).replica.id
  }
  assert.deepEqual([idIn(2), idIn(3)], [-1, 1])
})

test('a node asks for votes only after its log is synced', () => {
  const node = prospective({ holdsSyncs: true })
  assert.deepEqual(node.awaited, [])
  assert.deepEqual(node.sync(), [
    'call node-2: pre-vote for 1 epoch=3 log=4/2',
    'call node-3: pre-vote for 1 epoch=3 log=4/2',
  ])
})

test('a candidate that has lost asks nobody again', () => {
  const node = candidate({ voters: [1, 2, 3, 4] })
  node.fail(4)
  for (const id of [2, 3]) node.respond(id, { granted: false })
  assert.deepEqual(node.wait(20), [])
})

test('an election follows the voters of a snapshot whose installation ends meanwhile', () => {
  for (const start of [prospective, candidate]) {
    const removed = start()
    removed.wait(100)
    removed.installVoters(2, 3)
    assert.equal(removed.raft.role, 'unattached')

    const remaining = start()
    remaining.fail(3)
    remaining.installVoters(1, 2)
    assert.deepEqual(remaining.wait(20), [])
  }
})

test('a voter without an address gets no requests and sets no timer', () => {
  assert.deepEqual(unattached(unreachable).awaited, ['2 fetch'])
  assert.deepEqual(prospective(unreachable).awaited, ['2 vote'])
  assert.equal(unattached({ ...unreachable, config: { quickElections: true } }).dueIn, 1500)
  const node = newLeader(unreachable)
  assert.deepEqual([node.awaited, node.dueIn], [['2 beginQuorumEpoch'], 1000])

  const stranded = unattached({ changes: storedVoters([voterOf(1, true), { ...voterOf(3, true), endpoints: [] }]) })
  assert.deepEqual([stranded.awaited, stranded.dueIn], [[], 1500])
})

test('a leader repeats BeginQuorumEpoch to voters that have not fetched for half a fetch timeout', () => {
  const node = leader()
  node.wait(400)
  node.fetch(2)
  assert.equal(node.dueIn, 600)
  assert.deepEqual(node.wait(600), ['call node-3: begin epoch=4 leader=1'])
  assert.equal(node.dueIn, 400)
})

test('a BeginQuorumEpoch that is due waits for the previous one, and for the backoff if that one fails', () => {
  const node = newLeader()
  assert.deepEqual(node.wait(1000), [])
  assert.equal(node.dueIn, 1000)
  assert.deepEqual(node.respond(2), ['call node-2: begin epoch=4 leader=1'])
  assert.deepEqual(node.respond(3, { error: ErrorCode.INVALID_VOTER_KEY }), [])
  assert.equal(node.dueIn, 20)
  assert.deepEqual(node.wait(20), ['call node-3: begin epoch=4 leader=1'])
})

test('a node that does not lead is ready to stop at once, and says so once', () => {
  for (const start of [unattached, prospective, candidate, follower]) {
    const node = start()
    assert.deepEqual(node.step({ type: 'shutdown' }), ['ready to stop'])
    assert.deepEqual(node.fail(start === unattached ? 3 : 2, 'refused'), [])
    assert.deepEqual([node.wait(60_000), node.dueIn], [[], Infinity])
  }
})

test('a leader stops when all voters have accepted its resignation, or at the time limit', () => {
  const node = leader()
  node.step({ type: 'shutdown' })
  assert.deepEqual(node.respond(2), [])
  assert.deepEqual(node.respond(3), ['ready to stop'])

  const ignored = leader({ config: patient })
  ignored.step({ type: 'shutdown' })
  assert.equal(ignored.dueIn, 5000)
  assert.deepEqual(ignored.wait(4999), [])
  assert.deepEqual(ignored.wait(1), ['ready to stop'])
})

test('a leader that stops does not wait for voters that refuse connections', () => {
  const node = resigned()
  node.fail(2, 'refused')
  node.step({ type: 'shutdown' })
  node.fail(3, 'disconnected')
  node.wait(20)
  assert.deepEqual(node.awaited, ['2 endQuorumEpoch', '3 endQuorumEpoch'])
  assert.deepEqual(node.fail(2, 'refused'), [])
  assert.deepEqual(node.fail(3, 'refused'), ['ready to stop'])
})

test('a sole voter that resigns leads the next epoch, unless it stops', () => {
  assert.equal(resigned({ voters: [1] }).state, 'leader epoch=5 leader=1')
  assert.deepEqual(leader({ voters: [1] }).step({ type: 'shutdown' }), ['no leader in epoch 4', 'ready to stop'])
})

test('a leader that has become the sole voter does not lead again while it stops', () => {
  const node = resigned()
  node.step({ type: 'shutdown' })
  node.installVoters(1)
  assert.equal(node.raft.role, 'resigned')
})

test('with quick elections, a removed leader searches for its successor once all voters know that it resigned', () => {
  const rolesWhileAnswered = (quickElections: boolean, isRemoved: boolean) => {
    const node = unattached({
      config: { quickElections },
      election: { leaderId: 1 },
      voters: isRemoved ? [2, 3] : [1, 2, 3],
    })
    return [2, 3].map(id => {
      node.respond(id)
      return node.raft.role
    })
  }
  assert.deepEqual(rolesWhileAnswered(true, true), ['resigned', 'unattached'])
  assert.deepEqual(rolesWhileAnswered(true, false), ['resigned', 'resigned'])
  assert.deepEqual(rolesWhileAnswered(false, true), ['resigned', 'resigned'])
})

test('a follower that waits for its disk does not fetch, and only a voter keeps its fetch timeout', () => {
  for (const [setup, dueIn] of [
    [{}, 2000],
    [observer, Infinity],
  ] as const) {
    const unsynced = follower({ ...setup, holdsSyncs: true })
    assert.deepEqual([unsynced.awaited, unsynced.dueIn], [[], dueIn])

    const full = follower(setup)
    full.setDisk({ isFull: true })
    full.respond(2)
    assert.deepEqual([full.awaited, full.dueIn, full.raft.waitsForDisk], [[], dueIn, true])
  }
})

test('a node with a full write queue does not search for a leader', () => {
  const node = unattached()
  node.setDisk({ isFull: true })
  node.fail(3)
  assert.deepEqual([node.awaited, node.dueIn], [[], 1500])
  node.setDisk({})
  assert.deepEqual([node.awaited, node.raft.waitsForDisk], [['2 fetch'], false])
})

test('a broker fetches with its id and without a sync, even if its disk is stalled', () => {
  const node = follower({ config: { nodeId: 7, isController: false }, holdsSyncs: true })
  assert.deepEqual(node.setDisk({ isStalled: true }), [])
  assert.deepEqual(node.respond(2, { batches: [batch(4, 3)] }), [
    'append fetched up to 5',
    'call node-2: fetch epoch=3 log=5/3 hw=-1',
  ])
  const { call } = node.callTo(2)
  assert.deepEqual(call.api === 'fetch' && [call.replica, call.waitMsMax], [keyOf(7), 500])
})

test('a controller with a stalled disk fetches without its id every 100 ms, and without waiting for records', () => {
  const node = follower({ holdsSyncs: true })
  node.setDisk({ isStalled: true })
  const { call } = node.callTo(2)
  assert.deepEqual(call.api === 'fetch' && [call.replica.id, call.waitMsMax], [-1, 0])
  assert.equal(node.dueIn, 100)
  assert.deepEqual(node.respond(2), [])
  assert.deepEqual(node.wait(100), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])

  // The fetch stays pending, so the next thing that is due is the fetch timeout.
  assert.deepEqual(node.wait(100), [])
  assert.equal(node.dueIn, 1800)
  assert.deepEqual(node.setDisk({ isStalled: true }), [])
})

test('an observer waits for its pending fetch, and not for the fetch timeout', () => {
  const setup = { config: { nodeId: 7, requestTimeoutMs: 3000 } }
  assert.equal(follower(setup).dueIn, 3000)
  const stalled = follower(setup)
  stalled.setDisk({ isStalled: true })
  stalled.wait(100)
  assert.equal(stalled.dueIn, 2900)
})

test('an observer asks other nodes when its leader fails or is silent, but a voter retries', () => {
  const failed = follower(observer)
  assert.deepEqual(failed.fail(2), ['call node-3: fetch epoch=3 log=4/2 hw=-1'])

  const silent = follower({ config: { nodeId: 7, ...patient } })
  assert.deepEqual(silent.wait(1999), [])
  silent.wait(1)
  assert.deepEqual(silent.awaited, ['3 fetch'])

  const voter = follower()
  assert.deepEqual(voter.fail(2), [])
  assert.deepEqual(voter.wait(20), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
})

test('an observer also asks a silent leader that is not among its voters, and asks no node twice as often', () => {
  const node = unattached({ ...observer, voters: [2] })
  node.respond(2, { leaderId: 9, leaderEndpoints: [endpointOf(9)] })
  node.wait(2000)
  node.now += 20
  assert.deepEqual(node.fail(2), ['call node-9: fetch epoch=3 log=4/2 hw=-1'])

  // The observer picks a voter at random, which in this test means the middle one: node 2. If the leader were in the
  // list twice, the observer would pick node 3.
  const known = follower({ ...observer, holdsSyncs: true })
  known.now += 2000
  known.sync()
  assert.deepEqual(known.awaited, ['2 fetch'])
})

test('a node that searches asks one node at a time, and pauses while all of them are in backoff', () => {
  const node = unattached(observer)
  assert.deepEqual(node.wait(1000), [])
  assert.equal(node.dueIn, 1000)
  for (const id of [2, 3, 1]) node.fail(id)
  assert.deepEqual([node.awaited, node.dueIn], [[], 20])
  node.wait(20)
  assert.deepEqual(node.awaited, ['2 fetch'])
})

test('a voter whose leader is silent also asks the bootstrap servers that are neither itself nor a voter', () => {
  const config = { bootstrapServers: [1, 2, 8].map(endpointOf), quickElections: true }
  const node = follower({ voters: [0, 1, 2], config })
  node.wait(2000)
  assert.deepEqual(node.awaited, ['-4 fetch', '0 vote', '2 vote'])
  const { call, address } = node.callTo(-4)
  assert.deepEqual(call.api === 'fetch' && [address.host, call.replica.id], ['node-8', -1])

  const full = follower({ config })
  full.setDisk({ isFull: true })
  full.wait(2000)
  assert.deepEqual(full.awaited, ['2 vote', '3 vote'])

  const orphan = follower({ config })
  orphan.ask({ api: 'endQuorumEpoch', leaderId: 2, epoch: 3, preferredCandidates: [keyOf(1)], leaderEndpoints: [] })
  assert.deepEqual(orphan.awaited, ['2 vote', '3 vote'])
})

test('a follower that has become the sole voter takes over without asking the bootstrap servers', () => {
  const node = follower({ config: { bootstrapServers: [endpointOf(8)] } })
  node.respond(2, { batches: [batch(4, 3, { changes: [{ offset: 4, voters: votersOf(1) }] })] })
  node.wait(2000)
  assert.deepEqual([node.state, node.awaited], ['leader epoch=4 leader=1', []])
})

test('with quick elections, a report is due after 100 ms, and is sent as soon as the leader can be called', () => {
  const due = () => {
    const node = follower({ isStatic: true, config: { quickElections: true } })
    assert.equal(node.dueIn, 100)
    assert.deepEqual(node.wait(100), [])
    assert.equal(node.dueIn, 1900)
    return node
  }
  assert.deepEqual(due().respond(2), ['call node-2: updateVoter 1'])
  const failed = due()
  failed.fail(2)
  assert.deepEqual(failed.wait(20), ['call node-2: updateVoter 1'])
})

test('with quick elections, an observer asks a further voter while the first is silent', () => {
  const node = unattached({ config: { nodeId: 7, quickElections: true } })
  node.wait(249)
  assert.deepEqual(node.awaited, ['2 fetch'])
  node.wait(1)
  assert.deepEqual(node.awaited, ['2 fetch', '3 fetch'])
})

test('with quick elections, an observer whose search picks its silent leader goes on to another voter', () => {
  const node = follower({ config: { nodeId: 7, quickElections: true }, holdsSyncs: true })
  node.now += 2000
  node.sync()
  node.wait(249)
  assert.deepEqual(node.awaited, ['2 fetch'])
  node.wait(1)
  assert.deepEqual(node.awaited, ['2 fetch', '3 fetch'])
})
