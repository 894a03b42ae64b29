import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Broker } from '#src/broker/create-broker.js'
import { HealthCheck } from '#src/services/http/health.js'

test('the reasons follow the life of a node', async () => {
  const lifecycle = { state: 'registering' }
  const registration = { fenced: false }
  const parts = {
    broker: { lifecycle },
    controller: null as object | null,
    watches: { isAnyStalled: false },
    image: () => ({ cluster: { broker: () => registration } }),
  }
  let fail = (): void => {}
  const node = {
    parts,
    isServing: false,
    activeControllerId: -1,
    failed: new Promise<void>(resolve => (fail = resolve)),
  }
  const health = new HealthCheck(() => node as unknown as Broker)
  const codes = () => health.whyNotReady().map(({ code }) => code)
  assert.deepEqual(codes(), ['starting', 'no-controller'])
  node.isServing = true
  lifecycle.state = 'running'
  assert.match(health.whyNotReady()[0]!.message, /applying the seed/)
  health.onStarted()
  assert.deepEqual(codes(), [], 'a node that is only a broker needs no controller')
  parts.watches.isAnyStalled = true
  assert.deepEqual([codes(), health.whyNotAlive()], [['disk-stalled'], []])
  parts.watches.isAnyStalled = false
  parts.controller = {}
  registration.fenced = true
  assert.deepEqual(codes(), ['fenced', 'no-controller'])
  node.isServing = false
  const example = /```json\n(.*)/.exec(readFileSync('docs/operate/monitoring.md', 'utf8'))![1]!
  assert.deepEqual(health.whyNotReady(), JSON.parse(example).reasons)
  assert.deepEqual(health.whyNotAlive(), [])
  fail()
  await node.failed
  assert.equal(health.whyNotAlive()[0]?.code, 'failed')
})

test('a node is in sync when it is a voter and all replicas that can catch up have done so once', () => {
  const partition = (isr: number[], more = {}) => ({ replicas: [1, 2], isr, addingReplicas: [], leader: 2, ...more })
  const partitions = [
    partition([2]),
    partition([2], { leader: -1 }),
    partition([2], { addingReplicas: [1] }),
    partition([2], { replicas: [2, 3] }),
  ]
  const quorum = { kraftVersion: 1, voters: [{ key: { id: 1, directoryId: 'lost' } }] }
  const parts = {
    broker: { lifecycle: { state: 'running' } },
    watches: { isAnyStalled: false },
    config: () => ({ get: () => true, node: { roles: { controller: true } } }),
    directories: { metadata: { metaProperties: { directoryId: 'new' } } },
    image: () => ({ cluster: { broker: () => ({ fenced: false }) }, topics: { all: () => [{ partitions }] } }),
    quorum,
  }
  const node = { parts, nodeId: 1, isServing: true, activeControllerId: 2, failed: new Promise(() => {}) }
  const health = new HealthCheck(() => node as unknown as Broker)
  const messages = () => health.whyNotInSync().map(({ message }) => message)
  assert.deepEqual(messages(), ['the node is starting: applying the seed'])
  health.onStarted()
  assert.deepEqual([messages(), health.whyNotReady()], [['the node is catching up: it is not a voter yet'], []])
  quorum.voters = [{ key: { id: 1, directoryId: 'new' } }]
  assert.deepEqual(messages(), ['the node is catching up: 1 of its replicas is not in sync'])
  partitions[0] = partition([1, 2])
  assert.deepEqual(messages(), [])
  partitions[0] = partition([2])
  assert.deepEqual(messages(), [], 'a later lag does not count')
  parts.watches.isAnyStalled = true
  assert.equal(health.whyNotInSync()[0]?.code, 'disk-stalled')
})
