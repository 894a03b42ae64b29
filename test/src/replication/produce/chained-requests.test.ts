/** Produce requests whose batches are on a validation thread, while the world around them changes. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode, type ErrorName, errorName } from '#protocol/errors.js'
import { AlterClientQuotas } from '#protocol/messages/alter-client-quotas.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { type BatchOptions, buildBatch } from '#protocol/records/build.js'
import { describeBatch } from '#protocol/records/reader.js'
import type { PartitionVerifier } from '#src/coordinator/transaction/partition-verifier.js'
import type { ValidationPool } from '#src/runtime/ports.js'
import { allow, filterOf } from '../../../support/acls.js'
import { assertNoErrors } from '../../../support/assertions/logged-errors.js'
import { recordsFrom } from '../../../support/clients/partition-requests.js'
import { newTopic } from '../../../support/fixtures/new-topics.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { SeededRandom } from '../../../support/random.js'
import type { ReplicaBroker } from '../../../support/replica-broker.js'
import { ManualPool, poolOnTestHost } from '../../../support/system/validation-pools.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import { until } from '../../../support/wait.js'
import type { WireClient } from '../../../support/wire-client.js'
import {
  type BrokerSettingOptions,
  batchOf,
  type ProduceOptions,
  produceRequest,
  settingWithTopic,
} from '../../handlers/replica-support.js'

const zipped = (value: string, options: Partial<BatchOptions> = {}) =>
  batchOf([value], { compression: 'gzip', ...options })
const numbered = (baseSequence: number, options: Partial<BatchOptions> = {}) =>
  zipped(`${baseSequence}`, { producerId: 7, producerEpoch: 0, baseSequence, ...options })
const noise = (bytes: number) =>
  buildBatch({
    compression: 'gzip',
    records: [{ timestamp: 1_700_000_000_000, key: null, value: new SeededRandom(1).bytes(bytes) }],
  })
const accepted = (...offsets: number[]) => offsets.map(offset => ({ error: 'NONE', offset }))
const refused = (error: ErrorName) => ({ error, offset: -1 })

const FETCH = {
  maxWaitMs: 0,
  minBytes: 0,
  topics: [{ topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }] }],
}

/** Sends one request for each batch, all in one read. */
function send(client: WireClient, batches: readonly Buffer[], options: ProduceOptions = {}): void {
  const frames = batches.map(records => client.frame(Produce, 9, produceRequest(records, options)))
  assert.equal(client.transport.feed(Buffer.concat(frames)).length, 0)
}

/** Returns the results in the next `count` responses, or in all that have arrived. */
function receive(client: WireClient, count = Infinity) {
  const results = []
  for (let left = count; left > 0 && client.hasFrame; left--) {
    for (const { errorCode, baseOffset } of client.receive(Produce, 9).responses[0]!.partitionResponses) {
      results.push({ error: errorName(errorCode), offset: baseOffset })
    }
  }
  return results
}

async function setting(options: BrokerSettingOptions = {}) {
  const pool = new ManualPool()
  const made = await settingWithTopic(3, {}, { validationPool: pool, ...options })
  const release = async () => {
    pool.releaseAll()
    await made.clock.settle()
    assertNoErrors(made.logger.lines)
  }
  const stored = () => Buffer.from(made.dial().ask(Fetch, 11, FETCH).responses[0]!.partitions[0]!.records!)
  const values = () => [...recordsFrom(stored())].map(({ text }) => text)
  return { ...made, pool, release, stored, values }
}

test('results in reverse order are appended in the order of their requests', async () => {
  const { client, clock, pool, release, values } = await setting()
  send(
    client,
    [0, 1, 2, 1, 4].map(sequence => numbered(sequence)),
  )
  for (const job of pool.jobs.splice(1).reverse()) {
    job.release()
    await clock.settle()
  }
  assert.deepEqual([receive(client), values()], [[], []])
  await release()
  assert.deepEqual(receive(client), [...accepted(0, 1, 2, 1), refused('OUT_OF_ORDER_SEQUENCE_NUMBER')])
  assert.deepEqual(values(), ['0', '1', '2'])
})

