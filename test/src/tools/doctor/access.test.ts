/** The first line claims that writes and reads work only with evidence, and healthy users get no finding. */

import assert from 'node:assert/strict'
import { rmSync, truncateSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { renderProperties } from '#src/config/properties.js'
import type { startBroker } from '#src/index.js'
import type { DoctorReport } from '#src/tools/doctor/finding.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { eventually } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { diagnose, expectFindings, login, refusing } from '../../cli/doctor/setups.js'
import { ownNodes } from '../../testing/controls/data/own-nodes.js'

type Rules = NonNullable<NonNullable<Parameters<typeof startBroker>[0]>['acls']>

const claimsOf = ({ summary: { canWrite, canRead } }: DoctorReport) => ({ canWrite, canRead })
const ALICE = login('one')

function startWithAcls(context: TestContext, acls: Rules) {
  return startBrokerFor(context, { users: { alice: 'one' }, topics: ['orders'], acls })
}

test('a healthy topic can be written and read, also if it is compacted', async context => {
  const kafka = await startBrokerFor(context, { topics: { table: { config: { 'cleanup.policy': 'compact' } } } })
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report)
  assert.match(
    report.summary.text,
    /^No problems found\. Clients can write and read\. No data is known to be at risk, but 1 /,
  )
})

test('an empty cluster has no problem, and no evidence that writes work', async context => {
  const report = await diagnose((await startBrokerFor(context)).bootstrapServers)
  expectFindings(report)
  assert.deepEqual(claimsOf(report), { canWrite: null, canRead: null })
  assert.match(report.summary.text, /^No problems found\. .* there is no topic yet\./)
})

test('a user without the Write ACL cannot write, which is a finding only for a producer', async context => {
  const { bootstrapServers } = await startWithAcls(context, [{ user: 'alice', allow: 'read', topic: 'orders' }])
  const report = await diagnose(bootstrapServers, ALICE)
  expectFindings(report)
  assert.deepEqual(claimsOf(report), { canWrite: false, canRead: true })
  assert.match(report.summary.text, /^This user can read, but has no ACL to write to orders/)
  expectFindings(await diagnose(bootstrapServers, { ...ALICE, acks: 'all' }), 'warning not-authorized')
})

test('a user who may write, but not read the topic configs, gets no promise', async context => {
  const kafka = await startWithAcls(context, [{ user: 'alice', allow: ['read', 'write'], topic: 'orders' }])
  const report = await diagnose(kafka.bootstrapServers, ALICE)
  expectFindings(report)
  assert.deepEqual(claimsOf(report), { canWrite: null, canRead: true })
  assert.match(report.summary.text, /cannot tell whether this user can write: it may not read the configs of orders/)
})

test("the ACLs of the client's group and transactional id are checked, and no topic is created", async context => {
  const { bootstrapServers } = await startWithAcls(context, [
    { user: 'alice', allow: 'all', topic: '*' },
    { user: 'alice', allow: 'read', group: 'billing' },
  ])
  const allowed = await diagnose(bootstrapServers, { ...ALICE, 'group.id': 'billing' })
  expectFindings(allowed)
  assert.deepEqual(claimsOf(allowed), { canWrite: true, canRead: null })
  assert.match(allowed.summary.text, /no coordinator answers for the group billing/)
  for (const property of ['group.id', 'transactional.id']) {
    const report = await diagnose(bootstrapServers, { ...ALICE, [property]: 'other' })
    expectFindings(report, 'error not-authorized')
    assert.match(report.checks[3]!.detail, /^1 partition in 1 topic/)
  }
})

for (const [setting, expected, canWrite] of [
  ['max.message.bytes=10', 'error topic-config', false],
  ['max.message.bytes=100', 'warning topic-config', null],
  ['max.decompressed.message.bytes=1', 'warning topic-config', null],
  ['message.timestamp.before.max.ms=0', 'warning topic-config', null],
] as const) {
  test(`a topic with ${setting} is a finding until its command has run`, async context => {
    const kafka = await startBrokerFor(context, { topics: ['orders', 'other'] })
    const { ok } = commandsFor(kafka)
    await ok(`configs set --topic orders ${setting}`)
    const report = await diagnose(kafka.bootstrapServers)
    const { commands } = expectFindings(report, expected)
    assert.deepEqual(claimsOf(report), { canWrite, canRead: true })
    await ok(commands![0]!.replace('ottla ', ''))
    expectFindings(await diagnose(kafka.bootstrapServers))
  })
}

