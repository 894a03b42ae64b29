/** The same topics, records, options and offsets for each released version: written once, checked by all later ones. */

import assert from 'node:assert/strict'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchSizeAt } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { readRecords } from '#protocol/records/reader.js'
import { askAddress } from '../support/cluster-client.js'
import { newTopic } from '../support/fixtures/new-topics.js'
import { createTopicAt } from '../support/plain-requests.js'
import { until } from '../support/wait.js'

export const TOPIC = 'kept'
const GROUP = 'readers'
const PARTITIONS = [0, 1, 2]
const RECORDS_PER_BATCH = 5
const RETENTION_MS = '-1'
const OFFSET = 7
/** Versions with names instead of topic ids. */
const PRODUCE_VERSION = 9
const FETCH_VERSION = 12
const COMMIT_VERSION = 9

/** Each partition has one batch per compression type, from a producer with an id. */
function expectedValues(partition: number): string[] {
  return compressionTypes.flatMap(type =>
    Array.from({ length: RECORDS_PER_BATCH }, (_, index) => `${partition} ${type} ${index}`),
  )
}

async function leaderOf(address: string, partition: number): Promise<string> {
  const request = { topics: [{ name: TOPIC }], allowAutoTopicCreation: false }
  const { brokers, topics } = await until(
    () => askAddress(address, Metadata, request),
    ({ topics }) => topics[0]!.partitions.length === PARTITIONS.length && topics[0]!.partitions.every(isLed),
  )
  const { leaderId } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!
  const { host, port } = brokers.find(({ nodeId }) => nodeId === leaderId)!
  return `${host}:${port}`
}

function isLed({ leaderId, errorCode }: { leaderId: number; errorCode: number }): boolean {
  return leaderId >= 0 && errorCode === ErrorCode.NONE
}

async function coordinatorOf(address: string): Promise<string> {
  const { coordinators } = await until(
    () => askAddress(address, FindCoordinator, { keyType: 0, coordinatorKeys: [GROUP] }),
    found => found.coordinators[0]!.errorCode === ErrorCode.NONE,
  )
  return `${coordinators[0]!.host}:${coordinators[0]!.port}`
}

/** Writes the contents to the cluster at 'host:port'. */
export async function writeContents(address: string): Promise<void> {
  await createTopicAt(address, newTopic(TOPIC, PARTITIONS.length, -1, { 'retention.ms': RETENTION_MS }))
  for (const partition of PARTITIONS) {
    const leader = await leaderOf(address, partition)
    for (const [index, compression] of compressionTypes.entries()) {
      const values = expectedValues(partition).slice(index * RECORDS_PER_BATCH, (index + 1) * RECORDS_PER_BATCH)
      const records = values.map(value => ({ timestamp: 1_790_000_000_000, key: null, value: Buffer.from(value) }))
      const sequence = { producerId: 900 + partition, producerEpoch: 0, baseSequence: index * RECORDS_PER_BATCH }
      const batch = buildBatch({ records, compression, ...sequence })
      const topicData = [{ name: TOPIC, partitionData: [{ index: partition, records: batch }] }]
      const response = await askAddress(leader, Produce, { acks: -1, timeoutMs: 60_000, topicData }, PRODUCE_VERSION)
      assert.equal(response.responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.NONE)
    }
  }
  const partitions = PARTITIONS.map(partitionIndex => ({
    partitionIndex,
    committedOffset: OFFSET,
    committedMetadata: 'kept',
  }))
  const commit = { groupId: GROUP, memberId: '', topics: [{ name: TOPIC, partitions }] }
  const coordinator = await coordinatorOf(address)
  await until(
    () => askAddress(coordinator, OffsetCommit, commit, COMMIT_VERSION),
    ({ topics }) => topics[0]!.partitions.every(({ errorCode }) => errorCode === ErrorCode.NONE),
  )
}

/** Fails unless the cluster at 'host:port' has the contents. */
export async function checkContents(address: string): Promise<void> {
  for (const partition of PARTITIONS) {
    assert.deepEqual(await valuesOf(await leaderOf(address, partition), partition), expectedValues(partition))
  }
  const groups = [{ groupId: GROUP, topics: [{ name: TOPIC, partitionIndexes: PARTITIONS }] }]
  const fetched = await until(
    async () => askAddress(await coordinatorOf(address), OffsetFetch, { groups, requireStable: true }, 9),
    found => found.groups[0]!.errorCode === ErrorCode.NONE,
  )
  const offsets = fetched.groups[0]!.topics[0]!.partitions
  assert.deepEqual(
    offsets.map(({ committedOffset, metadata }) => [committedOffset, metadata]),
    PARTITIONS.map(() => [OFFSET, 'kept']),
  )
  const resources = [{ resourceType: 2, resourceName: TOPIC, configurationKeys: ['retention.ms'] }]
  const options = { resources, includeSynonyms: false, includeDocumentation: false }
  const described = await askAddress(address, DescribeConfigs, options)
  assert.equal(described.results[0]!.configs[0]!.value, RETENTION_MS)
}

async function valuesOf(leader: string, partition: number): Promise<string[]> {
  const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 1_048_576 }]
  const request = { maxWaitMs: 1000, minBytes: 1, topics: [{ topic: TOPIC, partitions }], forgottenTopicsData: [] }
  const { responses } = await askAddress(leader, Fetch, request, FETCH_VERSION)
  const { errorCode, records } = responses[0]!.partitions[0]!
  assert.equal(errorCode, ErrorCode.NONE)
  const values: string[] = []
  const bytes = records ?? Buffer.alloc(0)
  for (let at = 0; ;) {
    const size = batchSizeAt(bytes, at, bytes.length)
    if (size === 0) return values
    for (const { value } of readRecords(bytes, at)) values.push(Buffer.from(value!).toString())
    at += size
  }
}
