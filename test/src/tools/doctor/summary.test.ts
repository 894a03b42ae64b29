import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupByCause } from '#src/tools/doctor/causes.js'
import { doubt } from '#src/tools/doctor/claims.js'
import { type Finding, newError, newWarning } from '#src/tools/doctor/finding.js'
import { type PartitionState, withoutDead } from '#src/tools/doctor/partitions.js'
import { type ClusterState, summarize } from '#src/tools/doctor/summary.js'

const ORDERS: PartitionState = {
  topic: 'orders',
  name: 'orders-0',
  leader: 1,
  replicas: [1, 2, 3],
  isr: [1, 2, 3],
  minIsr: 2,
}
const votersOf = (ids: number[], behind: number[] = []) =>
  ids.map(node => ({ node, isCaughtUp: !behind.includes(node) }))
const HEALTHY: ClusterState = {
  partitions: [ORDERS],
  running: [1, 2, 3],
  unreached: [],
  hasAbsentNode: false,
  demoted: undefined,
  voters: votersOf([1, 2, 3]),
  isRestricted: false,
  hasAcls: false,
  topics: ['orders'],
  notes: [],
}
const ADVICE = { problem: 'Something is wrong. It has details.', fix: 'Fix it.' }

function summaryOf(changes: Partial<ClusterState>, ...findings: Finding[]) {
  return summarize({ ...HEALTHY, ...changes }, groupByCause(findings).causes, findings)
}

test('a healthy cluster can spare any one node', () => {
  assert.deepEqual(summaryOf({}), {
    text: 'No problems found. Clients can write and read. No data is known to be at risk. Any one node may be stopped.',
    canWrite: true,
    canRead: true,
    isDataAtRisk: false,
    safeToStop: [1, 2, 3],
  })
})

test('a topic without replication is no risk, but its node cannot stop', () => {
  const { text, safeToStop } = summaryOf({ partitions: [{ ...ORDERS, replicas: [1], isr: [1] }] })
  assert.match(
    text,
    /No data is known to be at risk, but 1 partition has only one replica\. Stopping node 1 causes downtime\.$/,
  )
  assert.deepEqual(safeToStop, [2, 3])
})

test('five voters and five replicas can spare a second node', () => {
  const partitions = [{ ...ORDERS, replicas: [1, 2, 3, 4, 5], isr: [1, 2, 3, 4], away: [5] }]
  const state = { partitions, running: [1, 2, 3, 4], hasAbsentNode: true, voters: votersOf([1, 2, 3, 4, 5], [5]) }
  assert.match(summaryOf(state).text, /One more node may be stopped\.$/)
})

test('a voter that is behind protects the other voters, even if all replicas are in sync', () => {
  assert.deepEqual(summaryOf({ voters: votersOf([1, 2, 3], [3]) }).safeToStop, [3])
})

test('a sick node must not stop while it leads a partition', () => {
  assert.deepEqual(summaryOf({ demoted: 1 }).safeToStop, [2, 3])
})

test('no node may stop while a partition is offline, although its stop would change nothing', () => {
  assert.deepEqual(summaryOf({ partitions: [{ ...ORDERS, leader: null, isr: [] }] }).safeToStop, [])
})

test('no node may stop during a repair', () => {
  assert.deepEqual(summaryOf({}, newWarning('replica-damaged', ADVICE)).safeToStop, [])
})

test('without a controller, a dead follower blocks writes although min.insync.replicas is met', () => {
  const blocked = (hasController: boolean) =>
    !summaryOf({ partitions: withoutDead([ORDERS], [3], hasController) }).canWrite
  assert.deepEqual({ withController: blocked(true), without: blocked(false) }, { withController: false, without: true })
})

test('a client that cannot reach a leader is told so, although the data is safe', () => {
  assert.match(
    summaryOf({ unreached: [1] }).text,
    /cannot write to or read from 1 partition\. No data is known to be at risk/,
  )
})

