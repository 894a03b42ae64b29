import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { replicaKey } from '#src/metadata/voters.js'
import type { FetchSnapshotCall } from '#src/raft/machine/raft-calls.js'
import { endpointOf } from '../support/replica.js'
import {
  batch,
  follower,
  keyOf,
  leader,
  newLeader,
  otherDiskOf,
  resigned,
  type ScriptedNode,
  type Setup,
  unattached,
  votersOf,
} from '../support/scripted-node.js'

const waiting = { waitMsMax: 500 }
const snapshotId = { endOffset: 10, epoch: 2 }
const bootstrapId = { endOffset: 0, epoch: 0 }
/** The log starts at the older of two snapshots. */
const trimmed: Setup = { startOffset: 10, log: [2, 2, 3, 3], snapshots: [snapshotId, { endOffset: 13, epoch: 3 }] }

/**
 * Sends a fetch that may wait, from a replica whose log ends at this offset and epoch.
 * Returns the leader's response.
 */
function adviceFor(node: ScriptedNode, fetchOffset: number, lastFetchedEpoch: number): string {
  return node.fetch(7, { fetchOffset, lastFetchedEpoch, ...waiting }).replace(/.* hw=\S+ /, '')
}

function answeredTickets(node: ScriptedNode): number[] {
  return node.effects.flatMap(effect => (effect.type === 'response' ? [effect.ticket] : []))
}

function fetchSnapshot(node: ScriptedNode, changes: Partial<FetchSnapshotCall> = {}): string {
  const part = { id: snapshotId, position: 0, bytesMax: 1000 }
  return node.ask({ api: 'fetchSnapshot', replica: keyOf(2), epoch: node.raft.epoch, ...part, ...changes })
}

/** Returns a follower that has asked for the first part of a snapshot. */
function downloading(setup: Setup = {}): ScriptedNode {
  const node = follower(setup)
  node.respond(2, { snapshotId })
  return node
}

// The leader's side of a fetch

test('a malformed fetch is invalid', () => {
  for (const changes of [{ waitMsMax: -1 }, { fetchOffset: -1 }, { lastFetchedEpoch: -1 }, { lastFetchedEpoch: 5 }])
    assert.equal(leader().fetch(2, changes), 'fetch INVALID_REQUEST epoch=4 leader=1 hw=-1')
})

test('only the leader of the requested epoch serves fetches, and an error does not wait', () => {
  const askLog = (node: ScriptedNode, epoch: number) => node.fetch(2, { epoch, lastFetchedEpoch: 2, ...waiting })
  for (const ask of [askLog, (node: ScriptedNode, epoch: number) => fetchSnapshot(node, { epoch })]) {
    assert.match(ask(leader(trimmed), 3), / FENCED_LEADER_EPOCH epoch=4 leader=1/)
    assert.match(ask(leader(trimmed), 5), / UNKNOWN_LEADER_EPOCH epoch=4 leader=1/)
    assert.match(ask(follower(trimmed), 3), / NOT_LEADER_OR_FOLLOWER epoch=3 leader=2/)
    assert.match(ask(resigned(trimmed), 4), / NOT_LEADER_OR_FOLLOWER epoch=4/)
  }
})

test('a leader finds where a log diverges from its own', () => {
  const node = leader()
  assert.equal(adviceFor(node, 0, 0), 'records from 0')
  assert.equal(adviceFor(node, 2, 1), 'records from 2')
  assert.equal(adviceFor(node, 3, 1), 'diverging=2/1')
  assert.equal(adviceFor(node, 4, 3), 'diverging=4/2')
  assert.equal(adviceFor(node, 6, 4), 'diverging=5/4')
  // A follower with an empty log never diverges, whatever epoch its fetch names.
  assert.equal(adviceFor(node, 0, 3), 'records from 0')
})

test('a replica gets the newest snapshot if the log no longer reaches back to it', () => {
  const node = leader(trimmed)
  assert.equal(adviceFor(node, 9, 2), 'snapshot=13-3')
  assert.equal(adviceFor(node, 11, 1), 'snapshot=13-3')
  assert.equal(adviceFor(node, 20, 1), 'snapshot=13-3')
  assert.equal(adviceFor(node, 10, 3), 'snapshot=13-3')
  assert.equal(adviceFor(node, 10, 2), 'records from 10')
  assert.equal(adviceFor(node, 13, 3), 'records from 13')
})

