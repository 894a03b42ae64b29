import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { buildBatch, type NewRecord } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { completeJob, jobSteps, type RunBatchJob } from '#protocol/records/jobs.js'
import { type CompactionOptions, compact, UncleanableError } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LogConfig } from '#storage/log/log-config.js'
import { heapTest, liveMemory } from '../../support/heap.js'
import { SeededRandom } from '../../support/random.js'
import { checkLog } from '../check.js'
import { append, records, rig, startMs } from '../support.js'

const MIB = 1024 * 1024

const runJob: RunBatchJob = job => completeJob(job, async (each, isHuge) => jobSteps(each, isHuge).next().value!)

/** Returns a log whose only closed segment has this batch. */
function logWith(bytes: Buffer, changes: Partial<LogConfig> = {}): PartitionLog {
  const { log } = rig({ cleanupPolicy: { delete: false, compact: true }, maxMessageBytes: 100 * MIB, ...changes })
  append(log, bytes)
  log.roll(startMs)
  return log
}

function round(log: PartitionLog, options: Partial<CompactionOptions> = {}) {
  const plan = planCompaction(log, 0, log.logEndOffset, startMs)
  return compact(log, plan, { nowMs: startMs, map: new OffsetMap(MIB, 0.9), runJob, ...options })
}

/** Builds a batch of equal values, in which the second record replaces the first. */
function repeated(compression: CompressionType, count: number, value: Buffer, compressionLevel?: number): Buffer {
  const recordAt = (index: number) => ({ timestamp: startMs, key: Buffer.from(`${Math.max(1, index)}`), value })
  return buildBatch({ compression, compressionLevel, records: Array.from({ length: count }, (_, at) => recordAt(at)) })
}

/** Returns 9 MB of tombstones, and of records that are smaller or larger than a piece. */
function mixedRecords(random: SeededRandom): NewRecord[] {
  const sizes = [...Array.from({ length: 600 }, () => random.below(300)), 3 * MIB, ...Array(40).fill(150_000)]
  return sizes
    .sort(() => random.below(3) - 1)
    .map((size, index) => ({
      timestamp: startMs - random.below(1000),
      key: Buffer.from(`key ${size > MIB ? 'large' : random.below(500)}`),
      value: size < 20 ? null : Buffer.alloc(size, random.bytes(30)),
      headers: index % 3 === 0 ? [{ key: 'index', value: Buffer.from(`${index}`) }] : [],
    }))
}

for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  test(`a streamed ${compression} batch keeps the last record of each key, unchanged`, async () => {
    const log = logWith(buildBatch({ compression, records: mixedRecords(new SeededRandom(3)) }))
    const before = records(log)
    const lastOffsets = new Set(new Map(before.map(({ key, offset }) => [String(key), offset])).values())
    await round(log)
    checkLog(log, { isContiguous: false })
    assert.deepEqual(
      records(log),
      before.filter(({ offset }) => lastOffsets.has(offset)),
    )
    assert.equal(
      batch.deleteHorizonMs(log.read(0, 1, Infinity, true)!.buffer, 0),
      startMs + log.config.deleteRetentionMs,
    )
  })

  heapTest(`a ${compression} batch that inflates to 40 MB is compacted in little memory`, async () => {
    const log = logWith(repeated(compression, 400, Buffer.alloc(100_000)))
    const before = liveMemory().arrayBuffers
    const isSmall = ({ arrayBuffers }: NodeJS.MemoryUsage): boolean => arrayBuffers - before < 16 * MIB
    await round(log, { pace: async () => assert.ok(isSmall(process.memoryUsage()) || isSmall(liveMemory())) })
    assert.equal(records(log).length, 399)
  })
}

test('a zstd batch whose records repeat after several MiB does not grow', async () => {
  const log = logWith(repeated('zstd', 4, new SeededRandom(4).bytes(3 * MIB), 9))
  assert.ok(log.size < 4 * MIB)
  await round(log)
  assert.ok(log.size < 4 * MIB, `${log.size} bytes`)
  assert.equal(records(log).length, 3)
})

test('a streamed batch with too large a record, or with too few records, makes the log uncleanable', async () => {
  const bytes = repeated('zstd', 3, Buffer.alloc(3 * MIB))
  await assert.rejects(round(logWith(Buffer.from(bytes), { maxDecompressedMessageBytes: MIB })), /maximum record size/)
  batch.writeInt32(bytes, 57, 4)
  batch.stampCrc(bytes, 0)
  await assert.rejects(round(logWith(bytes)), UncleanableError)
})
