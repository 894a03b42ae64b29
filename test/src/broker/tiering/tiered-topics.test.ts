/** The directory in the archive is that of a Kafka node which has moved offsets 0 to 3101 of `orders` to a remote store. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { expectNoTieredLogs } from '#src/broker/tiering/tiered-topics.js'
import { startBroker } from '#src/index.js'
import { ResourceType } from '#src/metadata/image.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { makeTemporaryDirectory } from '#src/runtime/node/temporary-directory.js'
import { nodeDisk } from '#storage/system/node-disk.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import { nodeConfig } from '../../controller/support.js'

const REFUSAL = /replicas of topics with tiered storage \(remote.storage.enable=true\): orders\. But this broker has no/

function tieredDirectory(t: TestContext): string {
  const directory = makeTemporaryDirectory()
  t.after(() => directory.remove())
  mkdirSync(directory.path, { recursive: true })
  execFileSync('tar', ['-xzf', 'test/vectors/tiered-by-kafka.tar.gz', '-C', directory.path, 'kafka-data'])
  return join(directory.path, 'kafka-data')
}

function contentOf(path: string): unknown {
  if (!statSync(path).isDirectory()) return readFileSync(path)
  return Object.fromEntries(readdirSync(path).map(name => [name, contentOf(join(path, name))]))
}

function removeRemoteMetadata(path: string): void {
  for (const name of readdirSync(path)) if (name.startsWith('__remote')) rmSync(join(path, name), { recursive: true })
}

const VARIANTS: Readonly<Record<string, (path: string) => void>> = {
  'as Kafka left it': () => {},
  'whose remote segments are listed on other brokers': removeRemoteMetadata,
  'after a crash': path => {
    for (const name of ['.kafka_cleanshutdown', 'log-start-offset-checkpoint']) rmSync(join(path, name))
    appendFileSync(join(path, '__cluster_metadata-0', '00000000000000000000.log'), Buffer.alloc(30, 1))
  },
}

for (const [name, change] of Object.entries(VARIANTS)) {
  test(`without a store, a directory with a tiered topic does not start and stays unchanged: ${name}`, async t => {
    const dataDirectory = tieredDirectory(t)
    change(dataDirectory)
    const before = contentOf(dataDirectory)
    await assert.rejects(startBroker({ dataDirectory, options: { 'remote.log.storage.system.enable': true } }), REFUSAL)
    assert.deepEqual(contentOf(dataDirectory), before)
  })
}

test('a broker that learns of its tiered topic only from the quorum stops before it loads a log', async t => {
  const dataDirectory = tieredDirectory(t)
  removeRemoteMetadata(dataDirectory)
  rmSync(join(dataDirectory, 'log-start-offset-checkpoint'))
  const kept = () => ['orders-0', '.kafka_cleanshutdown'].map(name => contentOf(join(dataDirectory, name)))
  const before = kept()
  await assert.rejects(startBroker({ dataDirectory }), REFUSAL)
  assert.deepEqual(kept(), before)
})

test('a running broker reports a topic that becomes tiered, and does not abandon its remote records', async t => {
  const node = await startVirtualNode(t, { 'remote.log.storage.system.enable': 'true' })
  const client = node.connect()
  await node.ask(client, CreateTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
  })
  const resource = { resourceType: ResourceType.TOPIC, resourceName: 'orders' }
  const alter = async (set: Readonly<Record<string, string>>) => {
    const configs = Object.entries(set).map(([name, value]) => ({ name, value, configOperation: 0 }))
    const request = { resources: [{ ...resource, configs }], validateOnly: false }
    return (await node.ask(client, IncrementalAlterConfigs, 1, request)).responses[0]!
  }
  assert.match((await alter({ 'remote.storage.enable': 'true' })).errorMessage!, /has no store for tiered storage/)
  // A Kafka controller would accept the option.
  const records: MetadataRecord[] = [
    { type: 'ConfigRecord', version: 0, value: { ...resource, name: 'remote.storage.enable', value: 'true' } },
  ]
  void node.broker.parts!.controller!.driver.run(() => ({ records, response: null }))
  assert.match((await alter({ 'remote.storage.enable': 'false' })).errorMessage!, /without deleting remote data/)
  const errors = node.logger.lines.filter(({ level }) => level === 'error').map(({ message }) => message)
  assert.match(errors.join('\n'), /^topic orders has remote.storage.enable=true.* will not start again.*$/)
  const off = await alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
  assert.equal(off.errorCode, ErrorCode.NONE)
})

test('a tiered topic that has no replica in the directory is no reason to refuse it', t => {
  const dataDirectory = tieredDirectory(t)
  rmSync(join(dataDirectory, 'orders-0'), { recursive: true })
  expectNoTieredLogs(nodeConfig({ 'log.dirs': dataDirectory }), nodeDisk())
})

test('the refusal says why the broker has no store, and a broker with one is not refused', t => {
  const options = { 'log.dirs': tieredDirectory(t), 'remote.log.storage.system.enable': 'true' }
  const check = (more: object) => () => expectNoTieredLogs(nodeConfig({ ...options, ...more }), nodeDisk())
  assert.throws(check({ 'remote.log.storage.system.enable': 'false' }), /\(remote.log.storage.system.enable is false\)/)
  assert.throws(check({}), /no object store \(remote.log.storage.url /)
  check({ 'remote.log.storage.url': 's3://bucket/prefix' })()
})
