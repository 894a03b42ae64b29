import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { Produce } from '#protocol/messages/produce.js'
import { stampCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { type CompressionType, compressionTypes } from '#protocol/records/compression/compression.js'
import { withoutRegistry } from '#src/replication/produce/schema-check.js'
import { ParsedSchemas } from '#src/services/registry/operations/parsed-schemas.js'
import { SchemaIdCheck } from '#src/services/registry/validation/schema-id-check.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { randomFor } from '../../../../support/random.js'
import { add, alterTopic, openLog, startNodes } from '../../../../support/registry/schemas-topic.js'

const VALUES = { 'confluent.value.schema.validation': 'true' }
const { NONE, INVALID_RECORD, NOT_ENOUGH_REPLICAS } = ErrorCode

const withId = (id: number) => Buffer.of(0, 0, 0, 0, id)

function batchOf(values: (Buffer | null)[], key: Buffer | null = null, compression: CompressionType = 'none') {
  return buildBatch({ compression, records: values.map(value => ({ timestamp: Date.now(), key, value })) })
}

async function start(t: TestContext, options: Record<string, string>) {
  const { cluster, broker } = await startNodes(t)
  await cluster.createTopics({ t: 3 })
  await alterTopic(broker, 't', options)
  const [log, otherNode] = [await openLog(t, broker), await openLog(t, broker)]
  const { replicas } = broker.parts!.broker!
  replicas.schemaCheck = new SchemaIdCheck({
    log,
    parse: (state, version) => new ParsedSchemas().parse(state, version),
  })
  /** Sends each batch to another partition. */
  const produce = async (...batches: Buffer[]) => {
    const topicData = [{ name: 't', partitionData: batches.map((records, index) => ({ index, records })) }]
    const response = await askAddress(cluster.bootstrapServers, Produce, { acks: -1, timeoutMs: 30_000, topicData }, 12)
    return response.responses[0]!.partitionResponses
  }
  const codes = async (...batches: Buffer[]) => (await produce(...batches)).map(({ errorCode }) => errorCode)
  return { cluster, broker, log, otherNode, replicas, produce, codes }
}

test('a batch with invalid values is rejected as a whole, in every compression', async t => {
  const { cluster, log, produce, codes } = await start(t, VALUES)
  await log.write(add('t-value'))
  await log.write(add('other-value'))
  const values = [withId(1), withId(2), null, withId(3), Buffer.from('plain text'), Buffer.alloc(0), Buffer.alloc(4)]
  for (const compression of compressionTypes) {
    const bad = batchOf(values, null, compression)
    const results = await produce(bad, batchOf([withId(1), null], Buffer.from('key'), compression), bad)
    assert.deepEqual(
      results.map(({ errorCode }) => errorCode),
      [INVALID_RECORD, NONE, INVALID_RECORD],
    )
    assert.deepEqual(
      results[0]!.recordErrors.map(({ batchIndex }) => batchIndex),
      [1, 3, 4, 5, 6],
    )
    assert.match(results[0]!.errorMessage!, /Schema id 2 of the value is not registered under the subject t-value/)
  }
  assert.deepEqual(await codes(batchOf([Buffer.alloc(17 << 20)], null, 'gzip')), [ErrorCode.MESSAGE_TOO_LARGE])
  assert.equal((await cluster.records('t')).length, 2 * compressionTypes.length)
})

test('an id of another node is valid at once, and until it is deleted', async t => {
  const { log, otherNode, codes } = await start(t, {
    'confluent.key.schema.validation': 'true',
    'message.timestamp.type': 'LogAppendTime',
  })
  const batch = batchOf([Buffer.from('any value')], withId(1))
  assert.deepEqual(await codes(batch), [INVALID_RECORD])
  await otherNode.write(add('t-key'))
  assert.deepEqual(await codes(batch, batchOf([null], withId(2))), [NONE, INVALID_RECORD])
  await log.write(() => ({ records: [{ type: 'DELETE_SUBJECT', subject: 't-key', version: 1 }], result: null }))
  assert.deepEqual(await codes(batch), [INVALID_RECORD])
})

test('the other strategies use the name of the record', async t => {
  const { broker, otherNode, codes } = await start(t, VALUES)
  const schema = '{"type":"record","name":"a.R","fields":[]}'
  for (const decide of [add('a.R', schema), add('t-a.R', schema), add('t-value', '{')]) await otherNode.write(decide)
  const codesWith = async (strategy: string) => {
    await alterTopic(broker, 't', {
      'confluent.value.subject.name.strategy': `io.confluent.kafka.serializers.subject.${strategy}`,
    })
    return codes(...[1, 2, 3].map(id => batchOf([withId(id)])))
  }
  assert.deepEqual(await codesWith('RecordNameStrategy'), [NONE, INVALID_RECORD, INVALID_RECORD])
  assert.deepEqual(await codesWith('TopicRecordNameStrategy'), [INVALID_RECORD, NONE, INVALID_RECORD])
  await assert.rejects(codesWith('Other'), /must be one of/)
})

test('an unavailable registry causes a retriable error, and a missing one a final error', async t => {
  const { broker, log, replicas, produce, codes } = await start(t, VALUES)
  const batch = batchOf([withId(await log.write(add('t-value')))])
  log.close()
  assert.deepEqual(await codes(batch, batchOf([withId(2)])), [NONE, NOT_ENOUGH_REPLICAS])
  replicas.schemaCheck = withoutRegistry(true)
  assert.deepEqual(await codes(batch), [NOT_ENOUGH_REPLICAS])
  replicas.schemaCheck = null
  const [result] = await produce(batch)
  assert.equal(result!.errorCode, INVALID_RECORD)
  assert.match(result!.errorMessage!, /Set registry.listener on every broker/)
  await alterTopic(broker, 't', { 'confluent.value.schema.validation': 'false' })
  assert.deepEqual(await codes(batch), [NONE])
})

test('no randomly damaged batch stores an invalid value', async t => {
  const random = randomFor(t)
  const { cluster, log, codes } = await start(t, VALUES)
  await log.write(add('t-value'))
  const damaged = () => {
    const batch = batchOf([withId(1), withId(1)], Buffer.from('key'), random.pick(['none', 'gzip'] as const))
    batch[57 + random.below(batch.length - 57)] = random.below(256)
    stampCrc(batch, 0)
    return batch
  }
  await codes(batchOf([withId(1)]))
  for (let round = 0; round < 100; round++) await codes(damaged(), damaged(), damaged())
  const values = (await cluster.records('t')).flatMap(({ value }) =>
    value === null ? [] : [String(value).slice(0, 5)],
  )
  assert.deepEqual([...new Set(values)], [String(withId(1))])
})

test('DescribeConfigs shows only the options that are set', async t => {
  const { broker } = await start(t, VALUES)
  const resources = [{ resourceType: 2, resourceName: 't', configurationKeys: null }]
  const { results } = await broker.call(broker.nodeId, DescribeConfigs, { resources })
  assert.deepEqual(
    results[0]!.configs.map(({ name }) => name).filter(name => name.startsWith('confluent')),
    Object.keys(VALUES),
  )
})
