import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { AlterConfigs } from '#protocol/messages/alter-configs.js'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { CreateDelegationToken } from '#protocol/messages/create-delegation-token.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { ExpireDelegationToken } from '#protocol/messages/expire-delegation-token.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { SCRUB_REQUEST_TAG } from '#protocol/ottla/scrub-tag.js'
import { type PartitionWrite, WriteCopies } from '#protocol/ottla/write-copies.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { COPY_WRITER_OPTION, formatCopyWriter } from '#src/config/copy-writer.js'
import { startBroker, startCluster } from '#src/index.js'
import { Client } from '#src/kafka-client/client.js'
import { accessOfFile } from '#src/kafka-client/dial-security.js'
import { ALL_ACLS, allow } from '../../../support/acls.js'
import { assertNoErrors } from '../../../support/assertions/logged-errors.js'
import { plainLogin } from '../../../support/clients/kafka-client.js'
import { connectTo } from '../../../support/cluster-client.js'
import { sourceBatches } from '../../../support/copied-batches.js'
import { guardedRequests, servedAs } from '../../../support/guarded-requests.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { folderWith } from '../../../support/system/scratch-folder.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import { until } from '../../../support/wait.js'
import { bearer, webCall } from '../../../support/web-call.js'
import { commandsFor } from '../../cli/admin/run.js'
import { WRITER } from '../../copies/support.js'

type Logger = ReturnType<typeof keepingLogger>

/** Removes all lines from the logger, and returns those of the audit log as text. */
function takeAudit(logger: Logger): string[] {
  const lines = logger.lines.splice(0)
  assertNoErrors(lines)
  return lines
    .filter(({ message }) => message.startsWith('administrative change'))
    .map(({ fields }) => fields as Record<string, string>)
    .map(({ action, object, details, principal, client, result, dryRun }) =>
      [action, object, details && `[${details}]`, principal, client, result, dryRun && 'dry run']
        .filter(Boolean)
        .join(' '),
    )
}

const logger = keepingLogger()
const kafka = await startCluster({
  brokers: 1,
  logger,
  console: true,
  registry: true,
  users: { admin: 'admin-secret', guest: 'guest-secret' },
  superUsers: ['admin'],
  acls: [],
  options: { 'delegation.token.secret.key': 'key-secret' },
})
/** This broker is not a controller, so it must forward admin requests. */
const broker = await kafka.addNode()
const [admin, guest] = [await logIn('admin'), await logIn('guest')]
after(() => {
  for (const client of [admin, guest]) client.close()
  return kafka.close()
})

async function logIn(user: string): Promise<Client> {
  const properties = plainLogin(user, `${user}-secret`)
  const settings = await loadClientSettings({ bootstrapServer: kafka.bootstrapServers, timeout: 30_000 })
  const client = new Client({ ...settings, security: await accessOfFile(user, Buffer.from(properties)) }, () => {})
  await client.metadata([])
  return client
}

test('a change is logged once with its real client, whether it is forwarded, automatic or refused', async () => {
  for (const nodeId of [1, broker.nodeId]) {
    takeAudit(logger)
    await admin.toBroker(nodeId, Metadata, { topics: [{ name: 'orders' }], allowAutoTopicCreation: true })
    for (const client of [guest, admin]) {
      await client.toBroker(nodeId, DeleteTopics, {
        topics: [{ name: 'orders', topicId: ZERO_UUID }],
        timeoutMs: 30_000,
      })
    }
    assert.deepEqual(takeAudit(logger), [
      'CreateTopics topic orders [partitions=1,replicationFactor=1] User:admin 127.0.0.1 OK',
      'DeleteTopics topic orders User:guest 127.0.0.1 TOPIC_AUTHORIZATION_FAILED',
      'DeleteTopics topic orders User:admin 127.0.0.1 OK',
    ])
  }
})

