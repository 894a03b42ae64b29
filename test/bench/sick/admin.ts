/** The admin requests that prepare a trial. */

import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { placedTopic } from '../../support/fixtures/new-topics.js'
import { assertInSync } from '../../support/plain-requests.js'
import { eventually } from '../../support/wait.js'
import type { Cluster } from './cluster.js'

export const SETUP_MS_MAX = 120_000
const KEY_TYPES = { group: 0, transaction: 1 } as const

/** With this many partitions, each node leads two: one with the nodes after it, and one with those before. */
export function countPlacements(cluster: Cluster): number {
  return 2 * cluster.ids.length
}

/** Returns the replicas of a partition, its leader first. The nodes lead the partitions in turn. */
export function placePartition(cluster: Cluster, partition: number, replicas = 3): number[] {
  const direction = partition % countPlacements(cluster) < cluster.ids.length ? 1 : -1
  return Array.from({ length: replicas }, (_, place) => cluster.after(1, partition + direction * place))
}

/** Asks one node to create a topic, and returns the error code. */
export async function requestTopic(
  cluster: Cluster,
  nodeId: number,
  name: string,
  partitions: number,
  configs = {},
  replicaCount = 3,
) {
  const replicas = Array.from({ length: partitions }, (_, partition) =>
    placePartition(cluster, partition, replicaCount),
  )
  const request = { topics: [placedTopic(name, replicas, configs)], timeoutMs: 30_000, validateOnly: false }
  return (await cluster.ask(nodeId, CreateTopics, 5, request)).topics[0]!.errorCode
}

export function createTopic(
  cluster: Cluster,
  name: string,
  partitions: number,
  configs = {},
  replicas = 3,
): Promise<void> {
  return eventually(async () => {
    const errorCode = await requestTopic(cluster, 1, name, partitions, configs, replicas)
    assert.ok(errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS, `${name}: ${errorCode}`)
  }, SETUP_MS_MAX)
}

/** Waits until each node reports all brokers, and full ISRs. */
export function untilHealthy(cluster: Cluster, timeoutMs = SETUP_MS_MAX): Promise<void> {
  return eventually(async () => {
    for (const id of cluster.ids) {
      assertInSync(id, await cluster.ask(id, Metadata, 9, { topics: null }), cluster.ids.length)
    }
  }, timeoutMs)
}

export function findController(cluster: Cluster): Promise<number> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  return eventually(async () => {
    const leaderId = (await cluster.ask(1, DescribeQuorum, 0, { topics })).topics[0]?.partitions[0]?.leaderId ?? -1
    assert.ok(leaderId > 0, 'there is no active controller')
    return leaderId
  })
}

/** Returns a group id or transactional id for each node, which has that node as its coordinator. */
export function findKeys(cluster: Cluster, type: keyof typeof KEY_TYPES, client: string): Promise<string[]> {
  const findKey = async (id: number) => {
    const coordinatorKeys = Array.from({ length: 100 }, (_, index) => `${client}-${type}-node${id}-${index}`)
    const { coordinators } = await cluster.ask(1, FindCoordinator, 4, { keyType: KEY_TYPES[type], coordinatorKeys })
    const found = coordinators.find(({ errorCode, nodeId }) => errorCode === ErrorCode.NONE && nodeId === id)
    return found?.key ?? assert.fail(`node ${id} coordinates no ${type}`)
  }
  return Promise.all(cluster.ids.map(id => eventually(() => findKey(id), SETUP_MS_MAX, 250)))
}
