import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { compress } from '#protocol/records/compression/compression.js'
import { completeJob, jobSteps, type RunBatchJob } from '#protocol/records/jobs.js'
import { openLogObject } from '#src/tiered/objects/log-object.js'
import { decodeManifest, encodeManifest } from '#src/tiered/objects/manifest.js'
import { type RemoteSegment, SegmentState } from '#src/tiered/remote-segment.js'
import { deleteSegment, folderOf, keysOf, parseKey, readIndexes, uploadSegment } from '#src/tiered/segment-objects.js'
import { MemoryBucket, MemoryStore } from '../../support/stores/memory-store.js'

const TAR_BLOCK = 512

/** The bucket that Aiven's plugin has written for Kafka 4.4. */
function recordedBucket(): MemoryBucket {
  const tar = gunzipSync(readFileSync('test/vectors/tiered-by-kafka.tar.gz'))
  const bucket = new MemoryBucket()
  const text = (at: number, bytes: number) => tar.toString('latin1', at, at + bytes).replace(/\0.*/s, '')
  let longName: string | null = null
  for (let at = 0; tar[at] !== 0;) {
    const size = Number.parseInt(text(at + 124, 12), 8)
    const key = /bucket\/(.*[^/])$/.exec(longName ?? text(at, 100))?.[1]
    longName = text(at + 156, 1) === 'L' ? text(at + TAR_BLOCK, size) : null
    at += TAR_BLOCK
    if (key !== undefined) bucket.objects.set(key, { bytes: tar.subarray(at, at + size), modifiedMs: 0 })
    at += Math.ceil(size / TAR_BLOCK) * TAR_BLOCK
  }
  return bucket
}

function segmentOf(manifest: Buffer): RemoteSegment {
  const { remoteLogSegmentMetadata: fields, chunkIndex } = JSON.parse(manifest.toString())
  const { topicIdPartition, id } = fields.remoteLogSegmentId
  return {
    ...fields,
    of: { ...topicIdPartition.topicPartition, topicId: topicIdPartition.topicId },
    id,
    size: chunkIndex.originalFileSize,
    epochs: Object.entries(fields.segmentLeaderEpochs).map(([epoch, offset]) => [Number(epoch), offset]),
    isTransactionIndexEmpty: fields.txnIdxEmpty,
    customMetadata: null,
    state: SegmentState.COPY_FINISHED,
    eventMs: fields.eventTimestampMs,
  }
}

const recorded = recordedBucket()
const manifests = recorded.keys().filter(key => key.endsWith('.rsm-manifest'))
const bytesOf = (bucket: MemoryBucket, key: string): Buffer => bucket.objects.get(key)!.bytes
const first = segmentOf(bytesOf(recorded, manifests[0]!))

test("an upload has the keys and the bytes that Aiven's plugin has written", async () => {
  const store = new MemoryStore(new MemoryBucket(), 'pre/')
  assert.equal(manifests.length, 3)
  for (const key of manifests) {
    const segment = segmentOf(bytesOf(recorded, key))
    const indexes = await readIndexes(new MemoryStore(recorded, 'pre/'), segment)
    const log = bytesOf(recorded, `pre/${keysOf(segment).log}`)
    const read = async (position: number, target: Buffer) => void log.copy(target, 0, position)
    const { size, startOffset: baseOffset } = segment
    await uploadSegment(store, segment, { baseOffset, nextOffset: 0, size, largestTimestamp: 0, indexes, read })
    assert.equal(encodeManifest(segment, indexes, 262_144).toString(), bytesOf(recorded, key).toString())
    assert.equal(indexes.leaderEpochs.toString(), '0\n1\n0 0\n')
    assert.deepEqual(await readIndexes(store, segment), indexes)
    assert.deepEqual(parseKey(key.slice('pre/'.length)), { of: segment.of, startOffset: baseOffset, id: segment.id })
  }
  assert.deepEqual(store.bucket.keys(), recorded.keys())
  for (const key of recorded.keys()) {
    if (!manifests.includes(key)) assert.ok(bytesOf(store.bucket, key).equals(bytesOf(recorded, key)), key)
  }
  const puts = store.bucket.calls.filter(({ name }) => name === 'put').map(({ key }) => key.split('.')[1])
  assert.deepEqual(puts.slice(0, 3), ['log', 'indexes', 'rsm-manifest'])
})

test('only the keys of segments are recognized', () => {
  const { log } = keysOf(first)
  assert.ok(log.startsWith(folderOf(first.of)))
  const dashed = { ...first, of: { topic: 'a-b.c_', topicId: `-${'A'.repeat(21)}`, partition: 12 } }
  assert.deepEqual(parseKey(keysOf(dashed).indexes)?.of, dashed.of)
  const foreign = [`other/${log}`, `${log}.tmp`, log.replace('/0/', '/00/'), log.replace('/0000', '/9999'), 'notes.log']
  for (const key of foreign) assert.equal(parseKey(key), null, key)
})

