import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ReadShareGroupStateSummary } from '#protocol/messages/read-share-group-state-summary.js'
import { coordinatorKeyOf } from '#src/coordinator/share/share-state.js'
import { startCluster } from '#src/index.js'
import { ResourceType } from '#src/metadata/image.js'
import type { EmbeddedNode } from '#src/testing/embedded-node.js'
import type { ClusterNode } from '#src/testing/start-cluster.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'
import { batch, change } from '../../coordinator/share/support.js'

const partsOf = (node: ClusterNode) => (node as EmbeddedNode).running!.parts!

test('state is pruned on all replicas, and survives the loss of each node', async t => {
  const options = {
    'share.coordinator.snapshot.update.records.per.snapshot': 0,
    'share.coordinator.state.topic.prune.interval.ms': 20,
    'share.coordinator.state.topic.min.isr': 1,
  }
  const cluster = await startCluster({ brokers: 3, keepAlive: true, options, topics: { jobs: { partitions: 8 } } })
  t.after(() => cluster.close())
  const first = cluster.nodes[0]!
  const topicId = partsOf(first).image().topics.byName('jobs')!.id
  const keys = Array.from({ length: 8 }, (_, partition) => ({ groupId: 'workers', topicId, partition }))
  const clientOf = (index: number) => partsOf(cluster.nodes[index % 3]!).broker!.shareState.client
  await Promise.all(keys.map(key => clientOf(0).initialize(key, 1, 0)))
  const find = () =>
    askAddress(first.bootstrapServers, FindCoordinator, { keyType: 2, coordinatorKeys: keys.map(coordinatorKeyOf) })
  for (const [partition, { host, port }] of (await find()).coordinators.entries()) {
    const topics = [{ topicId, partitions: [{ partition, leaderEpoch: 0 }] }]
    const { results } = await askAddress(`${host}:${port}`, ReadShareGroupStateSummary, { groupId: 'workers', topics })
    assert.equal(results[0]!.partitions[0]!.stateEpoch, 1)
  }
  const isPrunedAndInSync = (node: ClusterNode) =>
    partsOf(node)
      .broker!.replicas.topics.byName('__share_group_state')
      ?.hosted.every(each => each!.log.logStartOffset > 0 && each!.isr.length === 3)
  for (const [index, node] of cluster.nodes.entries()) {
    await Promise.all(keys.map(key => clientOf(index).write(key, change(0, [batch(index, index)]))))
    await until(find, () => cluster.nodes.every(isPrunedAndInSync))
    node.kill()
    for (const read of await Promise.all(keys.map(key => clientOf(index + 1).read(key, 0)))) {
      assert.deepEqual([read.errorMessage, read.stateBatches], [null, [batch(0, index)]])
    }
    await node.start()
  }
})

test('dead letters wait while their topic does not allow them, and reach a new topic from every node', async t => {
  const config = { 'errors.deadletterqueue.group.enable': true }
  const cluster = await startClusterFor(t, {
    brokers: 2,
    keepAlive: true,
    options: { 'errors.deadletterqueue.auto.create.topics.enable': true },
    topics: { jobs: { partitions: 2 }, 'dlq.closed': {}, payments: { config } },
    records: { jobs: [0, 1].map(partition => ({ partition, key: 'k', value: `job ${partition}` })) },
  })
  const { id: topicId, partitions } = partsOf(cluster.nodes[0]!).image().topics.byName('jobs')!
  for (const [partition, { leader }] of partitions.entries()) {
    const node = cluster.nodes.find(({ nodeId }) => nodeId === leader)!
    const { shareState } = partsOf(node).broker!
    assert.equal(shareState.deadLetters.isEnabled('others'), false)
    let written: Promise<boolean> | undefined
    for (const value of ['dlq.closed', 'payments', 'dlq.no name', 'dlq.jobs']) {
      const configs = [
        { name: 'errors.deadletterqueue.topic.name', value, configOperation: 0 },
        { name: 'errors.deadletterqueue.copy.record.enable', value: 'true', configOperation: 0 },
      ]
      const resources = [{ resourceType: ResourceType.GROUP, resourceName: 'workers', configs }]
      await askAddress(node.bootstrapServers, IncrementalAlterConfigs, { resources, validateOnly: false })
      assert.ok(shareState.deadLetters.isEnabled('workers'))
      const range = { firstOffset: 0, lastOffset: 0, deliveryCount: 5, cause: 'delivery-limit' } as const
      written ??= shareState.deadLetters.write({ groupId: 'workers', topicId, partition }, range)
      if (value === 'dlq.jobs') break
      const { failed } = shareState.deadLetterCounts
      await until(
        async () => shareState.deadLetterCounts.failed,
        count => count > failed,
      )
      assert.equal(shareState.deadLettersWaiting, 1)
    }
    assert.ok(await written)
    assert.equal(shareState.deadLetterCounts.written, 1)
  }
  const letters = await cluster.records('dlq.jobs', { count: 2, metadata: true, timeout: '60s' })
  assert.deepEqual(
    letters.map(({ key, value }) => `${key}=${value}`),
    ['k=job 0', 'k=job 1'],
  )
  assert.deepEqual(letters[1]!.headers, {
    '__dlq.errors.topic': 'jobs',
    '__dlq.errors.partition': '1',
    '__dlq.errors.offset': '0',
    '__dlq.errors.group': 'workers',
    '__dlq.errors.delivery.count': '5',
    '__dlq.errors.message': 'Offset delivery count exceeded the threshold.',
  })
})