test('an empty replica gets a snapshot although the log is complete, but never the bootstrap snapshot', () => {
  const node = leader({ snapshots: [bootstrapId, { endOffset: 2, epoch: 1 }] })
  assert.equal(adviceFor(node, 0, 0), 'snapshot=2-1')
  assert.equal(adviceFor(node, 1, 1), 'records from 1')
  assert.equal(adviceFor(leader({ snapshots: [bootstrapId] }), 0, 0), 'records from 0')
})

test('a fetch acknowledges records only if it is valid and comes from another voter', () => {
  const node = newLeader({ voters: [0, 1, 2] })
  node.fetch(0, { lastFetchedEpoch: 2 })
  node.fetch(0, { replica: otherDiskOf(0) })
  node.fetch(7)
  assert.equal(node.raft.highWatermark, -1)
  assert.equal(node.fetch(0), 'fetch epoch=4 leader=1 hw=5')
  assert.equal(node.raft.highWatermark, 5)
})

test("a fetch with the leader's own id does not stand in for the leader's sync", () => {
  const node = leader()
  node.holdsSyncs = true
  node.append()
  node.fetch(2)
  node.fetch(1)
  assert.equal(node.raft.highWatermark, 5)
  assert.deepEqual(node.sync(), ['high watermark 6'])
})

test('a fetch without a replica id is served, but is no observer', () => {
  const node = leader()
  assert.match(node.fetch(-1, { replica: replicaKey(-1), fetchOffset: 2 }), /records from 2$/)
  assert.match(node.ask({ api: 'describeQuorum' }), /observers=$/)
})

test('a fetch waits until there are records, a higher high watermark, or its time is over', () => {
  const node = leader()
  assert.equal(node.fetch(7, { ...waiting, highWatermark: 4 }), 'fetch epoch=4 leader=1 hw=5')
  assert.equal(node.fetch(7, { ...waiting, highWatermark: 5 }), 'waits')
  assert.equal(node.dueIn, 500)
  assert.deepEqual(node.wait(499), [])
  assert.deepEqual(node.wait(1), ['response fetch epoch=4 leader=1 hw=5'])

  node.fetch(7, waiting)
  assert.deepEqual(node.append(), ['append 1 at 5 epoch=4', 'response fetch epoch=4 leader=1 hw=5 records from 5'])

  node.fetch(7, { ...waiting, highWatermark: 5 })
  node.fetch(2)
  assert.deepEqual(answeredTickets(node), [node.ticket, node.ticket - 1])
})

test('the end of a waiting fetch is no sign of life', () => {
  const node = leader()
  node.fetch(2, waiting)
  node.wait(500)
  node.wait(2500)
  assert.equal(node.raft.role, 'resigned')
})

test('a fifth waiting fetch of a replica ends its oldest one', () => {
  const node = leader()
  node.fetch(7, waiting)
  const oldest = node.ticket + 1
  for (let count = 0; count < 4; count++) {
    node.fetch(0, waiting)
    assert.deepEqual(node.lines, [])
  }
  node.fetch(0, waiting)
  assert.deepEqual(answeredTickets(node), [oldest])
})

test('at most 1000 fetches wait, and only one that has to wait ends the oldest', () => {
  const node = leader()
  const anonymous = { replica: replicaKey(-1), ...waiting }
  const oldest = node.ticket + 1
  for (let count = 0; count < 1000; count++) {
    node.fetch(-1, anonymous)
    assert.equal(node.effects.length, 0)
  }
  for (const changes of [{ waitMsMax: 0 }, { fetchOffset: 2 }, { highWatermark: 4 }]) {
    node.fetch(-1, { ...anonymous, ...changes })
    assert.deepEqual(answeredTickets(node), [node.ticket])
  }
  node.fetch(-1, anonymous)
  assert.deepEqual(answeredTickets(node), [oldest])
})