test('a topic that validates schemas refuses every write on a broker without a registry', async context => {
  const config = { 'confluent.value.schema.validation': 'true' }
  const kafka = await startBrokerFor(context, { topics: { orders: { config } } })
  expectFindings(await diagnose(kafka.bootstrapServers), 'error topic-config')
})

test('a topic that validates schemas is no finding on a broker with a registry', async context => {
  const config = { 'confluent.value.schema.validation': 'true' }
  const kafka = await startBrokerFor(context, { registry: true, topics: { orders: { config } } })
  expectFindings(await diagnose(kafka.bootstrapServers))
})

test('an application that has lost its Write ACL is told so', async context => {
  const kafka = await startBrokerFor(context, {
    users: { alice: 'one' },
    topics: ['orders'],
    acls: [
      { user: 'alice', allow: 'read', topic: 'orders' },
      { user: 'alice', allow: 'write', topic: 'other' },
    ],
  })
  const file = writeInto(scratchFolder(context), 'alice.properties', renderProperties(Object.entries(ALICE), []))
  const { fails } = commandsFor(kafka)
  await fails(`produce orders --command-config ${file}`, 1, /AUTHORIZATION_FAILED/, { input: 'a\n' })
  const { problem } = expectFindings(await diagnose(kafka.bootstrapServers, ALICE), 'warning not-authorized')
  assert.match(problem, /brokers have refused 1 write to orders/)
})

test("another client's refused writes leave the claim open, and are a finding if they last", async context => {
  const kafka = await startBrokerFor(context, { topics: { table: { config: { 'cleanup.policy': 'compact' } } } })
  const { fails, ok } = commandsFor(kafka)
  const produceWithoutKey = () => fails('produce table', 1, /key/i, { input: 'a\n' })
  await produceWithoutKey()
  const once = await diagnose(kafka.bootstrapServers)
  expectFindings(once)
  assert.match(
    once.summary.text,
    /whether clients can write: brokers have lately refused 1 write to table with INVALID_RECORD\./,
  )

  await ok('produce table --key k', { input: 'a\n' })
  assert.match((await diagnose(kafka.bootstrapServers)).summary.text, /Clients can write and read\./)

  await produceWithoutKey()
  await produceWithoutKey()
  const lasting = await diagnose(kafka.bootstrapServers)
  assert.match(expectFindings(lasting, 'warning requests-refused').fix, /no key in a compacted topic/)
  assert.equal(lasting.summary.canWrite, null)
})

test('a broker that is at its limit of producers is a finding once it has refused one', async context => {
  const node = await ownNodes(context, 1, {}, {}, { producersMax: 1 })
  const bootstrapServers = node.addresses()[0]!
  const { ok, run } = commandsFor({ bootstrapServers })
  await ok('topics create orders')
  await ok('produce orders', { input: 'first\n' })
  expectFindings(await diagnose(bootstrapServers))

  const { stderr } = await run('produce orders --timeout 3s', { input: 'second\n' })
  assert.match(stderr, /run: ottla doctor/)
  const report = await diagnose(bootstrapServers)
  assert.match(expectFindings(report, 'warning producers-refused').problem, /limit of producers is reached on node 1/)
  assert.equal(report.summary.canWrite, null)
})

test('a leader that refuses fetches is no evidence', async context => {
  const kafka = await startBrokerFor(context, { topics: ['orders'] })
  kafka.fault({ api: 'Fetch', error: 'KAFKA_STORAGE_ERROR' })
  const { summary } = await diagnose(kafka.bootstrapServers)
  assert.deepEqual([summary.canRead, summary.isDataAtRisk], [null, null])
  assert.match(summary.text, /the leader of orders-0 answers with KAFKA_STORAGE_ERROR/)
})

