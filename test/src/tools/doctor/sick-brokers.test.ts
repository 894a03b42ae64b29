import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startCluster } from '#src/index.js'
import type { BrokerListing } from '#src/services/console/api/nodes/types.js'
import { delayedDemotionFindings, demotionFinding } from '#src/tools/doctor/sick-brokers.js'
import { demotionOf } from '../../../support/fixtures/demotions.js'
import { eventually } from '../../../support/wait.js'
import { diagnose, expectFindings } from '../../cli/doctor/setups.js'
import { callerOf } from '../../services/console/api/callers.js'
import { scrape } from '../../services/metrics/scrape.js'

// The tests share a cluster in which one broker is cut off from its peers, and demoted. Its long session keeps it from
// being fenced.
const options = { 'sick.broker.timeout.ms': 1000, 'broker.session.timeout.ms': 600_000, 'http.listener': 0 }
const kafka = await startCluster({ brokers: 3, console: true, options })
await kafka.createTopics({ orders: { partitions: 3, replicationFactor: 3 } })
const sick = kafka.nodes.find(({ nodeId }) => nodeId !== kafka.activeControllerId)!
const healthy = kafka.nodes.filter(node => node !== sick)
const demotedSeries = (id: number) => `ottla_broker_demoted{broker="${id}"}`
after(() => {
  sick.kill()
  return kafka.close()
})
kafka.partition(
  [sick.nodeId],
  healthy.map(({ nodeId }) => nodeId),
)
await eventually(async () => {
  for (const node of healthy) assert.equal((await scrape(node)).get(demotedSeries(sick.nodeId)), 1)
})

test('the doctor names a demoted broker that is its bootstrap broker and has stale metadata', async () => {
  const { problem } = expectFindings(
    await diagnose(sick.bootstrapServers),
    'warning broker-sick',
    'warning broker-sick',
    'warning under-replicated',
  )
  assert.match(problem, new RegExp(`^Node ${sick.nodeId}\\b.* is sick\\. .*got no answer`))
})

test('the doctor does not wait for a demoted broker that hangs', async context => {
  const fault = kafka.fault({ nodeId: sick.nodeId, noResponse: true })
  context.after(() => fault.remove())
  const report = await diagnose(kafka.bootstrapServers, {}, { timeoutMs: 3_600_000 })
  assert.deepEqual(
    report.causes.map(({ id }) => id),
    ['broker-down'],
  )
  assert.match(report.findings.find(({ id }) => id === 'broker-sick')!.problem, /does not answer the doctor/)
})

test('the console marks only the demoted broker', async () => {
  const { brokers } = await callerOf(healthy[0]!.consoleUrl!).ok<BrokerListing>('nodes/brokers')
  const marked = brokers.filter(({ demotedBecause }) => demotedBecause !== null).map(({ broker }) => broker)
  assert.deepEqual(marked, [sick.nodeId])
})

test('the gauge of a healthy broker stays at 0', async () => {
  assert.equal((await scrape(healthy[0]!)).get(demotedSeries(healthy[0]!.nodeId)), 0)
})

test('evidence that involves one other broker names the link', () => {
  assert.match(demotionFinding(demotionOf(3), 'responding').problem, /^Node 3, or its link to node 1, is sick/)
})

test('a broker that has waited for its own disk is told to check its disks first', () => {
  const demotion = demotionOf(3, { evidence: [{ from: 3, to: 3, kind: 'lag', ms: 2000 }] })
  assert.match(demotionFinding(demotion, 'responding').fix, /^Check the disks/)
})

test("the doctor reports Kafka's timeouts that delay demotions, unless the timeout of demotions is changed", () => {
  const problemsWith = (own: Record<string, string>, ofCluster: Record<string, string> = {}) => {
    const [staticConfig, clusterConfig] = [new Map(Object.entries(own)), new Map(Object.entries(ofCluster))]
    const layers = { nodeId: 1, staticConfig, clusterConfig, brokerConfig: new Map(), minIsrOf: () => undefined }
    return [...delayedDemotionFindings([layers])].map(({ problem }) => problem)
  }
  const copied = { 'replica.lag.time.max.ms': '60000' }
  assert.match(problemsWith(copied).join(), /^replica.lag.time.max.ms=60000 is set on node 1, .* instead of 2 seconds/)
  assert.deepEqual(problemsWith(copied, { 'sick.broker.timeout.ms': '0' }), [])
  assert.deepEqual(problemsWith(copied, { 'sick.broker.timeout.ms': '2000' }), problemsWith(copied))
  assert.deepEqual(problemsWith({ 'replica.lag.time.max.ms': '30000' }), [])
  assert.deepEqual(problemsWith({ 'broker.session.timeout.ms': '2000' }), [])
})
