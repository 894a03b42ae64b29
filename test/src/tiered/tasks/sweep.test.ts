import assert from 'node:assert/strict'
import { test } from 'node:test'
import { newPartition } from '#src/controller/topics/replica-assignment.js'
import { partitionRecord } from '#src/metadata/image-to-records.js'
import { folderOf } from '#src/tiered/segment-objects.js'
import { idOf } from '#src/tiered/tasks/replica-view.js'
import { waitFor } from '../../../support/wait.js'
import { METADATA_PARTITIONS, TieredNode } from './tiered-node.js'

const HOUR_MS = 3_600_000
const SWEEPING = { 'remote.log.sweep.interval.ms': 5, 'remote.log.sweep.min.age.ms': HOUR_MS }
const FOREIGN = `other-${'A'.repeat(22)}/0/${'0'.repeat(20)}-${'B'.repeat(22)}.log`

function keyOf(node: TieredNode, offset: number, letter: string): string {
  return `${folderOf(idOf(node.partition))}${String(offset).padStart(20, '0')}-${letter.repeat(22)}.log`
}

function plant({ bucket }: TieredNode, key: string, ageMs: number): void {
  bucket.objects.set(key, { bytes: Buffer.alloc(1), modifiedMs: Date.now() - ageMs })
  bucket.unfinished.set(key, { key, id: key, startedMs: Date.now() - ageMs })
}

/** Waits until a sweep has begun and ended. */
function swept({ bucket }: TieredNode): Promise<void> {
  const count = () => bucket.calls.filter(({ name }) => name === 'list').length
  const before = count()
  return waitFor('two sweeps', () => count() >= before + 2)
}

test('the sweep removes old orphans and uploads, and nothing that is live, young or foreign', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  node.bucket.wallTime = () => Date.now() - 2 * HOUR_MS
  node.bucket.pageSize = 2
  await node.fill(2)
  await node.moved()
  const [young, note] = [keyOf(node, 1, 'Y'), `${folderOf(idOf(node.partition))}notes.txt`]
  plant(node, young, HOUR_MS / 2)
  for (const key of [note, FOREIGN]) plant(node, key, 2 * HOUR_MS)
  const kept = node.bucket.keys()
  plant(node, keyOf(node, 1, 'O'), 2 * HOUR_MS)
  await swept(node)
  assert.deepEqual([node.bucket.keys(), [...node.bucket.unfinished.keys()]], [kept, [young, note, FOREIGN]])
  assert.equal(node.tier.totals.sweptObjects, 2)
})

test('the sweep reports a listed segment that the store lacks', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  node.bucket.pageSize = 2
  await node.fill(3)
  await node.moved()
  await swept(node)
  assert.doesNotMatch(node.messages('warn'), /missing in the store/)
  node.bucket.objects.delete(node.bucket.keys()[4]!)
  await waitFor('the warning', () => /-0 are missing in the store/.test(node.messages('warn')))
})

test('the sweep does not miss segments that expire during its listing', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  await node.fill(2)
  await node.moved()
  let isHeld = false
  node.bucket.before = async ({ name }) => {
    if (name !== 'list' || isHeld) return
    isHeld = true
    node.partition.deleteRecords(1)
    await waitFor('the expiry', () => node.storedOffsets.length === 1)
  }
  await waitFor('the listing', () => isHeld)
  await swept(node)
  assert.doesNotMatch(node.messages('warn'), /missing in the store/)
})

test('objects stay if the records that listed them were lost', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  node.bucket.wallTime = () => Date.now() - 2 * HOUR_MS
  await node.fill(2)
  await node.moved()
  await node.deleteTopic('__remote_log_metadata')
  await node.fill(1)
  await node.moved()
  await swept(node)
  assert.deepEqual(node.storedOffsets, [0, 1, 2])
  assert.match(node.messages('error'), /__remote_log_metadata was deleted/)
  assert.match(node.messages('warn'), /they may be the only copy of records/)
})