test('a transaction that stays open narrows the claim about reads', async context => {
  const kafka = await startBrokerFor(context, { topics: ['orders'] })
  await (await startProducer(() => kafka.brokers, 'slow', 0)).send('orders', 0, ['open'])
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report)
  assert.match(report.summary.text, /but read_committed stops at an open transaction in orders-0\./)
})

test('a quota of a few bytes is a finding, and an ordinary one is not', async context => {
  const kafka = await startBrokerFor(context, { topics: ['orders'] })
  await commandsFor(kafka).ok('configs set --client app producer_byte_rate=1000000')
  expectFindings(await diagnose(kafka.bootstrapServers))
  await commandsFor(kafka).ok('configs set --client app producer_byte_rate=5')
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report, 'warning quota-low')
  assert.deepEqual(claimsOf(report), { canWrite: null, canRead: true })
})

const ADMINISTRATOR: Rules = [{ user: 'alice', allow: 'all', topic: '*', group: '*', cluster: true }]

test('an administrator gets no promise about groups, transactions or a hidden topic', async context => {
  const { bootstrapServers } = await startBrokerFor(context, {
    users: { alice: 'one' },
    topics: ['orders', 'payments'],
    acls: [...ADMINISTRATOR, { user: 'alice', deny: 'all', topic: 'payments' }],
  })
  const { summary } = await diagnose(bootstrapServers, ALICE)
  assert.match(summary.text, /write and read the topics that it may see, but its ACLs for groups are not checked/)
  assert.equal(summary.isDataAtRisk, null)
})

test("another user's Deny ACL and quota do not lower the claims of an administrator", async context => {
  const kafka = await startWithAcls(context, [...ADMINISTRATOR, { user: 'bob', deny: 'all', topic: 'orders' }])
  const file = writeInto(scratchFolder(context), 'alice.properties', renderProperties(Object.entries(ALICE), []))
  for (const [user, rate] of Object.entries({ bob: 1, alice: 1_000_000, '<default>': 1 }))
    await commandsFor(kafka).ok(`configs set --user ${user} producer_byte_rate=${rate} --command-config ${file}`)
  const report = await diagnose(kafka.bootstrapServers, ALICE)
  expectFindings(report)
  assert.deepEqual([report.summary.canWrite, report.summary.isDataAtRisk], [true, false])
})

test('the permission to describe a transactional id is no evidence that writes work', async context => {
  const kafka = await startWithAcls(context, [
    ...ADMINISTRATOR,
    { user: 'alice', allow: 'describe', transactionalId: 'tx' },
  ])
  const { summary } = await diagnose(kafka.bootstrapServers, { ...ALICE, 'transactional.id': 'tx' })
  assert.equal(summary.canWrite, null)
})

test("another user's refused write is named as such", async context => {
  const kafka = await startBrokerFor(context, {
    users: { alice: 'one', bob: 'one' },
    topics: ['orders'],
    acls: [
      ...ADMINISTRATOR,
      { user: 'bob', allow: 'read', topic: 'orders' },
      { user: 'bob', allow: 'write', topic: 'x' },
    ],
  })
  const bob = renderProperties(Object.entries(ALICE), []).replace('alice', 'bob')
  const file = writeInto(scratchFolder(context), 'bob.properties', bob)
  await commandsFor(kafka).fails(`produce orders --command-config ${file}`, 1, /AUTHORIZATION/, { input: 'a\n' })
  assert.match((await diagnose(kafka.bootstrapServers, ALICE)).summary.text, /refused another user 1 write to orders/)
})

test('a config of one leader that refuses every write is found through any broker', async context => {
  const kafka = await startClusterFor(context, { brokers: 2 })
  const addresses = kafka.bootstrapServers.split(',')
  const { ok } = commandsFor(kafka)
  await ok('topics create orders --partitions 2')
  await ok('configs set --broker 2 message.max.bytes=10')
  for (const address of addresses) {
    await eventually(async () => {
      const { ok, summary } = await diagnose(address)
      assert.deepEqual({ ok, canWrite: summary.canWrite }, { ok: false, canWrite: false })
      assert.match(summary.text, /can read, but cannot write to orders-\d\./)
    })
  }
})

