import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import { reportText } from '#src/cli/doctor/report.js'
import { diskFindings } from '#src/tools/doctor/disks.js'
import type { Cause } from '#src/tools/doctor/finding.js'
import { voterFindings } from '#src/tools/doctor/quorum.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startBrokerFor, startClusterFor } from '../../../support/system/started-nodes.js'
import { until } from '../../../support/wait.js'
import { expectParses } from '../../cli/admin/dry-program.js'
import { commandsFor } from '../../cli/admin/run.js'
import { createTopic, diagnose, expectFindings, forward, login, namesOf } from '../../cli/doctor/setups.js'

const HOUR_MS = 3_600_000

test('a healthy cluster passes every check', async context => {
  const kafka = await startClusterFor(context, { nodeOptions: id => ({ 'broker.rack': `rack-${id}` }) })
  await createTopic(kafka.brokers[0]!, 'orders', [1, 2, 3], 2)
  const report = await diagnose(kafka.bootstrapServers)
  expectFindings(report)
  assert.deepEqual(
    report.checks.map(({ status }) => status),
    Array(16).fill('ok'),
  )
  assert.doesNotMatch(reportText(report), /you may see|options|copies/)
  assert.match(reportText(report), /looked for hanging transactions in \d+ partition/)
})

test('the doctor sends only requests that read', async context => {
  const keys = new Set<number>()
  const address: string = await forward(
    context,
    () => direct,
    bytes => keys.add(bytes.readInt16BE(4)).size > 0,
  )
  const { port } = await startBrokerFor(context, { options: { 'advertised.listeners': `PLAINTEXT://${address}` } })
  const direct = `127.0.0.1:${port}`
  expectFindings(await diagnose(address))
  // Metadata, ListGroups, ApiVersions, DescribeConfigs, DescribeLogDirs, ListPartitionReassignments,
  // DescribeClientQuotas, DescribeQuorum and DescribeCluster
  assert.deepEqual(keys, new Set([3, 16, 18, 32, 35, 46, 48, 55, 60]))
  assert.equal((await diagnose(address)).checks[3]!.detail, '0 partitions in 0 topics')
})

test('a user without permissions gets skipped checks, and no findings', async context => {
  const { bootstrapServers } = await startBrokerFor(context, { users: { alice: 'one' }, acls: [] })
  const report = await diagnose(bootstrapServers, login('one'))
  expectFindings(report)
  const skipped = report.checks.filter(({ status }) => status === 'skipped').map(({ name }) => name)
  assert.deepEqual(skipped, ['disks', 'integrity', 'options', 'quorum', 'clock', 'balance'])
  const qualified = report.checks.filter(({ detail }) => detail.endsWith(' that you may see')).map(({ name }) => name)
  assert.deepEqual(qualified, [
    'partitions',
    'access',
    'offsets',
    'transactions',
    'tiering',
    'backups',
    'copies',
    'groups',
  ])
})

test('a request without a response fails only its own check', async context => {
  const isOther = (bytes: Buffer) => bytes.readInt16BE(4) !== DescribeLogDirs.key
  const address: string = await forward(context, () => `127.0.0.1:${port}`, isOther)
  const { port } = await startBrokerFor(context, { options: { 'advertised.listeners': `PLAINTEXT://${address}` } })
  const report = await diagnose(address, {}, { timeoutMs: 12_000 })
  assert.match(expectFindings(report, 'error incomplete').problem, /disks .* DescribeLogDirs/)
  const notOk = report.checks.filter(({ status }) => status !== 'ok').map(({ name, status }) => `${name}: ${status}`)
  assert.deepEqual(notOk, ['disks: error', 'integrity: skipped', 'balance: skipped'])
})