test('each part of a split request is logged once, without secret values, and a dry run is not', async () => {
  const set = (name: string, value: string) => ({ name, value, configOperation: 0 })
  const ofCluster = [set('log.retention.ms', '5000'), set('my.plugin', 'hush')]
  const ofBroker = [
    set('listener.name.x.ssl.key.password', 'hush'),
    set('sasl.oauthbearer.jwks.endpoint.url', 'https://me:hush@idp.invalid/keys'),
    set('message.max.bytes', 'hush'),
  ]
  const resources = [
    { resourceType: 4, resourceName: '', configs: ofCluster },
    { resourceType: 4, resourceName: '2', configs: ofBroker },
    { resourceType: 8, resourceName: '2', configs: [set('root', 'INFO')] },
  ]
  takeAudit(logger)
  for (const validateOnly of [true, false])
    await admin.toBroker(2, IncrementalAlterConfigs, { resources, validateOnly })
  assert.deepEqual(
    takeAudit(logger).map(line => line.replace(/^\w+ | User:admin 127.0.0.1/g, '')),
    [
      'cluster [log.retention.ms=5000,my.plugin=(hidden)] OK',
      `broker 2 [${ofBroker.map(({ name }) => `${name}=(hidden)`)}] INVALID_REQUEST`,
      'broker-logger 2 [root=INFO] OK',
    ],
  )
})

test('a token is named by its id, and a deleted ACL by itself instead of its filter', async () => {
  takeAudit(logger)
  const { tokenId, hmac } = await admin.toBroker(2, CreateDelegationToken, { renewers: [], maxLifetimeMs: -1 })
  await admin.toBroker(2, ExpireDelegationToken, { hmac, expiryTimePeriodMs: -1 })
  await admin.toBroker(2, CreateAcls, { creations: [allow('bob', 'READ', 'TOPIC', 'pay*')] })
  await admin.toBroker(2, DeleteAcls, { filters: [{ ...ALL_ACLS, principalFilter: 'User:bob' }] })
  const acl = 'topic pay [principal=User:bob,host=*,operation=READ,permission=ALLOW,pattern=PREFIXED]'
  assert.deepEqual(
    takeAudit(logger).map(line => line.replace(' User:admin 127.0.0.1 OK', '')),
    [
      `CreateDelegationToken token ${tokenId} [owner=User:admin]`,
      `ExpireDelegationToken token ${tokenId} [expiryTimePeriodMs=-1]`,
      `CreateAcls ${acl}`,
      `DeleteAcls ${acl}`,
    ],
  )
})

test('giving up damaged records is logged with its offsets, also if it is denied', async () => {
  await kafka.createTopics({ damaged: { replicationFactor: 2 } })
  const loss = { topic: 'damaged', partition: 0, ranges: [{ fromOffset: 5, toOffset: 9 }], unreachable: [3] }
  const request = { topics: [], ...SCRUB_REQUEST_TAG.write({ action: 'give-up', ...loss }) }
  takeAudit(logger)
  for (const client of [guest, admin]) await client.toBroker(2, DescribeLogDirs, request)
  const change = 'GiveUpDamaged topic damaged [partition 0 offsets 5 to 8,ignore unreachable broker 3]'
  assert.deepEqual(takeAudit(logger), [
    `${change} User:guest 127.0.0.1 CLUSTER_AUTHORIZATION_FAILED`,
    `${change} User:admin 127.0.0.1 OK`,
  ])
})

test('the start of a scrub is logged, and a request for its status is not', async () => {
  takeAudit(logger)
  for (const action of ['scrub', 'status']) {
    const tag = SCRUB_REQUEST_TAG.write({ action, ranges: [], unreachable: [] })
    await admin.toBroker(2, DescribeLogDirs, { topics: [], ...tag })
  }
  assert.deepEqual(takeAudit(logger), ['Scrub broker 2 User:admin 127.0.0.1 OK'])
})

