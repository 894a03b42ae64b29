import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogPositions } from '#src/raft/machine/log-positions.js'
import { emptyDisk, queries } from '../support/replica.js'
import { batch, follower, leader, type ScriptedNode, type Setup } from '../support/scripted-node.js'

const snapshotId = { endOffset: 10, epoch: 2 }
const trimmed: Setup = { startOffset: 10, log: [3, 3], snapshots: [snapshotId] }

const start = { election: null, endOffset: 12, lastEpoch: 5, changes: [] }

function diverge(node: ScriptedNode, endOffset: number, epoch: number): string[] {
  return node.respond(2, { diverging: { endOffset, epoch } })
}

test('a controller syncs the records that it finds at its start, and a broker does not', () => {
  const linesOf = (setup: Setup) => follower({ ...setup, holdsSyncs: true }).lines.slice(1)
  assert.deepEqual(linesOf({}), ['sync'])
  assert.deepEqual(linesOf({ log: [], isStatic: true }), ['call node-2: fetch epoch=3 log=0/0 hw=-1'])
  assert.deepEqual(linesOf({ config: { isController: false } }), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
})

test('records that are appended during a sync share the next one, and count only after it', () => {
  const node = leader({ voters: [1] })
  node.holdsSyncs = true
  assert.deepEqual(node.append(), ['append 1 at 5 epoch=4', 'sync'])
  assert.deepEqual(node.append(), ['append 1 at 6 epoch=4'])
  node.append()
  assert.deepEqual(node.sync(), ['sync', 'high watermark 6'])
  assert.deepEqual(node.sync(), ['high watermark 8'])
})

test('a sync that began before a truncation does not count', () => {
  const node = follower({ holdsSyncs: true })
  node.setDisk({ isStalled: true })
  assert.deepEqual(diverge(node, 3, 2), ['truncate to 3', 'sync'])
  node.setDisk({})
  assert.deepEqual(node.sync(), [])
  assert.deepEqual(node.sync(), ['call node-2: fetch epoch=3 log=3/2 hw=-1'])
})

test('records that replace truncated ones need their own sync', () => {
  const node = follower()
  node.holdsSyncs = true
  diverge(node, 3, 2)
  assert.deepEqual(node.respond(2, { batches: [batch(3, 3)] }), ['append fetched up to 4', 'sync'])
})

test('a truncation to the end of the log does nothing, and one below the high watermark stops the node', () => {
  const node = follower()
  node.respond(2, { highWatermark: 3 })
  assert.deepEqual(diverge(node, 4, 2), ['call node-2: fetch epoch=3 log=4/2 hw=3'])
  assert.throws(
    () => diverge(node, 2, 1),
    /^Error: the leader of the quorum lacks the committed metadata from offset 2 to 2$/,
  )
})

test('after a truncation, the last epoch is that of the last record, of the snapshot before the log, or 0', () => {
  const logAfter = (setup: Setup, endOffset: number, epoch: number) =>
    diverge(follower(setup), endOffset, epoch)[1]!.match(/log=(\S+)/)![1]
  assert.equal(logAfter({}, 2, 1), '2/1')
  assert.equal(logAfter(trimmed, 10, 2), '10/2')
  assert.equal(logAfter({ isStatic: true }, 0, 0), '0/0')
  assert.equal(logAfter({ snapshots: [{ endOffset: 2, epoch: 1 }] }, 0, 0), '0/0')
})

test('a high watermark of 0 commits nothing, and a lower or repeated one is not announced', () => {
  const node = follower()
  const announced = (highWatermark: number) => node.respond(2, { highWatermark }).slice(0, -1).join()
  assert.deepEqual([0, 3, 3, 2].map(announced), ['', 'high watermark 3', '', ''])
})

test('an epoch before the start of the log ends with the oldest snapshot', () => {
  const node = leader({ startOffset: 10, log: [4, 4], snapshots: [snapshotId], election: { epoch: 4 } })
  assert.match(node.fetch(7, { fetchOffset: 11, lastFetchedEpoch: 3 }), /diverging=10\/2$/)
  assert.match(node.fetch(7, { fetchOffset: 13, lastFetchedEpoch: 4 }), /diverging=12\/4$/)
})

test('an epoch after the end of the log ends with the log', () => {
  assert.deepEqual(diverge(follower(), 3, 3), ['call node-2: fetch epoch=3 log=4/2 hw=-1'])
})

test('the records of the previous process count as synced only on a node that never syncs', () => {
  const syncedOffset = (syncs: boolean) => new LogPositions(queries(emptyDisk()), start, syncs, () => {}).syncedOffset
  assert.deepEqual([syncedOffset(true), syncedOffset(false)], [0, 12])
})

test('an epoch that the log knows keeps its number, even if it ends with the oldest snapshot', () => {
  const end = { epoch: 3, endOffset: 10 }
  const log = { ...queries(emptyDisk()), earliestSnapshot: snapshotId, endOffsetOf: () => end }
  assert.deepEqual(new LogPositions(log, start, true, () => {}).endOffsetForEpoch(4), end)
})
