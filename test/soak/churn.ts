/** Each kind of churn creates an object with a new name, uses it, and then ends it or leaves it to expire. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect as connectTcp } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { GetTelemetrySubscriptions } from '#protocol/messages/get-telemetry-subscriptions.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { PushTelemetry } from '#protocol/messages/push-telemetry.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import {
  type Api,
  type DecodedFields,
  type Encodable,
  type Fields,
  type ResponseOutputOf,
  ZERO_UUID,
} from '#protocol/schema.js'
import { createAcls, deleteAcls } from '#src/kafka-client/admin/acls.js'
import { configResource } from '#src/kafka-client/admin/configs.js'
import { deleteGroup } from '#src/kafka-client/admin/groups.js'
import { DEFAULT_NAME, quotaResource } from '#src/kafka-client/admin/quotas.js'
import { createTopic, deleteTopic } from '#src/kafka-client/admin/topics.js'
import { deleteCredential, setPassword } from '#src/kafka-client/admin/users.js'
import type { Client } from '#src/kafka-client/client.js'
import { type ApiOutcome, checked } from '#src/kafka-client/failure.js'
import { getTopics } from '#src/kafka-client/partitions.js'
import { AclOperation, AclResourceType, PatternType, PermissionType } from '#src/metadata/acl/acl-codes.js'
import { ResourceType } from '#src/metadata/image.js'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#src/metadata/scram-keys.js'
import { metricsData } from '../src/telemetry/support.js'
import { type GROUP_TYPES, joinIdle } from '../support/idle-member.js'
import { resetConnection } from '../support/network/reset.js'
import { eventually } from '../support/wait.js'
import { webCall } from '../support/web-call.js'
import { connect, partitionsOf, type Round, read, scramLogin, TOPIC, withClient, write } from './clients.js'
import { EXPIRY_MS, HOST, HTTP_TOKEN, NODE_IDS, type SoakNodes } from './nodes.js'

interface Kind {
  /** How many objects of this kind a round creates. */
  readonly count: number
  /** Creates and uses one object. `variant` is its index in the round, and selects how the object ends. */
  readonly churn: (round: Round, name: string, variant: number) => Promise<unknown>
}

export const KINDS: Readonly<Record<string, Kind>> = {
  connection: { count: 12, churn: breakConnection },
  client: { count: 12, churn: visit },
  producer: { count: 60, churn: produceOnce },
  transaction: { count: 6, churn: transact },
  classic: { count: 6, churn: (round, name, variant) => joinGroup(round, name, variant, 'classic') },
  consumer: { count: 6, churn: (round, name, variant) => joinGroup(round, name, variant, 'consumer') },
  streams: { count: 6, churn: (round, name, variant) => joinGroup(round, name, variant, 'streams') },
  share: { count: 6, churn: share },
  topic: { count: 2, churn: useTopic },
  user: { count: 2, churn: logIn },
  schema: { count: 6, churn: registerSchema },
}

/** Creates the topic that lasts for the whole run, and enables quotas and telemetry for all clients. */
export async function prepare(admin: Client): Promise<Pick<Round, 'topicId' | 'partitions'>> {
  await eventually(() => createTopic(admin, TOPIC, { partitions: NODE_IDS.length }))
  const rates = ['producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate']
  const quotas = rates.map(name => ({ name, value: '1000000000' }))
  await quotaResource(admin, { user: DEFAULT_NAME, client: DEFAULT_NAME }).change(quotas, false)
  const configs = Object.entries({ metrics: '*', 'interval.ms': '1000' }).map(([name, value]) => ({
    name,
    value,
    configOperation: 0,
  }))
  const resources = [{ resourceType: ResourceType.CLIENT_METRICS, resourceName: 'all', configs }]
  const request = { resources, validateOnly: false }
  await admin.toController('telemetry', IncrementalAlterConfigs, request, ({ responses }) => responses)
  const [topic] = await eventually(() => getTopics(admin, [TOPIC]))
  return { topicId: topic!.id, partitions: topic!.partitions }
}