test('a stopped broker leaves partitions offline, blocked and under-replicated until it is back', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const second = await kafka.addNode()
  const address = kafka.brokers[0]!
  await createTopic(address, 'alone', [2])
  await createTopic(address, 'strict', [1, 2], 2)
  await createTopic(address, 'orders', [1, 2])
  await createTopic(address, 'moving', [1])
  await second.stop()
  const topics = [{ name: 'moving', partitions: [{ partitionIndex: 0, replicas: [1, 2] }] }]
  const moved = await askAddress(address, AlterPartitionReassignments, { topics })
  assert.equal(moved.responses[0]!.partitions[0]!.errorCode, 0)
  const report = await until(
    () => diagnose(address),
    one => namesOf(one).includes('warning broker-down'),
  )
  const warnings = ['warning broker-down', 'warning under-replicated', 'warning min-isr']
  expectFindings(report, 'error partitions-offline', 'error under-min-isr', ...warnings)
  assert.deepEqual(
    report.causes.map(({ id }) => id),
    ['broker-down', 'min-isr'],
  )
  const [{ problem, consequences, steps }] = report.causes as [Cause]
  assert.match(problem, /^Node 2 has been down for [\d.]+ seconds?\.$/)
  assert.deepEqual(consequences, [
    'Reads and writes fail in 1 partition without a leader: alone-0.',
    'Writes with acks=all fail in 1 partition with too few replicas in sync: strict-0.',
    '1 partition is under-replicated: orders-0. If another node fails, 1 of them can stop accepting writes with acks=all.',
  ])
  // No node can take the replicas of node 2, and no replica of alone-0 can be elected.
  assert.deepEqual(
    steps.flatMap(({ commands }) => commands),
    ['ottla configs set --topic strict min.insync.replicas=1'],
  )
  assert.deepEqual(
    { ...report.summary, text: '' },
    { text: '', canWrite: false, canRead: false, isDataAtRisk: true, safeToStop: [] },
  )
  await second.start()
  expectFindings(
    await until(
      () => diagnose(address),
      ({ findings }) => findings.length === 1,
    ),
    'warning min-isr',
  )
})

test('a report says so if it lacks advice because planning has failed', async context => {
  const kafka = await startClusterFor(context)
  await kafka.nodes[2]!.stop()
  kafka.fault({ api: 'ListPartitionReassignments', error: 'UNKNOWN_SERVER_ERROR' })
  const { checks } = await diagnose(kafka.brokers[0]!)
  assert.match(checks.at(-1)!.detail, /^cannot tell whether replicas can be moved: .*UNKNOWN_SERVER_ERROR/)
})

test('a cluster without its voters', async context => {
  const kafka = await startClusterFor(context, { brokers: 1 })
  const second = await kafka.addNode()
  kafka.nodes[0]!.kill()
  const report = await diagnose(second.bootstrapServers, {}, { timeoutMs: 12_000 })
  second.kill()
  assert.match(
    expectFindings(report, 'error no-controller', 'error advertised-unreachable', 'warning broker-down').problem,
    /may be stale/,
  )
  assert.match(report.findings[0]!.problem, / No active controller responds \(asked through \S+\)/)
  assert.match(report.summary.text, /^The controllers have no quorum\./)
  assert.match(report.findings[1]!.fix, /broker runs/)
  assert.match(report.checks.find(({ name }) => name === 'integrity')!.detail, /; no response from \w+ 1$/)
})

test('a connection that a timeout has closed does not make the broker seem old', async context => {
  const isOther = (bytes: Buffer) => bytes.readInt16BE(4) !== DescribeCluster.key
  const address: string = await forward(context, () => `127.0.0.1:${port}`, isOther)
  const { port } = await startBrokerFor(context, { options: { 'advertised.listeners': `PLAINTEXT://${address}` } })
  const { checks } = await diagnose(address, {}, { timeoutMs: 18_000 })
  assert.match(checks.find(({ name }) => name === 'integrity')!.detail, /^0 damaged replicas/)
})

test('replicas in one rack, and brokers with different options', async context => {
  const nodeOptions = (id: number) => (id < 3 ? { 'broker.rack': 'a' } : { 'broker.rack': 'b', 'num.partitions': 6 })
  const address = (await startClusterFor(context, { nodeOptions })).brokers[0]!
  await createTopic(address, 'together', [1, 2])
  await createTopic(address, 'apart', [1, 3])
  const report = await diagnose(address)
  assert.match(expectFindings(report, 'warning single-rack', 'warning broker-options').problem, /: together-0\.$/)
  assert.equal(report.findings[1]!.problem, 'num.partitions differs: 1 on node 2, 6 on node 3.')
})

