/** Single requests of producers and consumers, for a broker that leads all partitions. */

import assert from 'node:assert/strict'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeQuorum } from '#protocol/messages/describe-quorum.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { Metadata, type MetadataResponse } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { buildBatch } from '#protocol/records/build.js'
import type { TestControls } from '#src/index.js'
import { askAddress } from './cluster-client.js'
import type { NewTopic } from './fixtures/new-topics.js'
import { newTopic } from './fixtures/new-topics.js'
import { until } from './wait.js'

const succeeded = ({ errorCode }: { readonly errorCode: number }): boolean => errorCode === 0

export async function valuesOf(kafka: TestControls, topic: string): Promise<(string | null)[]> {
  return (await kafka.records(topic)).map(({ value }) => value)
}

export function metadataOf(address: string) {
  return askAddress(address, Metadata, { topics: null, allowAutoTopicCreation: false })
}

export async function newProducerId(address: string): Promise<number> {
  const request = { transactionalId: null, transactionTimeoutMs: 0 }
  return (await until(() => askAddress(address, InitProducerId, request, 4), succeeded)).producerId
}

/** Writes the sequence number as a record into partition 0. */
export async function sendNumbered(address: string, name: string, producerId: number, baseSequence: number) {
  const record = { timestamp: Date.now(), key: null, value: Buffer.from(String(baseSequence)) }
  const records = buildBatch({ records: [record], producerId, producerEpoch: 0, baseSequence })
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 60_000, topicData }
  assert.equal((await askAddress(address, Produce, request, 11)).responses[0]!.partitionResponses[0]!.errorCode, 0)
}

/** Becomes the only member of a group, with a session of ten minutes, and commits offset 1 of partition 0. */
export async function joinAndCommit(address: string, groupId: string, topic: string): Promise<void> {
  await until(() => askAddress(address, FindCoordinator, { key: groupId, keyType: 0 }, 2), succeeded)
  const protocols = [{ name: 'any', metadata: Buffer.alloc(0) }]
  const timeouts = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 }
  const join = { groupId, memberId: '', protocolType: 'test', protocols, ...timeouts }
  const { memberId, generationId } = await until(() => askAddress(address, JoinGroup, join, 3), succeeded)
  const assignments = [{ memberId, assignment: Buffer.alloc(1) }]
  assert.ok(succeeded(await askAddress(address, SyncGroup, { groupId, memberId, generationId, assignments }, 2)))
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
  const commit = { groupId, memberId, generationIdOrMemberEpoch: generationId, topics }
  assert.ok(succeeded((await askAddress(address, OffsetCommit, commit, 6)).topics[0]!.partitions[0]!))
}

/** Creates a topic, and throws if the broker refuses it. */
export async function createTopicAt(address: string, topic: NewTopic): Promise<void> {
  const [created] = (await askAddress(address, CreateTopics, { topics: [topic], timeoutMs: 60_000 })).topics
  assert.equal(created!.errorCode, 0, `CreateTopics of ${topic.name}: ${created!.errorMessage}`)
}

/** Creates a topic with one replica, and waits until its partitions have leaders. */
export async function createLedTopic(bootstrap: string, name: string, count: number): Promise<void> {
  const address = bootstrap.split(',')[0]!
  await createTopicAt(address, newTopic(name, count))
  await untilLed(address, name)
}

/** Waits until a broker knows a leader for each partition of a topic. */
export async function untilLed(address: string, name: string): Promise<void> {
  const isLed = ({ topics: [topic] }: MetadataResponse) =>
    topic!.partitions.length > 0 && topic!.partitions.every(one => succeeded(one) && one.leaderId >= 0)
  await until(() => askAddress(address, Metadata, { topics: [{ name }], allowAutoTopicCreation: false }), isLed, {
    pause: 20,
  })
}

/** Returns the state of the metadata quorum, as one node knows it. */
export async function describeQuorum(address: string) {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  return (await askAddress(address, DescribeQuorum, { topics })).topics[0]?.partitions[0]
}

/** Throws unless a node lists this many brokers, and a leader and a full ISR for each partition. */
export function assertInSync(nodeId: number, { brokers, topics }: MetadataResponse, count: number): void {
  assert.equal(brokers.length, count, `node ${nodeId} knows ${brokers.length} brokers`)
  for (const { name, partitions } of topics) {
    const behind = partitions.filter(one => one.leaderId < 0 || one.isrNodes.length !== one.replicaNodes.length)
    assert(behind.length === 0, `node ${nodeId} reports for ${name}: ${JSON.stringify(behind)}`)
  }
}
