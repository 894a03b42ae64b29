/** A key must not come back because its tombstone was cleaned before a backup read it. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { HOUR_MS, ModelCluster } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

function setUp(tombstoneMs: number, ...texts: string[]) {
  const cluster = new ModelCluster()
  const options = { 'cleanup.policy': 'compact', 'delete.retention.ms': String(tombstoneMs) }
  const log = cluster.create('t', 1, options)[0]!
  for (const text of texts) log.write([text])
  cluster.responseBytes = 1
  return { cluster, options, log, store: new MemoryStore() }
}

test('the lowest delete.retention.ms since the previous backup counts', async () => {
  for (const change of ['raised', 'raised while offline', 'lowered during the backup']) {
    const { cluster, options, log, store } = setUp(change.startsWith('raised') ? 1000 : 24 * HOUR_MS, 'a=1', 'b=1')
    await cluster.backUp(store)
    for (const text of ['a=', 'c=1']) log.write([text])
    cluster.nowMs += HOUR_MS
    options['delete.retention.ms'] = String(24 * HOUR_MS)
    if (change === 'raised while offline') {
      log.leader = -1
      await cluster.backUp(store)
      log.leader = 1
    }
    cluster.before = api => {
      if (api !== 'Fetch') return
      if (change.startsWith('lowered')) options['delete.retention.ms'] = '0'
      log.compact()
    }
    assert.deepEqual((await cluster.backUp(store)).problems, [])
    assert.deepEqual(await savedRecords(store), { 't-0': ['1:b=1', '3:c=1'] }, change)
  }
})

test('a first copy starts anew if it has missed a tombstone, because it was slow or the leader has changed', async () => {
  for (const isSlow of [true, false]) {
    const { cluster, log, store } = setUp(HOUR_MS, 'a=1', 'b=1', 'a=', 'c=1')
    let fetches = 0
    cluster.before = api => {
      if (api !== 'Fetch' || ++fetches !== 3) return
      if (isSlow) cluster.nowMs += 2 * HOUR_MS
      else log.epoch++
      log.compact()
    }
    assert.deepEqual((await cluster.backUp(store)).problems, [])
    assert.deepEqual(await savedRecords(store), { 't-0': ['1:b=1', '3:c=1'] })
  }
})

test('half of a first copy is continued after days, unless compaction has changed that half', async () => {
  for (const isChanged of [false, true]) {
    const { cluster, log, store } = setUp(HOUR_MS, 'a=1', 'b=1', 'b=2', 'c=1', 'c=2')
    log.compact()
    let fetches = 0
    cluster.before = api => api === 'Fetch' && fetches++
    cluster.errorOf = api => (api === 'Fetch' && fetches > 2 ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
    await cluster.backUp(store)
    cluster.errorOf = () => 0
    if (isChanged) log.write(['a='])
    log.compact()
    cluster.nowMs += 48 * HOUR_MS
    const { problems, addedBytes } = await cluster.backUp(store)
    assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', '2:b=2', '4:c=2'].slice(Number(isChanged)) })
    assert.deepEqual([problems, addedBytes > log.batches[0]!.bytes.length], [[], isChanged])
  }
})

test('tombstones that vanish during each copy are a problem, and the next calm backup is right', async () => {
  const { cluster, log, store } = setUp(0, 'k0=1', 'k1=1', 'k2=1')
  let key = 0
  cluster.before = api => {
    if (api !== 'Fetch') return
    for (const text of [`k${key + 3}=1`, `k${key++}=`]) log.write([text])
    log.compact()
  }
  assert.match(textsOf((await cluster.backUp(store)).problems).join(), /t-0 may have deleted keys/)
  cluster.before = () => {}
  assert.deepEqual((await cluster.backUp(store)).problems, [])
  assert.equal((await savedRecords(store))['t-0']!.length, 3)
})

for (const policy of ['compact', 'delete']) {
  test(`configs that changed and changed back bring no key back to a topic with the policy ${policy}`, async () => {
    const { cluster, options, log, store } = setUp(24 * HOUR_MS, 'a=1', 'b=1')
    options['cleanup.policy'] = policy
    await cluster.backUp(store)
    for (const text of ['a=', 'c=1']) log.write([text])
    log.compact()
    cluster.nowMs += 1000
    await cluster.backUp(store)
    assert.deepEqual(await savedRecords(store), { 't-0': ['1:b=1', '3:c=1'] })
  })
}

test('compaction of saved records causes no second upload in a backup that checks no erasure', async () => {
  const { cluster, log, store } = setUp(24 * HOUR_MS, 'a=1', 'a=2', 'b=1', 'b=', 'c=1')
  await cluster.backUp(store)
  log.compact()
  log.write(['d=1'])
  assert.equal((await cluster.backUp(store, { trustsObjects: true })).addedBytes, log.batches.at(-1)!.bytes.length)
})