test('custom metadata moves a segment to another prefix and name, and foreign metadata is named', async () => {
  const bucket = new MemoryBucket()
  for (const suffix of ['log', 'indexes', 'rsm-manifest']) {
    bucket.objects.set(`old/x.${suffix}`, recorded.objects.get(manifests[0]!.replace('rsm-manifest', suffix))!)
  }
  // Three tagged fields: a size, the prefix and the name.
  const customMetadata = Buffer.from('\x03\x00\x02\xa0\x01\x01\x05\x05old/\x02\x02\x02x', 'latin1')
  const store = new MemoryStore(bucket, 'new/')
  assert.equal((await readIndexes(store, { ...first, customMetadata })).offsetIndex.length, 512)
  const foreign = { ...first, customMetadata: Buffer.from('s3://somewhere') }
  await assert.rejects(deleteSegment(store, foreign), /custom metadata .* is not that of Aiven's plugin/)
  await deleteSegment(store, { ...first, customMetadata })
  assert.deepEqual(bucket.keys(), [])
})

function changed(from: string | RegExp, to: string): Buffer {
  return Buffer.from(bytesOf(recorded, manifests[0]!).toString().replace(from, to))
}

test('a manifest that cannot be right is refused with the name of its field', () => {
  const refusals: [Buffer, RegExp][] = [
    [Buffer.from('[]'), /^m is damaged: it must be an object$/],
    [changed(/.$/, ''), /it is not JSON/],
    [changed('"1"', '"2"'), /has version 2/],
    [changed('"fixed"', '"other"'), /chunkIndex.type must be/],
    [changed('"size":512', '"size":4000000000'), /segmentIndexes.offset.size must be a whole number/],
    [changed('"timestamp"', '"time"'), /segmentIndexes.timestamp must be an object/],
    [changed('"compression":false', '"compression":false,"encryption":{}'), /is encrypted/],
  ]
  for (const [bytes, message] of refusals) assert.throws(() => decodeManifest(bytes, 'm'), { message })
})

const runJob: RunBatchJob = job => completeJob(job, async (each, isHuge) => jobSteps(each, isHuge).next().value!)

async function compressedLog(transformedChunks: string, originalChunkSize: number, originalFileSize: number) {
  const chunkIndex = { type: 'variable', originalChunkSize, originalFileSize, transformedChunks }
  const manifest = { ...JSON.parse(changed('', '').toString()), compression: true, chunkIndex }
  const store = new MemoryStore()
  const log = await openLogObject(store, 'k', decodeManifest(Buffer.from(JSON.stringify(manifest)), 'm'), runJob)
  const read = (position: number, bytes: number) =>
    log.read(position, Buffer.alloc(bytes), new AbortController().signal)
  return { store, read }
}

/** The sizes 10, 20 and 30, as the plugin encodes them. */
const THREE_CHUNKS = 'KLUv/SAPeQAAAAAAAwAAAAoBAAoAAAAe'

test('the sizes of compressed chunks give their positions', async () => {
  const { store, read } = await compressedLog(THREE_CHUNKS, 100, 250)
  await assert.rejects(read(100, 150), { kind: 'missing' })
  assert.deepEqual(store.bucket.calls, [{ name: 'read', key: 'k', position: 10, length: 50 }])
})

test('sizes and frames that would need much memory are refused before it is allocated', async () => {
  await assert.rejects(compressedLog(THREE_CHUNKS, 100, 2000), /does not have the sizes of 20 chunks/)
  await assert.rejects(compressedLog(THREE_CHUNKS, 1, 2 ** 30), /Ottla reads at most 1048576 compressed chunks/)
  await assert.rejects(compressedLog(THREE_CHUNKS, 2 ** 30, 2 ** 30), /Ottla reads at most/)
  const bomb = compress('zstd', Buffer.alloc(1_000_000))
  await assert.rejects(compressedLog(bomb.toString('base64'), 100, 250), /expected zstd frames of at most 25 bytes/)
  const sizes = (last: number) => compress('zstd', Buffer.from([0, 0, 0, 1, last >> 24, 0, 0, last])).toString('base64')
  await assert.rejects(compressedLog(sizes(2 ** 30), 100, 100), /chunk 0 cannot have 1073741824 bytes/)
  const { store, read } = await compressedLog(sizes(bomb.length), 100, 100)
  await store.put('k', bomb)
  await assert.rejects(read(0, 100), /k in memory:\/\/ is damaged: expected zstd frames of at most 100 bytes/)
})