for (const [name, value, expected] of [
  ['offsets.topic.replication.factor', 3, 'error replication-factor'],
  ['default.replication.factor', 3, 'error replication-factor'],
  ['transaction.state.log.replication.factor', 3, 'warning replication-factor'],
  ['message.max.bytes', 200_000_000, 'warning broker-options'],
] as const) {
  test(`a single node with ${name}=${value}, and the proposed settings`, async context => {
    const at = async (options: Record<string, string | number>) =>
      diagnose((await startBrokerFor(context, { options })).bootstrapServers)
    const { settings } = expectFindings(await at({ [name]: value }), expected)
    expectFindings(await at({ [name]: value, ...settings }))
  })
}

test('conflicting options of a client, and the proposed settings', async context => {
  const { bootstrapServers } = await startBrokerFor(context)
  expectFindings(await diagnose(bootstrapServers, { 'group.protocol': 'consumer' }))
  await commandsFor({ bootstrapServers }).ok('features downgrade group.version=0 --yes')
  for (const [severity, properties] of [
    ['error', { 'session.timeout.ms': '1' }],
    ['error', { 'session.timeout.ms': '99000000' }],
    ['error', { 'session.timeout.ms': '9000', 'heartbeat.interval.ms': '9000' }],
    ['error', { 'transaction.timeout.ms': '3600000' }],
    ['error', { 'enable.idempotence': 'true', acks: '1' }],
    ['error', { 'group.protocol': 'CONSUMER' }],
    ['warning', { 'max.request.size': '5000000' }],
  ] as const) {
    const { settings } = expectFindings(await diagnose(bootstrapServers, properties), `${severity} client-options`)
    expectFindings(await diagnose(bootstrapServers, { ...properties, ...settings }))
  }
})

test('a clock difference is an error if it makes the broker reject records', async context => {
  const { bootstrapServers } = await startBrokerFor(context)
  const ahead = (ms: number) => diagnose(bootstrapServers, {}, { wallTime: () => Date.now() + ms })
  expectFindings(await ahead(1000))
  assert.match(expectFindings(await ahead(2 * HOUR_MS), 'error clock').problem, /7\d{3} s ahead .*INVALID_TIMESTAMP/)
  assert.match(expectFindings(await ahead(-2 * HOUR_MS), 'warning clock').problem, /7\d{3} s behind/)
})

test('a voter is behind if it has not caught up for ten seconds', () => {
  const now = 1e12
  const times = [
    [now, now],
    [now, -1],
    [now, now - 11_000],
    [-1, -1],
    [now - 9000, now - 9000],
  ] as const
  const voters = times.map(([lastFetchTimestamp, lastCaughtUpTimestamp], replicaId) => {
    return { replicaId, logEndOffset: 0, lastFetchTimestamp, lastCaughtUpTimestamp }
  })
  const [finding] = voterFindings({ leaderId: 0, leaderTime: now, aheadMs: 0, voters, observers: [] })
  assert.match(finding!.problem, /^Nodes 2 and 3 are down or do not follow/)
  finding!.alternative!.commands!.forEach(expectParses)
})

test('a disk is reported if it is offline, or if little of it is free in bytes and as a share', () => {
  const idsOf = (errorCode: number, totalBytes: number, usableBytes: number) => {
    const results = [{ errorCode, logDir: '/my data', topics: [], totalBytes, usableBytes }]
    const findings = [...diskFindings(1, { results })]
    for (const { alternative } of findings) alternative!.commands!.forEach(expectParses)
    return findings.map(({ id }) => id)
  }
  assert.deepEqual(idsOf(56, -1, -1), ['disk-offline'])
  assert.deepEqual(idsOf(0, 1e11, 1e9), ['disk-full'])
  assert.deepEqual([idsOf(0, 1e13, 1e11), idsOf(0, 1e9, 5e8), idsOf(0, -1, -1)], [[], [], []])
})
