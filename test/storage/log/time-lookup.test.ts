import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadCompression } from '#protocol/records/compression/compression.js'
import { LogError } from '#storage/log/log-error.js'
import { heapTest, liveMemory } from '../../support/heap.js'
import { append, batchOf, put, rig } from '../support.js'

await loadCompression('zstd')

const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

test('a timestamp is looked up in batches of every codec', async () => {
  const { log } = rig()
  for (const [index, compression] of codecs.entries()) {
    put(log, ['a', 'b'], { compression, timestamp: 1000 + index })
  }
  for (const index of codecs.keys()) {
    const expected = { timestamp: 1000 + index, offset: 2 * index, leaderEpoch: 0 }
    assert.deepEqual(await log.offsetForTime(1000 + index, 100), expected)
  }
  assert.deepEqual(await log.offsetOfMaxTimestamp(), { timestamp: 1004, offset: 8, leaderEpoch: 0 })
})

test('a lookup starts no read for the older segments, even if timestamps are out of order', async context => {
  const { log } = rig({ segmentBytes: 100 })
  for (let index = 0; index < 50; index++) put(log, ['a'], { timestamp: index === 20 ? 1030 : 1000 + index })
  assert.equal(log.state.segments.length, 50)
  const { mock } = context.mock.method(log.state.environment.io, 'read')
  assert.equal((await log.offsetForTime(1000, 100))?.offset, 0)
  const readsOfOneLookup = mock.callCount()
  assert.equal((await log.offsetForTime(1030, 100))?.offset, 20)
  assert.equal((await log.offsetForTime(1049, 100))?.offset, 49)
  assert.equal(mock.callCount(), 3 * readsOfOneLookup)
})

heapTest('a lookup needs little memory for a batch that inflates to 100 MiB', async () => {
  const { log } = rig({ maxMessageBytes: 10_000_000 })
  const values = Array<string>(100).fill('x'.repeat(1024 * 1024))
  append(log, batchOf({ values, compression: 'gzip' }))
  const before = liveMemory().arrayBuffers
  assert.equal((await log.offsetForTime(0, 1000))!.offset, 0)
  assert.ok(process.memoryUsage().arrayBuffers - before < 8 * 1024 * 1024)
})

test('a record beyond max.decompressed.message.bytes is refused as in Kafka, if it is compressed', async () => {
  for (const compression of codecs) {
    const { log } = rig({ maxDecompressedMessageBytes: 100 })
    put(log, ['x'.repeat(200)], { compression })
    const lookup = log.offsetForTime(0, 100)
    if (compression === 'none') assert.equal((await lookup)!.offset, 0)
    else await assert.rejects(lookup, error => error instanceof LogError && error.code === 'INVALID_RECORD')
  }
})
