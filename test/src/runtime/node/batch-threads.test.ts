import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BATCH_HEADER_BYTES, stampCrc } from '#protocol/records/batch.js'
import { compress, compressionTypes } from '#protocol/records/compression/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { completeJob } from '#protocol/records/jobs.js'
import { type AppendPolicy, type CheckedRecords, newValidatedBatch, validateBatch } from '#protocol/records/validate.js'
import { batchJobRunner } from '#src/replication/batch-jobs.js'
import { buildAppendPolicy } from '#src/replication/partition/partition-config.js'
import { createBatchThreads, processBatchThreads } from '#src/runtime/node/batch-threads.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { prepareCodecs } from '#src/runtime/node/codecs.js'
import { WorkBudget } from '#src/runtime/work-budget.js'
import { defaultLogConfig } from '#storage/log/log-config.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { batchOf } from '../../handlers/replica-support.js'

prepareCodecs()

const MIB = 1024 * 1024
const defaults = { ...buildAppendPolicy({ ...defaultLogConfig, minInsyncReplicas: 1 }), isOnLoop: false }
const context = { topicPartition: 't-0', nowMs: 1_700_000_000_500, isFromClient: true }
const values = Array.from({ length: 200 }, (_, index) => `value ${index * index}`)

/** The bytes that would be appended, or the error. */
async function outcomeOf(bytes: Buffer, policy: AppendPolicy, check: () => Promise<CheckedRecords | null>) {
  try {
    const into = newValidatedBatch()
    // The append comes later than the job, and the batch gets the time of the append.
    validateBatch(Buffer.from(bytes), 0, policy, { ...context, nowMs: context.nowMs + 7 }, into, await check())
    return { ...into, buffer: Buffer.from(into.buffer).toString('hex') }
  } catch (error) {
    assert.ok(error instanceof InvalidRecordError, String(error))
    return { kind: error.kind, message: error.message, recordErrors: error.recordErrors }
  }
}

for (const [name, threads] of [
  ['a thread', processBatchThreads()],
  ['the script of the bundle', createBatchThreads(new URL('../../../../bundle/batch-worker.cjs', import.meta.url))],
] as const) {
  test(`${name} gives the bytes and errors of the event loop`, async () => {
    const changes: Partial<AppendPolicy>[] = [
      {},
      { timestampType: 'LogAppendTime' },
      { timestampType: 'LogAppendTime', compression: 'lz4' },
      { recordBytesMax: 10 },
      { compression: 'none', messageBytesMax: 3000 },
      ...compressionTypes.map(compression => ({ compression })),
    ]
    for (const compression of compressionTypes) {
      const good = batchOf(values, { compression })
      const damaged = Buffer.from(good).fill(0xff, BATCH_HEADER_BYTES + 300, BATCH_HEADER_BYTES + 320)
      stampCrc(damaged, 0)
      for (const bytes of [good, damaged]) {
        for (const policy of changes.map(change => ({ ...defaults, ...change }))) {
          const job = () => completeJob({ kind: 'check', bytes, policy, context }, threads.attempt)
          assert.deepEqual(await outcomeOf(bytes, policy, job), await outcomeOf(bytes, policy, async () => null))
        }
      }
    }
  })
}

test('threads compress and decompress, also more than is held at once', async () => {
  const { attempt } = processBatchThreads()
  for (const type of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
    const plain = Buffer.alloc(type === 'zstd' ? 17 * MIB : 65_536, 'some text')
    const bytes = await completeJob({ kind: 'deflate', type, bytes: plain }, attempt)
    assert.ok(compress(type, plain).equals(bytes))
    assert.ok(
      plain.equals(await completeJob({ kind: 'inflate', type, bytes, ignoreLz4HeaderChecksum: false }, attempt)),
    )
  }
})

test('if the thread cannot start, jobs run on the event loop, and the log says so once', async () => {
  const logger = keepingLogger()
  const threads = createBatchThreads(new URL('missing.js', import.meta.url))
  const runJob = batchJobRunner(threads, new WorkBudget(createNodeClock()), logger)
  const job = { kind: 'deflate', type: 'lz4', bytes: Buffer.alloc(1000, 'a') } as const
  const results = [...(await Promise.all([runJob(job), runJob(job), runJob(job)])), await runJob(job)]
  for (const result of results) assert.ok(compress('lz4', job.bytes).equals(result))
  assert.equal(logger.lines.length, 1)
})