for (const [name, changes, findings] of [
  ['a restricted user', { isRestricted: true }, []],
  ['an unreadable quorum', { voters: null }, []],
  ['a failed request for the login reports', { notes: doubt(['stop'], 'no response') }, []],
  ['a check that did not finish', {}, [newError('incomplete', ADVICE)]],
] as const) {
  test(`${name} gets no promise that a node may stop`, () => {
    assert.equal(summaryOf(changes, ...findings).safeToStop, null)
  })
}

test('what the doctor could not see is unknown, not safe', () => {
  assert.equal(summaryOf({ isRestricted: true }).isDataAtRisk, null)
  assert.match(summaryOf({ isRestricted: true }).text, /at risk: ACLs may hide /)
  const { canWrite, canRead, isDataAtRisk } = summaryOf({}, newError('incomplete', ADVICE))
  assert.deepEqual([canWrite, canRead, isDataAtRisk], [null, null, null])
})

test('without the partitions, only an error proves that clients cannot use the cluster', () => {
  const after = (finding: Finding) => summarize('unreachable', groupByCause([finding]).causes, [finding])
  const [slow, refused] = [after(newError('incomplete', ADVICE)), after(newError('connection-refused', ADVICE))]
  assert.match(slow.text, /^Something is wrong\. The doctor cannot tell whether clients can write and read/)
  assert.match(refused.text, /^Something is wrong\. Clients cannot use the cluster from here\./)
  assert.deepEqual([slow.canWrite, refused.canWrite], [null, false])
})

test('a failed disk does not prove that clients cannot use a cluster whose partitions are unknown', () => {
  const findings = [newError('disk-offline', ADVICE), newError('incomplete', ADVICE)]
  const { text, canWrite } = summarize('unknown', groupByCause(findings).causes, findings)
  assert.match(text, /The doctor cannot tell whether clients can write and read/)
  assert.equal(canWrite, null)
})

test('a check that has not run leaves its claim open', () => {
  const { canWrite, canRead } = summaryOf({ topics: null })
  assert.deepEqual({ canWrite, canRead }, { canWrite: null, canRead: null })
  assert.equal(summaryOf({ notes: doubt(['data'], 'it was skipped') }).isDataAtRisk, null)
})

for (const id of ['replica-damaged', 'stray-logs', 'open-listener', 'remote-unreadable', 'backup-old'] as const) {
  test(`${id} does not stand beside the claim that no data is at risk`, () => {
    assert.equal(summaryOf({}, newWarning(id, ADVICE)).isDataAtRisk, null)
  })
}

test('without a controller, there is no promise that a new producer can write', () => {
  const { text, canWrite } = summaryOf({ voters: 'lost' }, newError('no-controller', ADVICE))
  assert.match(text, /, and new idempotent producers may not start\./)
  assert.equal(canWrite, null)
})

test('blocked consumers leave no doubt about reads', () => {
  const damage = newError('records-damaged', { ...ADVICE, stopsReadsOf: ['orders-0'] })
  const { text } = summaryOf({ notes: doubt(['read'], 'brokers have refused a read') }, damage)
  assert.match(text, /consumers are blocked in orders-0\. Data is at risk/)
})

test('a finding is a consequence only if all that it depends on is explained', () => {
  const down = newWarning('broker-down', { ...ADVICE, explains: ['replicas on 3'] })
  const causeOf = (...dependsOn: NonNullable<Finding['dependsOn']>) =>
    groupByCause([newError('under-min-isr', { ...ADVICE, dependsOn }), down]).findings[0]!.cause
  assert.equal(causeOf('replicas on 3'), 'broker-down')
  assert.equal(causeOf('replicas on 2', 'replicas on 3'), 'under-min-isr')
})

test('the first line begins with the worst cause, and counts the others', () => {
  const error = newError('hanging-transaction', { ...ADVICE, problem: 'It hangs at 1.5. More.' })
  assert.match(summaryOf({}, newWarning('unbalanced', ADVICE), error).text, /^It hangs at 1\.5\. .* 1 more problem\.$/)
})
