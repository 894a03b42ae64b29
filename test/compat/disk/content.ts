import assert from 'node:assert/strict'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { buildBatch } from '#protocol/records/build.js'
import { type CompressionType, compressionTypes } from '#protocol/records/compression/compression.js'
import type { Peer } from '#src/peers/peer.js'
import { fetchUnlessAtEnd, produceBatch, recordsFrom } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'
import { eventually, until } from '../../support/wait.js'

const TOPIC = 'disk'
const CONFIGURED_TOPIC = 'disk-configured'
export const PARTITIONS = 2
const GROUP = 'disk-group'
const RETENTION_MS = '123456789'
const BATCHES_OF_A_CODEC = 12
const RECORDS_OF_A_BATCH = 40
const VALUE_BYTES = 900
const FETCH_BYTES_MAX = 4 << 20
const RETRIABLE = new Set([3, 5, 6, 14, 15, 16])
const ALREADY_THERE = 36

export function connect(port: number): Promise<Peer> {
  return connectTo(`localhost:${port}`, { clientId: 'disk' })
}

/** The expected content of a partition: the text of each record by offset. */
export type Written = Map<number, string>

/** Repeats a request while its error is retriable. Throws after any other error. */
async function retry<T extends { readonly errorCode: number }>(what: string, ask: () => Promise<T>): Promise<T> {
  const response = await until(ask, ({ errorCode }) => !RETRIABLE.has(errorCode), { what, pause: 50 })
  assert.equal(response.errorCode, 0, `${what} returned ${response.errorCode}`)
  return response
}

/** Creates the topics. Tries again while the broker is not registered yet. */
export async function prepare(peer: Peer): Promise<void> {
  const topics = [
    newTopic(TOPIC, PARTITIONS, 1, { 'segment.bytes': String(1 << 20) }),
    newTopic(CONFIGURED_TOPIC, 1, 1, { 'retention.ms': RETENTION_MS, 'cleanup.policy': 'compact' }),
  ]
  await eventually(async () => {
    const response = await peer.send(CreateTopics, 7, { timeoutMs: 30_000, topics })
    assert.deepEqual(
      response.topics.filter(({ errorCode }) => errorCode !== 0 && errorCode !== ALREADY_THERE),
      [],
    )
  })
}

/** Writes batches with every codec and an idempotent producer, and remembers the offset of each record. */
export async function write(peer: Peer, mark: string, written: readonly Written[]): Promise<void> {
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
    const producer = await retry('InitProducerId', () => peer.send(InitProducerId, 4, request))
    let sequence = 0
    for (let number = 0; number < BATCHES_OF_A_CODEC; number++) {
      for (const compression of compressionTypes) {
        const texts = Array.from({ length: RECORDS_OF_A_BATCH }, (_, index) => text(mark, compression, number, index))
        const bytes = batchOf(texts, compression, producer.producerId, sequence)
        sequence += texts.length
        const { baseOffset: base } = await retry('Produce', () => produceBatch(peer, [TOPIC, partition], bytes))
        for (const [index, value] of texts.entries()) written[partition]!.set(base + index, value)
      }
    }
  }
}

function text(mark: string, compression: CompressionType, number: number, index: number): string {
  return `${mark} ${compression} ${number} ${index} `.padEnd(VALUE_BYTES, 'abcdefghij')
}

function batchOf(
  texts: readonly string[],
  compression: CompressionType,
  producerId: number,
  baseSequence: number,
): Buffer {
  const timestamp = Date.now()
  const records = texts.map((value, index) => ({
    timestamp: timestamp + index,
    key: Buffer.from(`key-${index}`),
    value: Buffer.from(value),
    headers: [{ key: 'codec', value: Buffer.from(compression) }],
  }))
  return buildBatch({ records, compression, producerId, producerEpoch: 0, baseSequence })
}

/** Commits an offset of partition 0 for a group. */
export async function commit(peer: Peer, offset: number): Promise<void> {
  const topics = [
    { name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: 'here' }] },
  ]
  await retry('OffsetCommit', async () => {
    await peer.send(FindCoordinator, 3, { key: GROUP, keyType: 0 })
    const request = { groupId: GROUP, generationIdOrMemberEpoch: -1, memberId: '', topics }
    return (await peer.send(OffsetCommit, 7, request)).topics[0]!.partitions[0]!
  })
}

/** Throws unless the broker has the written records, the committed offset and the topic configs. */
export async function assertContent(peer: Peer, written: readonly Written[], committed: number): Promise<void> {
  for (const [partition, expected] of written.entries()) {
    const found = await readAll(peer, partition)
    for (const [offset, value] of expected)
      assert.equal(found.get(offset), value, `partition ${partition} at ${offset}`)
    assert.equal(found.size, expected.size)
  }
  const { topics } = await retry('OffsetFetch', async () => {
    await peer.send(FindCoordinator, 3, { key: GROUP, keyType: 0 })
    const topics = [{ name: TOPIC, partitionIndexes: [0] }]
    return peer.send(OffsetFetch, 7, { groupId: GROUP, topics, requireStable: false })
  })
  const partition = topics[0]?.partitions[0]
  assert.deepEqual([partition?.committedOffset, partition?.metadata], [committed, 'here'])
  const configs = await peer.send(DescribeConfigs, 4, {
    resources: [
      { resourceType: 2, resourceName: CONFIGURED_TOPIC, configurationKeys: ['retention.ms', 'cleanup.policy'] },
    ],
  })
  const values = new Map(configs.results[0]?.configs.map(({ name, value }) => [name, value]))
  assert.deepEqual([values.get('retention.ms'), values.get('cleanup.policy')], [RETENTION_MS, 'compact'])
}

async function readAll(peer: Peer, partition: number): Promise<Written> {
  const found: Written = new Map()
  for (let next = 0; ;) {
    const fetch = () => fetchUnlessAtEnd(peer, [TOPIC, partition], next, FETCH_BYTES_MAX)
    const data = await retry(`Fetch at offset ${next}`, fetch)
    const before = next
    for (const { offset, headers, text } of recordsFrom(data.records, next)) {
      const codec = headers[0]?.value
      if (!codec || !text.includes(Buffer.from(codec).toString()))
        throw new Error(`the header of offset ${offset} is lost`)
      found.set(offset, text)
      next = offset + 1
    }
    if (next === before) return found
  }
}
