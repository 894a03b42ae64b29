/** Backups that continue what interrupted ones have uploaded. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { StoreFailure } from '#src/object-store/object-store.js'
import type { BackupOptions } from '#src/tools/backup/back-up.js'
import type { StoreCall } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { modelBackups } from './model-backups.js'
import { HOUR_MS } from './model-cluster.js'
import { savedBytes } from './saved-records.js'

const KILL = new StoreFailure('unavailable', 'killed')
const isUpload = ({ name, key }: StoreCall) => name === 'put' && key.startsWith('data/')

/** Each batch fills one object. */
function setUp(batchesPerLog: number) {
  const { cluster, store, bucket, count, pruneAll } = modelBackups()
  const logs = [...cluster.create('t', 2), ...cluster.create('u', 1, { 'cleanup.policy': 'compact' })]
  cluster.responseBytes = 1
  const write = () => {
    for (const log of logs)
      for (let batch = 0; batch < batchesPerLog; batch++) log.write([`${log.end}=${'x'.repeat(3000)}`])
  }
  write()
  return {
    cluster,
    logs,
    store,
    bucket,
    write,
    uploads: () => bucket.calls.filter(isUpload).length,
    count,
    pruneAll,
    /** No call has an effect after `limit` of the counted ones. Resolves with whether the backup got that far. */
    async kill(limit: number, options: Partial<BackupOptions> = {}, isCounted = isUpload) {
      let calls = 0
      bucket.before = call => {
        if (isCounted(call)) calls++
        if (calls > limit) throw KILL
      }
      await cluster.backUp(store, options).catch(error => assert.equal(error, KILL))
      bucket.before = () => {}
      return calls > limit
    },
    async finish(options: Partial<BackupOptions> = {}) {
      const manifest = await cluster.backUp(store, options)
      const [first, second, table] = logs.map(({ batches }) => Buffer.concat(batches.map(({ bytes }) => bytes)))
      assert.deepEqual(
        [await savedBytes(store, manifest), manifest.problems],
        [{ 't-0': first, 't-1': second, 'u-0': table }, []],
      )
    },
  }
}

for (const kind of ['first', 'incremental', 'full']) {
  test(`each of five kills costs a ${kind} backup at most four objects, although days and prunes pass`, async () => {
    const { cluster, bucket, write, uploads, count, pruneAll, kill, finish } = setUp(40)
    if (kind !== 'first') await finish()
    if (kind === 'incremental') write()
    bucket.calls.length = 0
    const options = { isFull: kind === 'full' }
    for (let round = 0; round < 5; round++) {
      assert.ok(await kill(18, options))
      cluster.nowMs += 24 * HOUR_MS
      if (kind === 'full') await finish()
      await pruneAll()
    }
    await finish(options)
    assert.ok(uploads() <= 120 + 5 * 4, `${uploads()} uploads`)
    await pruneAll()
    assert.deepEqual(['data', 'progress', 'running'].map(count), [kind === 'incremental' ? 240 : 120, 0, 0])
  })
}

test('a backup is right after its predecessors were killed at any call', async () => {
  for (let limit = 0, wasKilled = true; wasKilled; limit++) {
    const { kill, finish, pruneAll } = setUp(3)
    await kill(4)
    wasKilled = await kill(limit, {}, () => true)
    await pruneAll()
    await finish()
  }
})

test('a backup is right if any object of the interrupted ones is missing or cut off', async () => {
  for (let at = 0, keys = ['']; at < 2 * keys.length; at++) {
    const { store, bucket, kill, finish } = setUp(3)
    for (let round = 0; round < 2; round++) await kill(3)
    keys = bucket.keys()
    const key = keys[at >> 1] ?? keys[0]!
    await (at % 2 === 0 ? store.delete([key]) : store.put(key, Buffer.alloc(1)))
    await finish()
  }
})

test('uploaded records are not used after the source has lost them, nor for another cluster', async () => {
  for (const change of ['election', 'cluster']) {
    const { cluster, logs, kill, finish } = setUp(4)
    await kill(10)
    if (change === 'cluster') cluster.clusterId = 'other'
    for (const log of logs) {
      log.truncate(0)
      if (change === 'cluster') log.epoch = 0
      for (const key of 'abcd') log.write([`${key}=1`])
    }
    await finish()
  }
})

test('a problem that the interrupted backup has found is still reported', async () => {
  const { cluster, logs, store, write, kill, finish } = setUp(4)
  await finish()
  write()
  logs[0]!.start = 5
  await kill(10)
  assert.deepEqual(textsOf((await cluster.backUp(store)).problems), [
    't-0: offsets 4 to 4 were deleted before they were saved.',
  ])
})

test('the uploads of a full backup that nobody continues are deleted after two weeks', async () => {
  const { cluster, write, count, kill, finish, pruneAll } = setUp(3)
  await finish()
  await kill(5, { isFull: true })
  cluster.nowMs += 15 * 24 * HOUR_MS
  write()
  await finish()
  for (let round = 0; round < 2; round++) await pruneAll()
  assert.deepEqual(['data', 'progress'].map(count), [18, 0])
})

test('the receipts that a user may not delete neither slow its backups nor stop the prunes of another', async () => {
  const { cluster, bucket, count, finish, pruneAll } = setUp(1)
  bucket.before = ({ name }) => name === 'delete' && Promise.reject(new StoreFailure('refused', 'denied'))
  for (let day = 0; day < 4; day++) {
    cluster.nowMs += 24 * HOUR_MS
    await finish({ isFull: true })
  }
  assert.ok(!bucket.calls.some(({ name, key }) => name === 'get' && key.startsWith('progress/')))
  bucket.before = () => {}
  for (let round = 0; round < 2; round++) await pruneAll()
  // The lease of the last backup still protects the one before it.
  assert.deepEqual(['data', 'manifests'].map(count), [6, 2])
})