test('a copy writer is logged when it deletes, aborts or is denied, but not when it appends', async () => {
  const writer = formatCopyWriter(WRITER)
  const placement = { numPartitions: -1, replicationFactor: -1, assignments: [{ partitionIndex: 0, brokerIds: [2] }] }
  const topics = [{ name: 'copy', ...placement, configs: [{ name: COPY_WRITER_OPTION, value: writer }] }]
  const { topicId } = (await admin.toBroker(2, CreateTopics, { topics, timeoutMs: 30_000 })).topics[0]!
  const write = async (client: Client, fields: Partial<PartitionWrite>) => {
    const place = { topicId, partition: 0, leaderEpochMin: 0, afterOffset: 0 }
    const writes = [{ ...place, startOffset: 0, abortsOpen: false, records: Buffer.alloc(0), ...fields }]
    const copies = { writer, timeoutMs: 30_000, writes }
    return (await client.toBroker(2, WriteCopies, { markers: [], copies })).copies!.results[0]
  }
  takeAudit(logger)

  await until(async () => (await write(admin, { records: sourceBatches([0, 1, 2]) }))?.endOffset === 3)
  await write(admin, { startOffset: 2 })
  await write(admin, { startOffset: 2, abortsOpen: true })
  await write(guest, {})

  assert.deepEqual(takeAudit(logger), [
    'WriteCopies topic copy [partition 0 delete before offset 2] User:admin 127.0.0.1 OK',
    'WriteCopies topic copy [partition 0 abort open transactions] User:admin 127.0.0.1 OK',
    'WriteCopies cluster User:guest 127.0.0.1 CLUSTER_AUTHORIZATION_FAILED',
  ])
})

test('the refusal of every administrative API is logged with its error, and other requests log nothing', async () => {
  await kafka.createTopics({ guarded: 1 })
  const topicId = (await admin.toAny(Metadata, { topics: [{ name: 'guarded' }] })).topics[0]!.topicId
  const actions = new Set<string>()
  for (const guarded of guardedRequests([{ name: 'guarded', topicId }])) {
    const served = servedAs(guarded).find(({ kind }) => kind === 'broker')
    if (served === undefined || guarded.to !== undefined || guarded.api.includes('Telemetry')) continue
    takeAudit(logger)
    await guest.toBroker(2, served.api, { ...guarded.request, validateOnly: false })
    for (const line of takeAudit(logger)) {
      assert.match(line, new RegExp(`^${guarded.api} .* User:guest 127.0.0.1 ${guarded.error}$`))
      assert.doesNotMatch(line, /undefined/)
      actions.add(guarded.api)
    }
  }
  // These are all audited APIs except LeaveGroup. Its sample request comes from a group member, which is not audited.
  const audited = `OffsetCommit CreateTopics DeleteTopics DeleteRecords InitProducerId WriteTxnMarkers
    CreateAcls DeleteAcls AlterConfigs AlterReplicaLogDirs CreatePartitions CreateDelegationToken
    RenewDelegationToken ExpireDelegationToken DeleteGroups ElectLeaders IncrementalAlterConfigs
    AlterPartitionReassignments OffsetDelete AlterClientQuotas AlterUserScramCredentials UpdateFeatures
    UnregisterBroker AddRaftVoter RemoveRaftVoter AlterShareGroupOffsets DeleteShareGroupOffsets
    UnregisterController`.split(/\s+/)
  assert.deepEqual([...actions].sort(), audited.sort())
})

test('a dry run that lacks the permission is logged once, so a refused command is too', async context => {
  const topicId = (await admin.toAny(Metadata, { topics: [{ name: 'guarded' }] })).topics[0]!.topicId
  const actions = new Set<string>()
  for (const guarded of guardedRequests([{ name: 'guarded', topicId }])) {
    const served = servedAs(guarded).find(({ kind }) => kind === 'broker')
    if (
      served === undefined ||
      !/^(CreateTopics|CreatePartitions|UpdateFeatures|.*Alter(Configs|ClientQuotas))$/.test(guarded.api)
    )
      continue
    takeAudit(logger)
    await guest.toBroker(2, served.api, { ...guarded.request, validateOnly: true })
    for (const line of takeAudit(logger)) {
      assert.match(line, new RegExp(` User:guest 127.0.0.1 ${guarded.error} dry run$`))
      actions.add(guarded.api)
    }
  }
  assert.equal(actions.size, 6, [...actions].join())

  const folder = folderWith(context, { guest: plainLogin('guest', 'guest-secret') })
  for (const change of ['--user guest producer_byte_rate=5', '--cluster num.partitions=2']) {
    await commandsFor(kafka).run(`configs set ${change} --command-config ${join(folder, 'guest')}`)
  }
  assert.deepEqual(takeAudit(logger), [
    'AlterClientQuotas user guest [producer_byte_rate=5] User:guest 127.0.0.1 CLUSTER_AUTHORIZATION_FAILED dry run',
    'IncrementalAlterConfigs cluster [num.partitions=2] User:guest 127.0.0.1 CLUSTER_AUTHORIZATION_FAILED dry run',
  ])
})