test('a request that the pool refuses waits only for the chained requests of its connection', async () => {
  const { client, dial, pool, release, values } = await setting()
  send(client, [zipped('first')])
  pool.isRefusing = true
  send(client, [batchOf(['second'])])
  send(dial(), [batchOf(['other'])])
  assert.deepEqual(values(), ['other'])
  await release()
  send(client, [batchOf(['later'])])
  assert.deepEqual(receive(client), accepted(1, 2, 3))
  assert.deepEqual(values(), ['other', 'first', 'second', 'later'])
})

test('each summary belongs to its own batch, and the event loop checks the batches that have none', async () => {
  const { client, clock, pool } = await setting()
  const corrupt = zipped('corrupt').fill(1, 17, 21)
  const partitionData = [9, 0, 1, 2].map(index => ({ index, records: corrupt }))
  client.send(Produce, 9, { ...produceRequest(null), topicData: [{ name: 't', partitionData }] })
  assert.equal(pool.jobs[0]!.batches, 3)
  // This summary is false. The batch is accepted only if the event loop relies on it.
  const summary = { timestampDeltaMin: 0, timestampDeltaMax: 0, indexOfMax: 0, nullKeys: 0, recordBytesMax: 1 }
  pool.jobs[0]!.release([null, summary])
  await clock.settle()
  const checked = refused('CORRUPT_MESSAGE')
  assert.deepEqual(receive(client), [refused('UNKNOWN_TOPIC_OR_PARTITION'), checked, ...accepted(0), checked])
})

test('Fetch and ListOffsets wait behind a chained request, and see its records', async () => {
  const { client, release } = await setting()
  send(client, [zipped('a')])
  client.send(Fetch, 11, FETCH)
  await release()
  assert.deepEqual(receive(client, 1), accepted(0))
  const { records } = client.receive(Fetch, 11).responses[0]!.partitions[0]!
  assert.equal([...recordsFrom(records)].length, 1)

  send(client, [zipped('b')])
  client.send(ListOffsets, 5, {
    replicaId: -1,
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
  })
  await release()
  assert.deepEqual(receive(client, 1), accepted(1))
  assert.equal(client.receive(ListOffsets, 5).topics[0]!.partitions[0]!.offset, 2)
})

test('at most eight requests of a connection are chained', async () => {
  const { client, clock, pool, release } = await setting()
  const sequences = Array.from({ length: 10 }, (_, index) => index)
  send(
    client,
    sequences.map(sequence => numbered(sequence)),
  )
  assert.deepEqual([pool.jobs.length, client.transport.isPaused], [8, true])
  pool.jobs[0]!.release()
  await clock.settle()
  assert.equal(pool.jobs.length, 9)
  await release()
  await release()
  assert.deepEqual(receive(client), accepted(...sequences))
})

for (const acks of [0, 1, -1]) {
  test(`records with acks=${acks} are appended after their connection has closed, and all memory returns`, async () => {
    const { broker, client, release, stored } = await setting()
    // These requests are kept in a copy, in a borrowed buffer, and in their own buffer.
    const batches = [100, 20_000, 600_000].map(noise)
    send(client, batches, { acks })
    client.transport.close(null)
    assert.ok(broker.budget.used > 0 && broker.server.buffers.used > 0)
    await release()
    assert.deepEqual([broker.budget.used, broker.server.buffers.used], [0, 0])
    const values = (bytes: Buffer) => [...recordsFrom(bytes)].map(({ text }) => text)
    assert.deepEqual(values(stored()), batches.flatMap(values))
  })
}

heapTest('finished requests keep no memory alive', async () => {
  const { dial, release, stored } = await setting()
  const sendAll = async (request: ReturnType<typeof produceRequest>) => {
    const clients = [dial(), dial(), dial(), dial()]
    for (const client of clients) client.send(Produce, 9, request)
    await release()
    for (const client of clients) client.transport.close(null)
  }
  const measure = () => {
    // The dispatcher refers to the latest request, so that must be a small one.
    stored()
    const { heapUsed, arrayBuffers } = liveMemory()
    return heapUsed + arrayBuffers
  }
  const wide = produceRequest(zipped('a'))
  for (let index = 3; index < 30_000; index++) wide.topicData[0]!.partitionData.push({ index, records: null })
  // The buffer pool does not keep buffers of this size. The batch claims to be compressed, so that it is offered.
  const large = produceRequest(batchOf(['x'.repeat(17_000_000)]).fill(1, 22, 23))
  await sendAll(produceRequest(zipped('a')))
  const before = measure()
  for (const [name, request] of Object.entries({ large, wide })) {
    await sendAll(request)
    const kept = measure() - before
    assert.ok(kept < 5_000_000, `${name} requests keep ${kept} bytes`)
  }
})

