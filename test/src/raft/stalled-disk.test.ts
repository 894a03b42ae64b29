import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replicaKey } from '#src/metadata/voters.js'
import { encodeQuorumState, readQuorumState } from '#src/raft/log/quorum-state.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { StallingDisk } from '../../support/disks/stalling-disk.js'
import { Cluster } from './support/driver-cluster.js'
import {
  type NodeOptions,
  partitionPath,
  type RaftNode,
  snapshotsOf,
  staticVoters,
  topicRecord,
} from './support/rig.js'

/** Three voters whose directories are queued. */
async function queuedVoters(options: NodeOptions = {}) {
  const cluster = new Cluster()
  const disks = new Map<number, StallingDisk>()
  const start = (nodeId: number, more: NodeOptions = {}): RaftNode => {
    const disk = new SimDisk('posix')
    disks.set(nodeId, new StallingDisk(disk))
    return cluster.start(nodeId, { voters: staticVoters([1, 2, 3]), mode: 'queued', disk, ...options, ...more })
  }
  for (const nodeId of [1, 2, 3]) start(nodeId)
  await cluster.clock.advance(5000)
  const { leader } = cluster
  const [first, second] = [...cluster.nodes.values()].filter(node => node !== leader)
  const diskOf = ({ nodeId }: RaftNode): StallingDisk => disks.get(nodeId)!
  return { cluster, clock: cluster.clock, leader, first: first!, second: second!, diskOf, start }
}

test('a vote leaves the node only when it is on the device', async () => {
  const { cluster, clock, leader, first, second, diskOf } = await queuedVoters()
  for (const other of [leader, second]) cluster.network.cut(first.nodeId, other.nodeId)
  diskOf(first).stall()
  const epoch = first.driver.leaderPlace.epoch + 1
  const candidate = replicaKey(second.nodeId)
  const call = {
    api: 'vote',
    voter: null,
    candidate,
    epoch,
    lastEpoch: epoch - 1,
    lastOffset: 99,
    preVote: false,
  } as const
  let afterCrash: unknown = null
  void first.driver.ask(call).then(({ response }) => {
    assert(response.api === 'vote' && response.granted)
    afterCrash = readQuorumState(first.disk.crashed(1), partitionPath)
  })
  await clock.advance(100)
  assert.equal(afterCrash, null)
  diskOf(first).release()
  await clock.settle()
  assert.deepEqual(afterCrash, { epoch, leaderId: -1, voted: candidate })
})

test('the only voter does not act as leader before its election is on the device', async () => {
  const cluster = new Cluster()
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  stalling.stall(`${partitionPath}/quorum-state`)
  const node = cluster.start(1, { mode: 'adaptive', disk })
  await cluster.clock.advance(10_000)
  assert.deepEqual(node.witness.events, [])
  stalling.release()
  await cluster.clock.settle()
  assert.equal(node.witness.leader?.leaderId, 1)
})

test('a leader with a stalled disk goes on while the other voters commit', async () => {
  const { cluster, clock, leader, diskOf } = await queuedVoters()
  const before = leader.driver.leader
  diskOf(leader).stall()
  await cluster.append('a')
  await clock.advance(15_000)
  await cluster.append('b')
  assert.deepEqual(cluster.leader.driver.leader, before)
  for (const node of cluster.nodes.values()) assert.deepEqual(node.witness.topics, ['a', 'b'])
  cluster.assertHealthy()
})

test('a stalled leader that reaches only one other voter resigns, and learns what the next leader commits', async () => {
  const { cluster, clock, leader, second, diskOf } = await queuedVoters()
  diskOf(leader).stall()
  cluster.network.cut(leader.nodeId, second.nodeId)
  leader.driver.append(leader.driver.leader.epoch, [topicRecord('a')])
  await clock.advance(5000)
  assert.notEqual(cluster.leader, leader)
  cluster.network.heal()
  await cluster.append('b')
  await clock.advance(3000)
  assert.deepEqual(leader.witness.topics, ['a', 'b'])
  cluster.assertHealthy()
})

test('a stalled voter and a stalled observer apply committed records, and cause no election', async () => {
  const { cluster, clock, leader, first, diskOf, start } = await queuedVoters()
  const observer = start(4, { config: { isController: false }, format: { isController: false } })
  await clock.advance(1000)
  const before = leader.driver.leader
  for (const node of [first, observer]) diskOf(node).stall()
  await cluster.append('a')
  await clock.advance(15_000)
  await cluster.append('b')
  for (const node of [first, observer]) {
    assert.deepEqual(node.witness.topics, ['a', 'b'])
    diskOf(node).release()
  }
  await clock.advance(5000)
  for (const node of cluster.nodes.values()) assert.deepEqual(node.driver.leader, before)
  cluster.assertHealthy()
})

