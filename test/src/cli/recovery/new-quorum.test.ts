import assert from 'node:assert/strict'
import { test } from 'node:test'
import { orphanedPartitions, writeNewQuorum } from '#src/cli/recovery/new-quorum.js'
import { metadataFolderOf, readStoredMetadata } from '#src/cli/recovery/stored-metadata.js'
import { SnapshotWriter, snapshotFileName } from '#src/metadata/snapshot-file.js'
import { replicaKey } from '#src/metadata/voters.js'
import { runJobNow } from '#storage/file-job.js'
import { listEntries } from '#storage/set-aside/entry.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { record } from '../../metadata/examples.js'

const folder = metadataFolderOf('/data')
const topicId = 'AAAAAAAAAAAAAAAAAAAAZA'
const id = { endOffset: 50, epoch: 3 }
const voter = { key: replicaKey(1, topicId), endpoints: [], minKRaftVersion: 0, maxKRaftVersion: 1 }

function survivor(): SimDisk {
  const disk = new SimDisk()
  disk.makeDirectory(folder)
  for (const path of ['/', '/data']) disk.syncDirectory(path)
  const writer = new SnapshotWriter(
    disk,
    folder,
    { id, lastContainedLogTimestamp: 0, kraftVersion: 0, voters: null },
    () => 0,
  )
  writer.append(record('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 33 }))
  writer.append(record('FeatureLevelRecord', { name: 'eligible.leader.replicas.version', featureLevel: 1 }))
  writer.append(record('TopicRecord', { name: 'orders', topicId }))
  for (const [partitionId, isr] of [[2, 3, 1], [2, 3], [1]].entries()) {
    const replicas = { replicas: [2, 3, 1], removingReplicas: [], addingReplicas: [], isr, leader: isr[0]! }
    const epochs = { leaderRecoveryState: 0, leaderEpoch: 7, partitionEpoch: 9 }
    const rest = { directories: [], eligibleLeaderReplicas: null, lastKnownElr: null }
    writer.append({
      type: 'PartitionRecord',
      version: 0,
      value: { topicId, partitionId, ...replicas, ...epochs, ...rest },
    })
  }
  writer.finishNow()
  return disk
}

function recover(disk: SimDisk): string {
  const { image, end, history } = disk.lookedAt(() => readStoredMetadata(disk, '/data'))
  return writeNewQuorum(disk, { folder, voter, image, spans: history.spans, after: end, lost: [2, 3] }, 0)
}

test('the lost nodes leave the partitions, and no epoch or producer id is used again', () => {
  const disk = survivor()
  assert.deepEqual(orphanedPartitions(readStoredMetadata(disk, '/data').image, [2, 3]), ['orders-1'])
  recover(disk)
  const { image, voters } = readStoredMetadata(disk, '/data')
  const { partitions } = image.topics.byName('orders')!
  assert.deepEqual(
    partitions.map(({ leader, isr, leaderEpoch }) => `${leader} [${isr}] ${leaderEpoch}`),
    ['1 [1] 10007', '-1 [] 10007', '1 [1] 10007'],
  )
  assert.deepEqual([voters, image.producerIds.nextProducerId], [[voter], 100_000_000])
})

test('a voter that abstains after damage may lead the recovered quorum', () => {
  const disk = survivor()
  disk.replaceFile(`${folder}/quorum-abstains`, Buffer.from('damage'))
  recover(disk)
  assert(!disk.crashed(1).exists(`${folder}/quorum-abstains`))
})

test('each crash or error leaves the old state, or the new one with a complete copy', () => {
  const name = snapshotFileName(id)
  for (const fault of ['crash', 'ENOSPC'] as const) {
    for (let at = 1, isDone = false; !isDone; at++) {
      const failing = survivor()
      const bytes = failing.readFile(`${folder}/${name}`)
      failing.failAt(at, fault)
      try {
        isDone = Boolean(recover(failing))
      } catch {
        // The next lines check what is left.
      }
      const disk = failing.crashed(at)
      const { end, voters, history } = readStoredMetadata(disk, '/data')
      if (voters === null) {
        assert.deepEqual([end, isDone, history.spans.length], [id, false, 1])
        recover(disk)
      }
      assert.deepEqual(readStoredMetadata(disk, '/data').voters, [voter], `${fault} at ${at}`)
      assert.deepEqual(readStoredMetadata(disk, '/data').history.spans.at(-1)!.lost, [2, 3])
      const copy = runJobNow(disk, calls => listEntries(calls, '/data')).at(-1)!
      assert.equal(copy.kind, 'loss')
      assert.deepEqual(disk.readFile(`${copy.path}/${name}`), bytes, `${fault} at ${at}`)
    }
  }
})
