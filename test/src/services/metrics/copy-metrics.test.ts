import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { stageStandby } from '../../../support/standby.js'
import { commit } from './requests.js'
import { scrape } from './scrape.js'

test('the lag of a mirror counts until the scrape, its group has no consumer lag, and copies are named', async () => {
  await using broker = await startBroker({ options: { 'http.listener': 0 }, topics: ['orders'] })
  using standby = await stageStandby(broker.bootstrapServers)
  await standby.beginRestore('half')
  await commit(broker.bootstrapServers, 'ottla-mirror.other', 'orders', [0], 'no mark')
  const reportedMs = Date.now() - 3_600_000
  await standby.report(reportedMs, {
    currentMs: reportedMs - 5000,
    lagRecords: 7,
    partitions: 4,
    stoppedPartitions: 2,
    problems: 3,
  })
  const {
    'ottla_mirror_silent_seconds{mirror="east"}': silence,
    'ottla_mirror_lag_seconds{mirror="east"}': lag,
    ...rest
  } = Object.fromEntries(
    [...(await scrape(broker))].filter(([name]) => /^ottla_(mirror|topic_copy)|group_lag/.test(name)),
  )
  assert.ok(silence! >= 3600 && silence! <= (Date.now() - reportedMs) / 1000, String(silence))
  assert.equal(Math.round(lag! - silence!), 5)
  assert.deepEqual(rest, {
    'ottla_topic_copy{topic="__ottla_mirror.east",state="mirrored",mirror="east"}': 1,
    'ottla_topic_copy{topic="mirrored",state="mirrored",mirror="east"}': 1,
    'ottla_topic_copy{topic="half",state="half-restored",mirror=""}': 1,
    'ottla_mirror_lag_records{mirror="east"}': 7,
    'ottla_mirror_first_copy{mirror="east"}': 0,
    'ottla_mirror_partitions{mirror="east"}': 4,
    'ottla_mirror_stopped_partitions{mirror="east"}': 2,
    'ottla_mirror_problems{mirror="east"}': 3,
  })
})
