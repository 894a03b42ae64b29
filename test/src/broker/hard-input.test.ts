/** Values that are legal on the wire but unusual. Each gets an answer, and none is logged as a fault of the node. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, afterEach, test } from 'node:test'
import { inspect } from 'node:util'
import { ErrorCode } from '#protocol/errors.js'
import { APIS } from '#protocol/messages/index.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { stampCrc } from '#protocol/records/batch.js'
import type { Api, FieldSpec, Fields } from '#protocol/schema.js'
import { brokerHandlers } from '#src/handlers/broker.js'
import { controllerHandlers } from '#src/handlers/controller.js'
import { startBroker } from '#src/index.js'
import { versionMaxOf } from '#src/request/api-table.js'
import { assertNoErrors } from '../../support/assertions/logged-errors.js'
import { askAddress } from '../../support/cluster-client.js'
import {
  batchWithTimes,
  greatestOf,
  HARD_TIMES,
  LONG_MAX,
  LONG_MIN,
  longsOf,
  NANOS,
  withBigints,
} from '../../support/long-values.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { startClusterFor } from '../../support/system/started-nodes.js'
import { fillSegment, storeOptions, TIERED, temporaryStore, untilLocalStart } from '../../support/tiered-topic.js'
import { eventually } from '../../support/wait.js'
import { commandsFor } from '../cli/admin/run.js'

const logger = keepingLogger()
const options = {
  ...storeOptions(temporaryStore()),
  'log.message.timestamp.after.max.ms': `${LONG_MAX}`,
  'log.retention.ms': -1,
  'log.retention.check.interval.ms': 50,
  'log.initial.task.delay.ms': 0,
}
const kafka = await startBroker({ logger, options })
const { ok } = commandsFor(kafka)
after(() => kafka.close())
afterEach(() => assertNoErrors(logger.lines.splice(0)))

// biome-ignore lint/suspicious/noExplicitAny: the types of the messages have numbers instead of bigints
function ask(name: string, version: number, request: object, address = kafka.bootstrapServers): Promise<any> {
  return askAddress(address, withBigints(APIS.find(api => api.name === name)!), request as never, version)
}

let topicCount = 0
async function createTopic(configs: Record<string, string> = {}): Promise<string> {
  const name = `t${topicCount++}`
  await ok([`topics create ${name}`, ...Object.entries(configs).map(pair => `-c ${pair.join('=')}`)].join(' '))
  return name
}

async function produce(name: string, records: Buffer, transactionalId: string | null = null): Promise<number> {
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const { responses } = await ask('Produce', 9, { transactionalId, acks: -1, timeoutMs: 30_000, topicData })
  return responses[0].partitionResponses[0].errorCode
}

async function fetch(topic: string, fetchOffset: bigint) {
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1000 }] }]
  return (await ask('Fetch', 12, { maxWaitMs: 5000, minBytes: 1, topics })).responses[0].partitions[0]
}

async function lookUp(name: string, time: bigint, address?: string) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: time }] }]
  const response = await ask('ListOffsets', 8, { replicaId: -1, topics }, address)
  const { errorCode, offset, timestamp } = response.topics[0].partitions[0]
  return { errorCode, offset, timestamp }
}

function greatestIn(times: readonly bigint[]) {
  const timestamp = greatestOf(times)
  return { errorCode: 0, offset: BigInt(times.indexOf(timestamp)), timestamp }
}

for (const [name, times] of Object.entries(HARD_TIMES)) {
  test(`a batch with ${name} as timestamps is stored, found and printed unchanged`, async () => {
    const topic = await createTopic()
    const batch = batchWithTimes(times, 'abc', NANOS)
    assert.equal(await produce(topic, batch), 0)

    assert.deepEqual(longsOf((await fetch(topic, 0n)).records), longsOf(batch))
    assert.deepEqual(await lookUp(topic, -3n), greatestIn(times))
    assert.deepEqual(await lookUp(topic, greatestOf(times)), greatestIn(times))
    for (const format of ['--verbose', '--json', '--csv', '--columns timestamp']) {
      assert.match(await ok(`consume ${topic} -n 3 ${format}`), new RegExp(`\\b${greatestOf(times)}\\b`))
    }

    const producers = await ask('DescribeProducers', 0, { topics: [{ name: topic, partitionIndexes: [0] }] })
    const [{ producerId, lastTimestamp }] = producers.topics[0].partitions[0].activeProducers
    assert.deepEqual([producerId, lastTimestamp].map(Number), [NANOS, greatestOf(times)].map(Number))
  })

  test(`a topic that compresses keeps ${name} as timestamps`, async () => {
    const topic = await createTopic({ 'compression.type': 'gzip' })
    assert.equal(await produce(topic, batchWithTimes(times)), 0)
    assert.deepEqual(await lookUp(topic, -3n), greatestIn(times))

    const plain = await createTopic({ 'compression.type': 'uncompressed' })
    assert.equal(await produce(plain, (await fetch(topic, 0n)).records), 0)
    assert.deepEqual(longsOf((await fetch(plain, 0n)).records), longsOf(batchWithTimes(times)))
  })
}

test('a scrub finds no damage in these topics, and their backup is restored', async () => {
  const topic = await createTopic()
  const times = [NANOS, LONG_MAX]
  assert.equal(await produce(topic, batchWithTimes(times, 'ab', LONG_MAX)), 0)
  assert.match(await ok('cluster scrub'), /Found no damage/)
  await ok('transactions list')
  await ok('transactions hanging')

  const folder = temporaryStore()
  await ok(`backup ${folder}`)
  await ok(`backup verify ${folder} --against`)
  await using restored = await startBroker({ logger, restore: folder })
  assert.deepEqual(await lookUp(topic, -3n, restored.bootstrapServers), greatestIn(times))
})

test('a tiered topic uploads such timestamps, and finds the greatest that is not deleted', async () => {
  const topic = await createTopic(TIERED)
  assert.equal(await produce(topic, batchWithTimes([LONG_MAX, NANOS, NANOS + 1001n])), 0)
  for (let count = 0; count < 2; count++) await fillSegment(kafka.bootstrapServers, topic)
  await untilLocalStart(kafka.bootstrapServers, topic, 9)
  assert.deepEqual(await lookUp(topic, -3n), { errorCode: 0, offset: 0n, timestamp: LONG_MAX })

  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: 1n }] }]
  await ask('DeleteRecords', 2, { topics, timeoutMs: 30_000 })
  assert.deepEqual(await lookUp(topic, -3n), { errorCode: 0, offset: 2n, timestamp: NANOS + 1001n })
})

test('a transactional batch with an unknown producer id beyond 2^53 is refused', async () => {
  const topic = await createTopic()
  await eventually(async () => {
    await ask('FindCoordinator', 3, { key: 'x', keyType: 1 })
    const { errorCode } = await ask('InitProducerId', 4, { transactionalId: 'x', transactionTimeoutMs: 60_000 })
    assert.equal(errorCode, 0)
  })
  const batch = batchWithTimes([NANOS], 'a', LONG_MAX)
  batch[22] = 0x10
  stampCrc(batch, 0)
  assert.equal(await produce(topic, batch, 'x'), ErrorCode.INVALID_PRODUCER_ID_MAPPING)
})

/** Returns a request in which each list has one item, and each 64-bit field has the value `long`. */
function fillRequest(fields: Fields, named: Record<string, unknown>, long: bigint): Record<string, unknown> {
  const fill = (name: string, spec: FieldSpec): unknown => {
    if (spec.kind.startsWith('int64')) return long
    if (spec.kind === 'array') return [fill(name, spec.element!)]
    if (spec.kind === 'struct') return fillRequest(spec.fields!, named, long)
    return named[name] ?? (spec.kind === 'string' && spec.defaultValue === undefined ? named.name : undefined)
  }
  return Object.fromEntries(Object.entries(fields).map(([name, { spec }]) => [name, fill(name, spec)]))
}

