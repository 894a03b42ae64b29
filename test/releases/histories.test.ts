/** The files beside the metadata log, as the first release with histories wrote them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readHistoryFile, readPositionFile, readSnapshotTime } from '#src/raft/history/history-files.js'
import { SimDisk } from '../support/disks/sim-disk.js'

const FILES = {
  'quorum-history': 'AQIAACcTAAAAAAAAADIAAAAABfXhMgAAAZt22qgAAQMAAAACAAAAAwAAGtynEw==',
  'quorum-committed': 'AAAAAAX14TwAACcUuzlZoA==',
}

test('the history and the committed offset of a released version are read', () => {
  const disk = new SimDisk()
  disk.makeDirectory('/log')
  for (const [name, content] of Object.entries(FILES)) disk.writeFile(`/log/${name}`, Buffer.from(content, 'base64'))
  const recovery = { epoch: 10_003, startOffset: 50, endOffset: 100_000_050, timeMs: 1_767_225_600_000 }
  const spans = [{ ...recovery, isFromStart: true, lost: [2, 3] }]
  assert.deepEqual(readHistoryFile(disk, '/log'), { followsRecovery: true, spans })
  assert.deepEqual(readPositionFile(disk, '/log'), { endOffset: 100_000_060, epoch: 10_004 })
})

test('the time of the newest snapshot is read from a history of 0.17.0', () => {
  const disk = new SimDisk()
  disk.makeDirectory('/log')
  disk.writeFile('/log/quorum-history', Buffer.from('AAECAAgAAAAAAAAAeAEIAAABm3baqAAQRX7d', 'base64'))
  assert.equal(readSnapshotTime(disk, '/log', 120), 1_767_225_600_000)
})