/** Reads the metrics of each node, as Prometheus does. */
export async function scrape(nodes: SoakNodes): Promise<void> {
  for (const id of NODE_IDS) {
    const headers = { authorization: `Bearer ${HTTP_TOKEN}` }
    const response = await fetch(`http://${HOST}:${nodes.port(id, 'http')}/metrics`, { headers })
    assert.match(await response.text(), new RegExp(`topic="${TOPIC}"`))
  }
}

/** Breaks a connection during a request, a TLS handshake or SASL authentication, with a reset or a normal close. */
async function breakConnection({ nodes, random }: Round, _name: string, variant: number): Promise<void> {
  const stage = (['request', 'handshake', 'login'] as const)[variant % 3]
  const tcp = connectTcp(nodes.port(random.pick(NODE_IDS), stage === 'request' ? 'PLAINTEXT' : 'SASL_SSL'), HOST)
  await once(tcp, 'connect')
  const socket = stage === 'login' ? connectTls({ socket: tcp, host: HOST, ca: nodes.authority.certificate }) : tcp
  if (stage === 'login') await once(socket, 'secureConnect')
  const start = stage === 'handshake' ? '1603010200010001fc' : '000010000012000000000001'
  await new Promise(resolve => socket.on('error', () => {}).write(Buffer.from(start, 'hex'), resolve))
  if (variant % 2 === 0) resetConnection(tcp)
  else socket.destroy()
}

/**
 * Produces, opens a fetch session and pushes metrics under a new client id. The client then either closes the session,
 * or disconnects while a fetch is waiting.
 */
function visit(round: Round, name: string, variant: number): Promise<void> {
  const partition = round.partitions[variant % NODE_IDS.length]!
  return withClient(connect(round.nodes, name), async client => {
    const offset = await write(round, client, partition)
    const { sessionId } = await read(client, partition, offset)
    const asked = await client.toLeader([partition], GetTelemetrySubscriptions, { clientInstanceId: ZERO_UUID })
    const metrics = metricsData([{ name: `org.apache.kafka.${name}`, value: 1, attributes: { topic: name } }])
    const push = { ...checked(asked, name), terminating: variant % 4 === 0, compressionType: 0, metrics }
    checked(await client.toLeader([partition], PushTelemetry, push), name)
    if (variant % 2 === 0) return void (await read(client, partition, offset, { sessionId, sessionEpoch: -1 }))
    read(client, partition, offset, { sessionEpoch: -1, minBytes: 2 ** 30, maxWaitMs: EXPIRY_MS }).catch(() => {})
    // This round trip on another connection gives the fetch time to arrive.
    await write(round, client, partition)
  })
}

async function produceOnce(round: Round): Promise<void> {
  const { admin } = round
  const request = { transactionalId: null, transactionTimeoutMs: 0 }
  const producer = await admin.retrying(async () => checked(await admin.toAny(InitProducerId, request), 'producer'))
  await write(round, admin, round.random.pick(round.partitions), producer)
}

/** Writes a record and an offset in a transaction, which commits, aborts or times out. */
async function transact(round: Round, transactionalId: string, variant: number): Promise<void> {
  const { admin } = round
  const ask = <Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    request: Encodable<Q>,
    outcomeOf: (response: DecodedFields<R>) => ApiOutcome,
  ) =>
    admin.retrying(async () => {
      const found = await admin.toAny(FindCoordinator, { key: transactionalId, keyType: 1 })
      const response = await admin.toAddress(checked(found, transactionalId), api, request)
      checked(outcomeOf(response), transactionalId)
      return response
    })
  const init = { transactionalId, transactionTimeoutMs: EXPIRY_MS }
  const { producerId, producerEpoch } = await ask(InitProducerId, init, one => one)
  const producer = { transactionalId, producerId, producerEpoch }
  const partition = round.random.pick(round.partitions)
  const added = {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: TOPIC, partitions: [partition.partition] }],
  }
  const outcomeOf = (response: ResponseOutputOf<typeof AddPartitionsToTxn>) => ({
    errorCode: response.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode,
  })
  await ask(upTo(3, AddPartitionsToTxn), added, outcomeOf)
  await write(round, admin, partition, producer)
  const groupId = transactionalId
  await ask(AddOffsetsToTxn, { ...producer, groupId }, one => one)
  const commit = { ...producer, groupId, topics: offsetsOf(TOPIC) }
  await admin.toCoordinator(groupId, upTo(4, TxnOffsetCommit), commit, ({ topics }) => topics[0]!.partitions)
  if (variant % 3 < 2) await ask(EndTxn, { ...producer, committed: variant % 3 === 0 }, one => one)
}

