import assert from 'node:assert/strict'
import { setTimeout as pause } from 'node:timers/promises'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { buildBatch } from '#protocol/records/build.js'
import { type CompressionType, compressionTypes, loadCompression } from '#protocol/records/compression/compression.js'
import type { Peer } from '#src/peers/peer.js'
import { fetchPartition, produceBatch, recordsFrom } from '../../support/clients/partition-requests.js'
import { connectTo } from '../../support/cluster-client.js'
import { newTopic } from '../../support/fixtures/new-topics.js'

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
const ATTEMPTS_MAX = 200

export function connect(port: number): Promise<Peer> {
  return connectTo(`localhost:${port}`, { clientId: 'disk' })
}

/** The expected content of a partition: the text of each record by offset. */
export type Written = Map<number, string>

/** Creates the topics. Tries again while the broker is not registered yet. */
export async function prepare(peer: Peer): Promise<void> {
  const topics = [
    newTopic(TOPIC, PARTITIONS, 1, { 'segment.bytes': String(1 << 20) }),
    newTopic(CONFIGURED_TOPIC, 1, 1, { 'retention.ms': RETENTION_MS, 'cleanup.policy': 'compact' }),
  ]
  for (let attempt = 0; ; attempt++) {
    const response = await peer.send(CreateTopics, 7, { timeoutMs: 30_000, topics })
    const failed = response.topics.find(({ errorCode }) => errorCode !== 0 && errorCode !== ALREADY_THERE)
    if (failed === undefined) return
    if (attempt === ATTEMPTS_MAX) throw new Error(`${failed.name}: error ${failed.errorCode} ${failed.errorMessage}`)
    await pause(100)
  }
}

/** Writes batches with every codec and an idempotent producer, and remembers the offset of each record. */
export async function write(peer: Peer, mark: string, written: readonly Written[]): Promise<void> {
  for (const type of compressionTypes) await loadCompression(type)
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const producer = await peer.send(InitProducerId, 4, { transactionalId: null, transactionTimeoutMs: 60_000 })
    if (RETRIABLE.has(producer.errorCode)) {
      partition--
      continue
    }
    let sequence = 0
    for (let number = 0; number < BATCHES_OF_A_CODEC; number++) {
      for (const compression of compressionTypes) {
        const texts = Array.from({ length: RECORDS_OF_A_BATCH }, (_, index) => text(mark, compression, number, index))
        const bytes = batchOf(texts, compression, producer.producerId, sequence)
        sequence += texts.length
        const base = await produce(peer, partition, bytes)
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

async function produce(peer: Peer, partition: number, records: Buffer): Promise<number> {
  const result = await produceBatch(peer, [TOPIC, partition], records)
  if (RETRIABLE.has(result.errorCode)) {
    await pause(50)
    return produce(peer, partition, records)
  }
  if (result.errorCode !== 0) throw new Error(`Produce returned ${result.errorCode}`)
  return result.baseOffset
}

/** Commits an offset of partition 0 for a group. */
export async function commit(peer: Peer, offset: number): Promise<void> {
  for (;;) {
    await peer.send(FindCoordinator, 3, { key: GROUP, keyType: 0 })
    const response = await peer.send(OffsetCommit, 7, {
      groupId: GROUP,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [
        { name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: 'here' }] },
      ],
    })
    const code = response.topics[0]!.partitions[0]!.errorCode
    if (code === 0) return
    if (!RETRIABLE.has(code)) throw new Error(`OffsetCommit returned ${code}`)
    await pause(100)
  }
}

/** Throws unless the broker has the written records, the committed offset and the topic configs. */
export async function assertContent(peer: Peer, written: readonly Written[], committed: number): Promise<void> {
  for (const [partition, expected] of written.entries()) {
    const found = await readAll(peer, partition)
    for (const [offset, value] of expected)
      assert.equal(found.get(offset), value, `partition ${partition} at ${offset}`)
    assert.equal(found.size, expected.size)
  }
  for (;;) {
    const topics = [{ name: TOPIC, partitionIndexes: [0] }]
    await peer.send(FindCoordinator, 3, { key: GROUP, keyType: 0 })
    const response = await peer.send(OffsetFetch, 7, { groupId: GROUP, topics, requireStable: false })
    if (RETRIABLE.has(response.errorCode)) {
      await pause(100)
      continue
    }
    const partition = response.topics[0]?.partitions[0]
    assert.deepEqual([partition?.committedOffset, partition?.metadata], [committed, 'here'])
    break
  }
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
  for (let next = 0; ; ) {
    const data = await fetchPartition(peer, [TOPIC, partition], next, { maxWaitMs: 100, maxBytes: FETCH_BYTES_MAX })
    if (RETRIABLE.has(data.errorCode)) {
      await pause(50)
      continue
    }
    if (data.errorCode !== 0) throw new Error(`Fetch at offset ${next} returned ${data.errorCode}`)
    const before = next
    for (const { offset, headers, text } of recordsFrom(data.records)) {
      if (offset < next) continue
      const codec = headers[0]?.value
      if (!codec || !text.includes(Buffer.from(codec).toString()))
        throw new Error(`the header of offset ${offset} is lost`)
      found.set(offset, text)
      next = offset + 1
    }
    if (next === before) return found
  }
}
