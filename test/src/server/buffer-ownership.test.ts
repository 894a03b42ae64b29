/**
 * Tests that a client never receives another client's bytes. Three real nodes serve misbehaving consumers, share
 * consumers, producers and followers, while the user Bob writes and reads a secret topic. In tests, each pooled buffer
 * is overwritten when it is released. So an early release is detected even if none of Bob's records land in that
 * buffer.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { bufferGuard } from '#protocol/buffer-guard.js'
import { decodeResponse, encodeRequest } from '#protocol/frame.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { batchPositions, hasValidCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { type EmbeddedCluster, startCluster } from '#src/index.js'
import { converse, MANNERS, type Manner, relayRudely } from '../../support/network/rude-peers.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { eventually, until } from '../../support/wait.js'

/**
 * This exceeds a socket's buffers,
 * so the node must hold on to the end of a response while the client does not read.
 */
const RESPONSE_BYTES = 7_000_000
const BATCH_BYTES = 500_000
const POISON = Buffer.alloc(16, 0xdb)
const TOPICS = ['public', 'tiered', 'queue', 'secret', 'empty'] as const
type Topic = (typeof TOPICS)[number]

interface Request {
  readonly bytes: Buffer
  /** Decodes the response, and returns the records in it. */
  readonly recordsOf: (frame: Buffer) => Uint8Array | null | undefined
}

function request<Q extends Fields, R extends Fields>(
  api: Api<Q, R>,
  version: number,
  body: Encodable<Q>,
  recordsOf: (response: DecodedFields<R>) => Uint8Array | null | undefined = () => null,
) {
  const decode = (frame: Buffer) => decodeResponse(api, version, frame).response
  const bytes = Buffer.concat(encodeRequest(api, { version, correlationId: 7, clientId: 'test' }, body))
  return { bytes, decode, recordsOf: (frame: Buffer) => recordsOf(decode(frame)) }
}

function produce(name: Topic, bytes = BATCH_BYTES, acks = 1) {
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(bytes, name) }] })
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  return request(Produce, 11, { transactionalId: null, acks, timeoutMs: 60_000, topicData })
}

function fetch(topic: Topic, maxBytes: number, maxWaitMs: number) {
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: maxBytes }] }]
  const body = { replicaId: -1, maxWaitMs, minBytes: 1, maxBytes, topics }
  return request(Fetch, 12, body, ({ responses }) => responses[0]!.partitions[0]!.records)
}

/** Fails if `bytes` contains data from a released buffer, or from a topic that is not in `topics`. */
function assertOwn(bytes: Buffer, topics: readonly Topic[], what: string): void {
  assert.equal(bytes.indexOf(POISON), -1, `${what} has bytes of a released buffer`)
  for (const other of TOPICS.filter(topic => !topics.includes(topic))) {
    assert.equal(bytes.indexOf(other.repeat(3)), -1, `${what} has records of ${other}`)
  }
}

/** Checks the whole batches in `records`, and returns their number. */
function countIntact(records: Uint8Array, what: string): number {
  const positions = [...batchPositions(records)]
  for (const at of positions) assert.ok(hasValidCrc(records, at), `${what} has a damaged batch at ${at}`)
  return positions.length
}

/** The clients of one cluster, in which node 1 leads all topics. */
class Clients {
  readonly #kafka: EmbeddedCluster
  readonly #ca: string | null
  readonly #random: SeededRandom

  constructor(kafka: EmbeddedCluster, ca: string | null, random: SeededRandom) {
    this.#kafka = kafka
    this.#ca = ca
    this.#random = random
  }

  #portOf(nodeId: number): number {
    return Number(this.#kafka.nodes[nodeId - 1]!.bootstrapServers.split(':')[1])
  }

