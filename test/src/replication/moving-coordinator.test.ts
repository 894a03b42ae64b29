import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { type ClusterNode, type EmbeddedCluster, startCluster } from '#src/testing/start-cluster.js'
import { askAddress } from '../../support/cluster-client.js'
import { until } from '../../support/wait.js'

const GROUP = 'moving'
const TOPIC = 'read'

function running(kafka: EmbeddedCluster): string {
  return kafka.nodes.find(({ isRunning }) => isRunning)!.bootstrapServers
}

/** Waits until the group has a coordinator other than `formerId`, and returns it. */
async function coordinatorOf(kafka: EmbeddedCluster, formerId = -1): Promise<ClusterNode> {
  const request = { keyType: 0, coordinatorKeys: [GROUP] }
  const find = async () => (await askAddress(running(kafka), FindCoordinator, request, 4)).coordinators[0]!
  const found = await until(find, ({ errorCode, nodeId }) => errorCode === ErrorCode.NONE && nodeId !== formerId)
  return kafka.nodes.find(({ nodeId }) => nodeId === found.nodeId)!
}

async function commit(node: ClusterNode, offset: number): Promise<string> {
  const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }]
  const request = { groupId: GROUP, memberId: '', topics: [{ name: TOPIC, partitions }] }
  const { topics } = await askAddress(node.bootstrapServers, OffsetCommit, request, 8)
  return errorName(topics[0]!.partitions[0]!.errorCode)
}

/** Waits until the coordinator has loaded the group, and returns the committed offset. */
async function committed(node: ClusterNode): Promise<number> {
  const request = { groups: [{ groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: [0] }] }] }
  const fetch = async () => (await askAddress(node.bootstrapServers, OffsetFetch, request, 8)).groups[0]!
  const { topics } = await until(fetch, ({ errorCode }) => errorCode === ErrorCode.NONE)
  return topics[0]?.partitions[0]?.committedOffset ?? -1
}

test('a group keeps its committed offsets when its coordinator is killed', async () => {
  await using kafka = await startCluster({ brokers: 3, options: { 'offsets.topic.num.partitions': '3' } })
  const topics = [{ name: TOPIC, numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }]
  await askAddress(running(kafka), CreateTopics, { topics, timeoutMs: 10_000 }, 6)
  const first = await coordinatorOf(kafka)
  await until(async () => (await commit(first, 41)) === 'NONE')
  assert.equal(await commit(first, 42), 'NONE')
  const other = kafka.nodes.find(node => node !== first)!
  assert.equal(await commit(other, 1), 'NOT_COORDINATOR')
  first.kill()
  const second = await coordinatorOf(kafka, first.nodeId)
  assert.equal(await committed(second), 42)
  await until(async () => (await commit(second, 43)) === 'NONE')
  await first.start()
  assert.equal(await committed(second), 43)
})

const JOIN = {
  groupId: GROUP,
  sessionTimeoutMs: 30_000,
  rebalanceTimeoutMs: 30_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
}

test('a coordinator that stops tells waiting members to find the new one', async () => {
  const options = { 'offsets.topic.num.partitions': '1', 'group.initial.rebalance.delay.ms': '60000' }
  await using kafka = await startCluster({ brokers: 3, options })
  const first = await coordinatorOf(kafka)
  await committed(first)
  const joining = askAddress(first.bootstrapServers, JoinGroup, JOIN, 3)
  const stopping = first.stop()
  assert.equal(errorName((await joining).errorCode), 'NOT_COORDINATOR')
  await stopping
})
