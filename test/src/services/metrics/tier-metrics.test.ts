import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster } from '#src/index.js'
import { METRICS } from '#src/services/metrics/catalog.js'
import {
  breakStore,
  fillSegment,
  fillUntilRemote,
  SEGMENT_BYTES,
  storeOptions,
  TIERED,
  temporaryStore,
} from '../../../support/tiered-topic.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { createTopic } from '../../cli/doctor/setups.js'
import { scrape } from './scrape.js'

const TOPICS = 'kafka_server_brokertopicmetrics'
const BACKLOG = 'ottla_log_directory_upload_backlog_bytes'

test('the leader reports both tiers, and all replicas report what waits while the store fails', async () => {
  const store = temporaryStore()
  await using kafka = await startCluster({ brokers: 2, options: { ...storeOptions(store), 'http.listener': 0 } })
  const address = kafka.brokers[0]!
  const [leader, follower] = [kafka.nodes[0]!, kafka.nodes[1]!]
  const config = Object.entries({ ...TIERED, 'retention.bytes': 30 * SEGMENT_BYTES }).map(pair => pair.join('='))
  const { ok } = commandsFor(kafka)
  await createTopic(address, 'events', [1, 2])
  await ok(`configs set --topic events ${config.join(' ')} --yes`)
  await fillUntilRemote(address, 'events')
  await ok('consume events --count 1')
  const expectSeries = (node: typeof leader, expected: Readonly<Record<string, number>>) =>
    eventually(async () => {
      const series = await scrape(node)
      series.set(BACKLOG, [...series].find(([name]) => name.startsWith(BACKLOG))![1])
      for (const [name, value] of Object.entries(expected)) assert.equal(series.get(name), value, name)
      return series
    }, 60_000)
  const calm = await expectSeries(leader, {
    [`${TOPICS}_remotecopybytes_total{topic="events"}`]: 2 * SEGMENT_BYTES,
    [`${TOPICS}_remotecopyrequests_total`]: 2,
    [`${TOPICS}_remotelogsizebytes`]: 2 * SEGMENT_BYTES,
    [`${TOPICS}_remotelogmetadatacount{topic="events"}`]: 2,
    'kafka_log_remote_remotelogmanager_retentionsizeinpercent{topic="events",partition="0"}': 10,
    ottla_remote_copy_lag_seconds: 0,
    [BACKLOG]: 0,
  })
  assert.ok(calm.get(`${TOPICS}_remotefetchbytes_total{topic="events"}`)! >= SEGMENT_BYTES)
  const reported = new Set([...calm.keys()].map(key => key.split('{')[0]))
  for (const name of Object.keys(METRICS).filter(name => /remote|upload/.test(name)))
    assert.ok(reported.has(name), name)

  const repair = breakStore(store)
  await fillSegment(address, 'events')
  const failing = await expectSeries(leader, {
    [`${TOPICS}_remotecopylagbytes{topic="events"}`]: SEGMENT_BYTES,
    [`${TOPICS}_remotecopylagsegments`]: 1,
    ottla_remote_failing_partitions: 1,
  })
  assert.ok(failing.get(`${TOPICS}_remotecopyerrors_total`)! > 0)
  await eventually(async () => assert.ok((await scrape(leader)).get('ottla_remote_copy_lag_seconds')! > 0))
  await expectSeries(follower, { [BACKLOG]: SEGMENT_BYTES, [`${TOPICS}_remotelogsizebytes`]: 0 })
  repair()
  await expectSeries(leader, { ottla_remote_failing_partitions: 0, ottla_remote_copy_lag_seconds: 0 })
  await expectSeries(follower, { [BACKLOG]: 0 })
})
