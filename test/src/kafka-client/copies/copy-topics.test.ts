import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { CreatePartitions } from '#protocol/messages/create-partitions.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { deleteRecords, planEmptying } from '#src/kafka-client/admin/delete-records.js'
import type { Client } from '#src/kafka-client/client.js'
import { CopyAppender } from '#src/kafka-client/copies/copy-appender.js'
import {
  claimCopies,
  createCopy,
  fencedClient,
  newCopyWriter,
  readCopyWriters,
  releaseCopies,
  requireCopySupport,
} from '#src/kafka-client/copies/copy-topics.js'
import { Peer } from '#src/peers/peer.js'
import { startCluster } from '#src/testing/start-cluster.js'
import { clientFor } from '../../../support/clients/kafka-client.js'
import { inTransaction, listBatches, sourceBatches } from '../../../support/copied-batches.js'
import { valuesOf } from '../../../support/plain-requests.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { until } from '../../../support/wait.js'
import { newCopy } from './support.js'

const kafka = await startCluster({ brokers: 3 })
const client = await clientFor({ after }, kafka.bootstrapServers)
after(() => kafka.close())

const FENCED = { code: ErrorCode.PRODUCER_FENCED }

test('a copy takes records only from its latest writer, and from producers after its release', async () => {
  await requireCopySupport(client)
  const copy = await newCopy(client, 'life')
  const end = await copy.write({ records: sourceBatches([5, 9], { bytes: 100_000 }), startOffset: 5 })
  assert.deepEqual(end, { startOffset: 5, endOffset: 10, open: [] })
  assert.deepEqual(listBatches((await copy.fetch(5)).records), [5, 9])
  await assert.rejects(copy.produce(), /POLICY_VIOLATION.*mirror 'east' copies it.*ottla mirror promote/)

  const promotion = newCopyWriter('promotion', 'east', copy.writer)
  for (const _ of [1, 2]) await claimCopies(client, ['life'], promotion)
  assert.deepEqual(await readCopyWriters(client, ['life', 'unknown']), new Map([['life', promotion]]))
  await assert.rejects(copy.write(), FENCED)
  const appender = new CopyAppender(client, promotion)
  await appender.append([{ ...copy.first, records: sourceBatches([12]) }])

  for (const _ of [1, 2]) await releaseCopies(fencedClient(client, 'life', promotion), ['life'])
  await releaseCopies(client, ['life'])
  assert.equal(await copy.produce(), 13)
  await assert.rejects(appender.append([copy.first]), FENCED)
  await assert.rejects(claimCopies(client, ['life'], newCopyWriter('promotion', 'east', promotion)), FENCED)
  assert.ok((await configResource(client, 'topic', 'life').read()).every(({ name }) => name !== COPY_WRITER_OPTION))
})

test('only the same writer can repeat the creation of a copy', async () => {
  const { definition, writer, first } = await newCopy(client, 'twice')
  assert.equal(await createCopy(client, definition, writer), first.topicId)
  const taken = { code: ErrorCode.TOPIC_ALREADY_EXISTS }
  await assert.rejects(createCopy(client, definition, newCopyWriter('mirror', 'east', null)), taken)
  await releaseCopies(client, ['twice'])
  await assert.rejects(createCopy(client, definition, writer), taken)
  await assert.rejects(newCopy(client, '__share_group_state'), /internal topic .* cannot be a copy/)
})

test('a copy is created although the response is lost', async () => {
  const fault = kafka.fault({ api: 'CreateTopics', loseResponse: true, times: 1 })
  const { first } = await newCopy(client, 'lost')
  assert.deepEqual([fault.hits, first.topicId], [1, (await client.topics(['lost']))[0]!.id])
})

test('a transaction that wrote to a deleted topic ends without a marker in the copy of the same name', async () => {
  await kafka.createTopics({ deleted: 1 })
  const producer = await startProducer(() => kafka.brokers, 'old', 2)
  await producer.send('deleted', 0, ['lost'])
  await client.toAny(DeleteTopics, { topics: [{ name: 'deleted', topicId: ZERO_UUID }], timeoutMs: 60_000 })
  const copy = await newCopy(client, 'deleted')
  await copy.write({ records: sourceBatches([0], inTransaction(producer.identity.producerId)) })
  await producer.end(true)
  await producer.init()
  const { endOffset, open } = await copy.write()
  assert.deepEqual([endOffset, open.length], [1, 1])

  const topics = [{ name: 'deleted', partitionIndexes: [0] }]
  const markers = [{ ...open[0]!, transactionResult: false, coordinatorEpoch: 0, topics }]
  const aborted = await client.toLeader([await copy.locate()], WriteTxnMarkers, { markers })
  assert.equal(aborted.markers[0]!.topics[0]!.partitions[0]!.errorCode, ErrorCode.POLICY_VIOLATION)
  await assert.rejects(kafka.produce('deleted', [{ value: 'x' }]), /read-only/)

  await copy.write({ abortsOpen: true })
  await releaseCopies(client, ['deleted'])
  await producer.send('deleted', 0, ['new'])
  await producer.end(true)
  await until(
    () => valuesOf(kafka, 'deleted'),
    values => values.join() === 'new',
  )
})

