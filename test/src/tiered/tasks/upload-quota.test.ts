import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UploadQuota } from '#src/tiered/tasks/upload-quota.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

const { signal } = new AbortController()

test('the rate holds for segments that are larger than the windows allow', async () => {
  const clock = new VirtualClock()
  const quota = new UploadQuota(() => 1000, 10_000, clock)
  const waits = Promise.all([1, 2, 3].map(() => quota.take(50_000, signal)))
  await clock.advance(100_000)
  assert.deepEqual(await waits, [0, 40_000, 90_000])
})

test('a wait ends when the limit is lifted', async () => {
  const clock = new VirtualClock()
  let rate = 1
  const quota = new UploadQuota(() => rate, 10_000, clock)
  await quota.take(1e9, signal)
  const wait = quota.take(1e9, signal)
  await clock.advance(2500)
  rate = Infinity
  await clock.advance(500)
  assert.equal(await wait, 3000)
})
