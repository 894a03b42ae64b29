import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { markAt } from '../../../support/tiered-topic.js'
import { batchOf, commit, produce } from './requests.js'
import { scrape } from './scrape.js'

test('a backup has its age and its unsaved records, but no consumer lag', async () => {
  await using broker = await startBroker({ options: { 'http.listener': 0 }, topics: ['orders', 'dropped'] })
  const address = broker.bootstrapServers
  await produce(address, 'orders', batchOf(5))
  await commit(address, 'ottla-backup.nightly', 'orders', [2], markAt(2_000_000, { problems: 1 }))
  await commit(address, 'ottla-backup.nightly', 'dropped', [0], markAt(1_000_000))
  assert.deepEqual(Object.fromEntries([...(await scrape(broker))].filter(([name]) => name.includes('nightly'))), {
    'kafka_consumergroup_members{consumergroup="ottla-backup.nightly"}': 0,
    'ottla_backup_completed_timestamp_seconds{backup="nightly"}': 2000,
    'ottla_backup_overdue_timestamp_seconds{backup="nightly"}': 2000 + 26 * 3600,
    'ottla_backup_problems{backup="nightly"}': 1,
    'ottla_backup_unsaved_records{backup="nightly"}': 3,
  })
})
