import assert from 'node:assert/strict'
import { closeSync, fsyncSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import type { Peer } from '#src/peers/peer.js'
import { FRESH_MS } from '#storage/log/reading/fresh-ranges.js'
import { loadLinuxCalls } from '#storage/system/node-linux-calls.js'
import { freePort } from '../../harness/ports.js'
import { connectTo } from '../../support/cluster-client.js'
import { spawnBroker } from '../../support/spawned-broker.js'
import { atEnd } from '../../support/system/at-end.js'
import { eventually } from '../../support/wait.js'
import { batchOf, produce, range } from '../slow/topics.js'
import type { CountedBroker, Counts } from './counted-broker.js'

const KIB = 1024
const MIB = 1024 * KIB

const topics = {
  single: { numPartitions: 1, configs: [] },
  wide: { numPartitions: 100, configs: [] },
  rolling: { numPartitions: 1, configs: [{ name: 'segment.bytes', value: String(4 * MIB) }] },
  old: { numPartitions: 8, configs: [] },
}
type Topic = keyof typeof topics

/** Each partition of the topic `old` has one segment. A catch-up reads its first 3 MiB. */
const OLD = { fileBytes: 8 * MIB, batchBytes: 16 * KIB, fetchBytes: 256 * KIB, fetches: 12 }
/** The broker remembers for less than this time that a range was cached. */
const FORGET_MS = 250

/** The counts for a series of equal requests. */
export interface Window extends Counts {
  readonly requests: number
}

export const works = {
  'produce 16 KiB': broker => countProduce(broker, 'single', 16 * KIB, 40),
  'produce 1 MiB': broker => countProduce(broker, 'single', MIB, 4),
  // Each window fills three segments, so that the best window also pays for rolls and their syncs.
  'produce 64 KiB, rolling': broker => countProduce(broker, 'rolling', 64 * KIB, 192),
  'produce 100 x 2 KiB': broker => countProduce(broker, 'wide', 2 * KIB, 4),
  'produce and tail fetch 16 KiB': broker => countTail(broker, 16 * KIB, 20),
  'produce and tail fetch 1 MiB': broker => countTail(broker, MIB, 4),
  'catch-up 8 x 256 KiB, all cached': broker => countCatchUp(broker, OLD.fileBytes),
  'catch-up 8 x 256 KiB, start cached': broker => countCatchUp(broker, 4 * MIB),
  'catch-up 8 x 256 KiB, cold': broker => countCatchUp(broker, 0),
  'refetch 8 x 16 KiB, all cached': broker => countRefetch(broker, OLD.fileBytes),
  'refetch 8 x 16 KiB, start cached': broker => countRefetch(broker, 2 * MIB),
  'replicate and tail fetch 300 bytes': broker => countTail(broker, 300, 40),
  'one idle second': async broker => ({ requests: 1, ...(await broker.count(() => pause(1000))) }),
} satisfies Record<string, (broker: CountedBroker) => Promise<Window>>

export type Work = keyof typeof works

/** Creates the topics with a broker of its own, so that no counted broker remembers having written the old records. */
export async function fillDirectory(data: string): Promise<void> {
  const broker = await spawnBroker({ port: await freePort(2), data })
  await using _broker = atEnd(() => broker.end())
  const peer = await connectTo(`127.0.0.1:${broker.port}`)
  const wanted = Object.entries(topics).map(([name, topic]) => {
    return { name, replicationFactor: 1, assignments: [], ...topic }
  })
  const created = await peer.send(CreateTopics, 5, { topics: wanted, timeoutMs: 60_000 })
  for (const { name, errorCode } of created.topics) assert.equal(errorCode, ErrorCode.NONE, `CreateTopics of ${name}`)
  await waitForLeaders(peer)
  const batch = buildSizedBatch(OLD.batchBytes)
  await repeat(OLD.fileBytes / OLD.batchBytes, () => produce(peer, 'old', range(topics.old.numPartitions), batch))
}

export async function waitForLeaders(peer: Peer): Promise<void> {
  await eventually(() => produce(peer, 'wide', range(topics.wide.numPartitions), buildSizedBatch(2 * KIB)))
}

async function countProduce(broker: CountedBroker, topic: Topic, bytes: number, requests: number): Promise<Window> {
  const batch = buildSizedBatch(bytes)
  const send = () => produce(broker.producer, topic, range(topics[topic].numPartitions), batch)
  return { requests, ...(await broker.count(() => repeat(requests, send))) }
}

/** A fetch waits at the end of the log until a batch arrives. The two count as one request. */
async function countTail(
  { producer, consumer, count }: CountedBroker,
  bytes: number,
  requests: number,
): Promise<Window> {
  const batch = buildSizedBatch(bytes)
  let offset = await produce(producer, 'single', [0], batch)
  const send = async () => {
    const wanted = [{ partition: 0, fetchOffset: ++offset, partitionMaxBytes: MIB }]
    const [sizes] = await Promise.all([fetchSizes(consumer, 'single', wanted), produce(producer, 'single', [0], batch)])
    assert.equal(sizes.get(0), bytes)
  }
  return { requests, ...(await count(() => repeat(requests, send))) }
}

/** A response may leave out cold partitions. The extra fetches for them add to the costs, but not to the requests. */
async function countCatchUp(broker: CountedBroker, cachedBytes: number): Promise<Window> {
  let behind = range(topics.old.numPartitions).map(partition => {
    return { partition, fetchOffset: 0, partitionMaxBytes: OLD.fetchBytes }
  })
  await pause(FRESH_MS + FORGET_MS)
  for (const { partition } of behind) {
    cacheOnlyStart(join(broker.data, `old-${partition}`, '00000000000000000000.log'), cachedBytes)
  }
  const partitionBytes = OLD.fetches * OLD.fetchBytes
  const deviceStart = broker.readDeviceBytes()
  const counts = await broker.count(async () => {
    while (behind.length > 0) {
      const sizes = await fetchSizes(broker.consumer, 'old', behind)
      assert.ok(Math.max(...sizes.values()) >= OLD.batchBytes, 'a fetch of old records returned none')
      for (const one of behind) one.fetchOffset += Math.floor((sizes.get(one.partition) ?? 0) / OLD.batchBytes)
      behind = behind.filter(({ fetchOffset }) => fetchOffset * OLD.batchBytes < partitionBytes)
    }
  })
  if (cachedBytes === 0) {
    const coldShare = (broker.readDeviceBytes() - deviceStart) / (topics.old.numPartitions * partitionBytes)
    assert.ok(coldShare > 0.5, `the files in ${broker.data} stay in memory: set OTTLA_COMPAT to a folder on a disk`)
  }
  return { requests: OLD.fetches, ...counts }
}

/**
 * Counts the cost of small fetches within the first MiB of each file. The cost must not depend on whether the rest of
 * the file is in the page cache. The fetches read more than 4 MiB in total, because the broker's own block cache of
 * that size would otherwise hide the difference.
 */
async function countRefetch(broker: CountedBroker, cachedBytes: number): Promise<Window> {
  const partitions = range(topics.old.numPartitions)
  await pause(FORGET_MS)
  for (const partition of partitions) {
    cacheOnlyStart(join(broker.data, `old-${partition}`, '00000000000000000000.log'), cachedBytes)
  }
  const requests = MIB / OLD.batchBytes
  const counts = await broker.count(async () => {
    for (const request of range(requests)) {
      // The stride visits every batch once, but not in sequence.
      const fetchOffset = (request * 17) % requests
      const wanted = partitions.map(partition => ({ partition, fetchOffset, partitionMaxBytes: OLD.batchBytes }))
      await fetchSizes(broker.consumer, 'old', wanted)
    }
  })
  return { requests, ...counts }
}

function cacheOnlyStart(path: string, cachedBytes: number): void {
  const calls = loadLinuxCalls()
  assert.ok(calls !== null, 'the optional package for Linux system calls is missing')
  const descriptor = openSync(path, 'r')
  using _descriptor = atEnd(() => closeSync(descriptor))
  if (cachedBytes > 0) readFileSync(descriptor)
  fsyncSync(descriptor)
  calls.dropCached(descriptor, cachedBytes, OLD.fileBytes)
}

/** Sends one fetch, and returns the size of the records for each partition. */
async function fetchSizes(
  peer: Peer,
  topic: Topic,
  partitions: readonly { partition: number; fetchOffset: number; partitionMaxBytes: number }[],
): Promise<Map<number, number>> {
  const limits = { maxWaitMs: 60_000, minBytes: 1, maxBytes: 50 * MIB }
  const { responses } = await peer.send(Fetch, 11, { ...limits, topics: [{ topic, partitions }] })
  const results = responses.flatMap(response => response.partitions)
  for (const { errorCode } of results)
    assert.equal(errorCode, ErrorCode.NONE, `Fetch of ${topic} returned ${errorCode}`)
  return new Map(results.map(({ partitionIndex, records }) => [partitionIndex, records?.length ?? 0]))
}

/** Builds a batch of exactly this size. It has one record, so offsets count batches. */
function buildSizedBatch(bytes: number): Buffer {
  const nearly = bytes - 100
  return batchOf(1, nearly + bytes - batchOf(1, nearly).length)
}

async function repeat(times: number, send: () => Promise<unknown>): Promise<void> {
  for (let sent = 0; sent < times; sent++) await send()
}