test('a snapshot is served in parts, up to its last byte', () => {
  const node = leader(trimmed)
  const bytesOf = (changes: Partial<FetchSnapshotCall>) => {
    assert.match(fetchSnapshot(node, changes), /^fetch snapshot epoch=4 leader=1 10-2 at \d+ of 100$/)
    return node.response?.api === 'fetchSnapshot' && node.response.bytesMax
  }
  assert.deepEqual([{}, { bytesMax: 7 }, { bytesMax: 0 }, { position: 99 }].map(bytesOf), [40, 7, 1, 1])
  for (const position of [-1, 100]) assert.match(fetchSnapshot(node, { position }), /POSITION_OUT_OF_RANGE/)
  assert.match(fetchSnapshot(node, { id: { endOffset: 11, epoch: 2 } }), /SNAPSHOT_NOT_FOUND/)
})

test('the bootstrap snapshot is the only one that is not served', () => {
  const others = [
    { endOffset: 0, epoch: 1 },
    { endOffset: 1, epoch: 0 },
  ]
  const node = leader({ snapshots: [bootstrapId, ...others], isStatic: true })
  assert.match(fetchSnapshot(node, { id: bootstrapId }), /SNAPSHOT_NOT_FOUND/)
  for (const id of others) assert.match(fetchSnapshot(node, { id }), /at 0 of 100$/)
})

test('a voter that fetches a snapshot keeps the leader in office', () => {
  const node = leader({ ...trimmed, voters: [0, 1, 2] })
  node.wait(2999)
  fetchSnapshot(node, { replica: keyOf(0) })
  node.wait(2999)
  assert.equal(node.raft.role, 'leader')
})

// The follower's side of a fetch

test('a follower appends batches with their voters, and raises its high watermark after the sync', () => {
  const node = follower({ holdsSyncs: true })
  node.sync()
  const batches = [batch(4, 2, { lastOffset: 5 }), batch(6, 3, { changes: [{ offset: 6, voters: votersOf(1, 2) }] })]
  assert.deepEqual(node.respond(2, { batches, highWatermark: 9 }), [
    'append fetched up to 7',
    'sync',
    'high watermark 4',
  ])
  assert.deepEqual(node.raft.voters, votersOf(1, 2))
  assert.deepEqual(node.sync(), ['high watermark 7', 'call node-2: fetch epoch=3 log=7/3 hw=7'])
})

test('a follower appends nothing of a response with a gap, an overlap, a falling epoch or a reversed batch', () => {
  for (const second of [batch(6, 3), batch(4, 3), batch(5, 2), batch(5, 3, { lastOffset: 4 })]) {
    const node = follower()
    assert.deepEqual(node.respond(2, { batches: [batch(4, 3), second], highWatermark: 4 }), [
      `warn leader 2 sent a batch at offset ${second.baseOffset}, epoch ${second.epoch}; expected offset 5`,
    ])
    assert.equal(node.dueIn, 20)
  }
})

test('a follower stops at a batch of a later epoch, and backs off if that leaves nothing', () => {
  const node = follower()
  assert.equal(node.respond(2, { batches: [batch(4, 3), batch(5, 4)] })[0], 'append fetched up to 5')
  assert.deepEqual(node.respond(2, { batches: [batch(5, 4)], highWatermark: 5 }), [
    'warn leader 2 of epoch 3 sent a batch of epoch 4',
  ])
  assert.equal(node.dueIn, 20)
})

test('a follower takes no records from a response with an error, without a leader or with another leader', () => {
  for (const changes of [{ error: ErrorCode.UNKNOWN_SERVER_ERROR }, { leaderId: -1 }, { leaderId: 3 }, { epoch: 2 }]) {
    const node = follower()
    node.respond(2, { batches: [batch(4, 2)], ...changes })
    assert.deepEqual([node.raft.endOffset, node.dueIn], [4, 20])
  }
})

