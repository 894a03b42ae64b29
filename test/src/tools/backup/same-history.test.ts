import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { encodeBackupMark } from '#src/kafka-client/admin/backup-groups.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { ModelCluster, type ModelLog } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const COMPACTED = { 'cleanup.policy': 'compact' }

function writeAndCompact(log: ModelLog, ...texts: string[]): void {
  for (const text of texts) log.write([text])
  log.compact()
}

async function backUpAndMark(cluster: ModelCluster, store: MemoryStore, trustsObjects = false) {
  const manifest = await cluster.backUp(store, { markName: 'x', trustsObjects })
  const metadata = encodeBackupMark({ completedMs: cluster.nowMs++, destination: '', intervalMs: null, problems: 0 })
  cluster.groups.set('ottla-backup.x', [{ topic: 't', partition: 0, offset: 0, leaderEpoch: -1, metadata }])
  return manifest
}

async function backUpTable(...texts: string[]) {
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  const log = cluster.create('t', 1, COMPACTED)[0]!
  writeAndCompact(log, ...texts)
  await backUpAndMark(cluster, store)
  return { cluster, store, log }
}

test('a lost tail is not taken for compaction, before or during a backup', async () => {
  const cases = [
    { saved: ['b=1', 'c=1'], written: ['x=1', 'y=1', 'y=2'], expected: ['1:x=1', '3:y=2'] },
    // The source ends at the same offset, and without a batch.
    { saved: ['b=1', 'c=1'], written: ['x=1', 'y='], expected: ['1:x=1'] },
    // The saved log ends without a batch.
    { saved: ['b=1', 'b='], written: ['x=1', 'y=1'], expected: ['1:x=1', '2:y=1'] },
  ]
  for (const { saved, written, expected } of cases) {
    for (const when of ['Metadata', 'ListGroups']) {
      const { cluster, store, log } = await backUpTable('a=1', ...saved)
      cluster.before = api => {
        if (api !== when || log.epoch > 0) return
        log.truncate(1)
        writeAndCompact(log, ...written)
      }
      assert.deepEqual((await backUpAndMark(cluster, store)).problems, [])
      assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', ...expected] })
    }
  }
})

test('another whole batch in the place of the last one is noticed, even in the same leader epoch', async () => {
  const { cluster, store, log } = await backUpTable('a=1', 'b=1')
  log.truncate(1)
  log.epoch--
  writeAndCompact(log, 'x=1', 'y=1')
  await backUpAndMark(cluster, store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', '1:x=1', '2:y=1'] })
})

test('a return to a snapshot of all disks is noticed, although the leader epoch repeats', async () => {
  const cases = [
    { markName: 'x', written: ['x=1', 'y=1', 'y=2'], last: '3:y=2' },
    { markName: 'x', written: ['x=1', 'y=1'], last: '2:y=1' },
    { markName: undefined, written: ['x=1', 'y=1', 'y=2'], last: '3:y=2' },
  ]
  for (const { markName, written, last } of cases) {
    const { cluster, store, log } = await backUpTable('a=1')
    const earlierMark = cluster.groups.get('ottla-backup.x')!
    writeAndCompact(log, 'b=1', 'c=1')
    await backUpAndMark(cluster, store)
    cluster.groups.set('ottla-backup.x', earlierMark)
    log.truncate(1)
    log.epoch--
    writeAndCompact(log, ...written)
    await cluster.backUp(store, { markName })
    assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', '1:x=1', last] })
  }
})

test('without topic ids, a topic that was created again is not taken for a compacted one', async () => {
  const { cluster, store } = await backUpTable('a=1')
  cluster.isModern = false
  await backUpAndMark(cluster, store)
  writeAndCompact(cluster.create('t', 1, COMPACTED)[0]!, 'x=1', 'x=2')
  await backUpAndMark(cluster, store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['1:x=2'] })
})

test('deleted records that a crash has brought back are saved', async () => {
  const { cluster, store, log } = await backUpTable('a=1', 'b=1')
  log.start = 2
  await backUpAndMark(cluster, store)
  log.start = 0
  log.truncate(1)
  log.write(['x=1'])
  await backUpAndMark(cluster, store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', '1:x=1'] })
})

test('a compacted topic stays incremental if its last saved batch is removed or thinned, also with new leaders', async () => {
  const { cluster, store, log } = await backUpTable('a=1', 'b=1')
  // As most backups of --follow, these do not copy a table again only because it was compacted.
  const expectOneBatch = async () => {
    const { addedBytes, notes } = await backUpAndMark(cluster, store, true)
    assert.deepEqual([addedBytes, notes], [log.batches.at(-1)!.bytes.length, []])
  }
  for (const elections of [0, 1, 1, 0]) {
    writeAndCompact(log, 'b=2')
    log.epoch += elections
    await expectOneBatch()
  }
  log.write(['c=1', 'd=1'])
  await expectOneBatch()
  const header = { baseOffset: log.end - 2, lastOffset: log.end - 1, partitionLeaderEpoch: log.epoch++ }
  const records = [{ timestamp: 1, key: Buffer.from('c'), value: Buffer.from('1') }]
  log.batches.splice(-1, 1, { bytes: buildBatch({ ...header, records }), end: log.end })
  log.write(['d=2'])
  await expectOneBatch()
})
