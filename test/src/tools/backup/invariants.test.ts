import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataKey, manifestKey } from '#src/tools/backup/format/keys.js'
import { expectNewLog, expectPrunable, expectUnfinishedRestore } from '#src/tools/backup/invariants.js'
import { Lease } from '#src/tools/backup/lease.js'
import { planPrune, prune } from '#src/tools/backup/prune.js'
import { put, rig } from '../../../storage/support.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { DEFAULTS, ModelCluster } from './model-cluster.js'

const { signal } = DEFAULTS
const [INCOMPLETE, FOREIGN] = [/kept backups stay complete/, /only own files are deleted/]
const id = (sequence: number): string => `${sequence}-0123456789ab`

test('a prune deletes nothing if its plan has a part of a kept backup, or a file of others', async () => {
  const [cluster, store] = [new ModelCluster(), new MemoryStore()]
  cluster.create('t')[0]!.write(['a'])
  await cluster.backUp(store)
  const plan = await planPrune(store, 0, cluster.nowMs + 1, signal)
  const pruneAlso = (key: string) => prune(store, { ...plan, objects: [{ key, size: 1, modifiedMs: 0 }] }, signal)
  const keys = store.bucket.keys()
  for (const key of keys) await assert.rejects(pruneAlso(key), INCOMPLETE)
  await assert.rejects(pruneAlso('data/notes.txt'), FOREIGN)
  assert.deepEqual([store.bucket.keys(), keys.length], [keys, 3])
})

test('a prune must keep the newest backup, and what a running one needs', () => {
  const inUse = { newestSequence: 5, keys: new Set<string>(), running: new Set([id(3)]) }
  expectPrunable(manifestKey(id(1), 0), inUse)
  for (const key of [manifestKey(id(5), 0), manifestKey(id(2), 0), dataKey(id(3), 0)]) {
    assert.throws(() => expectPrunable(key, inUse), INCOMPLETE)
  }
})

test('a failed backup must not delete the object of another one', async () => {
  const lease = await Lease.take(new MemoryStore(), signal, () => 0)
  await lease.put(dataKey(id(7), 0), Buffer.alloc(1))
  await assert.rejects(lease.end(), FOREIGN)
})

test('a restore must neither empty a directory without its mark, nor truncate records', () => {
  const { disk, log } = rig()
  put(log, ['a'])
  assert.throws(() => expectUnfinishedRestore(disk, '/data'), FOREIGN)
  assert.throws(() => expectNewLog(log), FOREIGN)
})