test('a node takes no records from a leader whose address it does not know', () => {
  const node = unattached()
  node.respond(3, { epoch: 4, leaderId: 9, batches: [batch(4, 2)] })
  assert.deepEqual([node.state, node.raft.endOffset], ['unattached epoch=4 leader=9', 4])
  assert.deepEqual(node.respond(3, { batches: [batch(4, 2)] }), ['call node-2: fetch epoch=4 log=4/2 hw=-1'])
})

test('a successful fetch renews the fetch timeout, and corrects the address of the leader', () => {
  const node = follower()
  node.wait(1999)
  assert.deepEqual(node.respond(2, { leaderEndpoints: [endpointOf(7)] }), ['call node-7: fetch epoch=3 log=4/2 hw=-1'])
  node.wait(1999)
  assert.equal(node.raft.role, 'follower')
})

test('a follower truncates to the end of the last epoch that both logs have', () => {
  const afterDiverging = (endOffset: number, epoch: number) =>
    follower({ log: [1, 1, 1, 3, 3] }).respond(2, { diverging: { endOffset, epoch } })
  assert.deepEqual(afterDiverging(2, 1), ['truncate to 2', 'call node-2: fetch epoch=3 log=2/1 hw=-1'])
  assert.deepEqual(afterDiverging(4, 1), ['truncate to 3', 'call node-2: fetch epoch=3 log=3/1 hw=-1'])
  // The follower has no epoch 2, so the next fetch has to find out how much of epoch 1 matches.
  assert.deepEqual(afterDiverging(2, 2), ['truncate to 3', 'call node-2: fetch epoch=3 log=3/1 hw=-1'])
})

/** Returns an observer with two pending fetches: an older one to node 3, and a newer one to its leader, node 2. */
function fetchingTwice(): ScriptedNode {
  const node = follower({ config: { nodeId: 7, requestTimeoutMs: 60_000 } })
  node.fail(2)
  node.wait(20)
  assert.deepEqual(node.awaited, ['3 fetch', '2 fetch'])
  return node
}

test('a fetch response is ignored if the log has changed since its request', () => {
  const longer = fetchingTwice()
  longer.respond(2, { batches: [batch(4, 2)] })
  assert.deepEqual(longer.respond(3, { diverging: { endOffset: 3, epoch: 2 } }), [])

  const replaced = fetchingTwice()
  replaced.respond(2, { diverging: { endOffset: 3, epoch: 2 } })
  replaced.respond(2, { batches: [batch(3, 3)] })
  assert.deepEqual(replaced.respond(3, { diverging: { endOffset: 3, epoch: 2 } }), [])
})

test('during the download of a snapshot, a late fetch response only shows that the leader is alive', () => {
  const node = fetchingTwice()
  node.respond(2, { snapshotId })
  node.wait(1000)
  assert.deepEqual(node.respond(3, { batches: [batch(4, 2)] }), [])
  node.wait(1999)
  assert.deepEqual(node.awaited, ['2 fetchSnapshot'])
})

test('a snapshot error in response to a fetch does not end the download', () => {
  const node = fetchingTwice()
  node.respond(2, { snapshotId })
  node.respond(3, { api: 'fetchSnapshot', error: ErrorCode.SNAPSHOT_NOT_FOUND, id: snapshotId })
  assert.equal(node.respond(2)[0], 'write snapshot 10-2 at 0')
})

test('a follower with a stalled disk appends only committed records, and need not sync them to use them', () => {
  const node = follower()
  node.holdsSyncs = true
  node.setDisk({ isStalled: true })
  assert.deepEqual(node.respond(2, { batches: [batch(4, 3), batch(5, 3)], highWatermark: 5 }), [
    'append fetched up to 5',
    'sync',
    'high watermark 5',
  ])
})

test('node 0 appends records that are not committed yet', () => {
  const node = follower({ voters: [0, 2, 3], config: { nodeId: 0 } })
  assert.equal(node.respond(2, { batches: [batch(4, 3)] })[0], 'append fetched up to 5')
})