function hasLong({ kind, element, fields }: FieldSpec): boolean {
  const parts = element === null ? Object.values(fields ?? {}).map(({ spec }) => spec) : [element]
  return kind.startsWith('int64') || parts.some(hasLong)
}

function versionsOf(api: Api): number[] {
  return Array.from({ length: versionMaxOf(api, false) + 1 }, (_, version) => version).slice(api.versions.from)
}

/** Only brokers send these, with offsets that they have chosen. */
const BETWEEN_BROKERS = ['InitializeShareGroupState', 'WriteShareGroupState']

for (const { api } of brokerHandlers) {
  const fields: Fields = api.request.fields
  if (BETWEEN_BROKERS.includes(api.name) || !Object.values(fields).some(({ spec }) => hasLong(spec))) continue

  test(`${api.name} answers any 64-bit value`, async () => {
    const name = await createTopic()
    const { topicId } = (await askAddress(kafka.bootstrapServers, Metadata, { topics: [{ name }] }, 12)).topics[0]!
    for (const keyType of [0, 1]) await ask('FindCoordinator', 3, { key: name, keyType })
    const named = { name, topicId, replicaId: -1, generationIdOrMemberEpoch: -1, timeoutMs: 1000 }
    for (const version of versionsOf(api)) {
      for (const long of [LONG_MAX, LONG_MIN, 2n ** 53n + 1n]) {
        const response = await ask(api.name, version, fillRequest(fields, named, long))
        // No marker can be built for a negative producer id, however small.
        if (api.name === 'WriteTxnMarkers' && long < 0n) continue
        assert.doesNotMatch(inspect(response, { depth: null }), /rrorCode: -1\b/, `version ${version} with ${long}`)
      }
    }
  })
}