test('overlapping writes to a broker use up to four connections of their own', async t => {
  const { first, writer } = await newCopy(client, 'overlapping')
  const fresh = await clientFor(t, kafka.bootstrapServers)
  const appender = new CopyAppender(fresh, writer)
  await appender.append([first])
  const { mock } = t.mock.method(Peer.prototype, 'send')
  await Promise.all([fresh.metadata([]), ...Array.from({ length: 9 }, () => appender.append([first]))])
  const peersOf = (name: string) => mock.calls.filter(call => call.arguments[0]!.name === name).map(call => call.this)
  const forCopies = new Set(peersOf('WriteCopies'))
  assert.deepEqual([forCopies.size, peersOf('Metadata').some(peer => forCopies.has(peer))], [4, false])
})

test('a claim needs the same name and a higher epoch, and cannot undo a promotion', async () => {
  const { writer } = await newCopy(client, 'claimed', { kind: 'promotion' })
  for (const change of [
    { nonce: 'other' },
    { epoch: 0 },
    { epoch: 2, name: 'west' },
    { epoch: 2, kind: 'mirror' as const },
  ]) {
    await assert.rejects(claimCopies(client, ['claimed'], { ...writer, ...change }), FENCED)
  }
  await assert.rejects(claimCopies(client, ['unknown'], writer), { code: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION })
})

test('tools that manage options do not release a copy by accident', async () => {
  const copy = await newCopy(client, 'managed')
  const change = (value: string | null) =>
    configResource(client, 'topic', 'managed').change([{ name: COPY_WRITER_OPTION, value }], false)
  await assert.rejects(change(null), /cannot be deleted.*ottla mirror promote/)
  for (const value of [' ', 'mirror', 'mirror:2:a:east ', 'mirror:02:a:east'])
    await assert.rejects(change(value), /must be KIND/)
  const resources = [{ resourceType: 2, resourceName: 'managed', configs: [{ name: 'retention.ms', value: '5' }] }]
  assert.equal((await client.toAny(AlterConfigs, { resources, validateOnly: false })).responses[0]!.errorCode, 0)
  assert.deepEqual((await readCopyWriters(client, ['managed'])).get('managed'), copy.writer)
})

test('only its writer adds partitions to a copy or deletes its records', async () => {
  const copy = await newCopy(client, 'fixed')
  await copy.write({ records: sourceBatches([0, 1]) })
  const topic = (await client.topics(['fixed']))[0]!
  await assert.rejects(planEmptying(client, topic), /read-only, because mirror 'east'/)
  await assert.rejects(deleteRecords(client, topic, [{ partition: 0, start: 1 }]), /POLICY_VIOLATION.*being mirrored/)
  const request = { topics: [{ name: 'fixed', count: 2, assignments: null }], timeoutMs: 60_000, validateOnly: false }
  const grow = (by: Client) => by.toController('fixed', CreatePartitions, request, ({ results }) => results)
  await assert.rejects(grow(client), /POLICY_VIOLATION.*read-only, because mirror 'east'/)
  await grow(fencedClient(client, 'fixed', copy.writer))
  assert.equal((await copy.write({ partition: 1, records: sourceBatches([4]) })).endOffset, 5)
})

test('a replaced writer can neither commit offsets nor change topics', async () => {
  const { writer } = await newCopy(client, 'state')
  const topics = [{ name: 'state', partitions: [{ partitionIndex: 0, committedOffset: 3, committedMetadata: '' }] }]
  const changes = [
    (by: Client) =>
      by.toCoordinator('g', OffsetCommit, { groupId: 'g', memberId: '', topics }, found => found.topics[0]!.partitions),
    (by: Client) => newCopy(by, 'other'),
    (by: Client) => configResource(by, 'topic', 'state').change([{ name: 'retention.ms', value: '7' }], false),
    (by: Client) => releaseCopies(by, ['state']),
  ]
  const next = newCopyWriter('mirror', 'east', writer)
  await claimCopies(client, ['state'], next)
  for (const change of changes) {
    await assert.rejects(change(fencedClient(client, 'state', writer)), FENCED)
    await change(fencedClient(client, 'state', next))
  }
})
