import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { DeleteRecords } from '#protocol/messages/delete-records.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { startBroker, startCluster } from '#src/index.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'
import { webCall } from '../../../support/web-call.js'
import { commandsFor } from '../../cli/admin/run.js'

const SCHEMA = { schema: '"string"' }
const ORDERS = '/subjects/orders-value/versions'
const REFUSED = /is internal to the schema registry/

test('no request breaks the topic of a registry, whatever its name', async t => {
  await using cluster = await startCluster({ registry: true, options: { 'registry.topic': 'schemas' } })
  await webCall(cluster.registryUrl + ORDERS, {}, SCHEMA)
  const { ok, fails } = commandsFor(cluster)
  for (const line of [
    'topics alter schemas -p 3',
    'topics delete schemas',
    'topics truncate schemas --before latest',
    'configs set --topic schemas cleanup.policy=compact,delete',
    'configs set --topic schemas cleanup.policy=',
    'configs unset --topic schemas cleanup.policy',
  ]) {
    await fails(`${line} --yes`, 1, REFUSED)
  }
  await assert.rejects(cluster.createTopics({ schemas: 3 }), REFUSED)
  await assert.rejects(cluster.createTopics({ schemas: { config: { 'cleanup.policy': 'delete' } } }), REFUSED)
  const client = await clientFor(t, cluster.bootstrapServers)
  const timeoutMs = 30_000
  const resources = [{ resourceType: 2, resourceName: 'schemas', configs: [] }]
  const partitions = [{ partitionIndex: 0, offset: -1 }]
  const results = [
    (await client.toAny(AlterConfigs, { resources, validateOnly: false })).responses[0],
    (await client.toAny(DeleteTopics, { topics: [{ name: 'schemas', topicId: ZERO_UUID }], timeoutMs })).responses[0],
    (await client.toAny(DeleteRecords, { topics: [{ name: 'schemas', partitions }], timeoutMs })).topics[0]!
      .partitions[0],
  ]
  for (const result of results) assert.equal(result!.errorCode, ErrorCode.POLICY_VIOLATION)
  await ok('configs set --topic schemas max.message.bytes=2000000 retention.ms=1 --yes')
  assert.equal((await webCall(cluster.registryUrl + ORDERS, {}, { schema: '"bytes"' })).body.id, 2)
})

test('without a registry the topic is like any other, and a registry explains how to repair it', async t => {
  const dataDirectory = scratchFolder(t)
  {
    await using kafka = await startBroker({ dataDirectory, registry: true })
    await webCall(kafka.registryUrl + ORDERS, {}, SCHEMA)
    await commandsFor(kafka).fails('topics delete _schemas --force --yes', 1, REFUSED)
  }
  {
    await using kafka = await startBroker({ dataDirectory })
    const { fails } = commandsFor(kafka)
    for (const line of ['alter _schemas -p 3', 'delete _schemas', 'truncate _schemas --before latest']) {
      await fails(`topics ${line} --yes`, 1, /is internal to a schema registry.*--force/)
    }
    await kafka.createTopics({ _schemas: 3 })
  }
  {
    await using kafka = await startBroker({ dataDirectory, registry: true })
    const { message } = (await webCall(`${kafka.registryUrl}/subjects`)).body
    const [create, consume, produce] = [...String(message).matchAll(/ottla ([^`|]+?) ?[`|]/g)].map(match => match[1]!)
    const { ok } = commandsFor(kafka)
    await ok(create!)
    await ok(produce!, { input: await ok(consume!) })
  }
  await using kafka = await startBroker({ dataDirectory, registry: true, options: { 'registry.topic': '_schemas-2' } })
  assert.deepEqual((await webCall(`${kafka.registryUrl}/subjects`)).body, ['orders-value'])
  await commandsFor(kafka).ok('topics delete _schemas --force --yes')
})

test('the topic of a registry cannot be created in a form that the registry refuses', async () => {
  await using kafka = await startBroker({ registry: true, options: { 'registry.topic.replication.factor': 3 } })
  const { ok, fails } = commandsFor(kafka)
  await fails('topics create _schemas', 1, /must have cleanup.policy=compact/)
  await fails('topics create _schemas -p 2 -c cleanup.policy=compact', 1, /must have one partition/)
  await ok('topics create _schemas -c cleanup.policy=compact')
  assert.equal((await webCall(kafka.registryUrl + ORDERS, {}, SCHEMA)).body.id, 1)
})