test('objects stay if their records were deleted from the metadata topic before a restart', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  node.bucket.wallTime = () => Date.now() - 2 * HOUR_MS
  await node.fill(2)
  await node.moved()
  for (const partition of node.broker.parts!.broker!.replicas.topics.byName('__remote_log_metadata')!.hosted) {
    partition!.deleteRecords(-1)
  }
  await node.fill(1)
  await node.moved()
  await node.broker.stop()
  await node.start(SWEEPING)
  const failure = () => node.tier.statusOf(node.partition)?.failure
  await waitFor('the advice', () => /ottla topics truncate orders --partition 0 --before 2$/.test(failure() ?? ''))
  await swept(node)
  assert.deepEqual([node.storedOffsets, node.partition.log.logStartOffset], [[0, 1, 2], 0])
  assert.match(node.messages('warn'), /were deleted: remote segments may be missing/)
  node.partition.deleteRecords(2)
  await waitFor('the advice is withdrawn', () => failure() === null)
})

test('the log start moves over records that neither the metadata nor the store has', async t => {
  const node = await TieredNode.start(t)
  await node.fill(2)
  await node.moved()
  node.bucket.objects.clear()
  await node.deleteTopic('__remote_log_metadata')
  await waitFor('the new start', () => node.partition.log.logStartOffset === 2)
  assert.match(node.messages('warn'), /records that neither tier has/)
})

test('a complete segment that was never listed stays, even if a listed one has its first offset', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  node.bucket.pageSize = 1
  await node.fill(2)
  await node.moved()
  const key = keyOf(node, 1, 'C')
  for (const each of [key, key.replace('.log', '.rsm-manifest')]) plant(node, each, 2 * HOUR_MS)
  await waitFor('the warning', () => /they may be the only copy/.test(node.messages('warn')))
  await swept(node)
  assert.deepEqual(node.storedOffsets, [0, 1, 1])
})

test('the segments of a topic that nobody was seen to delete stay for the safe age', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  await node.listForeignSegment({ topic: 'lost', topicId: 'lZ6vvmajTWKDBUTV6SQAtQ', partition: 0 })
  await waitFor('the warning', () => /unknown topic lost/.test(node.messages('warn')))
  assert.deepEqual(node.storedOffsets, [0])
  await node.crashAndStart({ 'remote.log.sweep.min.age.ms': 1 })
  await waitFor('the deletion', () => node.bucket.objects.size === 0)
})

test('a deleted topic leaves nothing, although the node crashes and an upload completes late', async t => {
  const node = await TieredNode.start(t)
  await node.fill(3)
  await node.moved()
  const late = keyOf(node, 3, 'L')
  plant(node, FOREIGN, 100 * HOUR_MS)
  node.bucket.before = () => new Promise(() => {})
  await node.deleteTopic()
  node.broker.abandon()
  node.bucket.before = () => {}
  await node.start({ 'remote.log.sweep.min.age.ms': 1 })
  await waitFor('the deletion', () => node.bucket.objects.size === 1)
  plant(node, late, 0)
  await waitFor('the late upload', () => node.bucket.objects.size + node.bucket.unfinished.size === 2)
  assert.deepEqual([node.bucket.keys(), node.tier.counts.size], [[FOREIGN], 0])
})

test('the folder of a deleted topic is watched for longer than a short safe age', async t => {
  const node = await TieredNode.start(t, { ...SWEEPING, 'remote.log.sweep.min.age.ms': 1 })
  await node.fill(1)
  await node.moved()
  const late = keyOf(node, 1, 'L')
  await node.deleteTopic()
  await waitFor('the deletion', () => node.bucket.objects.size === 0)
  await swept(node)
  await swept(node)
  plant(node, late, 0)
  await waitFor('the late upload', () => node.bucket.objects.size + node.bucket.unfinished.size === 0)
})

test('segments are still found after partitions were added to the metadata topic', async t => {
  const node = await TieredNode.start(t, SWEEPING)
  await node.fill(2)
  await node.moved()
  // Write the metadata records directly.
  // Ottla refuses CreatePartitions for this topic; Kafka and old releases allow it.
  await node.broker.parts!.controller!.driver.run(
    ({ image }) => {
      const { id, partitions } = image.topics.byName('__remote_log_metadata')!
      const added = newPartition(image.cluster, partitions[0]!.replicas)
      const records = Array.from({ length: 23 - partitions.length }, (_, i) =>
        partitionRecord(id, partitions.length + i, added, image.features.metadataVersion),
      )
      return { records, response: null }
    },
    { timeoutMs: 60_000, untilPublished: true },
  )
  await node.crashAndStart({ ...SWEEPING, [METADATA_PARTITIONS]: 2 })
  await node.fill(1)
  await node.moved()
  assert.deepEqual([node.tier.statusOf(node.partition)!.remoteSegments, node.partition.log.logStartOffset], [3, 0])
})
