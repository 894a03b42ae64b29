import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RecentTimes } from '#src/services/metrics/recent-times.js'

test('quantiles are a little too high at most, and cover two periods', () => {
  const times = new RecentTimes()
  for (let ms = 1; ms <= 1000; ms++) times.add(ms, 2)
  times.beginPeriod()
  for (const share of [0.5, 0.99, 1]) {
    const ratio = times.quantile(share) / (share * 1000)
    assert.ok(ratio >= 1 && ratio < 1.091, `${share}: ${ratio}`)
  }
  times.beginPeriod()
  assert.deepEqual([times.quantile(1), times.count], [0, 2000])
})

test('durations outside the range count in the first and last bucket', () => {
  const times = new RecentTimes()
  for (const ms of [0, 1e12]) times.add(ms, 1)
  assert.equal(times.quantile(0.5), 0.01)
  assert.ok(times.quantile(1) > 2e6)
})
