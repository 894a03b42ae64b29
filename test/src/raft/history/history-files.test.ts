import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PositionFile, readHistoryFile, readPositionFile, writeHistoryFile } from '#src/raft/history/history-files.js'
import { HistoryReader } from '#src/raft/history/history-reader.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'

const span = { epoch: 5, startOffset: 0, endOffset: 90, timeMs: 1, isFromStart: true, lost: null }

function emptyDisk(): SimDisk {
  const disk = new SimDisk()
  disk.makeDirectory('/log')
  return disk
}

test('the file of committed offsets stays small, and survives a torn end', () => {
  const disk = emptyDisk()
  const file = new PositionFile(disk, '/log')
  for (let endOffset = 1; endOffset <= 5000; endOffset++) file.append({ endOffset, epoch: 2 })
  file.close()
  const bytes = disk.readFile('/log/quorum-committed')
  assert(bytes.length <= 64 * 1024)
  disk.writeFile('/log/quorum-committed', Buffer.concat([bytes, Buffer.alloc(21)]))
  assert.deepEqual(readPositionFile(disk, '/log'), { endOffset: 5000, epoch: 2 })
  new PositionFile(disk, '/log').append({ endOffset: 5001, epoch: 3 })
  assert.deepEqual(readPositionFile(disk, '/log'), { endOffset: 5001, epoch: 3 })
})

test('saved spans do not count if they are damaged, or if another program has replaced the log', () => {
  const disk = emptyDisk()
  writeHistoryFile(disk, '/log', { spans: [span], followsRecovery: false })
  const epochsWith = (epoch: number) => {
    const snapshot = { id: { epoch, endOffset: 200 }, lastContainedLogTimestamp: 9, kraftVersion: 0, voters: null }
    return new HistoryReader(disk, '/log', snapshot).finish().spans.map(({ epoch }) => epoch)
  }
  assert.deepEqual([epochsWith(6), epochsWith(4)], [[5, 6], [4]])
  disk.writeFile('/log/quorum-history', disk.readFile('/log/quorum-history').fill(7, 5, 6))
  assert.deepEqual(readHistoryFile(disk, '/log').spans, [])
})
