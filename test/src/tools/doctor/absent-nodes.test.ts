import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startClusterFor } from '../../../support/system/started-nodes.js'
import { eventually } from '../../../support/wait.js'
import { createTopic, diagnose } from '../../cli/doctor/setups.js'

test('a fenced node that still answers is cut off, and once it is killed it is down', async context => {
  const options = {
    'broker.session.timeout.ms': 1000,
    'broker.heartbeat.interval.ms': 100,
    'sick.broker.timeout.ms': 0,
  }
  const kafka = await startClusterFor(context, { brokers: 1, options })
  const second = await kafka.addNode()
  await createTopic(kafka.brokers[0]!, 'orders', [1, 2])
  const expectOnlyCause = (problem: RegExp) =>
    eventually(async () => {
      const { causes } = await diagnose(kafka.brokers[0]!)
      assert.deepEqual(
        causes.map(({ id }) => id),
        ['broker-down'],
      )
      assert.match(causes[0]!.problem, problem)
    })

  kafka.partition([1], [2])
  await expectOnlyCause(/^Node 2 runs, but does not reach the active controller\.$/)
  second.kill()
  await expectOnlyCause(/^Node 2 has been down for [\d.]+ seconds?\.$/)
})

test('a controller that has just lost its majority is no quorum, and gets no commands', async context => {
  const kafka = await startClusterFor(context, { options: { 'controller.quorum.fetch.timeout.ms': 60_000 } })
  await createTopic(kafka.brokers[0]!, 'orders', [1, 2, 3], 2)
  const survivor = kafka.nodes.find(({ nodeId }) => nodeId === kafka.activeControllerId)!
  for (const node of kafka.nodes) if (node !== survivor) node.kill()
  const { causes } = await diagnose(survivor.bootstrapServers, {}, { timeoutMs: 30_000 })
  survivor.kill()
  assert.deepEqual(
    causes.map(({ id, runbook }) => [id, runbook]),
    [['broker-down', 'docs/operate/troubleshooting.md#most-controllers-are-down']],
  )
  assert.deepEqual(
    causes[0]!.steps.flatMap(({ commands = [] }) => commands),
    [],
  )
})
