/** The first line claims that writes and reads work only with evidence, and healthy users get no finding. */

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { renderProperties } from '#src/config/properties.js'
import type { startBroker } from '#src/index.js'
import type { DoctorReport } from '#src/tools/doctor/finding.js'
import { scratchFolder, writeInto } from '../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { startProducer } from '../../../support/transactional-producer.js'
import { commandsFor } from '../../cli/admin/run.js'
import { diagnose, expectFindings, login } from '../../cli/doctor/setups.js'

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
  assert.match(report.summary.text, /^No problems found\. Clients can write and read\. No data is at risk, but 1 /)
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
  assert.match(report.summary.text, /^The nodes show no fault\. This user can read, but has no ACL to write to orders/)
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