  async ask<T>({ bytes, decode }: { bytes: Buffer; decode: (frame: Buffer) => T }, nodeId = 1): Promise<T> {
    const received = await converse({ port: this.#portOf(nodeId), ca: this.#ca, requests: bytes, responses: 1 })
    return decode(received.subarray(4))
  }

  /** Sends the requests at once, checks all that comes back, and returns the number of whole batches in it. */
  async read(topics: readonly Topic[], requests: readonly Request[], manner?: Manner, unsentBytes = 0) {
    const all = Buffer.concat(requests.map(({ bytes }) => bytes))
    const received = await converse({
      port: this.#portOf(1),
      ca: this.#ca,
      requests: all.subarray(0, all.length - unsentBytes),
      responses: requests.length - Math.sign(unsentBytes),
      ...(manner === undefined ? {} : { rudeness: { manner, random: this.#random } }),
    })
    const what = `the response to a client of ${topics[0]} (${manner ?? 'polite'})`
    assertOwn(received, topics, what)
    let [at, batches] = [0, 0]
    for (const { recordsOf } of requests) {
      const end = at + 4 > received.length ? Infinity : at + 4 + received.readUInt32BE(at)
      if (end > received.length) break
      batches += countIntact(recordsOf(received.subarray(at + 4, end)) ?? Buffer.alloc(0), what)
      at = end
    }
    return batches
  }

  async fill(topic: Topic): Promise<void> {
    for (let bytes = 0; bytes < RESPONSE_BYTES; bytes += BATCH_BYTES) {
      const write = () => this.ask(produce(topic, BATCH_BYTES, -1))
      await until(write, ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode === 0)
    }
  }

  /** Creates a share group that reads `queue` from its start. Returns a function that makes a member's first fetch. */
  async joinShareGroup(groupId: string): Promise<() => Request> {
    const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
    const resources = [{ resourceType: 32, resourceName: groupId, configs }]
    await this.ask(request(IncrementalAlterConfigs, 1, { resources, validateOnly: false }))
    const find = () => this.ask(request(FindCoordinator, 2, { key: groupId, keyType: 0 }))
    const { nodeId } = await until(find, ({ errorCode }) => errorCode === 0)
    const join = { groupId, memberId: this.#random.uuid(), memberEpoch: 0, subscribedTopicNames: ['queue'] }
    const heartbeat = () => this.ask(request(ShareGroupHeartbeat, 1, join), nodeId)
    await until(heartbeat, ({ assignment }) => (assignment?.topicPartitions.length ?? 0) > 0, { pause: 10 })

    const metadata = await this.ask(request(Metadata, 12, { topics: [{ name: 'queue' }] }))
    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
    const topics = [{ topicId: metadata.topics[0]!.topicId, partitions }]
    const limits = { maxWaitMs: 20, minBytes: 1, maxBytes: RESPONSE_BYTES, maxRecords: 100, batchSize: 100 }
    return () => {
      const body = { groupId, memberId: this.#random.uuid(), shareSessionEpoch: 0, ...limits, topics }
      const recordsOf = ({ responses }: DecodedFields<typeof ShareFetch.response.fields>) =>
        responses[0]?.partitions[0]?.records
      return request(ShareFetch, 1, { ...body, forgottenTopicsData: [] }, recordsOf)
    }
  }

  async untilRemote(): Promise<void> {
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -4 }]
    const body = { replicaId: -1, isolationLevel: 0, topics: [{ name: 'tiered', partitions }] }
    const localStart = async () => (await this.ask(request(ListOffsets, 8, body))).topics[0]!.partitions[0]!.offset
    await until(localStart, offset => offset >= RESPONSE_BYTES / BATCH_BYTES, { pause: 10 })
  }
}

function logOf(directory: string, topic: Topic): Buffer {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
  const segments = names.filter(name => name.includes(`${topic}-0`) && name.endsWith('.log')).sort()
  return Buffer.concat(segments.map(name => readFileSync(join(directory, name))))
}

async function serveRudePeers(t: TestContext, tls: boolean, ioMode: string): Promise<void> {
  assert.ok(bufferGuard(), 'run this test with `npm test`, which loads the buffer guard')
  const random = new SeededRandom(testSeed())
  t.diagnostic(`seed ${random.seed}`)
  const options = {
    'log.dir.io.mode': ioMode,
    'replica.fetch.backoff.ms': 10,
    'replica.fetch.max.bytes': RESPONSE_BYTES,
    'auto.leader.rebalance.enable': false,
  }
  await using kafka = await startCluster({ tls, tieredStorage: true, options })
  const clients = new Clients(kafka, tls ? kafka.ca! : null, random)
  const controllerPorts = kafka.nodes.map(node => Number(node.bootstrapControllers.split(':')[1]))
  const relay = await relayRudely(t, controllerPorts, random)
  await createLedByFirstNode(clients)
  await Promise.all(TOPICS.filter(topic => topic !== 'empty').map(topic => clients.fill(topic)))
  const shareFetch = await clients.joinShareGroup('workers')
  await clients.untilRemote()

  const readers = {
    public: () => fetch('public', RESPONSE_BYTES, 1000),
    tiered: () => fetch('tiered', RESPONSE_BYTES, 1000),
    queue: shareFetch,
  }
  const versions = request(ApiVersions, 0, {})
  const waiting = fetch('empty', 1, 40)
  const readRudely = async (topic: keyof typeof readers, manner: Manner, sendsFirst: boolean) => {
    // Test both paths: a first response may be sent from its file, but a later one is copied into pooled buffers.
    const requests = [...(sendsFirst ? [versions] : []), readers[topic](), waiting]
    await clients.read([topic], requests, manner)
  }
  const writeRudely = (manner: Manner) => {
    const requests = [produce('public', 1 + random.below(BATCH_BYTES), -1), produce('public')]
    return clients.read(['public'], requests, manner, 1 + random.below(BATCH_BYTES))
  }
  const bob = () => clients.read(['secret'], [produce('secret'), fetch('secret', RESPONSE_BYTES / 2, 0)])

  for (const sendsFirst of [true, false]) {
    for (const manner of MANNERS) {
      const topics = Object.keys(readers) as (keyof typeof readers)[]
      await Promise.all([...topics.map(topic => readRudely(topic, manner, sendsFirst)), writeRudely(manner), bob()])
      // Refill the share group's topic, because records that reach the delivery limit are archived.
      if (manner === 'stall') await clients.fill('queue')
    }
  }

  // Each kind of request still gets records, which proves that the misbehaving clients have sent valid requests.
  for (const [topic, reader] of Object.entries(readers)) {
    await until(() => clients.read([topic as Topic], [reader()]), Boolean, { what: `records of ${topic}` })
  }
  assert.ok(relay.interruptions > 0, 'the followers were interrupted')
  for (const topic of ['public', 'queue', 'secret'] as const) {
    const log = await eventually(async () => {
      const [leader, ...followers] = kafka.nodes.map(({ directory }) => logOf(directory, topic))
      assert.ok(
        followers.every(follower => follower.equals(leader!)),
        `the replicas of ${topic} are equal`,
      )
      return leader!
    })
    assertOwn(log, [topic], `the log of ${topic}`)
    assert.ok(countIntact(log, `the log of ${topic}`) >= RESPONSE_BYTES / BATCH_BYTES)
  }
}

async function createLedByFirstNode(clients: Clients): Promise<void> {
  const tiering = [
    { name: 'remote.storage.enable', value: 'true' },
    { name: 'local.retention.ms', value: '1' },
  ]
  const topics = TOPICS.map(name => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds: [1, 2, 3] }],
    configs: name === 'tiered' ? tiering : [],
  }))
  const created = await clients.ask(request(CreateTopics, 7, { topics, timeoutMs: 60_000, validateOnly: false }))
  for (const { errorCode, errorMessage } of created.topics) assert.equal(errorCode, 0, errorMessage ?? '')
}

test('rude peers get only their own bytes: TCP, inline I/O', t => serveRudePeers(t, false, 'inline'))
test('rude peers get only their own bytes: TCP, queued I/O', t => serveRudePeers(t, false, 'queued'))
test('rude peers get only their own bytes: TLS', t => serveRudePeers(t, true, 'adaptive'))