for (const [name, value, canRead] of [
  ['group.max.session.timeout.ms', 10_000, null],
  ['offset.metadata.max.bytes', -1, null],
  ['group.initial.rebalance.delay.ms', 600_000, true],
] as const) {
  test(`${name}=${value} lowers the claim about reads`, async context => {
    const kafka = await startBrokerFor(context, { topics: ['orders'], options: { [name]: value } })
    const { summary } = await diagnose(kafka.bootstrapServers)
    assert.equal(summary.canRead, canRead)
    assert.ok(summary.text.includes(`${name}=${value}`), summary.text)
  })
}

for (const [what, harm] of [
  ['deleted', (folder: string) => rmSync(folder, { recursive: true })],
  ['truncated', (folder: string) => truncateSync(`${folder}/${'0'.repeat(20)}.log`)],
] as const) {
  test(`a log that is ${what} under a running broker is found without a consumer`, async context => {
    const dataDirectory = scratchFolder(context)
    const kafka = await startBrokerFor(context, { dataDirectory, topics: ['orders'] })
    await commandsFor(kafka).ok('produce orders', { input: 'a\n' })
    expectFindings(await diagnose(kafka.bootstrapServers))
    harm(`${dataDirectory}/orders-0`)
    await eventually(async () => {
      const report = await diagnose(kafka.bootstrapServers)
      assert.match(expectFindings(report, 'warning replica-damaged').problem, /has deleted or truncated/)
      assert.equal(report.summary.isDataAtRisk, null)
    })
  })
}

test('an inter-broker address that alone does not answer leaves writes and stops open', async context => {
  const kafka = await startClusterFor(context, { brokers: 1, topics: ['orders'] })
  const closed = await refusing(context)
  for (const address of [closed, kafka.brokers[0]])
    await kafka.addNode({
      options: {
        listeners: 'PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0',
        'listener.security.protocol.map': 'INSIDE:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
        'advertised.listeners': `PLAINTEXT://127.0.0.1:0,INSIDE://${address}`,
        'inter.broker.listener.name': 'INSIDE',
      },
    })
  await eventually(async () => {
    const { summary } = await diagnose(kafka.brokers[0]!)
    assert.ok(summary.text.includes(`followers may not reach node 2 at ${closed}.`), summary.text)
    assert.deepEqual([summary.canWrite, summary.safeToStop], [null, null])
  })
})

test('client configs with which nothing can be sent or assigned are errors', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { topics: ['orders'] })
  const assigning = (name: string) => ({ 'group.protocol': 'consumer', 'group.remote.assignor': name })
  expectFindings(await diagnose(bootstrapServers, assigning('range')))
  for (const properties of [assigning('nope'), { 'max.request.size': '10' }])
    expectFindings(await diagnose(bootstrapServers, properties), 'error client-options')
})

test('a group protocol that the brokers have turned off is an error', async context => {
  const options = { 'group.coordinator.rebalance.protocols': 'classic' }
  const { bootstrapServers } = await startBrokerFor(context, { topics: ['orders'], options })
  expectFindings(await diagnose(bootstrapServers, { 'group.protocol': 'consumer' }), 'error client-options')
})

test('reads are in doubt if the first group could not create its offsets topic', async context => {
  const kafka = await startBrokerFor(context, { topics: ['orders'] })
  await commandsFor(kafka).ok('configs set --broker 1 cordoned.log.dirs=*')
  await eventually(async () => assert.equal((await diagnose(kafka.bootstrapServers)).summary.canRead, null))
})

test('a connection quota of one address leaves the claims open, and is no finding', async context => {
  const kafka = await startBrokerFor(context, { topics: ['orders'] })
  await commandsFor(kafka).ok('configs set --ip 192.0.2.1 connection_creation_rate=1')
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report)
  assert.deepEqual(claimsOf(report), { canWrite: null, canRead: null })
})
