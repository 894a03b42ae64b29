import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { storeOptionsOf } from '#src/config/tiering/tiering-settings.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { startBroker } from '#src/testing/start-broker.js'
import { startCluster } from '#src/testing/start-cluster.js'
import { freePort } from '../../harness/ports.js'
import { askAddress } from '../../support/cluster-client.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { waitFor } from '../../support/wait.js'

const EARLIEST_LOCAL = -4
const TIERED = {
  topics: { events: { config: { 'remote.storage.enable': true, 'local.retention.ms': 1 } } },
  records: { events: ['a', 'b'] },
}

function untilOnlyRemote({ brokers }: { readonly brokers: string[] }, endOffset: number): Promise<void> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: EARLIEST_LOCAL }]
  const request = { replicaId: -1, isolationLevel: 0, topics: [{ name: 'events', partitions }] }
  return waitFor(`the local log starts at ${endOffset}`, async () => {
    const answers = await Promise.all(brokers.map(address => askAddress(address, ListOffsets, request, 8)))
    return answers.some(({ topics }) => topics[0]!.partitions[0]!.offset === endOffset)
  })
}

async function folderOf(address: string): Promise<string> {
  const resources = [{ resourceType: 4, resourceName: '1', configurationKeys: ['remote.log.storage.url'] }]
  const { results } = await askAddress(address, DescribeConfigs, { resources }, 4)
  return results[0]!.configs[0]!.value!
}

const valuesOf = (records: readonly { readonly value: unknown }[]): unknown[] => records.map(({ value }) => value)

test('a temporary store gets the records, is part of snapshots and resets, and ends with the broker', async () => {
  await using kafka = await startBroker({ tieredStorage: true, ...TIERED })
  const folder = await folderOf(kafka.bootstrapServers)
  await kafka.produce('events', 'c')
  await untilOnlyRemote(kafka, 3)
  const snapshot = await kafka.snapshot()
  await askAddress(kafka.bootstrapServers, DeleteTopics, { topicNames: ['events'], timeoutMs: 30_000 }, 5)
  await waitFor('the store is empty', () => readdirSync(folder).length === 0)
  await kafka.restore(snapshot)
  assert.deepEqual(valuesOf(await kafka.records('events')), ['a', 'b', 'c'])
  await kafka.reset()
  await kafka.produce('events', 'd')
  await untilOnlyRemote(kafka, 3)
  assert.deepEqual(valuesOf(await kafka.records('events')), ['a', 'b', 'd'])
  await kafka.close()
  assert.equal(existsSync(folder), false)
})

test('the nodes of a cluster share the temporary store', async () => {
  await using kafka = await startCluster({ tieredStorage: true, ...TIERED })
  const folder = await folderOf(kafka.brokers[0]!)
  await untilOnlyRemote(kafka, 2)
  await kafka.restore(await kafka.snapshot())
  await kafka.nodes[0]!.stop()
  assert.deepEqual(valuesOf(await kafka.records('events')), ['a', 'b'])
  await kafka.close()
  assert.equal(existsSync(folder), false)
})

test('a named store is kept for the next start, and is never reset', async context => {
  const { path, remove } = makeTemporaryDirectory()
  context.after(remove)
  const places = { dataDirectory: join(path, 'data'), tieredStorage: join(path, 'store') }
  await using first = await startBroker({ ...places, ...TIERED })
  await untilOnlyRemote(first, 2)
  await assert.rejects(first.reset(), /reset: the objects of tiered storage are kept/)
  await first.close()
  await using second = await startBroker(places)
  assert.deepEqual(valuesOf(await second.records('events')), ['a', 'b'])
})

test('an invalid store is refused', async () => {
  await assert.rejects(startBroker({ tieredStorage: true, dataDirectory: 'kept' }), /name a folder instead/)
  await assert.rejects(startCluster({ tieredStorage: 1 as never }), /tieredStorage: allowed are true/)
  await assert.rejects(startBroker({ tieredStorage: 'gs://bucket' }), /gs:\/\/ is not supported/)
  const topics = { events: { config: { 'remote.storage.enable': true } } }
  await assert.rejects(startBroker({ topics }), /Pass tieredStorage: true/)
})

test('a node ends after SIGTERM although a read of its folder hangs', async context => {
  const { path, remove } = makeTemporaryDirectory()
  context.after(remove)
  const [data, store] = [join(path, 'data'), join(path, 'store')]
  await using kafka = await startBroker({ dataDirectory: data, tieredStorage: store, ...TIERED })
  await untilOnlyRemote(kafka, 2)
  await kafka.close()
  // Opening a named pipe holds its thread like a mount that does not answer.
  for (const name of readdirSync(store, { recursive: true, encoding: 'utf8' }).filter(name =>
    /\.[a-z-]+$/.test(name),
  )) {
    rmSync(join(store, name))
    execFileSync('mkfifo', [join(store, name)])
  }
  const overrides = { ...storeOptionsOf(store), 'rlmm.config.remote.log.metadata.topic.num.partitions': '4' }
  const node = await spawnBroker({ port: await freePort(), data, overrides })
  context.after(() => node.kill())
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }]
  const fetch = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: 'events', partitions }] }
  await waitFor('a remote read has begun', async () => {
    const { responses } = await askAddress(`127.0.0.1:${node.port}`, Fetch, fetch, 11)
    return responses[0]!.partitions[0]!.errorCode === 0
  })
  assert.equal(await node.end(), null)
  await waitFor('the node says why', () => /the folder of the object store does not answer/.test(node.output))
})
