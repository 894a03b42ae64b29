import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeResponse, encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import { DescribeTopicPartitions } from '#protocol/messages/describe-topic-partitions.js'
import { Envelope } from '#protocol/messages/envelope.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { encodePrincipal, userPrincipal } from '#src/security/principal.js'
import { ALL_ACLS, allow, deny } from '../../../support/acls.js'
import { securedOptions } from '../../../support/secured-options.js'
import { until } from '../../../support/wait.js'
import { type Ask, errorsOf, startSecured } from './support.js'

const DENIED = ['TOPIC_AUTHORIZATION_FAILED']
const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.from('value') }] })

const produce = (ask: Ask, ...names: string[]) =>
  ask(Produce, 12, {
    acks: -1,
    timeoutMs: 30_000,
    topicData: names.map(name => ({ name, partitionData: [{ index: 0, records }] })),
  })

async function fetch(ask: Ask, topic: string | null, more: object = {}) {
  const topics = topic === null ? [] : [{ topic, partitions: [{ partition: 0, partitionMaxBytes: 100_000 }] }]
  const response = await ask(Fetch, 12, { topics, ...more })
  const batches = (response.responses[0]?.partitions[0]?.records?.length ?? 0) / records.length
  return { sessionId: response.sessionId, outcome: [...errorsOf(response), batches] }
}

test('Produce appends only to allowed topics, and follows each change of the ACLs', async t => {
  const { admin, logIn, grant, revoke, createTopic } = await startSecured(t)
  await Promise.all([createTopic('a'), createTopic('b'), grant(allow('alice', 'WRITE', 'TOPIC', 'a*'))])
  const [alice, bob] = [await logIn('alice'), await logIn('bob')]
  const { responses } = await produce(alice, 'b', 'b-missing', 'a-missing', 'a')
  assert.deepEqual(responses.map(errorsOf), [DENIED, DENIED, ['UNKNOWN_TOPIC_OR_PARTITION'], []])
  assert.deepEqual(errorsOf(await produce(bob, 'a')), DENIED)
  await grant(deny('*', 'WRITE', 'TOPIC', '*'))
  assert.deepEqual(errorsOf(await produce(alice, 'a')), DENIED)
  await revoke(deny('*', 'WRITE', 'TOPIC', '*'))
  assert.deepEqual(errorsOf(await produce(alice, 'a')), [])
  assert.deepEqual([(await fetch(admin, 'a')).outcome, (await fetch(admin, 'b')).outcome], [[2], [0]])
})

test('a lost permission reaches waiting fetches and fetch sessions', async t => {
  const { admin, logIn, grant, revoke, createTopic } = await startSecured(t)
  const acl = allow('alice', 'READ', 'TOPIC', 't')
  await Promise.all([createTopic('t'), grant(acl)])
  const alice = await logIn('alice')
  const { sessionId } = await fetch(alice, 't', { sessionEpoch: 0 })
  const waiting = fetch(alice, null, { sessionId, sessionEpoch: 1, minBytes: 1, maxWaitMs: 50_000 })
  await revoke(acl)
  await produce(admin, 't')
  assert.deepEqual((await waiting).outcome, [...DENIED, 0])
  assert.deepEqual((await fetch(alice, null, { sessionId, sessionEpoch: 2 })).outcome, [...DENIED, 0])
  await grant(acl)
  assert.deepEqual((await fetch(alice, null, { sessionId, sessionEpoch: 3 })).outcome, [1])
})

test('a user can neither use nor close the fetch session of another', async t => {
  const { admin, logIn, createTopic } = await startSecured(t)
  await createTopic('t')
  const { sessionId } = await fetch(admin, 't', { sessionEpoch: 0 })
  const bob = await logIn('bob')
  assert.deepEqual((await fetch(bob, null, { sessionId, sessionEpoch: 1 })).outcome, ['FETCH_SESSION_ID_NOT_FOUND', 0])
  await fetch(bob, null, { sessionId, sessionEpoch: -1 })
  assert.deepEqual(await fetch(admin, null, { sessionId, sessionEpoch: 1 }), { sessionId, outcome: [0] })
})

test('a replica fetch needs CLUSTER_ACTION, whatever the user may do with the topic', async t => {
  const { cluster, admin, logIn, grant, createTopic } = await startSecured(t)
  await grant(allow('alice', 'ALL', 'TOPIC', '*'), allow('broker', 'CLUSTER_ACTION', 'CLUSTER'))
  await cluster.addNode({ options: securedOptions('broker') })
  await createTopic('t', 2)
  const { leaderId } = (await admin(Metadata, 12, { topics: [{ name: 't' }] })).topics[0]!.partitions[0]!
  const alice = await logIn('alice', cluster.nodes[leaderId - 1]!.bootstrapServers)
  await until(
    () => produce(alice, 't'),
    response => errorsOf(response).length === 0,
  )
  const asFollower = { replicaId: 3 - leaderId, sessionEpoch: 0 }
  assert.deepEqual(await fetch(alice, 't', asFollower), { sessionId: 0, outcome: [...DENIED, 0] })
  const broker = await logIn('broker', cluster.nodes[leaderId - 1]!.bootstrapServers)
  assert.deepEqual((await fetch(broker, 't', asFollower)).outcome, [1])
})