test('an error with acks=0 closes the connection, and drops the requests behind it', async () => {
  const { broker, client, release, values } = await setting()
  send(client, [zipped('before'), zipped('corrupt').fill(1, 17, 21), zipped('after'), noise(20_000)], { acks: 0 })
  await release()
  assert.deepEqual([client.transport.isDestroyed, broker.budget.used], [true, 0])
  assert.deepEqual(values(), ['before'])
})

const changes: [name: string, change: (broker: ReplicaBroker) => void, error: ErrorName][] = [
  [
    'the leader moves',
    broker => {
      broker.registerPeer(2)
      broker.changePartition('t', 0, { replicas: [1, 2], isr: [1, 2], leader: 2 })
    },
    'NOT_LEADER_OR_FOLLOWER',
  ],
  ['the topic is deleted', broker => broker.deleteTopic('t'), 'UNKNOWN_TOPIC_OR_PARTITION'],
  [
    'the topic becomes compacted',
    broker => broker.setConfig('t', { cleanupPolicy: { delete: false, compact: true } }),
    'INVALID_RECORD',
  ],
  ['max.message.bytes is lowered', broker => broker.setConfig('t', { maxMessageBytes: 100 }), 'MESSAGE_TOO_LARGE'],
]

for (const [name, change, error] of changes) {
  test(`a batch is refused if ${name} while it is being checked`, async () => {
    const { broker, client, pool, release } = await setting()
    send(client, [noise(200), noise(200)])
    assert.equal(pool.jobs.length, 2)
    change(broker)
    await release()
    assert.deepEqual(receive(client), [refused(error), refused(error)])
  })
}

test('if its topic is created again meanwhile, a batch follows the name but not the id', async () => {
  const { broker, client, dial, id, release, values } = await setting()
  const byId = dial()
  const request = produceRequest(zipped('by id'))
  byId.send(Produce, 13, { ...request, topicData: [{ ...request.topicData[0]!, topicId: id }] })
  send(client, [zipped('by name')])
  broker.deleteTopic('t')
  broker.createTopic('t', 1)
  await release()
  assert.equal(byId.receive(Produce, 13).responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_ID)
  assert.deepEqual([receive(client), values()], [accepted(0), ['by name']])
})

test('a batch gets the compression.type that its topic has got meanwhile, and later ones are not offered', async () => {
  const { broker, client, pool, release, stored, values } = await setting()
  send(client, [zipped('a')])
  broker.setConfig('t', { compressionType: 'lz4' })
  send(client, [zipped('b')])
  assert.equal(pool.jobs.length, 1)
  await release()
  assert.deepEqual([describeBatch(stored(), 0).compressionType, values()], ['lz4', ['a', 'b']])
})

test('a transactional batch is verified after its check, and later requests wait for that', async () => {
  const verdicts: ((codes: ErrorCode[]) => void)[] = []
  const verifier: PartitionVerifier = { verify: () => new Promise(resolve => verdicts.push(resolve)) }
  const { client, partition, release } = await setting({ verifier })
  const batches = [numbered(0, { isTransactional: true }), zipped('plain'), numbered(1, { isTransactional: true })]
  send(client, batches, { transactionalId: 'tx' })
  await release()
  assert.deepEqual([verdicts.length, partition.log.logEndOffset], [1, 0])
  verdicts[0]!([ErrorCode.NONE])
  await release()
  assert.deepEqual(receive(client), accepted(0, 1, 2))
  assert.equal(partition.lastStableOffset, 0)
})

/** A whole node with the topic `t`. */
async function startNode(t: TestContext, pool: ValidationPool, options: Record<string, string> = {}) {
  const node = await startVirtualNode(t, options, undefined, pool)
  const admin = node.connect()
  admin.clientId = 'admin'
  await node.ask(admin, CreateTopics, 7, { topics: [newTopic('t')], timeoutMs: 30_000 })
  const client = node.connect()
  const next = async () => {
    await until(() => client.hasFrame, Boolean, { pause: () => node.clock.advance(0) })
    return receive(client, 1)
  }
  const setQuota = async (key: string, value: number) => {
    const entry = { entity: [{ entityType: 'client-id', entityName: 'test' }], ops: [{ key, value, remove: false }] }
    await node.ask(admin, AlterClientQuotas, 1, { entries: [entry], validateOnly: false })
  }
  return { ...node, admin, client, next, setQuota }
}

