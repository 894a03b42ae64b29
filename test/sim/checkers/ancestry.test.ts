import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { CommittedLog } from './committed-log.js'
import { LogWatcher } from './logs.js'

const disk = new SimDisk()
const pathOf = (offset: number) => `/data/topic-0/${String(offset).padStart(20, '0')}.log`

/** Nodes 1 and 2 part at offset 1, and then delete their segments. Each batch has a segment of its own. */
function partedLogs(): LogWatcher {
  const watcher = new LogWatcher()
  watcher.addTiered('topic')
  for (const [nodeId, epochs] of [[1, [0, 0, 0]] as const, [2, [0, 1, 1]] as const]) {
    for (const [offset, epoch] of epochs.entries()) write(watcher, nodeId, offset, epoch)
    for (const offset of [0, 1]) watcher.changed(nodeId, disk, { kind: 'remove', path: pathOf(offset) })
  }
  return watcher
}

function write(watcher: LogWatcher, nodeId: number, baseOffset: number, partitionLeaderEpoch: number): void {
  const bytes = buildBatch({ baseOffset, partitionLeaderEpoch, records: [{ timestamp: 0, key: null, value: null }] })
  watcher.changed(nodeId, disk, { kind: 'write', path: pathOf(baseOffset), position: 0, bytes })
}

const epochsOf = (watcher: LogWatcher, nodeId: number) =>
  watcher
    .log(nodeId, 'topic-0')!
    .history()
    .map(({ leaderEpoch }) => leaderEpoch)

test('tiered logs part at an offset that neither has locally', () => {
  const watcher = partedLogs()
  const committed = new CommittedLog()
  committed.commit(watcher.log(1, 'topic-0')!, 0, 0, 3)
  assert.equal(committed.heldEnd(watcher.log(2, 'topic-0')!), 1)
})

test('a follower that copies only the local part has the history of its leader', () => {
  const watcher = partedLogs()
  write(watcher, 3, 2, 1)
  assert.deepEqual(epochsOf(watcher, 3), [0, 1, 1])
})

test('the epochs of a node decide which history its empty log continues', () => {
  const watcher = partedLogs()
  watcher.changed(3, disk, { kind: 'create', path: pathOf(3) })
  watcher.epochOf = () => 0
  write(watcher, 3, 3, 2)
  assert.deepEqual(epochsOf(watcher, 3), [0, 0, 0, 2])
})