test('offsets beyond 2^53 are out of range', async () => {
  const name = await createTopic()
  for (const offset of [LONG_MAX, LONG_MIN]) {
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
    const deleted = (await ask('DeleteRecords', 2, { topics, timeoutMs: 1000 })).topics[0].partitions[0]
    const { OFFSET_OUT_OF_RANGE } = ErrorCode
    const starts = [{ topicName: name, partitions: [{ partitionIndex: 0, startOffset: offset }] }]
    const altered = (await ask('AlterShareGroupOffsets', 0, { groupId: name, topics: starts })).responses[0]
      .partitions[0]
    assert.deepEqual(
      [(await fetch(name, offset)).errorCode, deleted.errorCode, altered.errorCode],
      [OFFSET_OUT_OF_RANGE, OFFSET_OUT_OF_RANGE, OFFSET_OUT_OF_RANGE],
    )
  }
})

for (const startOffset of [2n ** 53n - 1n, 1n - 2n ** 53n]) {
  test(`a share group with the start offset ${startOffset} can be read and described`, async () => {
    const groupId = await createTopic()
    const metadata = await askAddress(kafka.bootstrapServers, Metadata, { topics: [{ name: groupId }] }, 12)
    assert.equal(await produce(groupId, batchWithTimes([NANOS])), 0)
    await eventually(async () => {
      const topics = [{ topicName: groupId, partitions: [{ partitionIndex: 0, startOffset }] }]
      assert.equal((await ask('AlterShareGroupOffsets', 0, { groupId, topics })).errorCode, 0)
    })

    const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
    const topics = [{ topicId: metadata.topics[0]!.topicId, partitions }]
    const session = { groupId, memberId: 'R9kMNGqiRMeAFOWB2S6ElQ', maxWaitMs: 200, maxRecords: 10, batchSize: 10 }
    assert.equal((await ask('ShareFetch', 1, { ...session, topics })).errorCode, 0)
    const described = await ask('DescribeShareGroupOffsets', 1, { groups: [{ groupId, topics: null }] })
    assert.equal(described.groups[0].errorCode, 0)
    await ok(`groups describe ${groupId}`)
  })
}

const PRIVATE_TAGS = new Set(
  readFileSync('protocol/ottla/README.md', 'utf8')
    .match(/\b3\d{4}\b/g)!
    .map(Number),
)
const MALFORMED = [[], [0xff], Array(40).fill(0xff), Array(40).fill(0x7f)].map(bytes => Uint8Array.from(bytes))

test('a malformed private tag is the mistake of the client, in every API', async t => {
  const cluster = await startClusterFor(t, { brokers: 1, logger })
  const listeners = [
    [cluster.bootstrapServers, brokerHandlers],
    [cluster.bootstrapControllers, controllerHandlers],
  ] as const

  for (const [address, handlers] of listeners) {
    for (const { api } of handlers) {
      const version = versionMaxOf(api, false)
      // WriteTxnMarkers declares its tag as a field, and closes the connection as for any malformed request.
      if (version < api.flexible.from || /^(Sasl|Unregister|WriteTxnMarkers|\w+RaftVoter)/.test(api.name)) continue
      const request = { clusterId: cluster.clusterId, acks: 1 }
      for (const tag of PRIVATE_TAGS) {
        for (const data of MALFORMED) {
          const response = await ask(api.name, version, { ...request, unknownTaggedFields: [{ tag, data }] }, address)
          assert.notEqual(response.errorCode, ErrorCode.UNKNOWN_SERVER_ERROR, `${api.name} with tag ${tag}`)
        }
      }
    }
  }

  const unknownTaggedFields = [{ tag: 30_020, data: Uint8Array.of(0xff) }]
  const { errorCode } = await ask('DescribeLogDirs', 4, { topics: null, unknownTaggedFields })
  assert.equal(errorCode, ErrorCode.INVALID_REQUEST)
})
