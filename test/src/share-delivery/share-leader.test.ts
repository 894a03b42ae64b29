import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ShareFetch, type ShareFetchRequest } from '#protocol/messages/share-fetch.js'
import { deny } from '../../support/acls.js'
import { askAddress, peerFor } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { startBrokerFor } from '../../support/system/started-nodes.js'
import { until } from '../../support/wait.js'
import { FETCH, type Range, summaryOf, topicsOf } from './support.js'

/** A whole node with the topics 't' and 'dlq.t', and the share group 'g' at offset 0. */
async function startQueue(t: TestContext, options: Readonly<Record<string, string>> = {}) {
  const kafka = await startBrokerFor(t, { options: { 'consumer.fetch.max.wait.ms': -1, ...options } })
  const address = kafka.bootstrapServers
  const topics = ['t', 'dlq.t'].map(name => newTopic(name, 1, 1, { 'errors.deadletterqueue.group.enable': true }))
  const { topicId } = (await askAddress(address, CreateTopics, { topics })).topics[0]!
  await askAddress(address, FindCoordinator, { coordinatorKeys: ['g'] })
  const offsets = { groupId: 'g', topics: [{ topicName: 't', partitions: [{ partitionIndex: 0, startOffset: 0 }] }] }
  await until(
    () => askAddress(address, AlterShareGroupOffsets, offsets),
    ({ errorCode }) => errorCode === 0,
  )
  const member = async (memberId: string) => {
    const peer = await peerFor(t, kafka.port, { clientId: memberId, requestTimeoutMs: 30_000 })
    let epoch = 0
    return (ranges: Range[] = [], more: Partial<ShareFetchRequest> = {}) => {
      const own = { memberId, shareSessionEpoch: epoch++, maxWaitMs: 20_000, topics: topicsOf(topicId, ranges) }
      return peer.send(ShareFetch, 2, { ...FETCH, ...own, ...more })
    }
  }
  return { kafka, address, member }
}

test('a rejected record reaches the dead-letter topic', async t => {
  const { kafka, address, member } = await startQueue(t)
  const configs = [
    { name: 'errors.deadletterqueue.topic.name', configOperation: 0, value: 'dlq.t' },
    { name: 'errors.deadletterqueue.copy.record.enable', configOperation: 0, value: 'true' },
  ]
  await askAddress(address, IncrementalAlterConfigs, {
    resources: [{ resourceType: 32, resourceName: 'g', configs }],
    validateOnly: false,
  })
  await kafka.produce('t', [{ value: 'good' }, { value: 'bad' }, { value: 'later' }])
  const fetch = await member('a')
  assert.equal(summaryOf(await fetch()), '0-2x1')
  assert.equal(summaryOf(await fetch([[0, 2, 1, 3, 2]])), '2-2x2')
  assert.deepEqual(
    (await kafka.records('dlq.t', { count: 1, timeout: 30_000 })).map(({ value }) => value),
    ['bad'],
  )
})

test('a throttled fetch acknowledges, but leaves the next records to other members', async t => {
  const { kafka, address, member } = await startQueue(t, { 'quota.window.size.seconds': '60' })
  const entity = [{ entityType: 'client-id', entityName: 'slow' }]
  const ops = [{ key: 'consumer_byte_rate', value: 10, remove: false }]
  await askAddress(address, AlterClientQuotas, { entries: [{ entity, ops }], validateOnly: false })
  for (const letter of 'ab') await kafka.produce('t', [{ value: letter.repeat(5000) }])
  const [slow, other] = [await member('slow'), await member('other')]
  assert.equal(summaryOf(await slow()), '0-0x1')
  const throttled = await slow([[0, 0, 2]])
  assert.deepEqual([summaryOf(throttled), throttled.throttleTimeMs > 0], ['', true])
  assert.equal(summaryOf(await other()), '0-0x2 1-1x1')
})

test('a member that loses its permission while it waits gets no records', async t => {
  const { kafka, address, member } = await startQueue(t, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
  const fetch = await member('a')
  assert.equal(summaryOf(await fetch([], { minBytes: 0 })), '')
  const waiting = fetch()
  await askAddress(address, CreateAcls, { creations: [deny('ANONYMOUS', 'READ', 'TOPIC', 't')] })
  await kafka.produce('t', [{ value: 'secret' }])
  assert.equal(summaryOf(await waiting), 'TOPIC_AUTHORIZATION_FAILED')
})
