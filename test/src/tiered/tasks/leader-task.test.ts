import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { StoreFailure } from '#src/object-store/object-store.js'
import { idOf } from '#src/tiered/tasks/replica-view.js'
import { waitFor } from '../../../support/wait.js'
import { RECORD_BYTES, TieredNode } from './tiered-node.js'

const never = () => new Promise(() => {})
const down = (): never => {
  throw new StoreFailure('unavailable', 'the store is down')
}

test('closed segments are copied, and then deleted locally without moving the log start', async t => {
  const node = await TieredNode.start(t)
  await node.fill(3)
  await node.moved()
  const { log } = node.partition
  assert.deepEqual([log.logStartOffset, log.highestRemoteOffset, node.storedOffsets], [0, 2, [0, 1, 2]])
  const { remoteSegments, remoteBytes, copyLagSegments, failure } = node.tier.statusOf(node.partition)!
  assert.deepEqual([remoteSegments, copyLagSegments, failure], [3, 0, null])
  assert.deepEqual([node.tier.counts.get('orders')!.copyBytes, node.tier.totals.copyRequests], [remoteBytes, 3])
  assert.equal(node.messages('warn'), '')
})

test('while the store is down, records stay local, the lag shows, and the metadata does not fill up', async t => {
  const node = await TieredNode.start(t)
  node.bucket.before = down
  await node.fill(3)
  await waitFor('many runs', () => node.tier.totals.deleteErrors >= 30)
  const { copyLagSegments, copyLagBytes, copyLagMs, failure } = node.tier.statusOf(node.partition)!
  assert.deepEqual([node.partition.log.localStartOffset, copyLagSegments, failure], [0, 3, 'the store is down'])
  assert.ok(copyLagBytes > 3 * RECORD_BYTES && copyLagMs > 0)
  assert.equal(node.tier.statusOf(node.partition)!.remoteBytes, 0)
  assert.ok(node.tier.totals.copyRequests <= node.tier.totals.deleteErrors / 10 + 1)
  assert.match(node.messages('warn'), /^cannot copy segments of orders-0\ncannot delete remote segments of orders-0$/)
  node.bucket.before = () => {}
  await node.moved()
  await waitFor('only the copies are listed', () => node.tier.statusOf(node.partition)!.remoteSegments === 3)
  assert.deepEqual(node.storedOffsets, [0, 1, 2])
})

test('an upload that hangs shows as lag, and does not delay the shutdown', async t => {
  const node = await TieredNode.start(t)
  node.bucket.before = never
  await node.fill(1)
  await waitFor('the upload begins', () => node.bucket.calls.length > 0)
  await node.fill(2)
  await waitFor('the lag grows', () => node.tier.statusOf(node.partition)!.copyLagSegments === 3)
  await node.broker.stop()
})

test('a crash at any call of the store leaves each record in a tier, and nothing else in the store', async t => {
  const node = await TieredNode.start(t)
  for (const hook of ['before', 'after'] as const) {
    for (const suffix of ['.log', '.indexes', '.rsm-manifest']) {
      let isReached = false
      node.bucket[hook] = ({ name, key }) => (isReached ||= name === 'put' && key.endsWith(suffix)) && never()
      await node.fill(1)
      await waitFor('the call', () => isReached)
      assert.equal(node.partition.log.localStartOffset, node.partition.log.logEndOffset - 1)
      node.bucket[hook] = () => {}
      await node.crashAndStart()
      await node.moved()
      const { logEndOffset } = node.partition.log
      await waitFor('the first attempt goes', () => node.tier.statusOf(node.partition)!.remoteSegments === logEndOffset)
      assert.deepEqual([node.bucket.objects.size, node.partition.log.logStartOffset], [3 * logEndOffset, 0])
    }
  }
})

test('segments that were copied before a crash are deleted locally after it', async t => {
  const node = await TieredNode.start(t, {}, { 'local.retention.bytes': -2 })
  await node.fill(3)
  await waitFor('the copies', () => node.partition.log.highestRemoteOffset === 2)
  await node.crashAndStart()
  await node.alter({ 'local.retention.bytes': 0 })
  await node.moved()
})

