import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { poll } from '#src/base/retry.js'
import { ResourceType } from '#src/metadata/image.js'
import type { EmbeddedNode } from '#src/testing/embedded-node.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'

test('dead letters and the test controls read remote records, and the virtual clock expires them', async t => {
  const config = { 'remote.storage.enable': true, 'local.retention.ms': 1, 'retention.ms': 86_400_000 }
  const kafka = await startClusterFor(t, {
    brokers: 1,
    clock: 'virtual',
    tieredStorage: true,
    keepAlive: true,
    options: { 'errors.deadletterqueue.auto.create.topics.enable': true },
    topics: { jobs: { config } },
    records: { jobs: ['first', 'second'] },
  })
  const { replicas, shareState } = (kafka.nodes[0] as EmbeddedNode).running!.parts!.broker!
  const { log, topic } = replicas.partitionOf('jobs', 0)
  assert.ok(await poll(60_000, 10, () => log.localStartOffset === 2))
  const valuesOf = async (name: string) => (await kafka.records(name, { timeout: '60s' })).map(({ value }) => value)
  assert.deepEqual(await valuesOf('jobs'), ['first', 'second'])

  const configs = [
    { name: 'errors.deadletterqueue.topic.name', value: 'dlq.jobs', configOperation: 0 },
    { name: 'errors.deadletterqueue.copy.record.enable', value: 'true', configOperation: 0 },
  ]
  const resources = [{ resourceType: ResourceType.GROUP, resourceName: 'workers', configs }]
  await askAddress(kafka.bootstrapServers, IncrementalAlterConfigs, { resources, validateOnly: false })
  const range = { firstOffset: 1, lastOffset: 1, deliveryCount: 5, cause: 'delivery-limit' } as const
  assert.ok(await shareState.deadLetters.write({ groupId: 'workers', topicId: topic.id, partition: 0 }, range))
  assert.deepEqual(await valuesOf('dlq.jobs'), ['second'])

  await kafka.clock.advance('23h')
  assert.deepEqual(await valuesOf('jobs'), ['first', 'second'])
  await kafka.clock.advance('2h')
  assert.deepEqual(await valuesOf('jobs'), [])
})