/**
 * Caps the version of an API, to stay with the older transaction protocol. The newer protocol needs a Produce version
 * that this client does not send.
 */
function upTo<Q extends Fields, R extends Fields>(version: number, api: Api<Q, R>): Api<Q, R> {
  return { ...api, versions: { ...api.versions, to: version } }
}

function offsetsOf(name: string) {
  return [{ name, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] }]
}

function commitOffset(admin: Client, groupId: string, topic: string): Promise<unknown> {
  const request = { groupId, memberId: '', topics: offsetsOf(topic) }
  return admin.toCoordinator(groupId, OffsetCommit, request, ({ topics }) => topics[0]!.partitions)
}

/**
 * Commits an offset and joins the group. Depending on `variant`, the member then goes silent, leaves, or leaves and
 * deletes the group. A group that is not deleted expires.
 */
async function joinGroup({ admin }: Round, name: string, variant: number, type: (typeof GROUP_TYPES)[number]) {
  await commitOffset(admin, name, TOPIC)
  const leave = await joinIdle(admin, type, name, TOPIC, EXPIRY_MS)
  if (variant % 3 > 0) await leave()
  if (variant % 3 > 1) await deleteGroup(admin, name)
}

/**
 * Acquires a record in a share session, and then closes or abandons the session. It deletes the group afterwards,
 * because share groups never expire.
 */
async function share(round: Round, groupId: string, variant: number): Promise<void> {
  const { admin, topicId } = round
  const partition = round.random.pick(round.partitions)
  // Some transactions of this round stay open until they time out, which would hide all later records.
  const isolation = (value: string | null) =>
    configResource(admin, 'group', groupId).change([{ name: 'share.isolation.level', value }], false)
  await isolation('read_uncommitted')
  round.later(() => isolation(null))
  const leave = await joinIdle(admin, 'share', groupId, TOPIC)
  await withClient(connect(round.nodes, groupId), async client => {
    const member = { groupId, memberId: round.random.uuid(), forgottenTopicsData: [] }
    const fetch = async (shareSessionEpoch: number, acknowledgementBatches: readonly Acknowledgement[] = []) => {
      const topics = [{ topicId, partitions: [{ partitionIndex: partition.partition, acknowledgementBatches }] }]
      const request = { ...member, shareSessionEpoch, topics, maxWaitMs: 0, minBytes: 1, maxRecords: 1, batchSize: 1 }
      const { responses } = checked(await client.toLeader([partition], ShareFetch, request), groupId)
      return responses[0]?.partitions[0]?.acquiredRecords ?? []
    }
    let epoch = 0
    let acquired = await fetch(epoch++)
    while (acquired.length === 0) {
      assert.ok(epoch < 1000, `${groupId} gets no record`)
      await write(round, admin, partition)
      acquired = await fetch(epoch++)
    }
    if (variant % 2 === 0) await fetch(-1, [{ ...acquired[0]!, acknowledgeTypes: [1] }])
  })
  if (variant % 3 > 0) await leave()
  round.later(() => deleteGroup(admin, groupId))
}

