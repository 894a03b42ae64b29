import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { startValidationThread, summaryOf } from '../../../support/system/validation-pools.js'
import { until } from '../../../support/wait.js'

const withValue = (bytes: number) => buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.alloc(bytes) }] })

test('a slot takes as many batches and bytes as fit, and a later job sees nothing of them', async t => {
  const summarize = await startValidationThread(t)
  const check = async (batches: readonly Buffer[], fitting: number) => {
    // On a busy machine, the thread may run out of time for a job.
    const summaries = await until(
      () => summarize(batches),
      found => found.length >= fitting,
    )
    const expected = batches.slice(0, fitting).map(bytes => summaryOf(bytes))
    assert.deepEqual(summaries, expected)
  }
  const many = Array.from({ length: 600 }, (_, index) => withValue(index))
  await check(many, 512)
  await check([500_000, 500_001, 500_002, 5].map(withValue), 2)
  await check([1_100_000, 5].map(withValue), 0)
  await check([withValue(7)], 1)
})

test('a flawed batch has no summary, and its neighbors have theirs', async t => {
  const summarize = await startValidationThread(t)
  const batches = [withValue(1), withValue(2).fill(1, 17, 21), withValue(3)]
  const summaries = await until(
    () => summarize(batches),
    found => found.length === 3,
  )
  assert.deepEqual(summaries, [summaryOf(batches[0]!), null, summaryOf(batches[2]!)])
})

test('a thread gives up a job that takes long, so that the jobs of other clients do not wait for it', async t => {
  const summarize = await startValidationThread(t)
  const records = [{ timestamp: 1, key: null, value: Buffer.alloc(4_000_000) }]
  const inflating = buildBatch({ compression: 'gzip', records })
  const summaries = await summarize(Array(200).fill(inflating))
  assert.ok(summaries.length < 200, 'the thread has inflated 800 MB')
  assert.deepEqual(summaries.at(-1), summaryOf(inflating))
})