test('reading __consumer_offsets needs READ on that topic, with any replica id', async t => {
  const { logIn, grant } = await startSecured(t)
  await grant(allow('alice', 'ALL', 'GROUP', '*'))
  const alice = await logIn('alice')
  assert.deepEqual(errorsOf(await alice(FindCoordinator, 3, { key: 'group' })), [])
  for (const replicaId of [-4, -3, -2, -1, 1]) {
    assert.deepEqual((await fetch(alice, '__consumer_offsets', { replicaId })).outcome, [...DENIED, 0])
  }
  await grant(allow('alice', 'READ', 'TOPIC', '__consumer_offsets'))
  assert.deepEqual((await fetch(alice, '__consumer_offsets')).outcome, [0])
})

test('a client learns neither name, id nor existence of a topic that it may not describe', async t => {
  const { logIn, grant, createTopic } = await startSecured(t)
  await Promise.all([createTopic('a'), grant(allow('alice', 'DESCRIBE', 'TOPIC', 'a'))])
  const alice = await logIn('alice')
  const topics = [{ name: 'secret' }]
  const look = () =>
    Promise.all([
      alice(Metadata, 12, { topics }),
      alice(Metadata, 12, { topics: null }),
      alice(DescribeTopicPartitions, 0, { topics }),
      alice(DescribeTopicPartitions, 0, { responsePartitionLimit: 1 }),
      alice(DeleteTopics, 6, { topics, timeoutMs: 30_000 }),
      produce(alice, 'secret'),
      fetch(alice, 'secret'),
    ])
  const before = await look()
  const { topicId } = await createTopic('secret')
  assert.deepEqual(await look(), before)
  const byId = { topics: [{ name: null, topicId }] }
  for (const response of [
    await alice(Metadata, 12, byId),
    await alice(DeleteTopics, 6, { ...byId, timeoutMs: 30_000 }),
  ]) {
    assert.deepEqual([errorsOf(response), JSON.stringify(response).includes('secret')], [DENIED, false])
  }
})

test('only a broker can forward a request with another principal', async t => {
  const { cluster, admin, logIn, grant } = await startSecured(t)
  await grant(allow('broker', 'CLUSTER_ACTION', 'CLUSTER'))
  const inner = encodeRequest(
    CreateAcls,
    { version: 3, correlationId: 1, clientId: 'inner' },
    { creations: [allow('alice', 'ALL', 'CLUSTER')] },
  )
  const forward = async (user: string, named: string, address = cluster.bootstrapControllers) => {
    const response = await (await logIn(user, address))(Envelope, 0, {
      requestData: Buffer.concat(inner).subarray(FRAME_SIZE_BYTES),
      requestPrincipal: encodePrincipal(userPrincipal(named)),
      clientHostAddress: Buffer.of(127, 0, 0, 1),
    })
    const { responseData: data } = response
    const { resources } = await admin(DescribeAcls, 3, { ...ALL_ACLS, principalFilter: 'User:alice' })
    return [errorsOf(response), data && errorsOf(decodeResponse(CreateAcls, 3, Buffer.from(data))), resources.length]
  }
  const refused = ['CLUSTER_AUTHORIZATION_FAILED']
  await assert.rejects(forward('broker', 'admin', cluster.bootstrapServers), /closed the connection/)
  assert.deepEqual(await forward('alice', 'admin'), [refused, null, 0])
  assert.deepEqual(await forward('admin', 'ANONYMOUS'), [[], refused, 0])
  assert.deepEqual(await forward('broker', 'admin'), [[], [], 1])
})

test('topics are auto-created as the client, internal topics as the broker', async t => {
  const { cluster, logger, logIn, grant } = await startSecured(t)
  await grant(
    allow('broker', 'CLUSTER_ACTION', 'CLUSTER'),
    allow('broker', 'DESCRIBE', 'CLUSTER'),
    allow('alice', 'DESCRIBE', 'TOPIC', '*'),
    allow('alice', 'CREATE', 'TOPIC', 'own*'),
    allow('alice', 'READ', 'GROUP', '*'),
  )
  const remote = await cluster.addNode({ options: securedOptions('broker') })
  for (const { nodeId, bootstrapServers } of cluster.nodes) {
    const { topics } = await (await logIn('alice', bootstrapServers))(Metadata, 12, {
      topics: [{ name: `own-${nodeId}` }, { name: 'other' }],
    })
    assert.deepEqual(topics.map(errorsOf), [[], DENIED])
  }
  const alice = await logIn('alice', remote.bootstrapServers)
  assert.deepEqual(errorsOf(await alice(FindCoordinator, 3, { key: 'g' })), ['COORDINATOR_NOT_AVAILABLE'])
  assert(logger.lines.some(({ message }) => message.includes('needs CREATE on the cluster')))
  await grant(allow('broker', 'CREATE', 'CLUSTER'))
  assert.deepEqual(errorsOf(await alice(FindCoordinator, 3, { key: 'g' })), [])
})

test('ACLs apply to the first request after a restart', async t => {
  const { cluster, logIn, grant, createTopic } = await startSecured(t, { 'allow.everyone.if.no.acl.found': 'true' })
  await Promise.all([createTopic('open'), createTopic('closed'), grant(allow('bob', 'READ', 'TOPIC', 'closed'))])
  await cluster.nodes[0]!.stop()
  await cluster.nodes[0]!.start()
  assert.deepEqual((await produce(await logIn('alice'), 'open', 'closed')).responses.map(errorsOf), [[], DENIED])
})
