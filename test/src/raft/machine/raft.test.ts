import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { sourceFolder, testTranscripts } from '../../../support/transcript.js'
import { TranscriptCluster } from '../support/cluster.js'
import {
  batch,
  candidate,
  follower,
  leader,
  newLeader,
  prospective,
  type ScriptedNode,
  unattached,
  votersOf,
} from '../support/scripted-node.js'

testTranscripts(sourceFolder(import.meta.url, 'testdata'), () => {
  const cluster = new TranscriptCluster()
  return command => (cluster.run(command) || 'ok').split('\n')
})

test('only the leader of the given epoch appends or resigns', () => {
  for (const [node, epoch] of [
    [leader(), 3],
    [follower(), 3],
  ] as const) {
    assert.deepEqual(node.step({ type: 'resign', epoch }), [])
    assert.throws(() => node.step({ type: 'append', epoch, recordCount: 1, handle: null }), /append in epoch 3 as/)
  }
})

test("a node reports the leader's address and high watermark, as far as it knows them", () => {
  const behind = follower()
  behind.respond(2, { highWatermark: 9 })
  const report = ({ raft }: ScriptedNode) => `${raft.leaderAddress?.host} ${raft.leaderHighWatermark}`
  assert.deepEqual([leader(), newLeader(), behind, unattached()].map(report), [
    'node-1 5',
    'node-1 -1',
    'node-2 9',
    'undefined -1',
  ])
})

test('a snapshot gets the voters and the kraft.version of its last record', () => {
  const voters = votersOf(1, 2, 3)
  const { raft } = unattached({ isStatic: true, changes: [{ offset: 2, kraftVersion: 1, voters }] })
  assert.deepEqual(raft.quorumAt(2), { kraftVersion: 0, voters: null })
  assert.deepEqual(raft.quorumAt(3), { kraftVersion: 1, voters })
})

test('a node forgets the voters that were replaced before the start of its log', () => {
  const sets = [
    { offset: 1, voters: votersOf(1, 2) },
    { offset: 2, voters: votersOf(1, 2, 3) },
  ]
  const node = follower({ changes: [{ offset: 0, kraftVersion: 1 }, ...sets] })
  node.replica.takeSnapshot(3, [])
  node.replica.clean()
  node.step({ type: 'logCleaned' })
  assert.deepEqual([node.raft.quorumAt(2).voters, node.raft.voters], [null, votersOf(1, 2, 3)])
})

test('a cancelled fetch gets no response, and other roles ignore the cancellation', () => {
  const node = leader()
  node.fetch(7, { waitMsMax: 500 })
  node.step({ type: 'cancel', ticket: node.ticket })
  assert.deepEqual(node.wait(500), [])
  assert.deepEqual(follower().step({ type: 'cancel', ticket: 1 }), [])
})

test('only the leader describes the quorum', () => {
  assert.equal(
    follower().ask({ api: 'describeQuorum' }),
    'describe NOT_LEADER_OR_FOLLOWER epoch=3 leader=2 hw=-1 voters= observers=',
  )
  assert.match(leader().ask({ api: 'describeQuorum' }), /^describe epoch=4 leader=1 hw=5 voters=1:5@/)
})

test('a leader resigns when its write queue is both stalled and full', () => {
  const roleWith = (isStalled: boolean, isFull: boolean) => {
    const node = leader()
    node.setDisk({ isStalled, isFull })
    return node.raft.role
  }
  assert.deepEqual(
    [roleWith(true, false), roleWith(false, true), roleWith(true, true)],
    ['leader', 'leader', 'resigned'],
  )
})

test('a disk that stalls replaces the pending fetch of a follower, but no other request', () => {
  assert.deepEqual(follower().setDisk({ isStalled: true }), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
  assert.deepEqual(follower().setDisk({}), [])
  assert.deepEqual(candidate().setDisk({ isStalled: true }), [])
})

test('a follower uses the committed records that it has written as soon as its disk stalls', () => {
  const node = follower()
  node.holdsSyncs = true
  node.respond(2, { batches: [batch(4, 3)], highWatermark: 5 })
  assert.equal(node.setDisk({ isStalled: true })[0], 'high watermark 5')
})

test('the outcome of a request from an earlier role is ignored', () => {
  const node = prospective()
  const { correlationId } = node.callTo(3)
  node.respond(2)
  const hint = { error: ErrorCode.NONE, epoch: 4, leaderId: -1, leaderEndpoints: [] }
  assert.deepEqual(
    node.step({ type: 'response', correlationId, response: { api: 'vote', ...hint, granted: true } }),
    [],
  )
  assert.deepEqual(node.step({ type: 'callFailed', correlationId, failure: 'refused' }), [])
})

test('a response of another API than its request is not used', () => {
  const id = { endOffset: 10, epoch: 2 }
  const node = follower()
  node.respond(2, { snapshotId: id })
  assert.deepEqual(node.respond(2, { api: 'fetch', diverging: null, snapshotId: null, batches: [] }), [])
  assert.equal(node.dueIn, 20)
})

test('a voter without pre-votes makes a prospective node a candidate, and other failures do not', () => {
  const stateAfter = (node: ScriptedNode, nodeId: number, failure: 'unsupportedVersion' | 'refused') => {
    node.fail(nodeId, failure)
    return node.state
  }
  const asksBootstrap = prospective({
    election: { leaderId: 2 },
    config: { bootstrapServers: [{ host: 'other', port: 1 }] },
  })
  assert.equal(stateAfter(prospective(), 2, 'unsupportedVersion'), 'candidate epoch=4 leader=-1')
  assert.equal(stateAfter(candidate(), 2, 'unsupportedVersion'), 'candidate epoch=4 leader=-1')
  assert.equal(stateAfter(prospective(), 2, 'refused'), 'prospective epoch=3 leader=-1')
  assert.equal(stateAfter(asksBootstrap, -2, 'unsupportedVersion'), 'prospective epoch=3 leader=2')
})

test('a follower starts an election early only if it is configured to, and its leader refuses connections', () => {
  const roleAfter = (electWhenLeaderRefuses: boolean, failure: 'refused' | 'disconnected') => {
    const node = follower({ config: { electWhenLeaderRefuses } })
    node.fail(2, failure)
    node.wait(100)
    return node.raft.role
  }
  assert.deepEqual(
    [roleAfter(true, 'refused'), roleAfter(true, 'disconnected'), roleAfter(false, 'refused')],
    ['prospective', 'follower', 'follower'],
  )
})

test('an observer keeps its fetch timeout when its leader refuses a connection', () => {
  const node = follower({ config: { nodeId: 7, electWhenLeaderRefuses: true } })
  node.fail(2, 'refused')
  assert.deepEqual(node.wait(100), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
})

test('a new voter keeps its leader when another node refuses a fetch from its time as an observer', () => {
  const node = follower({ config: { nodeId: 7, electWhenLeaderRefuses: true } })
  node.fail(2)
  node.wait(20)
  node.respond(2, { batches: [batch(4, 3, { changes: [{ offset: 4, voters: votersOf(1, 2, 3, 7) }] })] })
  node.fail(3, 'refused')
  node.wait(100)
  assert.equal(node.raft.role, 'follower')
})
