import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { test } from 'node:test'
import { Fetch } from '#protocol/messages/fetch.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import {
  breakStore,
  fillSegment,
  fillUntilRemote,
  storeOptions,
  TIERED,
  temporaryStore,
  untilLocalStart,
} from '../../../support/tiered-topic.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { createTopic, diagnose, expectFindings, namesOf } from '../../cli/doctor/setups.js'

const METADATA = '__remote_log_metadata'
const tiered = Object.entries(TIERED).map(pair => pair.join('='))

function untilFound(address: string, ...expected: readonly string[]) {
  return eventually(async () => expectFindings(await diagnose(address), ...expected), 60_000)
}

async function repair(address: string, commands: readonly string[] = []): Promise<void> {
  const { ok } = commandsFor({ bootstrapServers: address })
  for (const command of commands) await ok(`${command.replace('ottla ', '')} --yes`)
  await untilFound(address)
}

test('a store that fails, a useless local retention and a metadata topic that forgets', async context => {
  const store = temporaryStore()
  const options = storeOptions(store)
  const { bootstrapServers: address } = await startBrokerFor(context, {
    options,
    topics: { events: { config: TIERED } },
  })
  await fillUntilRemote(address, 'events')
  const report = await diagnose(address)
  expectFindings(report)
  assert.deepEqual(
    report.checks.find(({ name }) => name === 'tiering'),
    { name: 'tiering', status: 'ok', detail: '1 tiered topic' },
  )

  const mend = breakStore(store)
  await fillSegment(address, 'events')
  await eventually(async () => assert.ok(namesOf(await diagnose(address)).includes('warning store-failing')), 60_000)
  mend()
  await untilFound(address)

  const { ok } = commandsFor({ bootstrapServers: address })
  for (const retention of ['7d', '10min']) {
    await ok(`topics create kept-${retention} --tiered -c retention.ms=${retention}`)
    await repair(address, (await untilFound(address, 'warning local-retention')).commands)
  }
  await ok(`configs set --topic ${METADATA} retention.ms=30d retention.bytes=1GiB --yes`)
  const { problem, commands } = await untilFound(address, 'warning remote-metadata')
  assert.match(problem, /It has retention.bytes=1073741824 and retention.ms=2592000000/)
  await repair(address, commands)
})

test('brokers that do not share their folder, and a metadata topic with one replica', async context => {
  const oneReplica = { 'rlmm.config.remote.log.metadata.topic.replication.factor': 1 }
  const stores = [temporaryStore(), temporaryStore()]
  const kafka = await startClusterFor(context, {
    brokers: 2,
    nodeOptions: id => ({ ...storeOptions(stores[id - 1]!), ...oneReplica }),
  })
  const [address, follower] = kafka.brokers as [string, string]
  await createTopic(address, 'events', [1, 2])
  await commandsFor(kafka).ok(`configs set --topic events ${tiered.join(' ')}`)
  await fillUntilRemote(address, 'events')
  await untilLocalStart(follower, 'events', 12)
  const report = await diagnose(address)
  const { problem } = expectFindings(report, 'error remote-unreadable', 'warning remote-metadata')
  assert.match(problem, /cannot be read: events-0 on node 2 \(\w+\)\.$/)
  assert.deepEqual(report.findings[1]!.commands, [`ottla topics alter ${METADATA} --replication-factor 2`])
})

test('a broker without the store of the others', async context => {
  const options = storeOptions(temporaryStore())
  const kafka = await startClusterFor(context, { brokers: 2, nodeOptions: id => (id === 1 ? options : {}) })
  await eventually(async () => {
    const { findings } = await diagnose(kafka.brokers[0]!)
    assert.match(findings.find(({ id }) => id === 'store-missing')!.problem, /remote records: 2\.$/)
  })
})

test('remote reads that bring no records in time', async context => {
  const options = { ...storeOptions(temporaryStore()), 'remote.log.manager.fetch.max.bytes.per.second': 1 }
  const { bootstrapServers: address } = await startBrokerFor(context, {
    options,
    topics: { events: { config: TIERED } },
  })
  await fillUntilRemote(address, 'events')
  // The first examination uses the quota up.
  await eventually(async () => {
    const report = await diagnose(address, {}, { timeoutMs: 18_000 })
    assert.match(expectFindings(report, 'warning remote-unreadable').problem, /within 3000 ms: events-0 on node 1/)
  }, 60_000)
})

test("a consumer's failed read of a lost remote segment leaves the claims open", async context => {
  const store = temporaryStore()
  const kafka = await startBrokerFor(context, { options: storeOptions(store), topics: { events: { config: TIERED } } })
  await fillUntilRemote(kafka.bootstrapServers, 'events')
  const files = readdirSync(store, { recursive: true, encoding: 'utf8' })
  rmSync(`${store}/${files.find(name => /0{19}6-.*\.log$/.test(name))}`)
  assert.match((await diagnose(kafka.bootstrapServers)).summary.text, /but the object store is only sampled\./)

  const partitions = [{ partition: 0, fetchOffset: 6, partitionMaxBytes: 1 }]
  const request = { maxWaitMs: 100, minBytes: 1, topics: [{ topic: 'events', partitions }] }
  await eventually(async () => {
    await askAddress(kafka.bootstrapServers, Fetch, request, 12)
    const { summary } = await diagnose(kafka.bootstrapServers)
    assert.deepEqual([summary.canRead, summary.isDataAtRisk], [null, null])
  })
})