test('a stalled voter counts for no majority, and acknowledges again when its disk recovers', async () => {
  const { cluster, clock, leader, first, second, diskOf } = await queuedVoters()
  diskOf(first).stall()
  await cluster.append('a')
  cluster.network.cut(leader.nodeId, second.nodeId)
  const endOffset = first.log.logEndOffset
  leader.driver.append(leader.driver.leader.epoch, [topicRecord('b')])
  await clock.advance(1000)
  assert.deepEqual([leader.witness.topics, first.log.logEndOffset], [['a'], endOffset])
  diskOf(first).release()
  await clock.settle()
  assert.deepEqual(leader.witness.topics, ['a', 'b'])
})

test('unwritten metadata is bounded: a stalled follower stops fetching, and a stalled leader resigns', async () => {
  const { cluster, clock, leader, first, diskOf } = await queuedVoters({ unwrittenBytesMax: 5000 })
  const records = [topicRecord('x'.repeat(1000))]
  const flood = async (): Promise<void> => {
    for (let count = 0; count < 7 && leader.driver.leader.leaderId === leader.nodeId; count++) {
      leader.driver.append(leader.driver.leader.epoch, records)
      await clock.advance(600)
    }
  }
  diskOf(first).stall()
  await flood()
  assert(first.log.logEndOffset < leader.log.logEndOffset)
  diskOf(first).release()
  await clock.advance(3000)
  assert.equal(first.log.logEndOffset, leader.log.logEndOffset)
  diskOf(leader).stall()
  await flood()
  await clock.advance(3000)
  assert.notEqual(cluster.leader, leader)
})

test('cold records and snapshots are sent, delivered and cleaned without a blocking read', async () => {
  const { cluster, clock, leader, first, diskOf, start } = await queuedVoters({ limits: { retentionMs: 1 } })
  for (const node of cluster.nodes.values()) diskOf(node).isCold = true
  snapshotsOf(leader)
  for (const name of ['a', 'b']) {
    await cluster.append(name)
    await Promise.all([leader.driver.takeSnapshot(), clock.advance(10)])
  }
  assert(leader.log.logStartOffset > 0)
  await cluster.append('c')
  const observer = start(4, { config: { isController: false }, format: { isController: false } })
  diskOf(observer).isCold = true
  await clock.advance(3000)
  assert.notEqual(observer.witness.snapshot, null)
  for (const node of [first, observer]) assert.deepEqual(node.witness.topics, ['a', 'b', 'c'])
  for (const node of cluster.nodes.values()) assert.deepEqual(diskOf(node).blockingReads, [])
  cluster.assertHealthy()
})

test('a former leader truncates its cold log without a blocking read', async () => {
  const { cluster, clock, leader, first, second, diskOf } = await queuedVoters()
  await cluster.append('a')
  for (const other of [first, second]) cluster.network.cut(leader.nodeId, other.nodeId)
  leader.driver.append(leader.driver.leader.epoch, [topicRecord('lost')])
  await clock.advance(10_000)
  await cluster.append('b')
  diskOf(leader).isCold = true
  cluster.network.heal()
  await clock.advance(5000)
  assert.deepEqual([leader.witness.topics, diskOf(leader).blockingReads], [['a', 'b'], []])
})

test('a snapshot is written no faster than the disk takes it', async () => {
  const { clock, leader, diskOf } = await queuedVoters()
  let taken = 0
  function* records() {
    for (; taken < 10_000; taken++) yield topicRecord(`t${taken}`)
  }
  leader.driver.setSnapshotSource(() => ({ offset: 0, epoch: leader.driver.leader.epoch, records: records() }))
  diskOf(leader).stall()
  const written = leader.driver.takeSnapshot()
  await clock.advance(1000)
  assert(taken > 0 && taken <= 2000, `${taken} records were taken`)
  diskOf(leader).release()
  await clock.settle()
  await written
  assert.equal(taken, 10_000)
})

test('a vote whose file a killed process has only renamed is synced before the next process acts on it', async () => {
  const { cluster, first } = await queuedVoters()
  const disk = cluster.kill(first.nodeId).disk.killed()
  const voters = staticVoters([1, 2, 3])
  const election = { epoch: 9, leaderId: -1, voted: replicaKey(2) }
  disk.replaceFile(`${partitionPath}/next`, Buffer.from(encodeQuorumState(election, 0, voters)))
  disk.rename(`${partitionPath}/next`, `${partitionPath}/quorum-state`)
  disk.holdSyncs()
  cluster.start(first.nodeId, { voters, disk })
  for (let seed = 0; seed < 10; seed++) assert.deepEqual(readQuorumState(disk.crashed(seed), partitionPath), election)
})