test('the registry and the console log their changes with the user and the address of the HTTP client', async () => {
  const url = `${kafka.registryUrl}/subjects/a%0Ab`
  await webCall(`${url}/versions`, { auth: 'admin:admin-secret' }, { schema: '"int"' })
  await kafka.createTopics({ shown: 1 })
  const { key } = (
    await webCall(`${kafka.consoleUrl}/api/session`, {}, { username: 'admin', password: 'admin-secret' })
  ).body
  takeAudit(logger)
  const auth = 'admin:admin-secret'
  await webCall(`${kafka.registryUrl}/subjects/s/versions`, { auth }, { schema: '"string"' })
  await webCall(`${kafka.registryUrl}/subjects/s`, { auth }, { schema: '"string"' })
  await webCall(`${kafka.registryUrl}/config/s`, { auth, method: 'PUT' }, { compatibility: 'NONE' })
  await webCall(url, { auth: 'admin:wrong', method: 'DELETE' })
  await webCall(`${kafka.consoleUrl}/api/subject?subject=s&permanent=false`, { ...bearer(key), method: 'DELETE' })
  await webCall(`${kafka.consoleUrl}/api/topic?topic=shown&id=x`, { method: 'DELETE' })
  assert.deepEqual(
    takeAudit(logger).map(line => line.replace(/id=\d+(,version=1)?/, 'id')),
    [
      'RegisterSchema subject s [id] User:admin 127.0.0.1 OK',
      'SetRegistryConfig subject s [compatibility=NONE] User:admin 127.0.0.1 OK',
      'DeleteSubject subject a\\nb <not logged in> 127.0.0.1 HTTP 401',
      'DeleteSubject subject s [permanent=false] User:admin 127.0.0.1 OK',
      'Console DELETE /api/subject subject s User:admin 127.0.0.1 OK',
      'Console DELETE /api/topic topic shown <not logged in> 127.0.0.1 HTTP 401',
    ],
  )
})

test('the registry logs the fields that a request sets or removes, and the subject behind an alias', async () => {
  const call = (method: string, path: string, body?: object) =>
    webCall(`${kafka.registryUrl}${path}`, { auth: 'admin:admin-secret', method }, body)
  const rule = { name: 'e', kind: 'TRANSFORM', type: 'ENCRYPT', mode: 'WRITEREAD', params: { key: 'hush' } }
  takeAudit(logger)
  await call('PUT', '/config/real', { compatibility: 'NONE', overrideRuleSet: { domainRules: [rule] }, hush: 1 })
  await call('PUT', '/config/real', { overrideRuleSet: null })
  await call('PUT', '/config/nick', { alias: 'real' })
  await call('POST', '/subjects/nick/versions', { schema: '"long"' })
  await call('DELETE', '/subjects/nick')
  await call('PUT', '/mode/nick', { mode: 'READONLY' })
  await call('PUT', '/mode/nick', { mode: null })
  assert.deepEqual(
    takeAudit(logger).map(line => line.replace(/,id=\d+(,version=1)?| User:admin 127.0.0.1 OK/g, '')),
    [
      'SetRegistryConfig subject real [compatibility=NONE,set overrideRuleSet]',
      'SetRegistryConfig subject real [unset overrideRuleSet]',
      'SetRegistryConfig subject nick [alias=real]',
      'RegisterSchema subject real [throughAlias=nick]',
      'DeleteSubject subject real [throughAlias=nick]',
      'SetRegistryMode subject nick [mode=READONLY]',
      'SetRegistryMode subject nick [unset mode]',
    ],
  )
})