test('a batch is refused if its ACL is removed meanwhile, and later ones are not offered', async t => {
  const pool = new ManualPool()
  const { admin, ask, client, next } = await startNode(t, pool, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
  })
  const acl = allow('ANONYMOUS', 'WRITE', 'TOPIC', 't')
  await ask(admin, CreateAcls, 3, { creations: [acl, allow('other', 'WRITE', 'TOPIC', 't')] })
  send(client, [zipped('a')])
  await ask(admin, DeleteAcls, 3, { filters: [filterOf(acl)] })
  send(client, [zipped('b')])
  assert.equal(pool.jobs.length, 1)
  pool.releaseAll()
  for (let left = 2; left > 0; left--) assert.deepEqual(await next(), [refused('TOPIC_AUTHORIZATION_FAILED')])
})

test('the batches of a client with a quota on request time stay on the event loop', async t => {
  const pool = new ManualPool()
  const { client, setQuota } = await startNode(t, pool)
  await setQuota('request_percentage', 50)
  send(client, [zipped('a')])
  assert.deepEqual([pool.jobs, receive(client)], [[], accepted(0)])
})

test('a byte quota is charged once, when the request arrives', async t => {
  const throttleOf = async (isRefusing: boolean) => {
    const pool = Object.assign(new ManualPool(), { isRefusing })
    const { client, clock, setQuota } = await startNode(t, pool)
    await setQuota('producer_byte_rate', 1000)
    send(client, [noise(20_000), zipped('muted')])
    assert.deepEqual([pool.jobs.length, client.transport.isPaused], [isRefusing ? 0 : 1, true])
    pool.releaseAll()
    await clock.settle()
    const { throttleTimeMs } = client.receive(Produce, 9)
    pool.isRefusing = true
    await clock.advance(throttleTimeMs)
    return [throttleTimeMs, client.receive(Produce, 9).throttleTimeMs]
  }
  const onLoop = await throttleOf(true)
  assert.ok(onLoop[0]! > 0)
  assert.deepEqual(await throttleOf(false), onLoop)
})

test('num.io.threads counts the event loop, and follows dynamic changes', async t => {
  const pool = Object.assign(new ManualPool(), { isRefusing: true })
  const { admin, ask, client } = await startNode(t, pool, { 'num.io.threads': '1' })
  const readLimit = () => {
    send(client, [zipped('a')])
    return pool.threadsMax
  }
  assert.equal(readLimit(), 0)
  for (const threads of [2, 1]) {
    const configs = [{ name: 'num.io.threads', configOperation: 0, value: `${threads}` }]
    await ask(admin, IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '', configs }],
      validateOnly: false,
    })
    assert.equal(readLimit(), threads - 1)
  }
})

test('a node stops without waiting for a check, and ignores its late result', async t => {
  const pool = new ManualPool()
  const { broker, client, clock, logger } = await startNode(t, pool)
  const { log } = broker.parts!.broker!.replicas.partitionOf('t', 0)
  send(client, [zipped('a'), zipped('b')])
  assert.equal(pool.jobs.length, 2)
  let isStopped = false
  const stopped = broker.stop().finally(() => (isStopped = true))
  await Promise.all([stopped, until(() => isStopped, Boolean, { pause: () => clock.advance(10) })])
  logger.lines.length = 0
  pool.releaseAll()
  await clock.settle()
  assert.deepEqual([logger.lines, log.logEndOffset, receive(client)], [[], 0, []])
})

test('if a real thread is killed, the event loop checks and appends its batches', async t => {
  const { pool, host, logger } = poolOnTestHost(t, 1)
  const { client, next } = await startNode(t, pool)
  const costly = noise(20_000)
  host.nextThread = 'stuck'
  send(client, [costly, costly])
  assert.deepEqual(receive(client), accepted(0, 1))
  await host.started()
  send(client, [costly, Buffer.from(costly).fill(1, 17, 21), costly])
  assert.deepEqual(receive(client), [])
  await host.workers[0]!.terminate()
  assert.equal(logger.lines.length, 1)
  const results = [await next(), await next(), await next()].flat()
  assert.deepEqual(results, [...accepted(2), refused('CORRUPT_MESSAGE'), ...accepted(3)])
})
