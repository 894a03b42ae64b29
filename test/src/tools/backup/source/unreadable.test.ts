import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { ModelCluster } from '../model-cluster.js'
import { savedRecords } from '../saved-records.js'
import { fill } from './parts.js'

/** Takes a first backup while offsets 1 and 2 are unreadable. Afterwards, the source serves them again. */
async function skipSegment() {
  const cluster = Object.assign(new ModelCluster(), { responseBytes: 1 })
  const log = fill(cluster.create('t')[0], 'a', 'b', 'c', 'd')
  const store = new MemoryStore()

  log.isSilent = offset => offset === 1 || offset === 2
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a', '3:d'] })

  log.isSilent = () => false
  return { cluster, log, store }
}

test('a skipped segment is read again although it begins with a gap', async () => {
  const { cluster, log, store } = await skipSegment()
  const gapOffset = 1
  log.batches.splice(gapOffset, 1)

  await cluster.backUp(store)

  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a', '2:c', '3:d'] })
})

test('a skipped segment is read again although the source has deleted its first offset', async () => {
  const { cluster, log, store } = await skipSegment()
  log.start = 2

  const { problems } = await cluster.backUp(store)

  assert.deepEqual(await savedRecords(store), { 't-0': ['2:c', '3:d'] })
  assert.deepEqual(problems, [])
})
