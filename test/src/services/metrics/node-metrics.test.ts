import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ScrubStatus } from '#protocol/ottla/scrub-tag.js'
import { reportIntegrity } from '#src/services/metrics/node-metrics.js'
import { damage, range, scrubStatus } from '../../../support/fixtures/scrub-status.js'

function seriesOf(changes: Partial<ScrubStatus>): Record<string, number> {
  const series: Record<string, number> = {}
  reportIntegrity(scrubStatus(changes), (name, value) => {
    series[name] = value
  })
  return series
}

test('the status of the scrubber becomes metrics, with times in seconds', () => {
  const damaged = [damage(), damage(), damage({ missing: [range(1, 2)] })]
  assert.deepEqual(
    seriesOf({ damaged, repairCount: 7, lastPassMs: 4000, clockSkewMs: -1500, isExpirySuspended: true }),
    {
      ottla_damaged_replicas: 3,
      ottla_unrepairable_replicas: 1,
      ottla_replica_repairs_total: 7,
      ottla_scrub_bytes_total: 1024,
      ottla_scrub_completed_timestamp_seconds: 4,
      ottla_clock_skew_seconds: -1.5,
      ottla_expiry_suspended: 1,
    },
  )
  assert.equal(seriesOf({}).ottla_scrub_completed_timestamp_seconds, 0)
})