test('a follower refuses a snapshot with a negative id, or one that lacks committed records', () => {
  const offer = (highWatermark: number, endOffset: number, epoch: number) => {
    const node = follower()
    node.respond(2, { highWatermark })
    return node.respond(2, { snapshotId: { endOffset, epoch } })
  }
  assert.deepEqual(offer(-1, 9, -1), ['warn leader 2 sent an invalid snapshot id 9--1'])
  assert.deepEqual(offer(-1, -1, 2), ['warn leader 2 sent an invalid snapshot id -1-2'])
  assert.deepEqual(offer(4, 3, 2), ['warn leader 2 sent an invalid snapshot id 3-2'])
  assert.deepEqual(offer(4, 4, 2), ['call node-2: fetch snapshot 4-2 at 0 epoch=3'])
  assert.deepEqual(offer(-1, 0, 0), ['call node-2: fetch snapshot 0-0 at 0 epoch=3'])
})

test('each part of a snapshot renews the fetch timeout, and the snapshot replaces the log and the voters', () => {
  const node = downloading()
  for (const position of [0, 40]) {
    node.wait(1500)
    assert.deepEqual(node.respond(2), [
      `write snapshot 10-2 at ${position}`,
      `call node-2: fetch snapshot 10-2 at ${position + 40} epoch=3`,
    ])
  }
  assert.deepEqual(
    node.respond(2).filter(line => !line.includes('updateVoter')),
    [
      'write snapshot 10-2 at 80',
      'install snapshot 10-2',
      'high watermark 10',
      'call node-2: fetch epoch=3 log=10/2 hw=10',
    ],
  )
  assert.deepEqual(node.raft.voters, votersOf(1, 2, 4))
})

test('a part that does not continue the snapshot ends the download', () => {
  const wrongParts = [
    { id: { endOffset: 11, epoch: 2 } },
    { id: { endOffset: 10, epoch: 3 } },
    { position: 0 },
    { byteCount: 0 },
    { byteCount: 61 },
    { size: 101 },
  ]
  for (const changes of wrongParts) {
    const node = downloading()
    node.respond(2)
    assert.deepEqual(node.respond(2, changes), ['warn leader 2 sent an invalid part of snapshot 10 at position 40'])
    assert.deepEqual(node.wait(20), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
  }
})

test('a follower asks for the newer snapshot if the leader has lost the old one, and retries after other errors', () => {
  for (const error of [ErrorCode.SNAPSHOT_NOT_FOUND, ErrorCode.POSITION_OUT_OF_RANGE]) {
    const node = downloading()
    node.wait(1500)
    assert.deepEqual(node.respond(2, { error }), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
    assert.equal(node.dueIn, 2000)
  }
  const node = downloading()
  assert.deepEqual(node.respond(2, { error: ErrorCode.UNKNOWN_SERVER_ERROR }), [])
  assert.deepEqual(node.wait(20), ['call node-2: fetch snapshot 10-2 at 0 epoch=3'])
})

test('a part of a snapshot is dropped if its response names a later epoch', () => {
  for (const leaderId of [-1, 3]) {
    const node = downloading()
    assert.doesNotMatch(node.respond(2, { epoch: 4, leaderId }).join(), /snapshot/)
    assert.equal(node.raft.epoch, 4)
  }
})

test('a follower does not fetch while it installs a snapshot, and pauses after a damaged one', () => {
  const node = downloading()
  node.replica.installsSnapshots = false
  node.respond(2)
  node.respond(2)
  assert.equal(node.raft.waitsForDisk, false)
  assert.deepEqual(node.respond(2), ['write snapshot 10-2 at 80', 'install snapshot 10-2'])
  node.step({ type: 'snapshotRejected', id: { endOffset: 9, epoch: 2 } })
  assert.equal(node.raft.waitsForDisk, true)

  assert.deepEqual(node.step({ type: 'snapshotRejected', id: snapshotId }), [])
  assert.deepEqual([node.raft.waitsForDisk, node.dueIn], [false, 1000])
  assert.deepEqual(node.wait(1000), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
})

test('a snapshot that is rejected after a change of role leaves the new role as it is', () => {
  for (const node of [follower(), unattached()]) {
    const { state } = node
    assert.deepEqual(node.step({ type: 'snapshotRejected', id: snapshotId }), [])
    assert.equal(node.state, state)
  }
})