interface Acknowledgement {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

/** Creates a replicated topic, gives it a config, a record, a fetch session and a committed offset, and deletes it. */
async function useTopic(round: Round, name: string, variant: number): Promise<void> {
  const { admin } = round
  await createTopic(admin, name, { partitions: 1 })
  const [topic] = await eventually(() => getTopics(admin, [name]))
  const [partition] = await eventually(() => partitionsOf(admin, name))
  await read(admin, partition!, await write(round, admin, partition!))
  await configResource(admin, 'topic', name).change([{ name: 'retention.bytes', value: String(variant) }], false)
  await commitOffset(admin, TOPIC, name)
  await deleteTopic(admin, name, topic!.id)
}

/**
 * Gives a new user a password, an ACL, a quota and a delegation token. The user then authenticates over TLS with the
 * password, with the token, and with a wrong password.
 */
async function logIn(round: Round, user: string, variant: number): Promise<void> {
  const { admin, nodes } = round
  const acl = {
    resourceType: AclResourceType.TOPIC,
    resourceName: user,
    patternType: variant % 2 === 0 ? PatternType.LITERAL : PatternType.PREFIXED,
    principal: `User:${user}`,
    host: '*',
    operation: AclOperation.ALL,
    permissionType: PermissionType.ALLOW,
  }
  const acls = [acl, { ...acl, resourceName: TOPIC, patternType: PatternType.LITERAL }]
  const setQuota = (value: string | null) =>
    quotaResource(admin, { user }).change([{ name: 'producer_byte_rate', value }], false)
  await Promise.all([createAcls(admin, acls), setQuota('1000000')])
  const credential = await setPassword(admin, user, 'secret', SCRAM_MECHANISMS[0]!, SCRAM_ITERATIONS_MIN)
  // Retry, because a node refuses the credentials until it has the metadata that the controller has just committed.
  const session = async <T>(login: Parameters<typeof scramLogin>, use: (client: Client) => Promise<T>) => {
    const security = await scramLogin(...login)
    return eventually(() => withClient(connect(nodes, user, security), use))
  }
  const { tokenId, hmac } = await session([nodes, user, 'secret'], async client => {
    await write(round, client, round.random.pick(round.partitions))
    const request = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1 }
    return checked(await client.toAny(CreateDelegationToken, request), user)
  })
  await session([nodes, tokenId, Buffer.from(hmac).toString('base64'), 'tokenauth=true'], async () => {})
  if (variant % 2 === 0) {
    const request = { hmac, expiryTimePeriodMs: -1 }
    await session([nodes, user, 'secret'], async one => checked(await one.toAny(ExpireDelegationToken, request), user))
  }
  await assert.rejects(withClient(connect(nodes, user, await scramLogin(nodes, user, 'wrong')), async () => {}))
  await Promise.all([deleteCredential(admin, credential), deleteAcls(admin, acls), setQuota(null)])
}

/** Gives a new subject a config and a schema of one of the three types, and then deletes it permanently. */
async function registerSchema({ nodes, random }: Round, subject: string, variant: number): Promise<void> {
  const call = async (method: string, path: string, body?: object) => {
    const url = `http://${HOST}:${nodes.port(random.pick(NODE_IDS), 'registry')}${path}`
    const result = await webCall(url, { method }, body)
    assert.equal(result.status, 200, `${method} ${path}: ${JSON.stringify(result)}`)
  }
  // Reuse the schema texts in each round. The registry caches the last 1,000 texts, which would look like a leak.
  const name = `Record${variant}`
  const schemas = [
    { schemaType: 'AVRO', schema: JSON.stringify({ type: 'record', name, fields: [] }) },
    { schemaType: 'JSON', schema: JSON.stringify({ type: 'object', title: name }) },
    { schemaType: 'PROTOBUF', schema: `syntax = "proto3"; message ${name} {}` },
  ]
  await call('PUT', `/config/${subject}`, { compatibility: 'FULL' })
  await call('POST', `/subjects/${subject}/versions`, schemas[variant % 3])
  await call('POST', `/compatibility/subjects/${subject}/versions/latest`, schemas[variant % 3])
  // Delete the whole subject only in variant 0, because that leaves a permanent DELETE_SUBJECT record each time.
  const path = variant === 0 ? `/subjects/${subject}` : `/subjects/${subject}/versions/1`
  await call('DELETE', path)
  await call('DELETE', `${path}?permanent=true`)
}
