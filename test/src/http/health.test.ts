import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { Broker } from '#src/broker/create-broker.js'
import { Health } from '#src/http/health.js'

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
  const health = new Health(() => node as unknown as Broker)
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
  const example = /```json\n(.*)/.exec(readFileSync('docs/monitoring.md', 'utf8'))![1]!
  assert.deepEqual(health.whyNotReady(), JSON.parse(example).reasons)
  assert.deepEqual(health.whyNotAlive(), [])
  fail()
  await node.failed
  assert.equal(health.whyNotAlive()[0]?.code, 'failed')
})
