import assert from 'node:assert/strict'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { commitOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { reassign } from '#src/kafka-client/admin/reassignments.js'
import type { Client } from '#src/kafka-client/client.js'
import { findTopics } from '#src/kafka-client/partitions.js'
import { clientFor } from '../../../../support/clients/kafka-client.js'
import { startClusterFor } from '../../../../support/system/started-nodes.js'
import { eventually } from '../../../../support/wait.js'

/** No member's session ends while a test runs. */
const SESSION_MS = 600_000

/**
 * Starts a cluster whose state needs the optional parts of the scripts' output. Node 3 is down. It is an eligible
 * leader of `strict`, and `moving` waits for it as a new replica. Resolves with the address of node 1.
 */
export async function startTroubledCluster(context: { after(close: () => unknown): void }): Promise<string> {
  const options = {
    'group.consumer.session.timeout.ms': SESSION_MS,
    'group.consumer.max.session.timeout.ms': SESSION_MS,
  }
  const cluster = await startClusterFor(context, { brokers: 3, options })
  const address = cluster.nodes[0]!.bootstrapServers
  const client = await clientFor(context, address)
  await createOn(client, 'strict', [1, 3], 2)
  await createOn(client, 'moving', [1, 2], 1)
  await commitOffsets(client, 'idle', [{ topic: 'moving', partition: 0, offset: 0 }])

  await cluster.nodes[2]!.stop()
  assert.equal((await reassign(client, [{ topic: 'moving', partition: 0, replicas: [1, 3] }])).size, 0)
  await joinGroups(client)
  for (const node of cluster.nodes.slice(0, 2)) {
    const own = await clientFor(context, node.bootstrapServers)
    await eventually(async () => {
      const [moving, strict] = await findTopics(own, ['moving', 'strict'])
      assert.deepEqual([moving!.partitions[0]!.replicas, strict!.partitions[0]!.isr], [[1, 3, 2], [1]])
    })
  }
  return address
}

async function createOn(client: Client, name: string, brokerIds: number[], minIsr: number): Promise<void> {
  const configs = [{ name: 'min.insync.replicas', value: String(minIsr) }]
  const assignments = [{ partitionIndex: 0, brokerIds }]
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
  await client.toController(name, CreateTopics, { topics, timeoutMs: 60_000 }, response => response.topics)
}

/** The group `static` gets a static member, and `joining` a classic one that never completes its rebalance. */
async function joinGroups(client: Client): Promise<void> {
  const member = { memberId: 'member-1', memberEpoch: 0, instanceId: 'pod-1', rebalanceTimeoutMs: SESSION_MS }
  const heartbeat = { groupId: 'static', ...member, subscribedTopicNames: ['absent'], topicPartitions: [] }
  await client.toCoordinator('static', ConsumerGroupHeartbeat, heartbeat, response => [response])
  const join = {
    groupId: 'joining',
    memberId: '',
    groupInstanceId: 'pod-2',
    sessionTimeoutMs: SESSION_MS,
    rebalanceTimeoutMs: SESSION_MS,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: new Uint8Array(10) }],
  }
  await client.toCoordinator('joining', JoinGroup, join, response => [response])
}