test('a line of the console names the object in the body of the request', async () => {
  const login = { username: 'admin', password: 'admin-secret' }
  const { key } = (await webCall(`${kafka.consoleUrl}/api/session`, {}, login)).body
  for (const [path, body, object] of [
    ['/api/topics?topic=decoy', { topic: 'made' }, 'topic made'],
    ['/api/groups/reset', { group: 'g' }, 'group g'],
    ['/api/access/users', { user: 'bob', password: 'hush' }, 'user bob'],
    ['/api/access/quotas', { entity: { user: 'bob', 'client-id': 'app' } }, 'client-id app, user bob'],
    ['/api/configs', { type: 'broker', name: '2' }, 'broker 2'],
    ['/api/configs', { type: 'cluster' }, 'cluster'],
    ['/api/groups/delete', { group: { password: 'hush' } }, 'cluster'],
  ] as const) {
    takeAudit(logger)
    await webCall(`${kafka.consoleUrl}${path}`, bearer(key), body)
    assert.match(takeAudit(logger).at(-1)!, new RegExp(`^Console POST \\S+ ${object} User:admin`))
  }
})

test('the line of AlterConfigs says that it removes all other configs', async () => {
  takeAudit(logger)
  const configs = [{ name: 'retention.ms', value: '5000' }]
  await admin.toBroker(2, AlterConfigs, {
    resources: [{ resourceType: 2, resourceName: 'guarded', configs }],
    validateOnly: false,
  })
  assert.deepEqual(takeAudit(logger), [
    'AlterConfigs topic guarded [retention.ms=5000,unset all other configs] User:admin 127.0.0.1 OK',
  ])
})

test('successful changes have their details, and a consumer that keeps committing is logged three times', async () => {
  const logger = keepingLogger()
  await using plain = await startBroker({ logger, topics: ['t'] })
  const { ok } = commandsFor(plain)
  const take = () => takeAudit(logger).map(line => line.replace(' User:ANONYMOUS 127.0.0.1 OK', ''))
  assert.deepEqual(take(), ['CreateTopics topic t [partitions=1,replicationFactor=1] Node:1 OK'])
  await ok('produce t', { input: 'a\nb\n' })
  await ok('groups reset-offsets g --topic t --to 1 --yes')
  await ok('topics alter t --partitions 2 --yes')
  await ok('configs set --user bob producer_byte_rate=5')
  await ok('users set bob --mechanism SCRAM-SHA-512', { input: 'hush' })
  await ok('topics truncate t --before 2 -p 0 --yes')
  const peer = await connectTo(plain.bootstrapServers)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: 'hush' }] }]
  for (let count = 0; count < 10; count++) await peer.send(OffsetCommit, 8, { groupId: 'own', memberId: '', topics })
  await peer.send(DeleteGroups, 2, { groupsNames: ['g'] })
  await peer.send(AlterPartitionReassignments, 0, {
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [1] }] }],
  })
  peer.close()
  assert.deepEqual(
    take().filter(line => !line.includes('__consumer_offsets')),
    [
      'OffsetCommit group g [t-0=1]',
      'CreatePartitions topic t [partitions=2]',
      'AlterClientQuotas user bob [producer_byte_rate=5]',
      'AlterUserScramCredentials user bob [set SCRAM-SHA-512]',
      'DeleteRecords topic t [partition 0 before offset 2]',
      ...Array.from({ length: 3 }, () => 'OffsetCommit group own [t-0=2]'),
      'DeleteGroups group g',
      'AlterPartitionReassignments topic t [partition 0 to brokers 1]',
    ],
  )
})

test("the address of a client survives the Envelope, and a coordinator's markers are not logged", async context => {
  const { connect, ask, logger } = await startVirtualNode(context)
  const client = connect('10.0.0.7')
  await ask(client, Metadata, 12, { topics: [{ name: 't' }], allowAutoTopicCreation: true })
  const markers = [
    {
      producerId: 7,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      transactionResult: false,
      topics: [{ name: 't', partitionIndexes: [0] }],
    },
  ]
  for (const clientId of ['markers-2', 'broker-2-txn-marker-sender', 'tool']) {
    client.clientId = clientId
    await ask(client, WriteTxnMarkers, 1, { markers })
  }
  assert.deepEqual(takeAudit(logger), [
    'CreateTopics topic t [partitions=1,replicationFactor=1] User:ANONYMOUS 10.0.0.7 OK',
    'WriteTxnMarkers producer 7 [abort t-0] User:ANONYMOUS 10.0.0.7 OK',
  ])
})