test('retention moves the log start before it deletes, and a crash in between loses neither step', async t => {
  const node = await TieredNode.start(t)
  await node.fill(2, Date.now() - 7_200_000)
  await node.fill(2)
  await node.moved()
  const starts: number[] = []
  node.bucket.before = ({ name }) => name === 'delete' && starts.push(node.partition.log.logStartOffset) && never()
  await node.alter({ 'retention.ms': 3_600_000 })
  await waitFor('the deletion begins', () => starts.length > 0)
  assert.deepEqual([starts[0], node.tier.statusOf(node.partition)!.deleteLagSegments], [2, 2])
  node.bucket.before = () => {}
  await node.crashAndStart()
  await waitFor('the rest', () => node.bucket.objects.size === 6 && node.partition.log.logStartOffset === 2)
  assert.deepEqual([node.storedOffsets, node.messages('warn').includes('neither tier')], [[2, 3], false])
})

test('retention.bytes counts both tiers, and each record once', async t => {
  const node = await TieredNode.start(t, {}, { 'local.retention.bytes': -2 })
  await node.fill(5)
  await waitFor('the copies', () => node.partition.log.highestRemoteOffset === 4)
  await node.alter({ 'retention.bytes': (node.partition.log.size / 5) * 3 })
  await waitFor('the expiry', () => node.tier.statusOf(node.partition)!.remoteSegments <= 3)
  assert.deepEqual([node.storedOffsets, node.partition.log.logStartOffset], [[2, 3, 4], 2])
})

test('DeleteRecords deletes the segments below the new start', async t => {
  const node = await TieredNode.start(t)
  await node.fill(3)
  await node.moved()
  node.partition.deleteRecords(2)
  await waitFor('the deletion', () => node.bucket.objects.size === 3)
  assert.deepEqual(node.storedOffsets, [2])
})

test('turning tiering off deletes the remote part, and turning it on copies the local part again', async t => {
  const node = await TieredNode.start(t)
  await node.fill(2)
  await node.moved()
  await node.alter({ 'local.retention.bytes': -2 })
  await node.fill(2)
  await waitFor('the copies', () => node.partition.log.highestRemoteOffset === 3)
  await node.alter({ 'remote.storage.enable': false, 'remote.log.delete.on.disable': true })
  await waitFor('the deletion', () => node.bucket.objects.size === 0)
  assert.deepEqual([node.partition.log.logStartOffset, node.tier.statusOf(node.partition)], [2, null])
  await node.alter({ 'remote.storage.enable': true, 'local.retention.bytes': 0 })
  await node.moved()
  assert.deepEqual([node.storedOffsets, node.partition.log.logStartOffset], [[2, 3], 2])
})

test('the log start offset is in its checkpoint before a remote segment is deleted', async t => {
  const node = await TieredNode.start(t)
  await node.fill(3)
  await node.moved()
  const checkpoints: string[] = []
  const path = `${node.partition.directory.path}/log-start-offset-checkpoint`
  node.bucket.before = ({ name }) => name === 'delete' && checkpoints.push(readFileSync(path, 'utf8'))
  node.partition.directory.checkpoint()
  node.partition.deleteRecords(2)
  await waitFor('the deletion', () => checkpoints.length > 0)
  assert.match(checkpoints[0]!, /^orders 0 2$/m)
})

test('the segments of a topic that is not tiered stay until its options allow their deletion', async t => {
  const node = await TieredNode.start(t, {}, { 'remote.storage.enable': false })
  await node.listForeignSegment(idOf(node.partition))
  await waitFor('the warning', () => /Set remote.log.delete.on.disable=true/.test(node.messages('warn')))
  assert.deepEqual(node.storedOffsets, [0])
  await node.alter({ 'remote.log.delete.on.disable': true })
  await waitFor('the deletion', () => node.bucket.objects.size === 0)
})

test('a new leader reports remote records that its log lacks', async t => {
  const node = await TieredNode.start(t)
  await node.listForeignSegment(idOf(node.partition))
  await node.crashAndStart()
  await waitFor('the warning', () => /records of orders-0 that this leader lacks/.test(node.messages('warn')))
})
